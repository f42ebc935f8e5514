/* The budget for ARP and neighbour discovery. See arp_budget.h. */

#include "io/net/arp_budget.h"

#include "table/arp_limit.h"

/* Dynamic ARP inspection passes 15 frames a second by default. The rest is left for the kernel's frames. */
#define BASE_FRAMES_PER_S 12
/* The rate grows with the number of VIPs, so that one frame for each of them never takes longer than this. */
#define SWEEP_MAX_S 20
#define TURN_DELAY_MAX_MS 1000

#define SECOND_MS 1000
#define SLOT_MS 50
#define LOOKAHEAD_MS 500 /* A frame that is booked for later counts from this long before its time. */

/* No frame that can wait brings those of the last second above these numbers. */
#define FIRST_CEILING_FRAMES 13
#define CEILING_FRAMES 11
/* Without `announce.rate`, probes and their VIPs' announcements leave the rest to the kernel's replies. */
#define PROBING_FRAMES_PER_S 8
#define PROBE_FRAMES 3
#define KERNEL_FRAMES 5
#define SPARE_REPLIES_MIN 2
#define SPARE_REPLIES_MAX 4
#define RESERVED_SHARE_FRAMES 4 /* The probes of a pair's gateway need another ten. */

/* Urgent frames may never end, so a frame goes anyway when it has waited this long. */
#define WAIT_MAX_MS 1500
/* A sender that has not asked again for this long has given up. */
#define GIVEN_UP_MS (4 * SLOT_MS)

/* The frames of the last second. */
struct usage
{
    uint32_t n_booked;
    uint32_t n_urgent;
    uint32_t n_expected;
};

/* ---------------------------------------------------------------- Counting */

static struct arp_slot *get_slot(struct arp_budget *budget, uint64_t at_ms)
{
    uint64_t number = at_ms / SLOT_MS;
    struct arp_slot *slot = &budget->slots[number % ARP_BUDGET_SLOTS];

    if (slot->number != number) {
        *slot = (struct arp_slot){.number = number};
    }
    return slot;
}

static struct usage get_usage(const struct arp_budget *budget, uint64_t now_ms, uint64_t span_ms)
{
    uint64_t first = (now_ms - MIN(now_ms, span_ms)) / SLOT_MS;
    uint32_t n_charged = 0;
    uint32_t n_booked_until_now = 0;
    struct usage usage = {0};

    for (uint64_t number = first; number <= (now_ms + LOOKAHEAD_MS) / SLOT_MS; number++) {
        const struct arp_slot *slot = &budget->slots[number % ARP_BUDGET_SLOTS];

        if (slot->number != number) {
            continue;
        }
        n_charged += slot->n_charged;
        usage.n_booked += slot->n_booked;
        usage.n_expected = MAX(usage.n_expected, slot->n_expected);
        if (number <= now_ms / SLOT_MS) {
            n_booked_until_now = usage.n_booked;
        }
    }
    usage.n_urgent = n_charged - MIN(n_charged, n_booked_until_now);
    return usage;
}

uint32_t arp_budget_get_rate(uint32_t n_vips)
{
    return BASE_FRAMES_PER_S + n_vips / SWEEP_MAX_S;
}

bool arp_budget_charge(struct arp_budget *budget, uint64_t now_ms)
{
    uint64_t frame_us = 1000000 / arp_budget_get_rate(budget->n_announced_vips);
    uint64_t now_us = now_ms * 1000;
    uint64_t limit_us = now_us + ARP_BUDGET_BURST * frame_us;

    get_slot(budget, now_ms)->n_charged++;
    budget->full_at_us = MAX(budget->full_at_us, now_us) + frame_us;
    if (budget->full_at_us <= limit_us) {
        return true;
    }
    /* A switch drops such a frame, so it leaves no debt. */
    budget->full_at_us = limit_us;
    return false;
}

uint64_t arp_budget_get_next_turn_ms(const struct arp_budget *budget, uint64_t last_ms)
{
    return MIN(budget->full_at_us / 1000, last_ms + TURN_DELAY_MAX_MS);
}

/* ---------------------------------------------------------------- Turns */

bool arp_budget_is_limited(const struct arp_budget *budget, uint64_t now_ms)
{
    return arp_limit_applies(budget->rate, budget->n_cluster_vips) || now_ms < budget->reserved_until_ms;
}

/* Returns how many frames of the last second may be booked ones after a frame of that priority. Repeats leave
 * one frame for each VIP, which is its first announcement or the kernel's reply to a request. */
static uint32_t get_share(const struct arp_budget *budget, enum arp_priority priority, uint64_t now_ms)
{
    /* Without a rate, no switch is known to have a limit, so no outage lasts longer for the reserve. A high
     * rate shows that the switch has room for both. */
    bool yields = budget->rate > 0 ? budget->rate < CEILING_FRAMES : priority != ARP_FIRST;

    if (now_ms < budget->reserved_until_ms && yields) {
        return RESERVED_SHARE_FRAMES;
    }
    if (priority != ARP_REPEAT || budget->rate > 0) {
        return UINT32_MAX;
    }
    return BASE_FRAMES_PER_S - MIN(budget->n_cluster_vips, ARP_LIMIT_VIPS_MAX);
}

/* Returns the room that repeats leave without `announce.rate`. It is for the kernel's replies to probers, or
 * for the first announcements of other nodes' VIPs, which may come at any moment. */
static uint32_t count_spare_frames(const struct arp_budget *budget)
{
    uint32_t n_vips = budget->n_cluster_vips;
    uint32_t n_replies = MAX(MIN(n_vips, SPARE_REPLIES_MAX), SPARE_REPLIES_MIN);

    return MAX(n_vips - MIN(n_vips, budget->n_announced_vips), n_replies);
}

static bool has_room(const struct arp_budget *budget, enum arp_priority priority, uint32_t n_frames,
                     uint64_t now_ms)
{
    bool is_default_repeat =
        priority == ARP_REPEAT && arp_limit_applies(0, budget->n_cluster_vips) && budget->rate == 0;
    /* Frames are counted by the loop's clock, which lags while the addresses of a move are being added. */
    const struct usage usage = get_usage(budget, now_ms, is_default_repeat ? SECOND_MS + SLOT_MS : SECOND_MS);
    uint32_t n_spare = is_default_repeat ? count_spare_frames(budget) : 0;
    uint32_t n_used = usage.n_booked + usage.n_urgent + MAX(usage.n_expected, n_spare);
    uint32_t ceiling = priority == ARP_FIRST ? FIRST_CEILING_FRAMES : CEILING_FRAMES;

    /* The slots cover a little more than a second, which must not lower a high rate. */
    ceiling = MAX(ceiling, budget->rate + budget->rate / 10 + PROBE_FRAMES);
    return usage.n_booked + n_frames <= get_share(budget, priority, now_ms) && n_used + n_frames <= ceiling;
}

static bool is_waiting(const struct arp_lane *lane, uint64_t now_ms)
{
    return lane->refused_ms != 0 && now_ms < lane->refused_ms + GIVEN_UP_MS;
}

static bool goes_at_once(const struct arp_budget *budget, enum arp_priority priority, uint64_t now_ms)
{
    if (priority != ARP_FIRST) {
        return !arp_budget_is_limited(budget, now_ms);
    }
    /* The probes of a pair's gateway cannot wait, and leave no room for five or more first announcements. */
    bool is_crowded_out = now_ms < budget->reserved_until_ms && arp_limit_is_tight(budget->n_cluster_vips);
    if (budget->rate == 0 && !is_crowded_out) {
        return true;
    }
    return now_ms >= budget->lanes[ARP_FIRST].booked_ms + SECOND_MS; /* A single VIP never waits. */
}

static bool has_turn(const struct arp_budget *budget, enum arp_priority priority, uint64_t now_ms)
{
    const struct arp_lane *lane = &budget->lanes[priority];

    if (goes_at_once(budget, priority, now_ms)) {
        return true;
    }
    if (is_waiting(lane, now_ms) && now_ms >= lane->waiting_since_ms + WAIT_MAX_MS) {
        return true;
    }
    FOR_FIRST(other, budget->lanes, priority) {
        if (is_waiting(other, now_ms)) {
            return false;
        }
    }
    if (lane->free_us / 1000 > now_ms) {
        return false;
    }
    return has_room(budget, priority, priority == ARP_PROBE ? PROBE_FRAMES : 1, now_ms);
}

bool arp_budget_ask_turn(struct arp_budget *budget, enum arp_priority priority, uint64_t now_ms)
{
    struct arp_lane *lane = &budget->lanes[priority];

    if (has_turn(budget, priority, now_ms)) {
        lane->refused_ms = 0;
        return true;
    }
    if (!is_waiting(lane, now_ms)) {
        lane->waiting_since_ms = now_ms;
    }
    lane->refused_ms = now_ms;
    return false;
}

uint64_t arp_budget_get_retry_ms(const struct arp_budget *budget, enum arp_priority priority, uint64_t now_ms)
{
    uint64_t free_ms = budget->lanes[priority].free_us / 1000;
    uint64_t next_slot_ms = (now_ms / SLOT_MS + 1) * SLOT_MS;

    return free_ms > now_ms ? MIN(free_ms, next_slot_ms) : next_slot_ms;
}

/* Returns the frames per second to which that priority is spread out, or 0 if it may send them at once. */
static uint32_t get_spacing_rate(const struct arp_budget *budget, enum arp_priority priority)
{
    if (budget->rate == 0 && priority == ARP_PROBE && arp_limit_applies(0, budget->n_cluster_vips)) {
        return PROBING_FRAMES_PER_S;
    }
    return budget->rate;
}

void arp_budget_book(struct arp_budget *budget, enum arp_priority priority, uint64_t now_ms,
                     uint32_t delay_ms)
{
    get_slot(budget, now_ms + delay_ms)->n_booked++;
    budget->lanes[priority].booked_ms = now_ms;
    /* The frame delays those of its own and of lower priorities. */
    for (enum arp_priority each = priority; each < ARP_PRIORITIES_N; each++) {
        uint32_t rate = get_spacing_rate(budget, each);
        struct arp_lane *lane = &budget->lanes[each];

        if (rate > 0) {
            lane->free_us = MAX(lane->free_us, now_ms * 1000) + 1000000 / rate;
            lane->free_us = MIN(lane->free_us, (now_ms + WAIT_MAX_MS) * 1000);
        }
    }
}

void arp_budget_expect_kernel(struct arp_budget *budget, uint64_t now_ms)
{
    get_slot(budget, now_ms)->n_expected = KERNEL_FRAMES;
}

void arp_budget_reserve(struct arp_budget *budget, uint64_t until_ms)
{
    budget->reserved_until_ms = MAX(budget->reserved_until_ms, until_ms);
}

bool arp_budget_allows_two_frames(const struct arp_budget *budget, uint64_t now_ms)
{
    if (!arp_budget_is_limited(budget, now_ms)) {
        return true;
    }
    return budget->rate == 0 && budget->n_cluster_vips <= ARP_LIMIT_FEW_VIPS &&
           has_room(budget, ARP_REPEAT, 2, now_ms);
}
