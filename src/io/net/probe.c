#include "io/net/probe.h"

#include <errno.h>
#include <stdlib.h>

/* One AF_PACKET socket that never receives, one timer, and a queue of probes by the time of their next frame. Probes that wait for
 * the budget have a second queue. They have sent nothing yet, so their wait never counts as silence.
 *
 * Failure modes: the interface is gone or down, or its queue is full: that frame is lost, and a probe of which every frame
 * was lost says so. The interface's index and hardware address are looked up for each frame, which is rare. More probes are
 * due than PROBES_PER_TURN: the rest waits for the next turn of the loop. */

#include <linux/if_ether.h>
#include <linux/if_packet.h>

#include "io/net/device.h"
#include "io/process/handles.h"
#include "io/process/pages.h"
#include "wire/arp_nd.h"

#define PROBES_PER_TURN 256
#define PROBES_BEFORE_GIVING_BACK 256 /* Fewer probes touch too little memory to be worth a system call. */

enum mark
{
    MARK_NONE,
    MARK_CAN_SERVE,
    MARK_LAST_RESORT,
};

struct item
{
    bool active, queued;
    bool needs_turn, is_waiting; /* The second says that the key is in `waiting`, where it stays when its probe is replaced. */
    bool sent; /* at least one frame */
    int left;
    uint64_t token, due_ms;
    uint32_t interval_ms;
    struct addr addr;
    struct probe_sources from; /* `first` is that of the next frame. */
    char dev[DEV_SIZE];
};

struct probe
{
    struct handles handles; /* with the socket */
    uv_timer_t timer;
    struct arp_budget *budget;
    struct probe_ops ops;
    void *ud;
    struct item items[VIPS_MAX];
    uint16_t queue[VIPS_MAX]; /* a ring; each key is in it once at most */
    uint32_t head, n;
    struct
    {
        uint16_t keys[VIPS_MAX]; /* a ring */
        uint32_t head, n;
    } waiting;
    uint32_t n_started; /* since the memory of `items` was last given back */
};

/* Behind all that come earlier: most have the same interval. */
static void append(struct probe *probe, uint16_t key)
{
    uint32_t at = probe->head + probe->n++;
    while (at != probe->head && probe->items[probe->queue[(at - 1) % VIPS_MAX]].due_ms > probe->items[key].due_ms) {
        probe->queue[at % VIPS_MAX] = probe->queue[(at - 1) % VIPS_MAX];
        at--;
    }
    probe->queue[at % VIPS_MAX] = key;
    probe->items[key].queued = true;
}

static bool send_question(const struct probe *probe, const char *dev, const struct addr *addr, const struct addr *from, enum mark mark,
                          const uint8_t *payload, size_t payload_size)
{
    struct device_address device;
    uint8_t frame[ARP_ND_LONG_FRAME_MAX];

    if (device_query_address(probe->handles.fd, dev, &device) < 0) {
        return false;
    }
    if (!device.ethernet) {
        return true;
    }
    size_t size = arp_nd_build_question(frame, device.mac, from, addr);
    if (mark != MARK_NONE) {
        arp_nd_mark_probe(frame, mark == MARK_LAST_RESORT);
    }
    if (payload != NULL) {
        size = arp_nd_attach_payload(frame, size, payload, payload_size);
    }
    (void)arp_budget_charge(probe->budget, uv_now(probe->handles.loop));
    return device_send_frame(probe->handles.fd, &device, frame, size) == 0;
}

static void wait_for_turn(struct probe *probe, uint16_t key)
{
    if (!probe->items[key].is_waiting) {
        probe->items[key].is_waiting = true;
        probe->waiting.keys[(probe->waiting.head + probe->waiting.n) % VIPS_MAX] = key;
        probe->waiting.n++;
    }
}

static void go_on(struct probe *probe, uint16_t key)
{
    struct item *item = &probe->items[key];
    if (!item->active || !probe->ops.wanted(probe->ud, key)) {
        item->active = false;
    } else if (item->needs_turn) {
        wait_for_turn(probe, key);
    } else if (item->left > 0) {
        item->left--;
        enum mark mark = probe->ops.is_last_resort(probe->ud, key) ? MARK_LAST_RESORT : MARK_CAN_SERVE;
        if (send_question(probe, item->dev, &item->addr, &item->from.first, mark, NULL, 0)) {
            item->sent = true;
        }
        item->from.first = item->from.others;
        item->due_ms = uv_now(probe->handles.loop) + item->interval_ms;
        append(probe, key);
    } else {
        item->active = false;
        probe->ops.over(probe->ud, key, item->token, !item->sent);
    }
}

/* Starts the probes that wait for the budget, as far as it has room. */
static void start_waiting_probes(struct probe *probe)
{
    uint64_t now = uv_now(probe->handles.loop);

    for (int i = 0; i < PROBES_PER_TURN && probe->waiting.n > 0; i++) {
        uint16_t key = probe->waiting.keys[probe->waiting.head];
        struct item *item = &probe->items[key];
        bool starts = item->active && item->needs_turn && probe->ops.wanted(probe->ud, key);

        if (starts && !arp_budget_ask_turn(probe->budget, ARP_PROBE, now)) {
            return;
        }
        probe->waiting.head = (probe->waiting.head + 1) % VIPS_MAX;
        probe->waiting.n--;
        item->is_waiting = false;
        if (!starts) {
            continue;
        }
        item->needs_turn = false;
        for (int frame = 0; frame < item->left; frame++) {
            arp_budget_book(probe->budget, ARP_PROBE, now, (uint32_t)frame * item->interval_ms);
        }
        if (!item->queued) {
            go_on(probe, key);
        }
    }
}

static void on_timer(uv_timer_t *timer);

/* From on_timer least_ms is 1: libuv 1.44 calls a timer of 0 ms again before the loop does anything else. */
static void arm(struct probe *probe, uint64_t least_ms)
{
    uint64_t now = uv_now(probe->handles.loop);
    uint64_t due = probe->n > 0 ? probe->items[probe->queue[probe->head]].due_ms : UINT64_MAX;

    if (probe->waiting.n > 0) {
        due = MIN(due, arp_budget_get_retry_ms(probe->budget, ARP_PROBE, now));
    }
    if (due != UINT64_MAX) {
        (void)uv_timer_start(&probe->timer, on_timer, due > now ? due - now : least_ms, 0); /* refused once it is closed */
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct probe *probe = timer->data;
    uint64_t now = uv_now(probe->handles.loop);
    for (int i = 0; i < PROBES_PER_TURN && probe->n > 0 && probe->items[probe->queue[probe->head]].due_ms <= now; i++) {
        uint16_t key = probe->queue[probe->head];
        probe->head = (probe->head + 1) % VIPS_MAX;
        probe->n--;
        probe->items[key].queued = false;
        go_on(probe, key);
    }
    start_waiting_probes(probe);
    if (probe->n == 0 && probe->waiting.n == 0 && probe->n_started >= PROBES_BEFORE_GIVING_BACK) {
        /* No item is in use, and most VIPs are probed only once. */
        pages_give_back(probe->items, sizeof probe->items);
        probe->n_started = 0;
    }
    arm(probe, 1);
}

void probe_start(struct probe *probe, uint16_t key, uint64_t token, const char *dev, const struct addr *addr, const struct probe_sources *from, int count,
                 uint32_t interval_ms, bool can_wait)
{
    if (key >= VIPS_MAX || count < 1 || interval_ms < 1) {
        abort();
    }
    struct item *item = &probe->items[key];
    bool queued = item->queued; /* of a probe that is replaced: this one begins at that one's next frame */
    uint64_t due_ms = queued ? item->due_ms : uv_now(probe->handles.loop);
    *item = (struct item){.active = true, .queued = queued, .left = count, .token = token, .due_ms = due_ms,
                          .interval_ms = interval_ms, .addr = *addr, .from = *from, .needs_turn = can_wait, .is_waiting = item->is_waiting};
    TEXT_COPY(item->dev, dev);
    probe->n_started++;
    if (!queued) {
        go_on(probe, key);
    }
    start_waiting_probes(probe);
    arm(probe, 0);
}

bool probe_once(const struct probe *probe, const char *dev, const struct addr *addr, const struct addr *from)
{
    return send_question(probe, dev, addr, from, MARK_NONE, NULL, 0);
}

void probe_with_payload(const struct probe *probe, uint16_t key, const char *dev, const struct addr *addr, const struct addr *from,
                        const uint8_t *payload, size_t size)
{
    enum mark mark = probe->ops.is_last_resort(probe->ud, key) ? MARK_LAST_RESORT : MARK_CAN_SERVE;

    (void)send_question(probe, dev, addr, from, mark, payload, size); /* The caller asks again if no answer comes. */
}

int probe_init(struct probe **ret, uv_loop_t *loop, struct arp_budget *budget, const struct probe_ops *ops, void *ud)
{
    struct probe *probe = HANDLES_NEW(struct probe, loop, NULL);

    if (!probe) {
        return -ENOMEM;
    }
    probe->budget = budget;
    probe->ops = *ops;
    probe->ud = ud;
    handles_add_timer(probe, &probe->timer);
    int err = handles_adopt_fd(probe, socket_open(AF_PACKET, SOCK_RAW, 0));
    if (err < 0) {
        handles_close(probe);
        return err;
    }
    *ret = probe;
    return 0;
}

void probe_close(struct probe *probe)
{
    handles_close(probe);
}
