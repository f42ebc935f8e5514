/* Additions, renewals and deletions of addresses. The requester (requester.h) sends up to RTSOCK_BATCH with one system call. As a rule they are over when
 * it returns; where the kernel takes long, the caller hears REQUESTER_LATE, and ops.address tells of each address in the end. The answers are in the mirror
 * before the notifications that are newer. What an answer does not tell (a transport error), a dump does. */

#include <linux/ip.h>

#include "io/net/device.h"
#include "io/net/link_config.h"
#include "io/net/netlink_private.h"

#define PROMOTE "promote_secondaries"
#define DELETE_ROUNDS 3 /* attempts against something that adds an address again */
#define SLICE_FIRST 8   /* items of a slice of time, before it is known how long they take */

/* ------------------------------------------------------------------ a batch */

/* Whether the kernel has the address no more, by what it answered to a deletion. */
static bool is_absent(int result)
{
    return result == 0 || result == -EADDRNOTAVAIL || result == -ENODEV || result == -ENXIO;
}

/* Begins a batch, unless the last one is late. Reads the pending notifications first. Returns 0 or -errno. */
static int begin(struct netlink *nl)
{
    int err = netlink_sync(nl);

    if (!err) {
        nl->submission.sock = &nl->requests;
    }
    return err;
}

static bool has_secondaries(const struct mirror *mirror, const struct mirror_address *primary)
{
    const struct prefix subnet = {.addr = primary->peer, .len = primary->len};

    if (primary->addr.family != 4 || primary->secondary || primary->len == 32) {
        return false; /* Most VIPs are host prefixes, and need no search. */
    }
    FOR_ADDRESSES(at, mirror) {
        if (at->secondary && at->ifindex == primary->ifindex && at->len == primary->len && prefix_contains(&subnet, &at->peer)) {
            return true;
        }
    }
    return false;
}

static void push(struct netlink *nl, enum rtsock_act act, const struct mirror_address *address, uint32_t valid_s)
{
    if (nl->submission.n == RTSOCK_BATCH) {
        return; /* Only deletions can overflow a batch, and their next round finds the address again. */
    }
    nl->submission.requests[nl->submission.n++] = (struct rtsock_request){
        .act = act,
        .address = *address,
        .valid_s = valid_s,
        .has_secondaries = act == RTSOCK_DELETE && has_secondaries(&nl->mirror, address),
        .result = -EBUSY,
    };
}

static int set_promotion(int ifindex, bool enabled)
{
    const struct link_ipv4_setting setting = {IPV4_DEVCONF_PROMOTE_SECONDARIES, enabled};

    return link_config_set_ipv4(ifindex, &setting, 1, NULL);
}

/* The interfaces on which promote_secondaries is enabled for one batch. */
struct promotions
{
    int n;
    int ifindex[RTSOCK_BATCH];
};

/* Deleting the primary IPv4 address of a subnet deletes all other addresses of that subnet, unless the interface has
 * promote_secondaries. This function enables that setting where the batch needs it. Returns 0 or -errno. */
static int enable_promotions(const struct submission *submission, struct promotions *enabled)
{
    for (int i = 0; i < submission->n; i++) {
        int ifindex = submission->requests[i].address.ifindex;
        char dev[IF_NAMESIZE];

        if (!submission->requests[i].has_secondaries || if_indextoname((unsigned)ifindex, dev) == NULL) {
            continue;
        }
        if (device_switch_in_effect(dev, PROMOTE) > '0') {
            continue;
        }
        int err = set_promotion(ifindex, true);
        if (err < 0 && err != -ENODEV) {
            return err;
        }
        enabled->ifindex[enabled->n++] = ifindex;
    }
    return 0;
}

/* Runs in the requester's thread. */
static int send_batch(void *arg)
{
    struct submission *submission = arg;
    struct promotions enabled = {.n = 0};
    int err = enable_promotions(submission, &enabled);

    if (err == 0) {
        err = rtsock_submit(submission->sock, submission->requests, submission->n);
    }
    for (int i = 0; i < enabled.n; i++) {
        (void)set_promotion(enabled.ifindex[i], false); /* This fails only if the interface is gone. */
    }
    return err;
}

static void take_answers(struct netlink *nl, const struct submission *submission, int err)
{
    FOR_FIRST(request, submission->requests, submission->n) {
        if (request->act == RTSOCK_DELETE ? is_absent(request->result) : request->result == 0) {
            netlink_take_address(nl, &request->address, request->act == RTSOCK_DELETE);
        } else {
            nl->links_dirty = true; /* it may be the interface that refuses */
        }
    }
    nl->stale |= err < 0;
    nl->submission.n = 0;
}

static void submitted_late(void *nl, void *arg, int err)
{
    const struct submission *submission = arg;

    take_answers(nl, submission, err);
    netlink_resume(nl);
    FOR_FIRST(request, submission->requests, submission->n) {
        netlink_queue_change(nl, &request->address, false);
    }
    netlink_arm(nl);
}

/* Each request has its result then, until the next begin(). 0, or -errno: some have no answer, or the mirror cannot be trusted. */
static int submit(struct netlink *nl)
{
    struct submission *submission = &nl->submission;
    size_t size = offsetof(struct submission, requests) + (size_t)submission->n * sizeof *submission->requests;
    int err = submission->n > 0 ? requester_ask(nl->config.requester, send_batch, submission, size) : 0;

    if (!requester_is_unanswered(err)) {
        take_answers(nl, submission, err);
        netlink_arm(nl);
        return err ? err : netlink_sync(nl);
    }
    FOR_FIRST(request, submission->requests, submission->n) {
        request->result = err;
    }
    if (err == REQUESTER_LATE) {
        netlink_pause(nl, submitted_late);
    } else {
        submission->n = 0;
    }
    return err;
}

/* Works through items in slices until the budget is used up: each has as many as the last one's speed lets into what is left. */
static int in_slices(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s, uint32_t budget_ms,
                     void (*work)(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s))
{
    uint64_t now = uv_hrtime(), end = now + (uint64_t)budget_ms * 1000000, slice = SLICE_FIRST;
    int done = 0;

    while (done < n && (done == 0 || now < end)) {
        uint64_t before = now, size = MIN((uint64_t)(n - done), slice);
        work(nl, items + done, (int)size, valid_s);
        done += (int)size;
        now = uv_hrtime();
        slice = (end - MIN(now, end)) * size / MAX(now - before, 1);
        slice = MAX(MIN(slice, MIN(2 * size, RTSOCK_BATCH)), 1); /* the first ones of a list are quicker */
    }
    return done;
}

/* ------------------------------------------------------------------ additions */

/* Makes the request for one; 0, or the item's result. */
static int prepare_add(struct netlink *nl, const struct netlink_item *item, uint32_t valid_s)
{
    const struct addr *addr = &item->address.addr;
    const struct mirror_link *link = netlink_link(nl, item->dev);

    if (nl->sealed) {
        return -ESHUTDOWN;
    }
    if ((addr->family != 4 && addr->family != 6) || valid_s == 0 || valid_s == UINT32_MAX /* "for ever" */ || (link && link->loopback)) {
        return -EINVAL;
    }
    if (!link) {
        return NETLINK_NO_LINK;
    }
    const struct mirror_address desired = netlink_desired_entry(nl, item, link);
    FOR_ENTRIES_OF(at, &nl->mirror, addr) {
        if (!at->marked) {
            return NETLINK_FOREIGN;
        }
    }
    FOR_ENTRIES_OF(at, &nl->mirror, &desired.addr) {
        if (at->ifindex == link->ifindex && at->zone != desired.zone) {
            return -EEXIST; /* Another link-local VIP has this address, under another name of the same interface. */
        }
    }
    /* An entry that exists is only renewed. If its form is outdated, netlink_convert() corrects that later. */
    const struct mirror_address *current = mirror_find(&nl->mirror, addr);
    bool exists = current && current->ifindex == link->ifindex;
    push(nl, RTSOCK_REPLACE, exists ? current : &desired, valid_s);
    return 0;
}

static void add_slice(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s)
{
    const struct rtsock_request *request = nl->submission.requests;
    int err = begin(nl);

    FOR_FIRST(item, items, n) {
        item->result = err ? err : prepare_add(nl, item, valid_s);
    }
    if (!err) {
        (void)submit(nl);
    }
    FOR_FIRST(item, items, n) {
        if (item->result == 0) {
            item->result = request->result;
            item->reason = request->reason;
            request++;
        }
        item->result = item->result == -ENODEV ? NETLINK_NO_LINK : item->result;
    }
}

int netlink_add(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s, uint32_t budget_ms)
{
    return in_slices(nl, items, n, valid_s, budget_ms, add_slice);
}

/* The kernel can change neither the prefix length, nor the scope, nor the position of an IPv4 address. So the address is
 * deleted and added again, while a stand-in keeps it on the interface with its routes and sockets. The stand-in is the
 * same address with another peer, which makes it a separate entry. */
static void push_ipv4_conversion(struct netlink *nl, const struct mirror_address *current, const struct mirror_address *desired, uint32_t valid_s)
{
    static const struct addr STAND_IN_PEER = {.family = 4, .bytes = {192, 0, 0, 8}}; /* the dummy address of RFC 7600 */
    struct mirror_address stand_in = *desired;

    stand_in.peer = STAND_IN_PEER;
    stand_in.len = addr_bits(&stand_in.addr);
    if (addr_equal(&current->peer, &STAND_IN_PEER)) {
        stand_in = *current; /* An earlier conversion did not finish. */
    } else {
        push(nl, RTSOCK_REPLACE, &stand_in, valid_s);
        push(nl, RTSOCK_DELETE, current, 0);
    }
    push(nl, RTSOCK_REPLACE, desired, valid_s);
    push(nl, RTSOCK_DELETE, &stand_in, 0);
}

void netlink_convert(struct netlink *nl, struct netlink_item *item, uint32_t valid_s)
{
    item->result = nl->sealed ? -ESHUTDOWN : begin(nl);
    if (item->result < 0 || netlink_check_form(nl, item) != NETLINK_FORM_NEEDS_CONVERTING) {
        return;
    }
    const struct mirror_address desired = netlink_desired_entry(nl, item, netlink_link(nl, item->dev));
    if (desired.addr.family == 4) {
        push_ipv4_conversion(nl, mirror_find(&nl->mirror, &desired.addr), &desired, valid_s);
    } else {
        push(nl, RTSOCK_REPLACE, &desired, valid_s);
    }

    int n_sent = nl->submission.n;
    item->result = submit(nl);
    for (int i = 0; i < n_sent && item->result == 0; i++) {
        item->result = nl->submission.requests[i].result;
        item->reason = nl->submission.requests[i].reason;
    }
}

void netlink_seal(struct netlink *nl)
{
    nl->sealed = true;
}

/* ------------------------------------------------------------------ renewals
 * They go on all the time, and nobody waits for them. What the kernel then tells of a renewed address is what the mirror has already. */

static void renew(void *ud)
{
    struct netlink *nl = ud;

    for (int at = 0; at < nl->renewal.n; at += RTSOCK_BATCH) { /* netlink.h says what becomes of a failure */
        (void)!rtsock_submit(&nl->renewal.sock, &nl->renewal.requests[at], MIN(nl->renewal.n - at, RTSOCK_BATCH));
    }
}

static void renewed(void *ud)
{
    const struct netlink *nl = ud;
    nl->renewal.done(nl->renewal.ud);
}

bool netlink_renew(struct netlink *nl, const struct netlink_item *items, int n, uint32_t valid_s, void (*done)(void *ud), void *ud)
{
    if (worker_has(nl->config.worker, renew)) {
        return false;
    }
    nl->renewal.n = 0;
    FOR_FIRST(item, items, MIN(n, NETLINK_RENEW_MAX)) {
        const struct mirror_address *at = mirror_find(&nl->mirror, &item->address.addr);
        if (at && at->marked) {
            nl->renewal.requests[nl->renewal.n++] = (struct rtsock_request){.act = RTSOCK_RENEW, .address = *at, .valid_s = valid_s};
        }
    }
    nl->renewal.done = done;
    nl->renewal.ud = ud;
    worker_run(nl->config.worker, renew, renewed, nl);
    return true;
}

/* ------------------------------------------------------------------ deletions */

struct lookup
{
    struct rtsock *sock;
    struct mirror_address found;
};

static int look_up(void *arg)
{
    struct lookup *lookup = arg;
    return rtsock_lookup6(lookup->sock, &lookup->found.addr, lookup->found.ifindex, &lookup->found);
}

/* Makes sure that the mirror knows an address that is to be deleted. For IPv6 the kernel is asked, because it sends the notification of
 * another program's addition only from a work queue. Returns 0 or -errno. */
static int prepare_delete(struct netlink *nl, const struct addr *addr)
{
    struct lookup lookup = {.sock = &nl->requests, .found.addr = addr_without_zone(addr)};

    if (addr->family != 6) {
        return 0;
    }
    if (addr_zone(addr) != 0) {
        lookup.found.ifindex = netlink_zone_ifindex(nl, addr);
        if (lookup.found.ifindex == 0) {
            return 0;
        }
    }
    int err = requester_ask(nl->config.requester, look_up, &lookup, sizeof lookup);
    if (err == 0) {
        netlink_take_address(nl, &lookup.found, false);
    }
    return MIN(err, 0);
}

/* Adds the deletions of the items' secondary entries, or of all their other entries, to the batch. */
static void push_deletions(struct netlink *nl, const struct netlink_item *items, int n, bool secondary)
{
    FOR_FIRST(item, items, n) {
        FOR_ENTRIES_OF(at, &nl->mirror, &item->address.addr) {
            if (item->result == 0 && at->secondary == secondary) {
                push(nl, RTSOCK_DELETE, at, 0);
            }
        }
    }
}

/* One round; returns how many entries it found, or -errno when nothing can be said. */
static int delete_round(struct netlink *nl, struct netlink_item *items, int n)
{
    int err = netlink_sync(nl);

    if (err) {
        return err;
    }
    FOR_FIRST(item, items, n) {
        item->result = prepare_delete(nl, &item->address.addr);
    }
    err = begin(nl);
    if (err) {
        return err;
    }
    /* Secondary addresses go first, so that the kernel promotes none that is about to be deleted. */
    push_deletions(nl, items, n, true);
    push_deletions(nl, items, n, false);
    int sent = nl->submission.n;
    err = submit(nl);
    FOR_FIRST(request, nl->submission.requests, sent) {
        if (is_absent(request->result)) {
            continue;
        }
        FOR_FIRST(item, items, n) {
            if (mirror_matches(&nl->mirror, &request->address, &item->address.addr)) {
                item->result = request->result;
                item->reason = request->reason;
            }
        }
    }
    return err ? err : sent;
}

static void delete_slice(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s)
{
    int found = 1;

    for (int round = 0; round <= DELETE_ROUNDS && found > 0; round++) {
        found = delete_round(nl, items, n); /* the last one finds nothing, as a rule: it is the kernel's answer */
    }
    if (found >= 0) {
        (void)!netlink_vmac_tidy(nl); /* logged there; what has no address answers for none */
    }
    FOR_FIRST(item, items, n) {
        item->result = found < 0 ? found : item->result == 0 && netlink_has(nl, &item->address.addr) ? -EBUSY : item->result;
    }
}

int netlink_del(struct netlink *nl, struct netlink_item *items, int n, uint32_t budget_ms)
{
    return in_slices(nl, items, n, 0, budget_ms, delete_slice);
}

int netlink_address_del(struct netlink *nl, const struct addr *addr)
{
    struct netlink_item item = {.address.addr = *addr};

    delete_slice(nl, &item, 1, 0);
    return item.result;
}

/* Returns how many it found, or -errno. */
static int flush_round(struct netlink *nl, void (*cb)(void *ud, const struct addr *addr, const char *dev), void *ud)
{
    int found = 0, at = 0, err = netlink_dump(nl);

    while (!err && at < nl->mirror.end && !(err = begin(nl))) {
        for (; at < nl->mirror.end && nl->submission.n < RTSOCK_BATCH; at++) {
            if (nl->mirror.addresses[at].marked) {
                push(nl, RTSOCK_DELETE, &nl->mirror.addresses[at], 0);
            }
        }
        int sent = nl->submission.n;
        found += sent;
        err = submit(nl);
        FOR_FIRST(request, nl->submission.requests, sent) {
            if (request->result == 0 && cb) {
                cb(ud, &request->address.addr, mirror_name(&nl->mirror, request->address.ifindex));
            }
            err = err || is_absent(request->result) ? err : request->result;
        }
    }
    netlink_arm(nl);
    return err ? err : found;
}

int netlink_flush_marked(struct netlink *nl, void (*cb)(void *ud, const struct addr *addr, const char *dev), void *ud)
{
    int removed = 0;

    for (int round = 0; round <= DELETE_ROUNDS; round++) {
        int n = flush_round(nl, cb, ud);
        if (n <= 0) {
            int err = n < 0 ? n : netlink_vmac_tidy(nl);
            return err < 0 ? err : removed;
        }
        removed += n;
    }
    return -EBUSY;
}
