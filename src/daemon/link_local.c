/* An IPv6 host that has only link-local addresses uses those as source, and not its VIPs.
 *
 * Happy path: when the table has an IPv6 VIP, a worker reads the host's addresses and copies its routes (io/net/link_local.h) before the VIP
 * is added. It updates the copies when IPv6 routes change, until the host has another address. Failure modes: the kernel refuses the copies:
 * this is logged once, and Linux uses the VIP as source. */

#include "daemon/link_local.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "io/net/link_local.h"

#define LOOK_MS 10 /* after a change: others follow it */

struct link_local
{
    uv_poll_t poll;
    uv_timer_t timer;
    int fd;
    bool listens;
    bool wanted;
    int result, told; /* of link_local_set(); not 0: there may be copies */
};

static bool has_ipv6_vip(const struct daemon *d)
{
    for (int i = 0; i < d->table->vips_end; i++) {
        if (d->table->vips[i].used && d->table->vips[i].address.addr.family == 6) {
            return true;
        }
    }
    return false;
}

/* In the thread: the kernel may make each of these wait for others. */
static void work(void *ud)
{
    const struct daemon *d = ud;
    struct link_local *link_local = d->link_local;
    link_local->result = link_local_set(link_local->wanted);
    if ((link_local->result == 1) != link_local->listens) {
        link_local_listen(link_local->fd, link_local->result == 1);
    }
}

static void done(void *ud)
{
    struct daemon *d = ud;
    struct link_local *link_local = d->link_local;
    bool on = link_local->result == 1;
    if (link_local->result < 0 && link_local->result != link_local->told) {
        log_write(LOG_NETLINK, "what=\"the host speaks as a VIP: it has no IPv6 address of its own, and its routes cannot say another\" error=\"%s\"",
                  strerror(-link_local->result));
    }
    link_local->told = link_local->result;
    if (on != link_local->listens) {
        link_local->listens = on;
        link_local_look(d); /* what happened until then */
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    if (!worker_is_free(d->finder)) {
        link_local_look(d);
        return;
    }
    d->link_local->wanted = !d->config->witness && has_ipv6_vip(d);
    if (d->link_local->wanted || d->link_local->result != 0) {
        worker_run(d->finder, work, done, d);
    }
}

void link_local_look(struct daemon *d)
{
    if (d->link_local && !d->stopping && !uv_is_active((uv_handle_t *)&d->link_local->timer)) {
        uv_timer_start(&d->link_local->timer, on_timer, LOOK_MS, 0);
    }
}

static void on_heard(uv_poll_t *poll, int status, int events)
{
    struct daemon *d = poll->data;
    (void)status, (void)events;
    if (link_local_heard(d->link_local->fd)) {
        link_local_look(d);
    }
}

int link_local_begin(struct daemon *d)
{
    struct link_local *link_local = parts_memory(d, sizeof *link_local);
    link_local->fd = link_local_open();
    if (link_local->fd < 0 || uv_poll_init(&d->loop, &link_local->poll, link_local->fd)) {
        return link_local->fd < 0 ? link_local->fd : -EIO;
    }
    parts_handle(d, &link_local->poll, d);
    timer_open(d, &link_local->timer, d);
    d->link_local = link_local;
    return uv_poll_start(&link_local->poll, UV_READABLE, on_heard);
}

void link_local_end(struct daemon *d, bool leave)
{
    struct link_local *link_local = d->link_local;
    if (!link_local) {
        return;
    }
    if (link_local->result != 0 && !leave) {
        (void)!link_local_set(false);
    }
    d->link_local = NULL;
    close(link_local->fd);
}
