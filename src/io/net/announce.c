#include "io/net/announce.h"

#include <errno.h>
#include <string.h>

/* One AF_PACKET socket that never receives, one timer, one heap of VIPs by the time of their next announcement.
 *
 * Happy path: start sends the first announcement at once and puts the VIP into the heap; the timer, which stands at the
 * earliest time of the heap, takes what is due, at most VIPS_PER_TURN, and sends it.
 * After the burst a VIP comes up once in refresh_ms, or less often if there are many, and costs nothing
 * between. What goes out first, for a VIP that came or on an interface that came back, goes as soon
 * as it can and before all else; repeats are paced, for they are broadcasts that every host of the link has to take in,
 * and those of 10,000 VIPs at once would crowd out the heartbeats on the way. While first ones still come, repeats go more
 * slowly: the time is for the VIPs that nobody has heard of yet. Repeats of many VIPs come in another order each time, for a switch that drops
 * the end of each burst; when the budget delays them, those go first that have waited longest.
 * Without `announce.rate`, follow-ups and the questions for other hosts wait in a ring, and go out one at a time as the budget allows.
 *
 * Failure modes, none of which ends anything: the interface is gone or down, or the queue is full: counted, logged, and
 * the announcement is due again after the interval, or RETRY_MS. may says no: likewise, without a log line, for the one
 * who says no knows why. The interface was recreated: index and hardware address are looked up
 * once in a turn, so what is sent is never older than that. */

#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <sys/ioctl.h>

#include "base/announcement_mark.h"
#include "base/log.h"
#include "io/net/device.h"
#include "io/process/handles.h"
#include "wire/arp_nd.h"

#define VIPS_PER_TURN 256
#define MANY_VIPS 1024 /* Beyond this number, the time that frames take is a large part of an outage. */
#define TURN_MS 8 /* of repeats; the next ones go so much later */
#define FIRSTS_MS 100 /* so long after a first announcement more of them are expected */
#define NA_COUNT 3       /* RFC 4861, 10: MAX_NEIGHBOR_ADVERTISEMENT, RETRANS_TIMER */
#define NA_INTERVAL_MS 1000
#define AT_ONCE 0 /* a due time before all others: the first of a burst */
#define SOON 1    /* ... and behind these: the users of the VIP */
#define SPREAD_MS 10      /* for each VIP, over which repeats are spread, up to their interval */
#define FIRST_DOUBT_MS 1000
#define DOUBT_MS 15000 /* from one question for other hosts that have the VIP to the next */
/* A node with more VIPs than these takes longer for a round, so that its frames at rest do not grow with their number. */
#define DOUBTS_PER_PERIOD 30
#define REFRESHES_PER_PERIOD 120
/* From this number on, the VIPs' frames at rest go out together. */
#define BATCHED_VIPS_MIN 128
#define BATCH_MS 1000 /* Switches limit the frames of a second, so they drop no more than without batches. */
#define FOLLOW_UP_MS 2000 /* from the first follow-up to the second; each further interval is twice as long */
#define RETRY_MS 1000 /* at the least, after an interface failed: it comes back with announce_again */
#define SEND_BUFFER (4 * 1024 * 1024)
_Static_assert(VIPS_MAX < UINT16_MAX, "a place in the heap fits");

#define REFUSED 1 /* besides 0 and -errno, of what was to be sent */

/* What is sent for a VIP at a time. */
enum part
{
    ANNOUNCES = 1,
    DOUBTS = 2,
    ASKS_USERS = 4,
    DEFENDS = 8, /* it announces with one frame */
    FOLLOWS_UP = 16, /* It announces with one frame, whose form alternates. */
};

struct vip_entry
{
    uint16_t key;
    bool queued;
    bool has_doubted; /* The first question for other hosts has been sent. */
    bool users; /* they are asked next, from there on: */
    uint8_t n_users_asked; /* of the batch at `users_at` */
    uint32_t users_at;
    uint16_t position; /* in the heap, if it is queued */
    uint16_t left;     /* of the burst */
    uint8_t n_follow_ups_left;
    char dev[DEV_SIZE];
    struct addr addr;
    struct announce_burst burst;
    uint64_t arrival;              /* Of two entries with the same `due_ms`, the one with the lower number goes first. */
    uint64_t due_ms;               /* loop time, or AT_ONCE, or SOON */
    uint64_t refresh_ms, doubt_ms; /* loop time of both, once the burst is over */
    uint64_t interrupt_ms;         /* loop time from which the burst goes before the users that are left, or UINT64_MAX */
    uint64_t follow_up_ms;         /* loop time of the next follow-up, or UINT64_MAX */
};

struct announce
{
    struct handles handles; /* with the socket */
    uv_timer_t timer;
    struct announce_ops ops;
    void *ud;
    struct announce_stats stats;
    struct arp_budget *budget;
    unsigned n_frames; /* of the last send_parts() */
    bool is_overdrawn; /* A frame of the last send_parts() has exceeded the budget. */
    uint64_t repeats_from_ms; /* loop time; no repeat before */
    uint64_t firsts_until_ms; /* loop time; more of them are expected */
    uint64_t retry_ms;        /* loop time at which the budget is asked again for a turn that it has refused */
    struct                    /* the interface of the last VIP in this turn */
    {
        char name[DEV_SIZE];
        struct device_address is;
        int err;
        uint64_t queried_ms; /* loop time */
        int forwards; /* its switch of IPv6; 0: not read yet */
    } device;
    uint64_t n_arrivals;
    int heap_n;
    uint16_t heap[VIPS_MAX]; /* keys, by due_ms */
    struct /* This ring has the keys that wait for the budget, each at most once. A key stays in it when its VIP is stopped. */
    {
        uint16_t keys[VIPS_MAX];
        uint64_t members[VIPS_MAX / 64];
        uint32_t head, n;
        uint64_t served_ms; /* loop time */
    } waiting;

    /* The first `stats.active` entries are in use. They have no gaps, so the VIPs of other nodes take no memory here. */
    struct vip_entry entries[VIPS_MAX];
    uint16_t entry_numbers[VIPS_MAX]; /* by key: one more than the index of its entry, or 0 if it is not announced */
};

/* ---- the entries ---- */

static bool is_announced(const struct announce *an, uint16_t key)
{
    return key < VIPS_MAX && an->entry_numbers[key] != 0;
}

/* Returns the index in `entries` of a key that is announced. */
static int entry_index(const struct announce *an, uint16_t key)
{
    return an->entry_numbers[key] - 1;
}

static struct vip_entry *entry_of(struct announce *an, uint16_t key)
{
    return &an->entries[entry_index(an, key)];
}

static struct vip_entry *add_entry(struct announce *an, const struct vip_entry *entry)
{
    an->entries[an->stats.active++] = *entry;
    an->entry_numbers[entry->key] = (uint16_t)an->stats.active;
    an->budget->n_announced_vips = an->stats.active;
    return entry_of(an, entry->key);
}

/* The last entry fills the gap. */
static void remove_entry(struct announce *an, uint16_t key)
{
    const struct vip_entry last = an->entries[--an->stats.active];

    *entry_of(an, key) = last;
    an->entry_numbers[last.key] = an->entry_numbers[key];
    an->entry_numbers[key] = 0;
    an->budget->n_announced_vips = an->stats.active;
}

/* ---- the heap ---- */

static bool earlier(struct announce *an, int a, int b)
{
    const struct vip_entry *first = entry_of(an, an->heap[a]);
    const struct vip_entry *second = entry_of(an, an->heap[b]);

    if (first->due_ms != second->due_ms) {
        return first->due_ms < second->due_ms;
    }
    return first->arrival < second->arrival;
}

static void place(struct announce *an, int position, uint16_t key)
{
    an->heap[position] = key;
    entry_of(an, key)->position = (uint16_t)position;
    entry_of(an, key)->queued = true;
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
    int position = entry_of(an, key)->position;
    if (!entry_of(an, key)->queued) {
        return;
    }
    entry_of(an, key)->queued = false;
    uint16_t last = an->heap[--an->heap_n];
    if (last != key) {
        place(an, position, last);
        settle(an, position);
    }
}

static void queue(struct announce *an, uint16_t key, uint64_t due_ms)
{
    unqueue(an, key);
    entry_of(an, key)->due_ms = due_ms;
    place(an, an->heap_n++, key);
    settle(an, an->heap_n - 1);
}

/* ---- frames ---- */

static void send_frame(struct announce *an, uint8_t *frame, size_t size, int *err)
{
    int sent = device_send_frame(an->handles.fd, &an->device.is, frame, size);

    if (sent < 0) {
        *err = sent;
    }
    if (!arp_budget_charge(an->budget, uv_now(an->handles.loop))) {
        an->is_overdrawn = true;
    }
    an->n_frames++;
}

static bool is_router(struct announce *an)
{
    char own[IF_NAMESIZE]; /* it may be named by an alternative one */

    if (!an->device.forwards) {
        an->device.forwards = '0';
        if (if_indextoname((unsigned)an->device.is.ifindex, own)) {
            an->device.forwards = device_read_sysctl(6, own, "forwarding");
        }
    }
    return an->device.forwards > '0';
}

/* Announces an IPv4 VIP with an ARP request and an ARP reply, or defends it with the request alone.
 * If the budget has no room for both, a burst alternates between the two frames. */
static void send_gratuitous_arp(struct announce *an, const struct vip_entry *vip, int parts, int *err)
{
    uint8_t frame[ARP_ND_FRAME_MAX];
    bool sends_request = true;
    bool sends_reply = !(parts & DEFENDS);

    if (parts & FOLLOWS_UP) {
        sends_reply = (ANNOUNCE_FOLLOW_UPS - vip->n_follow_ups_left) % 2 == 1;
        sends_request = !sends_reply;
    } else if (!(parts & DEFENDS) && !arp_budget_allows_two_frames(an->budget, uv_now(an->handles.loop))) {
        sends_reply = vip->left > 0 && (vip->burst.count - vip->left) % 2 == 1;
        sends_request = !sends_reply;
    } else if (an->stats.active > MANY_VIPS && vip->left == vip->burst.count && vip->left > 1) {
        sends_reply = false; /* The repeats have both frames. */
    }
    if (sends_request) {
        send_frame(an, frame, arp_nd_build_arp(frame, an->device.is.mac, &vip->addr, false), err);
    }
    if (sends_reply) {
        send_frame(an, frame, arp_nd_build_arp(frame, an->device.is.mac, &vip->addr, true), err);
    }
}

/* Returns the number of users to ask now. Under a limit that is one, because a whole batch would exceed it. */
static int list_next_users(struct announce *an, struct vip_entry *vip, struct announce_user ret[ANNOUNCE_USERS_MAX])
{
    uint32_t next_at = vip->users_at;
    int n = an->ops.users(an->ud, vip->key, &next_at, ret);

    if (arp_budget_is_limited(an->budget, uv_now(an->handles.loop)) && n > 0) {
        ret[0] = ret[MIN(vip->n_users_asked, n - 1)];
        vip->n_users_asked++;
        if (vip->n_users_asked < n) {
            return 1;
        }
        n = 1;
    }
    vip->n_users_asked = 0;
    vip->users_at = next_at;
    return n;
}

/* 0, -errno or REFUSED. */
static int send_frames(struct announce *an, uint16_t key, int parts)
{
    static const uint8_t UNKNOWN[ARP_ND_MAC_SIZE];
    struct vip_entry *vip = entry_of(an, key);
    struct announce_user users[ANNOUNCE_USERS_MAX];
    uint8_t frame[ARP_ND_FRAME_MAX];
    const uint8_t *mac = an->device.is.mac;
    int n = 0;
    int err = 0;

    if (parts & ASKS_USERS) {
        n = list_next_users(an, vip, users);
    }
    bool announces = parts & (ANNOUNCES | DEFENDS | FOLLOWS_UP);
    bool router = announces && vip->addr.family == 6 && is_router(an);

    if ((announces || n > 0) && !an->ops.may(an->ud, key)) { /* after everything that takes time */
        return REFUSED;
    }
    if (announces && vip->addr.family == 6) {
        send_frame(an, frame, arp_nd_build_na(frame, mac, &vip->addr, router), &err);
    }
    if (announces && vip->addr.family == 4) {
        send_gratuitous_arp(an, vip, parts, &err);
    }
    FOR_FIRST(user, users, n) {
        size_t size = arp_nd_build_question(frame, mac, &vip->addr, &user->addr);
        if (memcmp(user->mac, UNKNOWN, sizeof UNKNOWN) != 0) {
            memcpy(frame, user->mac, sizeof UNKNOWN);
        }
        send_frame(an, frame, size, &err);
    }
    if (announces && err == 0) {
        an->stats.sent++;
    }
    return err;
}

static enum arp_priority get_priority(const struct vip_entry *vip)
{
    return vip->due_ms == AT_ONCE ? ARP_FIRST : ARP_REPEAT;
}

/* Likewise, and counts it. All frames but a defence have had their turn, and are booked. */
static int send_parts(struct announce *an, uint16_t key, int parts)
{
    const struct vip_entry *vip = entry_of(an, key);

    if (!streq(an->device.name, vip->dev) || an->device.queried_ms != uv_now(an->handles.loop)) {
        an->device.queried_ms = uv_now(an->handles.loop);
        TEXT_COPY(an->device.name, vip->dev);
        an->device.err = device_query_address(an->handles.fd, vip->dev, &an->device.is);
        an->device.forwards = 0;
    }
    an->n_frames = 0;
    an->is_overdrawn = false;
    int err = an->device.err;
    if (err == 0 && an->device.is.ethernet) {
        err = send_frames(an, key, parts);
    }
    if (parts & DOUBTS) {
        an->ops.doubt(an->ud, key);
        an->n_frames++;
    }
    for (unsigned i = 0; i < an->n_frames && parts != DEFENDS; i++) {
        arp_budget_book(an->budget, get_priority(vip), uv_now(an->handles.loop), 0);
    }
    if (err == REFUSED) {
        an->stats.refused++;
    }
    if (err < 0) {
        an->stats.failed++;
        log_write(LOG_ANNOUNCE, "address=%s dev=%s error=\"%s\"", ADDR_TEXT(&vip->addr), vip->dev, strerror(-err));
    }
    return err;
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

static bool is_batching(const struct announce *an)
{
    return an->stats.active >= BATCHED_VIPS_MIN && !arp_budget_is_limited(an->budget, uv_now(an->handles.loop));
}

/* Returns the loop time at which a periodic frame of the VIP is due again. Each frame wakes every node on the link, so those of many VIPs
 * are advanced to common times. */
static uint64_t schedule_periodic_frame(const struct announce *an, uint16_t key, uint64_t period_ms, uint32_t n_per_period)
{
    uint64_t now_ms = uv_now(an->handles.loop);
    uint64_t due_ms = now_ms + early(key, period_ms);

    if (an->stats.active > n_per_period) {
        /* The mean delay is what the excess VIPs need. It varies, so that VIPs that came together do not stay together. */
        uint64_t excess_ms = period_ms * (an->stats.active - n_per_period) / n_per_period;
        due_ms += scatter(key, (uint32_t)now_ms, 2 * excess_ms);
    }
    if (is_batching(an) && period_ms >= 4 * BATCH_MS) {
        due_ms -= due_ms % BATCH_MS;
    }
    return due_ms;
}

/* Unsolicited neighbour advertisements are fewer (RFC 4861, 7.2.6): switches that inspect them drop more. */
static uint16_t burst_count(const struct vip_entry *vip)
{
    return vip->addr.family == 6 && vip->burst.count > NA_COUNT ? NA_COUNT : vip->burst.count;
}

static uint64_t interval_of(struct announce *an, uint16_t key)
{
    const struct vip_entry *vip = entry_of(an, key);
    uint64_t interval = vip->burst.interval_ms, spread = (uint64_t)(an->stats.active - 1) * SPREAD_MS;
    if (vip->addr.family == 6) {
        interval = MAX(interval, NA_INTERVAL_MS);
    }
    return interval + scatter(key, vip->left, MIN(spread, interval));
}

/* Returns whether the limit needs more than a second for one frame of each VIP. The requests to a VIP's users then take their turn
 * after the second announcements, which repair a lost first one for all hosts at once. */
static bool is_crowded(const struct announce *an)
{
    return an->budget->rate > 0 && an->stats.active > an->budget->rate;
}

/* Queues the VIP for the next thing that it has to send. What waits for the budget is queued when it has had its turn. */
static void queue_next(struct announce *an, uint16_t key)
{
    const struct vip_entry *vip = entry_of(an, key);
    uint64_t next = vip->refresh_ms;

    if (vip->users) {
        next = is_crowded(an) ? uv_now(an->handles.loop) : SOON;
    } else if (vip->left > 0) {
        next = uv_now(an->handles.loop) + interval_of(an, key);
    } else if (!bitset_test(an->waiting.members, key)) {
        next = MIN(next, MIN(vip->doubt_ms, vip->follow_up_ms));
    }
    unqueue(an, key);
    if (next != UINT64_MAX) {
        queue(an, key, next);
    }
}

/* A switch may drop the whole burst if one of its announcements exceeds the budget, because the kernel's own frames are not counted. */
static void plan_follow_ups(const struct announce *an, struct vip_entry *vip)
{
    if (an->is_overdrawn && an->budget->rate == 0 && vip->burst.refresh_ms > 0) {
        vip->n_follow_ups_left = ANNOUNCE_FOLLOW_UPS;
        vip->follow_up_ms = uv_now(an->handles.loop) + vip->burst.interval_ms;
    }
}

/* These parts have been sent: what follows, and when. */
static void go_on(struct announce *an, uint16_t key, int parts)
{
    struct vip_entry *vip = entry_of(an, key);
    uint64_t now = uv_now(an->handles.loop);
    if (parts & ANNOUNCES) {
        int n_sent_before_users = is_crowded(an) ? 2 : 1;
        bool are_users_due = vip->left > 0 && burst_count(vip) - vip->left + 1 == n_sent_before_users;
        if (vip->left > 0) {
            plan_follow_ups(an, vip);
        }
        vip->users = an->ops.users != NULL && (are_users_due || vip->left == 1 || vip->users);
        vip->left = (uint16_t)(vip->left > 0 ? vip->left - 1 : 0);
        bool may_users_take_long = arp_budget_is_limited(an->budget, now) && !is_crowded(an);
        vip->interrupt_ms = vip->left > 0 && may_users_take_long ? now + interval_of(an, key) : UINT64_MAX;
        vip->refresh_ms = vip->burst.refresh_ms > 0 ? schedule_periodic_frame(an, key, vip->burst.refresh_ms, REFRESHES_PER_PERIOD) : UINT64_MAX;
    }
    if (parts & DOUBTS) {
        vip->doubt_ms = schedule_periodic_frame(an, key, DOUBT_MS, DOUBTS_PER_PERIOD);
        vip->has_doubted = true;
    }
    if (parts & ASKS_USERS) {
        vip->users = vip->users_at != 0 || vip->n_users_asked != 0;
    }
    if (parts & FOLLOWS_UP) {
        uint64_t interval_ms = (uint64_t)FOLLOW_UP_MS << (ANNOUNCE_FOLLOW_UPS - vip->n_follow_ups_left);
        vip->n_follow_ups_left--;
        vip->follow_up_ms = vip->n_follow_ups_left > 0 ? now + interval_ms : UINT64_MAX;
    }
    queue_next(an, key);
}

/* Returns the set of enum part that is due for the VIP. */
static int find_due_parts(const struct vip_entry *vip, uint64_t now_ms)
{
    int parts = 0;

    if (vip->users && now_ms < vip->interrupt_ms) {
        return ASKS_USERS;
    }
    if (vip->left > 0) {
        return ANNOUNCES;
    }
    if (vip->refresh_ms <= now_ms) {
        parts |= ANNOUNCES;
    }
    if (vip->doubt_ms <= now_ms) {
        parts |= DOUBTS;
    }
    if (vip->follow_up_ms <= now_ms) {
        parts |= FOLLOWS_UP;
    }
    return parts;
}

/* Puts the key into the ring if some of `parts` have to wait for the budget. Returns the other parts. */
static int defer_parts(struct announce *an, uint16_t key, int parts)
{
    /* The first questions of many VIPs are all due at once, and none may crowd out a follow-up. */
    bool joins_batch = is_batching(an) && entry_of(an, key)->has_doubted && an->waiting.n == 0;
    int deferred = parts & (an->budget->rate > 0 || joins_batch ? FOLLOWS_UP : FOLLOWS_UP | DOUBTS);

    if (deferred != 0 && !bitset_test(an->waiting.members, key)) {
        bitset_assign(an->waiting.members, key, true);
        an->waiting.keys[(an->waiting.head + an->waiting.n) % VIPS_MAX] = key;
        an->waiting.n++;
    }
    return parts & ~deferred;
}

/* Gives the first key of the ring its turn, which is one frame. */
static void send_waiting(struct announce *an)
{
    uint64_t now = uv_now(an->handles.loop);
    uint16_t key = an->waiting.keys[an->waiting.head];

    an->waiting.head = (an->waiting.head + 1) % VIPS_MAX;
    an->waiting.n--;
    bitset_assign(an->waiting.members, key, false);
    if (!is_announced(an, key)) {
        return;
    }
    const struct vip_entry *vip = entry_of(an, key);
    if (vip->users || vip->left > 0) {
        return; /* A new burst has begun, and the VIP is queued for it. */
    }
    int parts = find_due_parts(vip, now) & (FOLLOWS_UP | DOUBTS);
    if (parts == (FOLLOWS_UP | DOUBTS)) {
        parts = FOLLOWS_UP; /* Clients may be waiting for it. */
    }
    if (parts != 0) {
        an->waiting.served_ms = now;
        (void)send_parts(an, key, parts); /* The frame is not retried, because further ones follow. */
    }
    go_on(an, key, parts);
}

/* Sends what is due for the VIP, which is not queued, and queues what follows. */
static int send_due(struct announce *an, uint16_t key)
{
    struct vip_entry *vip = entry_of(an, key);
    uint64_t now = uv_now(an->handles.loop), interval = vip->burst.interval_ms;
    int parts = defer_parts(an, key, find_due_parts(vip, now));

    if (parts == 0) {
        queue_next(an, key);
        return 0;
    }
    if (vip->due_ms == AT_ONCE) {
        an->firsts_until_ms = now + FIRSTS_MS;
    }
    int err = send_parts(an, key, parts);
    if (err) {
        if (vip->left == 0 && (parts & ANNOUNCES)) {
            vip->left = 1;
        }
        queue(an, key, now + (err == REFUSED || err == -ENOBUFS || err == -EAGAIN ? interval : MAX(interval, RETRY_MS)));
    } else {
        go_on(an, key, parts);
    }
    return err;
}

static bool ask_turn(struct announce *an, enum arp_priority priority)
{
    uint64_t now = uv_now(an->handles.loop);
    bool has_turn = arp_budget_ask_turn(an->budget, priority, now);

    an->retry_ms = has_turn ? 0 : arp_budget_get_retry_ms(an->budget, priority, now);
    return has_turn;
}

/* These two functions return the loop time at which the ring or the heap is served next, or UINT64_MAX. */
static uint64_t get_ring_due_ms(const struct announce *an)
{
    return an->waiting.n > 0 ? arp_budget_get_next_turn_ms(an->budget, an->waiting.served_ms) : UINT64_MAX;
}

static uint64_t get_heap_due_ms(struct announce *an)
{
    if (an->heap_n == 0) {
        return UINT64_MAX;
    }
    uint64_t due = entry_of(an, an->heap[0])->due_ms;
    return due == AT_ONCE ? due : MAX(due, an->repeats_from_ms);
}

static void on_timer(uv_timer_t *timer);

/* From on_timer least_ms is 1: libuv 1.44 calls a timer of 0 ms again before the loop does anything else. */
static void arm(struct announce *an, uint64_t least_ms)
{
    /* With many VIPs, all calls in one iteration of the loop share one lookup of the interface. */
    if (an->stats.active < VIPS_PER_TURN || an->device.err != 0) {
        an->device.name[0] = '\0';
    }
    uint64_t now = uv_now(an->handles.loop), due = MIN(get_heap_due_ms(an), get_ring_due_ms(an));
    if (due == UINT64_MAX) {
        uv_timer_stop(&an->timer);
        return;
    }
    due = MAX(due, an->retry_ms);
    (void)uv_timer_start(&an->timer, on_timer, due > now ? due - now : least_ms, 0); /* refused once it is closed */
}

static void on_timer(uv_timer_t *timer)
{
    struct announce *an = timer->data;
    uint64_t now = uv_now(an->handles.loop);
    uint32_t per_ms = now < an->firsts_until_ms ? ANNOUNCE_REPEATS_BESIDE_FIRSTS_PER_MS : ANNOUNCE_REPEATS_PER_MS, repeats = 0;
    bool is_refused = false;

    for (int i = 0; i < VIPS_PER_TURN && an->heap_n > 0; i++) {
        uint16_t key = an->heap[0];
        uint64_t due = entry_of(an, key)->due_ms;
        if (due != AT_ONCE && (due > now || now < an->repeats_from_ms || repeats == per_ms * TURN_MS)) {
            break;
        }
        if (!ask_turn(an, get_priority(entry_of(an, key)))) {
            is_refused = true;
            break;
        }
        if (due != AT_ONCE) {
            repeats++;
        }
        unqueue(an, key);
        (void)send_due(an, key);
    }
    if (repeats > 0) {
        an->repeats_from_ms = now + (repeats + per_ms - 1) / per_ms;
    }
    for (int i = 0; i < VIPS_PER_TURN && get_ring_due_ms(an) <= now && !is_refused && ask_turn(an, ARP_REPEAT); i++) {
        send_waiting(an);
    }
    arm(an, 1);
}

/* ---- what is called from outside ---- */

int announce_init(struct announce **ret, uv_loop_t *loop, struct arp_budget *budget, const struct announce_ops *ops, void *ud)
{
    struct announce *an = HANDLES_NEW(struct announce, loop, NULL);

    if (!an) {
        return -ENOMEM;
    }
    an->budget = budget;
    an->ops = *ops;
    an->ud = ud;
    handles_add_timer(an, &an->timer);
    int err = handles_adopt_fd(an, socket_open(AF_PACKET, SOCK_RAW, 0)); /* protocol 0: it receives nothing */
    if (err == 0) {
        err = socket_set(an->handles.fd, SOL_SOCKET, SO_MARK, ANNOUNCEMENT_MARK);
    }
    if (err < 0) {
        handles_close(an);
        return err;
    }
    socket_room(an->handles.fd, SO_SNDBUF, SEND_BUFFER);
    *ret = an;
    return 0;
}

void announce_close(struct announce *an)
{
    handles_close(an);
}

/* A VIP that still waits for its first announcement keeps its place, so that new bursts cannot starve it. */
static uint64_t get_arrival(struct announce *an, uint16_t key)
{
    if (is_announced(an, key) && entry_of(an, key)->queued && entry_of(an, key)->due_ms == AT_ONCE) {
        return entry_of(an, key)->arrival;
    }
    an->n_arrivals++;
    return an->n_arrivals;
}

int announce_start(struct announce *an, uint16_t key, const char *dev, const struct addr *addr,
                   const struct announce_burst *burst)
{
    if (key >= VIPS_MAX || (addr->family != 4 && addr->family != 6) || dev[0] == '\0' || strlen(dev) >= DEV_SIZE ||
        burst->count == 0 || burst->interval_ms == 0) {
        return -EINVAL;
    }
    uint64_t arrival = get_arrival(an, key);
    announce_stop(an, key);
    struct vip_entry *vip =
        add_entry(an, &(struct vip_entry){.key = key, .addr = *addr, .burst = *burst, .arrival = arrival, .follow_up_ms = UINT64_MAX});
    vip->left = burst_count(vip);
    vip->doubt_ms = an->ops.doubt != NULL ? uv_now(an->handles.loop) + FIRST_DOUBT_MS : UINT64_MAX;
    TEXT_COPY(vip->dev, dev);
    an->firsts_until_ms = uv_now(an->handles.loop) + FIRSTS_MS;
    bool waits = !ask_turn(an, ARP_FIRST);
    if (waits) {
        queue(an, key, AT_ONCE);
    } else {
        waits = send_due(an, key) != 0;
    }
    arm(an, 0);
    return waits ? ANNOUNCE_LATER : 0;
}

void announce_once(struct announce *an, uint16_t key)
{
    if (is_announced(an, key)) {
        (void)send_parts(an, key, DEFENDS);
        arm(an, 0);
    }
}

void announce_stop(struct announce *an, uint16_t key)
{
    if (is_announced(an, key)) {
        unqueue(an, key);
        remove_entry(an, key);
        arm(an, 0);
    }
}

bool announce_is_elsewhere(const struct announce *an, uint16_t key, const char *dev)
{
    return is_announced(an, key) && !streq(an->entries[entry_index(an, key)].dev, dev);
}

void announce_again(struct announce *an, const char *dev)
{
    an->device.name[0] = '\0'; /* The interface has changed. */
    an->retry_ms = 0;
    FOR_FIRST(vip, an->entries, an->stats.active) {
        if (streq(vip->dev, dev)) {
            vip->left = burst_count(vip);
            vip->users = false;
            vip->users_at = 0;
            vip->n_users_asked = 0;
            queue(an, vip->key, AT_ONCE);
        }
    }
    arm(an, 0);
}

struct announce_stats announce_stats(const struct announce *an)
{
    return an->stats;
}
