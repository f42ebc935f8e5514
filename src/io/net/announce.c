#include "io/net/announce_private.h"

/* One AF_PACKET socket that never receives, one timer, one heap of VIPs by the time of their next announcement.
 *
 * Happy path: start sends the first announcement at once and puts the VIP into the heap; the timer, which stands at the
 * earliest time of the heap, takes what is due, at most VIPS_PER_TURN, and sends it with one system call for each
 * BATCH. After the burst a VIP comes up once in refresh_ms: at rest 10,000 VIPs cost 10,000 heap steps a
 * refresh and nothing between. What goes out first, for a VIP that came or on an interface that came back, goes as soon
 * as it can and before all else; repeats are paced, for they are broadcasts that every host of the link has to take in,
 * and those of 10,000 VIPs at once would crowd out the heartbeats on the way. While first ones still come, repeats go more
 * slowly: the time is for the VIPs that nobody has heard of yet. Repeats of many VIPs come in another order each time, for a switch that drops
 * the end of each burst; with a limit of frames a second, those go first that have waited longest.
 *
 * Failure modes, none of which ends anything: the interface is gone or down, or the queue is full: counted, logged, and
 * the announcement is due again after the interval, or RETRY_MS. may says no: likewise, without a log line, for the one
 * who says no knows why. The interface was recreated: index and hardware address are looked up
 * once in a turn, so what is sent is never older than that. */

#include <errno.h>
#include <fcntl.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/log.h"
#include "wire/arp_nd.h"

#define VIPS_PER_TURN 256
#define TURN_MS 8 /* of repeats; the next ones go so much later */
#define FIRSTS_MS 100 /* so long after a first announcement more of them are expected */
#define NA_COUNT 3       /* RFC 4861, 10: MAX_NEIGHBOR_ADVERTISEMENT, RETRANS_TIMER */
#define NA_INTERVAL_MS 1000
#define AT_ONCE 0 /* a due time before all others: the first of a burst */
#define SOON 1    /* ... and behind these: the users of the VIP */
#define SPREAD_MS 10      /* for each VIP, over which repeats are spread, up to their interval */
#define FIRST_DOUBT_MS 1000
#define DOUBT_MS 15000    /* from one question for other hosts that have the VIP to the next ... */
#define DOUBT_EACH_MS 100 /* ... but so long for each VIP: not more than ten a second */
#define RETRY_MS 1000 /* at the least, after an interface failed: it comes back with announce_again */
#define SEND_BUFFER (4 * 1024 * 1024)
_Static_assert(VIPS_MAX < UINT16_MAX, "a place in the heap fits");

/* ---- the heap ---- */

static bool earlier(const struct announce *an, int a, int b)
{
    return an->vips[an->heap[a]].due_ms < an->vips[an->heap[b]].due_ms;
}

static void place(struct announce *an, int position, uint16_t key)
{
    an->heap[position] = key;
    an->vips[key].position = (uint16_t)position;
    an->vips[key].queued = true;
}

static void swap(struct announce *an, int a, int b)
{
    uint16_t key = an->heap[a];
    place(an, a, an->heap[b]);
    place(an, b, key);
}

static void settle(struct announce *an, int position)
{
    while (position > 0 && earlier(an, position, (position - 1) / 2)) {
        swap(an, position, (position - 1) / 2);
        position = (position - 1) / 2;
    }
    for (;;) {
        int least = position, left = 2 * position + 1;
        if (left < an->heap_n && earlier(an, left, least)) {
            least = left;
        }
        if (left + 1 < an->heap_n && earlier(an, left + 1, least)) {
            least = left + 1;
        }
        if (least == position) {
            return;
        }
        swap(an, position, least);
        position = least;
    }
}

static void unqueue(struct announce *an, uint16_t key)
{
    int position = an->vips[key].position;
    if (!an->vips[key].queued) {
        return;
    }
    an->vips[key].queued = false;
    uint16_t last = an->heap[--an->heap_n];
    if (last != key) {
        place(an, position, last);
        settle(an, position);
    }
}

static void queue(struct announce *an, uint16_t key, uint64_t due_ms)
{
    unqueue(an, key);
    an->vips[key].due_ms = due_ms;
    place(an, an->heap_n++, key);
    settle(an, an->heap_n - 1);
}

/* ---- schedule ---- */

/* 0 to most - 1, differently for each VIP and turn. */
static uint64_t scatter(uint32_t key, uint32_t turn, uint64_t most)
{
    uint32_t hash = (key + 65536 * turn) * 2654435761u;
    return (hash ^ hash >> 15) % 65536 * most / 65536;
}

/* What is at rest comes up to a quarter early: what was taken over together does not go out together for ever. */
static uint64_t early(uint16_t key, uint64_t ms)
{
    return ms - scatter(key, 0, ms / 4);
}

/* Unsolicited neighbour advertisements are fewer (RFC 4861, 7.2.6): switches that inspect them drop more. */
static uint16_t burst_count(const struct vip_entry *vip)
{
    return vip->addr.family == 6 && vip->burst.count > NA_COUNT ? NA_COUNT : vip->burst.count;
}

static uint64_t interval_of(const struct announce *an, uint16_t key)
{
    const struct vip_entry *vip = &an->vips[key];
    uint64_t interval = vip->burst.interval_ms, spread = (uint64_t)(an->stats.active - 1) * SPREAD_MS;
    interval = vip->addr.family == 6 && interval < NA_INTERVAL_MS ? NA_INTERVAL_MS : interval;
    return interval + scatter(key, vip->left, spread < interval ? spread : interval);
}

/* These parts have been sent: what follows, and when. */
static void go_on(struct announce *an, uint16_t key, int parts)
{
    struct vip_entry *vip = &an->vips[key];
    uint64_t now = uv_now(an->loop), doubt_ms = (uint64_t)an->stats.active * DOUBT_EACH_MS;
    if (parts & ANNOUNCES) {
        bool first = vip->left == burst_count(vip), last = vip->left == 1;
        vip->users = an->ops.users != NULL && (first || last);
        vip->left = (uint16_t)(vip->left > 0 ? vip->left - 1 : 0);
        vip->refresh_ms = vip->burst.refresh_ms > 0 ? now + early(key, vip->burst.refresh_ms) : UINT64_MAX;
    }
    if (parts & DOUBTS) {
        vip->doubt_ms = now + early(key, doubt_ms > DOUBT_MS ? doubt_ms : DOUBT_MS);
    }
    if (parts & ASKS_USERS) {
        vip->users = vip->users_at != 0;
    }
    uint64_t next = vip->doubt_ms < vip->refresh_ms ? vip->doubt_ms : vip->refresh_ms;
    next = vip->users ? SOON : vip->left > 0 ? now + interval_of(an, key) : next;
    if (next != UINT64_MAX) {
        queue(an, key, next);
    }
}

static void reschedule(struct announce *an, uint16_t key, int parts, int err)
{
    struct vip_entry *vip = &an->vips[key];
    uint64_t now = uv_now(an->loop), interval = vip->burst.interval_ms;
    if (err != 0) {
        vip->left = vip->left == 0 && (parts & ANNOUNCES) ? 1 : vip->left;
        bool busy = err == REFUSED || err == -ENOBUFS || err == -EAGAIN;
        queue(an, key, now + (busy || interval > RETRY_MS ? interval : RETRY_MS));
    } else {
        go_on(an, key, parts);
    }
}

static int parts_of(const struct announce *an, uint16_t key)
{
    const struct vip_entry *vip = &an->vips[key];
    uint64_t now = uv_now(an->loop);
    if (vip->users) {
        return ASKS_USERS;
    }
    return vip->left > 0 ? ANNOUNCES : (vip->refresh_ms <= now ? ANNOUNCES : 0) | (vip->doubt_ms <= now ? DOUBTS : 0);
}

/* Builds what is due for the VIP, and counts it against the limit. */
static void gather(struct announce *an, uint16_t key, int parts)
{
    uint64_t now_us = uv_now(an->loop) * 1000;
    announce_gather(an, key, parts);
    if (parts & DOUBTS) {
        an->ops.doubt(an->ud, key);
    }
    if (an->per_s > 0) {
        int frames = an->batch->items[an->batch->n - 1].frames + ((parts & DOUBTS) != 0);
        an->free_us = (an->free_us > now_us ? an->free_us : now_us) + (uint64_t)frames * 1000000 / an->per_s;
    }
}

static bool is_limited(const struct announce *an)
{
    return an->per_s > 0 && an->free_us >= (uv_now(an->loop) + 1) * 1000;
}

static void log_failure(const struct announce *an, uint16_t key, int err)
{
    char text[ADDR_TEXT_MAX];
    log_write(LOG_ANNOUNCE, "address=%s dev=%s error=\"%s\"", addr_format(&an->vips[key].addr, text),
              an->vips[key].dev, strerror(-err));
}

/* Sends what was gathered, and counts and reschedules it; the outcome of the last one. */
static int finish(struct announce *an)
{
    struct batch *batch = an->batch;
    announce_send_batch(an);
    int err = 0;
    for (int i = 0; i < batch->n; i++) {
        err = batch->items[i].err;
        if (err == REFUSED) {
            an->stats.refused++;
        } else if (err < 0) {
            an->stats.failed++;
            log_failure(an, batch->items[i].key, err);
        } else if (batch->items[i].frames > 0 && (batch->items[i].parts & ANNOUNCES)) {
            an->stats.sent++;
        }
        reschedule(an, batch->items[i].key, batch->items[i].parts, err);
    }
    batch->n = batch->messages_n = 0;
    return err;
}

static void on_timer(uv_timer_t *timer);

/* From on_timer least_ms is 1: libuv 1.44 calls a timer of 0 ms again before the loop does anything else. */
static void arm_after(struct announce *an, uint64_t least_ms)
{
    if (an->closing) {
        return;
    }
    if (an->heap_n == 0) {
        uv_timer_stop(&an->timer);
        return;
    }
    uint64_t now = uv_now(an->loop), due = an->vips[an->heap[0]].due_ms;
    if (due != AT_ONCE && due < an->repeats_from_ms) {
        due = an->repeats_from_ms;
    }
    if (is_limited(an) && due < an->free_us / 1000) {
        due = an->free_us / 1000;
    }
    (void)uv_timer_start(&an->timer, on_timer, due > now ? due - now : least_ms, 0); /* has a callback: cannot fail */
}

static void arm(struct announce *an)
{
    arm_after(an, 0);
}

/* Whether the next one's time has come, when so many repeats may still go in this turn. */
static bool may_go(const struct announce *an, uint64_t now, uint32_t repeats)
{
    if (an->heap_n == 0 || is_limited(an)) {
        return false;
    }
    uint64_t due = an->vips[an->heap[0]].due_ms;
    return due == AT_ONCE || (due <= now && now >= an->repeats_from_ms && repeats > 0);
}

static void note_first(struct announce *an)
{
    an->firsts_until_ms = uv_now(an->loop) + FIRSTS_MS;
}

static void on_timer(uv_timer_t *timer)
{
    struct announce *an = timer->data;
    uint64_t now = uv_now(an->loop);
    uint32_t per_ms = now < an->firsts_until_ms ? ANNOUNCE_REPEATS_BESIDE_FIRSTS_PER_MS : ANNOUNCE_REPEATS_PER_MS;
    uint32_t repeats = per_ms * TURN_MS, left = repeats;
    announce_forget_devices(an);
    for (int i = 0; i < VIPS_PER_TURN && may_go(an, now, left); i++) {
        uint16_t key = an->heap[0];
        if (an->vips[key].due_ms == AT_ONCE) {
            note_first(an);
        } else {
            left--;
        }
        unqueue(an, key);
        gather(an, key, parts_of(an, key));
        if (announce_is_full(an->batch)) {
            (void)finish(an);
        }
    }
    if (left < repeats) {
        an->repeats_from_ms = now + (repeats - left + per_ms - 1) / per_ms;
    }
    (void)finish(an);
    arm_after(an, 1);
}

/* ---- what is called from outside ---- */

static void announce_free(struct announce *an)
{
    if (an->fd >= 0) {
        close(an->fd);
    }
    free(an->vips);
    free(an->batch);
    free(an);
}

/* Protocol 0: the socket sends, and receives nothing. */
static int open_socket(void)
{
    int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), size = SEND_BUFFER;
    if (fd < 0) {
        return -errno;
    }
    if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &size, sizeof(size)) < 0) {
        (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &size, sizeof(size));
    }
    return fd;
}

int announce_init(struct announce **ret, uv_loop_t *loop, const struct announce_ops *ops, void *ud)
{
    struct announce *an = calloc(1, sizeof(*an));
    if (an == NULL) {
        return -ENOMEM;
    }
    an->loop = loop;
    an->ops = *ops;
    an->ud = ud;
    an->vips = calloc(VIPS_MAX, sizeof(*an->vips));
    an->batch = calloc(1, sizeof(*an->batch));
    an->fd = open_socket();
    int err = an->fd < 0 ? an->fd : an->vips == NULL || an->batch == NULL ? -ENOMEM : uv_timer_init(loop, &an->timer);
    if (err < 0) {
        announce_free(an);
        return err;
    }
    an->timer.data = an;
    *ret = an;
    return 0;
}

static void on_closed(uv_handle_t *handle)
{
    announce_free(handle->data);
}

void announce_close(struct announce *an)
{
    if (an == NULL) {
        return;
    }
    an->closing = true;
    uv_close((uv_handle_t *)&an->timer, on_closed);
}

int announce_start(struct announce *an, uint16_t key, const char *dev, const struct addr *addr,
                   const struct announce_burst *burst)
{
    if (key >= VIPS_MAX || (addr->family != 4 && addr->family != 6) || dev[0] == '\0' || strlen(dev) >= DEV_SIZE ||
        burst->count == 0 || burst->interval_ms == 0) {
        return -EINVAL;
    }
    announce_stop(an, key);
    an->end = key < an->end ? an->end : key + 1;
    struct vip_entry *vip = &an->vips[key];
    *vip = (struct vip_entry){.active = true, .addr = *addr, .burst = *burst};
    vip->left = burst_count(vip);
    vip->doubt_ms = an->ops.doubt != NULL ? uv_now(an->loop) + FIRST_DOUBT_MS : UINT64_MAX;
    snprintf(vip->dev, sizeof(vip->dev), "%s", dev);
    an->stats.active++;
    an->per_s = burst->per_s;
    note_first(an);
    if (is_limited(an)) {
        queue(an, key, AT_ONCE);
        arm(an);
        return ANNOUNCE_LATER;
    }
    announce_forget_devices(an);
    gather(an, key, ANNOUNCES);
    int err = finish(an);
    arm(an);
    return err == 0 ? 0 : ANNOUNCE_LATER;
}

void announce_once(struct announce *an, uint16_t key)
{
    if (key >= VIPS_MAX || !an->vips[key].active) {
        return;
    }
    struct vip_entry *vip = &an->vips[key], before = *vip;
    unqueue(an, key);
    announce_forget_devices(an);
    gather(an, key, ANNOUNCES);
    if (an->batch->items[0].frames > 1) {
        an->batch->items[0].frames = an->batch->messages_n = 1; /* the first one is the request form */
    }
    (void)finish(an);
    unqueue(an, key);
    vip->left = before.left;
    vip->users = before.users;
    vip->refresh_ms = before.refresh_ms;
    if (before.queued) {
        queue(an, key, before.due_ms);
    }
    arm(an);
}

void announce_stop(struct announce *an, uint16_t key)
{
    if (key < VIPS_MAX && an->vips[key].active) {
        unqueue(an, key);
        an->vips[key].active = false;
        an->stats.active--;
        arm(an);
    }
}

bool announce_is_elsewhere(const struct announce *an, uint16_t key, const char *dev)
{
    return an->vips[key].active && strcmp(an->vips[key].dev, dev) != 0;
}

void announce_again(struct announce *an, const char *dev)
{
    for (int key = 0; key < an->end; key++) {
        struct vip_entry *vip = &an->vips[key];
        if (vip->active && strcmp(vip->dev, dev) == 0) {
            vip->left = burst_count(vip);
            vip->users = false;
            vip->users_at = 0;
            queue(an, (uint16_t)key, AT_ONCE);
        }
    }
    arm(an);
}

void announce_stats(const struct announce *an, struct announce_stats *ret)
{
    *ret = an->stats;
}
