/* Decides when a port has room for a frame of ARP or neighbour discovery. See arp_pacing.h. */

#include "io/net/arp_pacing.h"

#include "table/arp_limit.h"

constexpr uint64_t SECOND_MS = 1000;
constexpr uint64_t SLOT_MS = 50;

/* Dynamic ARP inspection passes 15 frames a second by default. The rest is left for the kernel's frames. */
constexpr uint32_t FRAMES_PER_S = 12;
constexpr uint64_t FRAME_US = 1000000 / FRAMES_PER_S;
/* So many frames at once probably pass a switch that drops what exceeds its limit. */
constexpr uint64_t BUCKET_FRAMES = 10;

/* Under a limit, no frame that can wait brings those of the last second above these numbers. Without
 * `announce.rate`, repeats leave more room, because nothing spreads the kernel's replies out. */
constexpr uint32_t FIRST_CEILING_FRAMES = 13;
constexpr uint32_t CEILING_FRAMES = 11;
constexpr uint32_t DEFAULT_REPEAT_CEILING_FRAMES = 9;
constexpr uint32_t RESERVED_SHARE_FRAMES = 4; /* The probes of a pair's gateway need another ten. */
constexpr uint32_t DEFAULT_PROBING_FRAMES_PER_S = 8;
constexpr uint32_t PROBE_FRAMES = 3;
/* The frames of a failover of so few VIPs fit into one second, even with both forms of ARP. */
constexpr uint32_t FEW_VIPS = 4;

/* Other frames may never end, so each priority gets a turn when it has waited this long. */
constexpr uint64_t WAIT_MAX_MS = 1500;

bool arp_pacing_is_limited(const struct arp_policy *policy, uint64_t now_ms)
{
    return arp_limit_applies(policy->rate, policy->n_cluster_vips) || now_ms < policy->reserved_until_ms;
}

static bool is_limited_by_default(const struct arp_policy *policy)
{
    return policy->rate == 0 && arp_limit_applies(0, policy->n_cluster_vips);
}

static uint32_t count_frames_of_turn(enum arp_priority priority)
{
    return priority == ARP_PROBE ? PROBE_FRAMES : 1;
}

/* Returns how many frames of the last second may be paced ones after a frame of that priority. Repeats leave
 * one frame for each VIP, which is its first announcement or the kernel's reply to a request. */
static uint32_t get_share(const struct arp_policy *policy, enum arp_priority priority, uint64_t now_ms)
{
    /* Without a rate, no switch is known to have a limit, so no outage lasts longer for the reserve. A high
     * rate shows that the switch has room for both. */
    bool yields = policy->rate > 0 ? policy->rate < CEILING_FRAMES : priority != ARP_FIRST;

    if (now_ms < policy->reserved_until_ms && yields) {
        return RESERVED_SHARE_FRAMES;
    }
    if (priority < ARP_REPEAT || policy->rate > 0) {
        return UINT32_MAX;
    }
    return FRAMES_PER_S - MIN(policy->n_cluster_vips, ARP_LIMIT_VIPS_MAX);
}

static bool has_room(const struct arp_meter *meter, const struct arp_policy *policy,
                     enum arp_priority priority, uint32_t n_frames, uint64_t now_ms)
{
    uint32_t ceiling = priority == ARP_FIRST ? FIRST_CEILING_FRAMES : CEILING_FRAMES;
    uint64_t n_slots = SECOND_MS / SLOT_MS;
    uint32_t n_used = 0;
    uint32_t n_paced = 0;

    if (priority >= ARP_REPEAT && is_limited_by_default(policy)) {
        ceiling = DEFAULT_REPEAT_CEILING_FRAMES;
        n_slots++; /* Frames are counted by the loop's clock, which lags while addresses are being added. */
    }
    FOR_ALL(slot, meter->slots) {
        if (slot->number + n_slots >= now_ms / SLOT_MS) {
            n_used += slot->n_frames;
            n_paced += slot->n_paced;
        }
    }
    /* The slots cover a little more than a second, which must not lower a high rate. */
    ceiling = MAX(ceiling, policy->rate + policy->rate / 10 + PROBE_FRAMES);
    return n_paced + n_frames <= get_share(policy, priority, now_ms) && n_used + n_frames <= ceiling;
}

static bool goes_at_once(const struct arp_meter *meter, const struct arp_policy *policy,
                         enum arp_priority priority, uint64_t now_ms)
{
    if (priority != ARP_FIRST) {
        return priority == ARP_URGENT || (priority <= ARP_CHECK && !arp_pacing_is_limited(policy, now_ms));
    }
    /* The probes of a pair's gateway cannot wait, and leave no room for five or more first announcements. */
    bool is_crowded_out = now_ms < policy->reserved_until_ms && is_limited_by_default(policy) &&
                          policy->n_cluster_vips > FEW_VIPS;
    if (policy->rate == 0 && !is_crowded_out) {
        return true;
    }
    return now_ms >= meter->sent_ms[ARP_FIRST] + SECOND_MS; /* A single VIP never waits. */
}

/* Follow-ups must arrive, so they wait for a full bucket. Periodic probes may share one wakeup. */
static uint64_t get_free_at_us(const struct arp_meter *meter, enum arp_priority priority)
{
    if (priority == ARP_FOLLOW_UP) {
        return meter->full_at_us;
    }
    if (priority == ARP_ROUTINE) {
        return meter->full_at_us - MIN(meter->full_at_us, (BUCKET_FRAMES - 1) * FRAME_US);
    }
    return meter->free_at_us[priority];
}

uint64_t arp_pacing_get_turn_ms(const struct arp_meter *meter, const struct arp_policy *policy,
                                const struct arp_candidate *candidate, uint64_t now_ms)
{
    enum arp_priority priority = candidate->priority;
    uint64_t latest_ms = MAX(candidate->due_ms, meter->sent_ms[priority]) + WAIT_MAX_MS;
    uint64_t free_ms = get_free_at_us(meter, priority) / 1000;

    if (goes_at_once(meter, policy, priority, now_ms) || now_ms >= latest_ms) {
        return now_ms;
    }
    if (candidate->is_behind) {
        return latest_ms;
    }
    if (free_ms > now_ms) {
        return MIN(free_ms, latest_ms);
    }
    if (arp_pacing_is_limited(policy, now_ms) &&
        !has_room(meter, policy, priority, count_frames_of_turn(priority), now_ms)) {
        return MIN((now_ms / SLOT_MS + 1) * SLOT_MS, latest_ms);
    }
    return now_ms;
}

bool arp_pacing_allows_two_frames(const struct arp_meter *meter, const struct arp_policy *policy,
                                  uint64_t now_ms)
{
    if (!arp_pacing_is_limited(policy, now_ms)) {
        return true;
    }
    return policy->rate == 0 && policy->n_cluster_vips <= FEW_VIPS &&
           has_room(meter, policy, ARP_REPEAT, 2, now_ms);
}

/* A paced frame delays those of its own and of lower priorities, as far as these are spread evenly. */
static void delay_next_frames(struct arp_meter *meter, const struct arp_policy *policy,
                              enum arp_priority priority, uint64_t now_us)
{
    for (enum arp_priority each = priority; each <= ARP_CHECK; each++) {
        uint32_t rate = policy->rate;

        if (each == ARP_PROBE && is_limited_by_default(policy)) {
            rate = DEFAULT_PROBING_FRAMES_PER_S;
        }
        if (rate > 0) {
            uint64_t delay_us = count_frames_of_turn(priority) * 1000000 / rate;
            uint64_t free_at_us = MAX(meter->free_at_us[each], now_us) + delay_us;
            meter->free_at_us[each] = MIN(free_at_us, now_us + WAIT_MAX_MS * 1000);
        }
    }
}

bool arp_pacing_count_frame(struct arp_meter *meter, const struct arp_policy *policy,
                            enum arp_priority priority, uint64_t now_ms)
{
    struct arp_slot *slot = &meter->slots[now_ms / SLOT_MS % countof(meter->slots)];
    uint64_t now_us = now_ms * 1000;
    uint64_t full_at_us = MAX(meter->full_at_us, now_us) + FRAME_US;
    uint64_t limit_us = now_us + BUCKET_FRAMES * FRAME_US;

    if (slot->number != now_ms / SLOT_MS) {
        *slot = (struct arp_slot){.number = now_ms / SLOT_MS};
    }
    slot->n_frames++;
    meter->sent_ms[priority] = now_ms;
    if (priority != ARP_URGENT) {
        slot->n_paced++;
        delay_next_frames(meter, policy, priority, now_us);
    }
    meter->full_at_us = MIN(full_at_us, limit_us); /* A frame that the switch drops leaves no debt. */
    return full_at_us <= limit_us;
}
