#include "io/net/netlink.h"

/* The kernel's own journal, the monitor socket, keeps a mirror of links and addresses; a second socket has requests.
 *
 * Happy path: init subscribes, dumps; the loop reads notifications, changes of the mirror are queued, and `deliver`
 * calls the ops at the end of the same turn. An operation first reads the journal to its end, sends its requests in one
 * system call, reads the answers, puts them into the mirror, reads the journal again. rtnetlink queues a notification
 * before the operation that caused it returns, so after that the mirror is what a question to the kernel would answer;
 * the exception is an IPv6 addition, which is announced by a work queue later: its acknowledgement stands for it, and a
 * deletion asks the kernel for IPv6 addresses directly.
 *
 * Failure modes:
 * - the journal overran (ENOBUFS): it is emptied, everything is dumped and compared, the differences are queued like
 *   other changes and ops.resync is called;
 * - that dump fails: `stale` is set, netlink_sync says so to whoever asks, and it is tried again every RETRY_MS;
 * - no memory for the queue: ops.resync takes the place of what is lost;
 * - a request takes long (requester.h): the loop goes on, and reads the journal again when its answer is in the mirror;
 * - an interface goes: the kernel reports its addresses and then the link; what it did not report goes with it. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "io/net/requester.h"
#include "io/net/interfaces.h"
#include "io/net/netlink_private.h"

#define READS_PER_TURN 1024  /* datagrams; the rest waits for the next turn */

/* ---- the loop's side ---- */

void netlink_take_routes(struct netlink *nl, const struct route_list *on_link)
{
    if (memcmp(on_link, &nl->on_link, sizeof(*on_link)) != 0) {
        nl->on_link = *on_link;
        nl->links_dirty = true;
        netlink_arm(nl);
    }
}

static bool mirror_has_mac(const struct mirror *mirror, const uint8_t mac[6])
{
    for (int p = 0; p < mirror_links_n(mirror); p++) {
        if (memcmp(mirror_link_at(mirror, p)->mac, mac, 6) == 0) {
            return true;
        }
    }
    return false;
}

bool netlink_has_mac(struct netlink *nl, const uint8_t mac[6])
{
    return mirror_has_mac(nl->mirror, mac) || (netlink_sync(nl) == 0 && mirror_has_mac(nl->mirror, mac));
}

int netlink_links(struct netlink *nl, struct link *ret, int max)
{
    int n = netlink_read_links(nl, ret, max);
    if (n < 0) {
        nl->stale = true; /* no memory: the timer asks again */
        netlink_arm(nl);
        return 0;
    }
    return n;
}

/* An interface that is new, or has another name, is told of even where the ones that carry VIPs look as before: it may be none of
 * those, or have taken the place of one. */
static void deliver_links(struct netlink *nl)
{
    struct link now[LINKS_MAX];
    nl->links_dirty = false;
    int n = netlink_links(nl, now, LINKS_MAX);
    if (nl->links_new || n != nl->last_n || memcmp(now, nl->last, (size_t)n * sizeof(*now)) != 0) {
        memcpy(nl->last, now, (size_t)n * sizeof(*now));
        nl->last_n = n;
        nl->links_new = false;
        nl->ops.links(nl->ud);
    }
}

static void deliver_macs(struct netlink *nl)
{
    nl->macs_dirty = false;
    for (int p = 0; p < mirror_links_n(nl->mirror) && !nl->closing; p++) {
        struct mirror_link link = *mirror_link_at(nl->mirror, p);
        if (link.mac_changed) {
            link.mac_changed = false;
            (void)!mirror_put_link(nl->mirror, &link); /* it is there: cannot fail */
            if (nl->ops.hardware != NULL) {
                nl->ops.hardware(nl->ud, link.name);
            }
        }
    }
}

static void on_timer(uv_timer_t *timer);

void netlink_arm(struct netlink *nl)
{
    bool pending = nl->stale || nl->changes_n > 0 || nl->links_dirty || nl->macs_dirty || nl->filter_gone ||
                   nl->path_gone || nl->resynced;
    if ((!pending && nl->look_ms == 0) || nl->closing) {
        return;
    }
    if (pending && !nl->stale) {
        (void)uv_timer_start(&nl->timer, on_timer, 0, 0);
    } else if (!uv_is_active((uv_handle_t *)&nl->timer)) {
        (void)uv_timer_start(&nl->timer, on_timer, RETRY_MS, 0);
    }
}

/* Ops may call back into this file and queue more; that is for the next turn. */
static void deliver(struct netlink *nl)
{
    struct change *changes = nl->changes;
    int n = nl->changes_n;
    nl->changes = NULL;
    nl->changes_n = nl->changes_size = 0;
    for (int i = 0; i < n && !nl->closing; i++) {
        if (changes[i].deaf && nl->ops.deaf != NULL) {
            nl->ops.deaf(nl->ud, &changes[i].addr);
        }
        nl->ops.address(nl->ud, &changes[i].addr, netlink_has(nl, &changes[i].addr), changes[i].marked);
    }
    free(changes);
    if (nl->filter_gone && !nl->closing) {
        nl->filter_gone = false;
        if (nl->ops.filter_gone != NULL) {
            nl->ops.filter_gone(nl->ud);
        }
    }
    if (nl->path_gone && !nl->closing) {
        nl->path_gone = false;
        if (nl->ops.path_gone != NULL) {
            nl->ops.path_gone(nl->ud);
        }
    }
    if (nl->links_dirty && !nl->closing) {
        deliver_links(nl);
    }
    if (nl->macs_dirty && !nl->closing) {
        deliver_macs(nl);
    }
    if (nl->resynced && !nl->stale && !nl->closing) {
        nl->resynced = false;
        nl->ops.resync(nl->ud);
    }
    netlink_arm(nl);
}

static void on_timer(uv_timer_t *timer)
{
    struct netlink *nl = timer->data;
    if (nl->look_ms != 0 && netlink_now_ms() >= nl->look_ms) {
        nl->look_ms = 0;
        nl->links_dirty = true;
    }
    if (nl->stale && nl->late) {
        return; /* netlink_resume() goes on */
    }
    if (nl->stale && netlink_resync(nl) < 0) {
        netlink_arm(nl);
        return;
    }
    deliver(nl);
}

/* At most `reads` datagrams. 0: the journal is at its end, or was replaced by a dump; 1: there is more; -errno. */
static int read_journal(struct netlink *nl, int reads)
{
    if (nl->late) {
        return REQUESTER_BUSY;
    }
    for (int i = 0; i < reads; i++) {
        int err = netlink_read(nl);
        if (err == -EAGAIN) {
            return nl->stale ? netlink_resync(nl) : 0;
        }
        if (err < 0) {
            return netlink_resync(nl);
        }
    }
    return 1;
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct netlink *nl = poll->data;
    (void)read_journal(nl, READS_PER_TURN); /* a failed dump is retried by the timer */
    if (status < 0 && !nl->closing) {
        /* An overrun raises EPOLLERR, and libuv stops a handle for that; the error is gone with the read. */
        (void)uv_poll_start(&nl->poll, UV_READABLE, on_readable);
    }
    deliver(nl);
}

void netlink_resume(struct netlink *nl)
{
    nl->late = false;
    if (nl->handles == 2 && !nl->closing) {
        (void)uv_poll_start(&nl->poll, UV_READABLE, on_readable);
    }
    (void)!netlink_sync(nl); /* a failed dump is retried by the timer */
}

int netlink_sync(struct netlink *nl)
{
    int err = read_journal(nl, JOURNAL_MAX);
    if (err > 0) {
        err = netlink_resync(nl);
    }
    netlink_arm(nl);
    return err;
}

/* ---- beginning and end ---- */

/* Kernels before 5.18 keep no mark, unless their distribution has taken that over; a version does not tell. */
static void look_for_marks(struct netlink *nl)
{
    if (rtsock_keeps_marks(nl->requests) == RTSOCK_NONE) {
        rtsock_do_without_marks(nl->monitor);
        rtsock_do_without_marks(nl->requests);
        log_write(LOG_NETLINK, "what=\"this kernel keeps no mark with an address (IFA_PROTO): VIPs are known by their scope and lifetime\"");
    }
}

static void netlink_free(struct netlink *nl)
{
    netlink_renewal_close(nl);
    rtsock_close(nl->monitor);
    rtsock_close(nl->requests);
    mirror_free(nl->mirror);
    free(nl->changes);
    free(nl);
}

static int open_all(struct netlink *nl)
{
    int err = mirror_init(&nl->mirror);
    if (err == 0) {
        err = rtsock_open(&nl->monitor, true);
    }
    if (err == 0) {
        err = rtsock_open(&nl->requests, false);
    }
    if (err == 0) {
        look_for_marks(nl);
    }
    if (err == 0) {
        err = netlink_renewal_open(nl);
    }
    if (err == 0) {
        err = netlink_dump(nl);
    }
    return err;
}

/* The handles; when one fails, those before it are left to netlink_close. */
static int open_handles(struct netlink *nl, uv_loop_t *loop)
{
    int err = uv_timer_init(loop, &nl->timer);
    if (err < 0) {
        return err;
    }
    nl->timer.data = nl;
    nl->handles = 1;
    err = uv_poll_init(loop, &nl->poll, rtsock_fd(nl->monitor));
    if (err < 0) {
        return err;
    }
    nl->poll.data = nl;
    nl->handles = 2;
    return uv_poll_start(&nl->poll, UV_READABLE, on_readable);
}

int netlink_init(struct netlink **ret, uv_loop_t *loop, const struct netlink_config *config,
                 const struct netlink_ops *ops, void *ud)
{
    if (config->n < 0 || config->n > LINKS_MAX) {
        return -EINVAL;
    }
    struct netlink *nl = calloc(1, sizeof(*nl));
    if (nl == NULL) {
        return -ENOMEM;
    }
    nl->ops = *ops;
    nl->ud = ud;
    nl->n_interfaces = config->n;
    nl->worker = config->worker;
    nl->requester = config->requester;
    for (int i = 0; i < config->n; i++) {
        snprintf(nl->interfaces[i], DEV_SIZE, "%s", config->interfaces[i]);
    }
    int err = open_all(nl);
    if (err < 0) {
        netlink_free(nl);
        return err;
    }
    if (route_read_list(&nl->on_link) < 0) {
        nl->on_link.n = 0; /* then addresses alone tell of subnets */
    }
    nl->changes_n = 0; /* what is there at the start is no change */
    nl->links_dirty = nl->links_new = nl->resynced = nl->macs_dirty = nl->filter_gone = nl->path_gone = false;
    nl->last_n = netlink_links(nl, nl->last, LINKS_MAX);
    err = open_handles(nl, loop);
    if (err < 0) {
        netlink_close(nl);
        return err;
    }
    *ret = nl;
    return 0;
}

static void on_closed(uv_handle_t *handle)
{
    struct netlink *nl = handle->data;
    if (--nl->handles == 0) {
        netlink_free(nl);
    }
}

void netlink_close(struct netlink *nl)
{
    if (nl == NULL) {
        return;
    }
    nl->closing = true;
    if (nl->handles == 0) {
        netlink_free(nl);
        return;
    }
    if (nl->handles == 2) {
        uv_close((uv_handle_t *)&nl->poll, on_closed);
    }
    uv_close((uv_handle_t *)&nl->timer, on_closed);
}
