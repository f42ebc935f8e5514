/* Schedules and builds the frames of held VIPs. See announcer.h. */

#include "io/net/announcer.h"

#include <errno.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "table/limits.h"
#include "wire/arp_nd.h"

/* RFC 4861 allows so many unsolicited advertisements, this far apart. */
constexpr uint16_t ADVERTISEMENTS_MAX = 3;
constexpr uint64_t ADVERTISEMENT_INTERVAL_MS = 1000;
constexpr uint64_t SPREAD_PER_VIP_MS = 10; /* Repeats are spread out, over up to one more interval. */
constexpr uint64_t RETRY_MS = 1000;        /* after an error of the interface */
constexpr int CLIENTS_PER_TURN = 16;       /* Under a limit, it is one. */

constexpr uint8_t FOLLOW_UPS_N = 3;
constexpr uint64_t FOLLOW_UP_INTERVAL_MS = 2000; /* Each further interval is twice as long. */
constexpr uint64_t FOLLOW_UP_PHASE_MS = 20000;   /* A follow-up this long after its burst is the last. */

constexpr uint64_t FIRST_PROBE_MS = 1000;
constexpr uint64_t PROBE_PERIOD_MS = 15000;
/* With more VIPs than these, a round takes longer, so that the frames at rest do not grow in number. */
constexpr uint32_t PROBES_PER_PERIOD = 30;
constexpr uint32_t REFRESHES_PER_PERIOD = 120;
/* Switches limit the frames of a second, so they drop no more of such a batch than of single frames. */
constexpr uint64_t BATCH_MS = 1000;

/* From these numbers of VIPs on, frames at rest go in batches, VIPs share one lookup of their interface, and
 * a first announcement has only one frame. */
constexpr uint32_t BATCHED_VIPS_MIN = 128;
constexpr uint32_t SHARED_LOOKUP_VIPS_MIN = 256;
constexpr uint32_t SINGLE_FRAME_VIPS_MIN = 1025;

/* These are the forms of gratuitous ARP. An IPv6 VIP has one advertisement instead. */
enum form
{
    FORM_REQUEST,
    FORM_REPLY,
    FORM_BOTH,
};

struct announced_vip
{
    char dev[DEV_SIZE];
    struct addr addr;
    struct announce_burst burst;
    uint16_t n_burst_sent;
    uint8_t n_follow_ups_sent;
    bool is_over_limit; /* A switch may have dropped a frame of the burst. */
    uint32_t client_cursor;
    uint64_t burst_ms; /* when the burst began, and then when it ended */
    struct arp_ticket announcement, requests, follow_up, probe;
};

struct announcer
{
    struct arp_queue *queue;
    const struct arp_policy *policy;
    const struct announcer_ops *ops;
    void *ud;
    struct announcer_stats stats;
    struct /* the interface that was looked up last */
    {
        char name[DEV_SIZE];
        uint64_t queried_ms;
        struct device_address address;
        int forwarding; /* its sysctl for IPv6, or 0 until that is needed */
    } device;
    struct announced_vip *vips[VIPS_MAX];
};

static uint64_t get_now_ms(const struct announcer *announcer)
{
    return arp_queue_get_now_ms(announcer->queue);
}

/* ---------------------------------------------------------------- Frames */

static int look_up_device(struct announcer *announcer, const char *dev)
{
    if (announcer->stats.n_vips >= SHARED_LOOKUP_VIPS_MIN && streq(announcer->device.name, dev) &&
        announcer->device.queried_ms == get_now_ms(announcer)) {
        return 0;
    }
    int err = arp_queue_query_device(announcer->queue, dev, &announcer->device.address);
    TEXT_COPY(announcer->device.name, err == 0 ? dev : "");
    announcer->device.queried_ms = get_now_ms(announcer);
    announcer->device.forwarding = 0;
    return err;
}

static bool is_router(struct announcer *announcer)
{
    char name[IF_NAMESIZE]; /* The VIP may have an alternative name of the interface, which has no sysctls. */

    if (announcer->device.forwarding == 0 &&
        if_indextoname((unsigned)announcer->device.address.ifindex, name) != nullptr) {
        announcer->device.forwarding = device_read_sysctl(6, name, "forwarding");
    }
    return announcer->device.forwarding > '0';
}

/* Sends a frame that claims the VIP. Returns -ECANCELED if the node may not, or like arp_queue_send(). */
static int send_claim(struct announcer *announcer, uint16_t key, const uint8_t *frame, size_t size)
{
    if (!announcer->ops->may_claim(announcer->ud, key)) {
        return -ECANCELED;
    }
    return arp_queue_send(announcer->queue, ARP_SOCKET_ANNOUNCEMENTS, announcer->vips[key]->dev,
                          &announcer->device.address, frame, size);
}

static int send_forms(struct announcer *announcer, uint16_t key, enum form form)
{
    const struct addr *addr = &announcer->vips[key]->addr;
    const uint8_t *mac = announcer->device.address.mac;
    uint8_t frame[ARP_ND_FRAME_MAX];

    if (addr->family == 6) {
        return send_claim(announcer, key, frame, arp_nd_build_na(frame, mac, addr, is_router(announcer)));
    }
    int result = send_claim(announcer, key, frame, arp_nd_build_arp(frame, mac, addr, form == FORM_REPLY));
    if (result < 0 || form != FORM_BOTH) {
        return result;
    }
    return send_claim(announcer, key, frame, arp_nd_build_arp(frame, mac, addr, true));
}

static void report_failure(struct announcer *announcer, const struct announced_vip *vip, int result)
{
    if (result < 0 && result != -ECANCELED) {
        announcer->stats.n_failed++;
        log_write(LOG_ANNOUNCE, "address=%s dev=%s error=\"%s\"", ADDR_TEXT(&vip->addr), vip->dev,
                  strerror(-result));
    }
}

/* Returns like send_claim(). An interface that is not Ethernet has no neighbours, and gets no frame. */
static int send_announcement(struct announcer *announcer, uint16_t key, enum form form)
{
    int result = look_up_device(announcer, announcer->vips[key]->dev);

    if (result == 0 && announcer->device.address.ethernet) {
        result = send_forms(announcer, key, form);
        announcer->stats.n_sent += result >= 0;
    }
    report_failure(announcer, announcer->vips[key], result);
    return result;
}

/* Sends an ordinary request from the VIP, from which the client learns where that is. */
static int send_request(struct announcer *announcer, uint16_t key, const struct vip_client *client)
{
    static const uint8_t UNKNOWN_MAC[ARP_ND_MAC_SIZE];
    const struct announced_vip *vip = announcer->vips[key];
    uint8_t frame[ARP_ND_FRAME_MAX];

    size_t size = arp_nd_build_question(frame, announcer->device.address.mac, &vip->addr, &client->addr);
    if (memcmp(client->mac, UNKNOWN_MAC, sizeof UNKNOWN_MAC) != 0) {
        memcpy(frame, client->mac, sizeof client->mac);
    }
    return send_claim(announcer, key, frame, size);
}

/* ---------------------------------------------------------------- Times */

/* Returns a number below `limit`, or 0, that differs for each VIP and round. */
static uint64_t scatter(uint32_t key, uint32_t round, uint64_t limit)
{
    uint32_t hash = (key + 65536 * round) * 2654435761u;

    return (hash ^ hash >> 15) % 65536 * limit / 65536;
}

/* Repeats come in another order each time, because a switch may drop the end of each round. */
static uint64_t get_repeat_ms(const struct announcer *announcer, uint16_t key)
{
    const struct announced_vip *vip = announcer->vips[key];
    uint64_t interval_ms = MAX(vip->burst.interval_ms, vip->addr.family == 6 ? ADVERTISEMENT_INTERVAL_MS : 0);
    uint64_t spread_ms = (announcer->stats.n_vips - 1) * SPREAD_PER_VIP_MS;

    return get_now_ms(announcer) + interval_ms + scatter(key, vip->n_burst_sent, MIN(spread_ms, interval_ms));
}

/* Returns a delay whose mean is the time that the VIPs beyond `n_per_period` add to a round. */
static uint64_t get_excess_ms(const struct announcer *announcer, uint16_t key, uint64_t period_ms,
                              uint32_t n_per_period)
{
    uint32_t n_excess = MAX(announcer->stats.n_vips, n_per_period) - n_per_period;

    return scatter(key, (uint32_t)get_now_ms(announcer), 2 * period_ms * n_excess / n_per_period);
}

/* A periodic frame comes up to a quarter early, so that VIPs that came together do not stay together. Each
 * frame wakes every node on the link, so those of many VIPs are advanced to common times. */
static uint64_t get_periodic_ms(const struct announcer *announcer, uint16_t key, uint64_t period_ms,
                                uint32_t n_per_period)
{
    uint64_t now_ms = get_now_ms(announcer);
    uint64_t due_ms = now_ms + period_ms - scatter(key, 0, period_ms / 4) +
                      get_excess_ms(announcer, key, period_ms, n_per_period);

    if (announcer->stats.n_vips >= BATCHED_VIPS_MIN && period_ms >= 4 * BATCH_MS &&
        !arp_pacing_is_limited(announcer->policy, now_ms)) {
        return due_ms - due_ms % BATCH_MS;
    }
    return due_ms;
}

static uint64_t get_retry_ms(const struct announcer *announcer, const struct announced_vip *vip, int err)
{
    bool is_transient = err == -ECANCELED || err == -ENOBUFS || err == -EAGAIN;

    return get_now_ms(announcer) + MAX(vip->burst.interval_ms, is_transient ? 0 : RETRY_MS);
}

/* ---------------------------------------------------------------- Turns */

static enum form choose_form(struct announcer *announcer, const struct announced_vip *vip)
{
    if (!arp_queue_allows_two_frames(announcer->queue, vip->dev)) {
        return vip->n_burst_sent < vip->burst.count && vip->n_burst_sent % 2 == 1 ? FORM_REPLY : FORM_REQUEST;
    }
    bool is_first_of_several = vip->n_burst_sent == 0 && vip->burst.count > 1;
    if (is_first_of_several && announcer->stats.n_vips >= SINGLE_FRAME_VIPS_MIN) {
        return FORM_REQUEST; /* The last VIP is then announced sooner. */
    }
    return FORM_BOTH;
}

static void finish_burst(struct announcer *announcer, uint16_t key)
{
    struct announced_vip *vip = announcer->vips[key];
    uint64_t now_ms = get_now_ms(announcer);

    if (announcer->ops->send_probe != nullptr && !vip->probe.is_queued) {
        uint64_t due_ms = MAX(vip->burst_ms + FIRST_PROBE_MS, now_ms) +
                          get_excess_ms(announcer, key, PROBE_PERIOD_MS, PROBES_PER_PERIOD);
        arp_queue_schedule(announcer->queue, &vip->probe, vip->dev, ARP_ROUTINE, due_ms);
    }
    if (vip->is_over_limit && announcer->policy->rate == 0 && vip->burst.refresh_ms > 0) {
        arp_queue_schedule(announcer->queue, &vip->follow_up, vip->dev, ARP_FOLLOW_UP, now_ms);
    }
    vip->burst_ms = now_ms;
}

static void advance_burst(struct announcer *announcer, uint16_t key)
{
    struct announced_vip *vip = announcer->vips[key];
    const struct arp_policy *policy = announcer->policy;
    /* If one frame for each VIP takes more than a second, the clients wait for the second announcements,
     * which repair a lost first one for all hosts at once. */
    bool is_crowded = policy->rate > 0 && announcer->stats.n_vips > policy->rate;

    vip->n_burst_sent++;
    bool is_last = vip->n_burst_sent == vip->burst.count;
    bool are_requests_due = is_last || vip->n_burst_sent == (is_crowded ? 2 : 1);
    if (are_requests_due && announcer->ops->find_next_client != nullptr && !vip->requests.is_queued) {
        vip->client_cursor = 0;
        arp_queue_schedule(announcer->queue, &vip->requests, vip->dev, ARP_REPEAT, get_now_ms(announcer));
    }
    if (is_last) {
        finish_burst(announcer, key);
    }
}

static void take_announcement_turn(void *ud, uint16_t key)
{
    struct announcer *announcer = ud;
    struct announced_vip *vip = announcer->vips[key];
    uint64_t due_ms = 0;

    int result = send_announcement(announcer, key, choose_form(announcer, vip));
    if (result >= 0 && vip->n_burst_sent < vip->burst.count) {
        vip->is_over_limit |= result == ARP_QUEUE_OVER_LIMIT;
        advance_burst(announcer, key);
    }
    if (result < 0) {
        due_ms = get_retry_ms(announcer, vip, result);
    } else if (vip->n_burst_sent < vip->burst.count) {
        due_ms = get_repeat_ms(announcer, key);
    } else if (vip->burst.refresh_ms > 0) {
        due_ms = get_periodic_ms(announcer, key, vip->burst.refresh_ms, REFRESHES_PER_PERIOD);
    } else {
        return;
    }
    arp_queue_schedule(announcer->queue, &vip->announcement, vip->dev, ARP_REPEAT, due_ms);
}

static void take_requests_turn(void *ud, uint16_t key)
{
    struct announcer *announcer = ud;
    struct announced_vip *vip = announcer->vips[key];
    uint64_t now_ms = get_now_ms(announcer);
    int n_requests = arp_pacing_is_limited(announcer->policy, now_ms) ? 1 : CLIENTS_PER_TURN;
    int result = look_up_device(announcer, vip->dev);

    for (int i = 0; i < n_requests && result >= 0; i++) {
        uint32_t cursor = vip->client_cursor;
        struct vip_client client;

        if (!announcer->device.address.ethernet ||
            !announcer->ops->find_next_client(announcer->ud, key, &cursor, &client)) {
            return;
        }
        result = send_request(announcer, key, &client);
        if (result >= 0) {
            vip->client_cursor = cursor;
        }
    }
    report_failure(announcer, vip, result);
    uint64_t due_ms = result < 0 ? get_retry_ms(announcer, vip, result) : now_ms;
    arp_queue_schedule(announcer->queue, &vip->requests, vip->dev, ARP_REPEAT, due_ms);
}

static void take_follow_up_turn(void *ud, uint16_t key)
{
    struct announcer *announcer = ud;
    struct announced_vip *vip = announcer->vips[key];
    uint64_t now_ms = get_now_ms(announcer);
    uint64_t due_ms = now_ms + (FOLLOW_UP_INTERVAL_MS << vip->n_follow_ups_sent);

    if (send_announcement(announcer, key, vip->n_follow_ups_sent % 2 == 1 ? FORM_REPLY : FORM_REQUEST) == 0) {
        vip->n_follow_ups_sent++;
    }
    if (vip->n_follow_ups_sent < FOLLOW_UPS_N && now_ms < vip->burst_ms + FOLLOW_UP_PHASE_MS) {
        arp_queue_schedule(announcer->queue, &vip->follow_up, vip->dev, ARP_FOLLOW_UP, due_ms);
    }
}

static void take_probe_turn(void *ud, uint16_t key)
{
    struct announcer *announcer = ud;
    struct announced_vip *vip = announcer->vips[key];

    announcer->ops->send_probe(announcer->ud, key);
    arp_queue_schedule(announcer->queue, &vip->probe, vip->dev, ARP_ROUTINE,
                       get_periodic_ms(announcer, key, PROBE_PERIOD_MS, PROBES_PER_PERIOD));
}

/* ---------------------------------------------------------------- Starting and stopping */

struct announcer *announcer_new(struct arp_queue *queue, const struct announcer_ops *ops, void *ud)
{
    struct announcer *announcer = calloc(1, sizeof *announcer);

    if (announcer != nullptr) {
        announcer->queue = queue;
        announcer->policy = arp_queue_get_policy(queue);
        announcer->ops = ops;
        announcer->ud = ud;
    }
    return announcer;
}

void announcer_free(struct announcer *announcer)
{
    for (uint16_t key = 0; announcer != nullptr && key < VIPS_MAX; key++) {
        announcer_stop(announcer, key);
    }
    free(announcer);
}

static struct announced_vip *find_vip(const struct announcer *announcer, uint16_t key)
{
    return key < VIPS_MAX ? announcer->vips[key] : nullptr;
}

static int add_vip(struct announcer *announcer, uint16_t key)
{
    struct announced_vip *vip = malloc(sizeof *vip);

    if (vip == nullptr) {
        return -ENOMEM;
    }
    *vip = (struct announced_vip){
        .announcement = {.take_turn = take_announcement_turn, .ud = announcer, .key = key},
        .requests = {.take_turn = take_requests_turn, .ud = announcer, .key = key},
        .follow_up = {.take_turn = take_follow_up_turn, .ud = announcer, .key = key},
        .probe = {.take_turn = take_probe_turn, .ud = announcer, .key = key},
    };
    announcer->vips[key] = vip;
    announcer->stats.n_vips++;
    return 0;
}

/* A first announcement that waits keeps its place, so that new bursts cannot starve it. */
static void reset_burst(struct announcer *announcer, struct announced_vip *vip)
{
    arp_queue_cancel(announcer->queue, &vip->requests);
    arp_queue_cancel(announcer->queue, &vip->follow_up);
    arp_queue_cancel(announcer->queue, &vip->probe);
    vip->n_burst_sent = 0;
    vip->n_follow_ups_sent = 0;
    vip->is_over_limit = false;
    vip->burst_ms = get_now_ms(announcer);
}

int announcer_start(struct announcer *announcer, uint16_t key, const char *dev, const struct addr *addr,
                    const struct announce_burst *burst)
{
    if (key >= VIPS_MAX || (addr->family != 4 && addr->family != 6) || dev[0] == '\0' ||
        strlen(dev) >= DEV_SIZE || burst->count == 0 || burst->interval_ms == 0) {
        return -EINVAL;
    }
    if (announcer->vips[key] == nullptr && add_vip(announcer, key) < 0) {
        return -ENOMEM;
    }
    struct announced_vip *vip = announcer->vips[key];
    TEXT_COPY(vip->dev, dev);
    vip->addr = *addr;
    vip->burst = *burst;
    if (addr->family == 6) {
        vip->burst.count = MIN(burst->count, ADVERTISEMENTS_MAX);
    }
    reset_burst(announcer, vip);
    arp_queue_submit(announcer->queue, &vip->announcement, dev, ARP_FIRST);
    return 0;
}

void announcer_restart_link(struct announcer *announcer, const char *dev)
{
    announcer->device.name[0] = '\0'; /* The interface has changed. */
    FOR_ALL(each, announcer->vips) {
        struct announced_vip *vip = *each;

        if (vip != nullptr && streq(vip->dev, dev)) {
            reset_burst(announcer, vip);
            arp_queue_schedule(announcer->queue, &vip->announcement, dev, ARP_FIRST, get_now_ms(announcer));
        }
    }
}

void announcer_defend(struct announcer *announcer, uint16_t key)
{
    if (find_vip(announcer, key) != nullptr) {
        send_announcement(announcer, key, FORM_REQUEST);
    }
}

void announcer_stop(struct announcer *announcer, uint16_t key)
{
    struct announced_vip *vip = find_vip(announcer, key);

    if (vip == nullptr) {
        return;
    }
    reset_burst(announcer, vip);
    arp_queue_cancel(announcer->queue, &vip->announcement);
    free(vip);
    announcer->vips[key] = nullptr;
    announcer->stats.n_vips--;
}

bool announcer_is_elsewhere(const struct announcer *announcer, uint16_t key, const char *dev)
{
    const struct announced_vip *vip = find_vip(announcer, key);

    return vip != nullptr && !streq(vip->dev, dev);
}

struct announcer_stats announcer_get_stats(const struct announcer *announcer)
{
    return announcer->stats;
}
