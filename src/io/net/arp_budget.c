/* The budget for ARP and neighbour discovery. See arp_budget.h. */

#include "io/net/arp_budget.h"

/* Dynamic ARP inspection passes 15 frames a second by default. The rest is left for the kernel's frames. */
#define BASE_FRAMES_PER_S 12
/* The rate grows with the number of VIPs, so that one frame for each of them never takes longer than this. */
#define SWEEP_MAX_S 20
#define TURN_DELAY_MAX_MS 1000

uint32_t arp_budget_get_rate(uint32_t n_vips)
{
    return BASE_FRAMES_PER_S + n_vips / SWEEP_MAX_S;
}

bool arp_budget_charge(struct arp_budget *budget, uint64_t now_ms)
{
    uint64_t frame_us = 1000000 / arp_budget_get_rate(budget->n_vips);
    uint64_t now_us = now_ms * 1000;
    uint64_t limit_us = now_us + ARP_BUDGET_BURST * frame_us;

    budget->full_at_us = MAX(budget->full_at_us, now_us) + frame_us;
    if (budget->full_at_us <= limit_us) {
        return true;
    }
    /* A switch drops such a frame, so it leaves no debt. */
    budget->full_at_us = limit_us;
    budget->overdrawn_ms = now_ms;
    return false;
}

uint64_t arp_budget_get_next_turn_ms(const struct arp_budget *budget, uint64_t last_ms)
{
    return MIN(budget->full_at_us / 1000, last_ms + TURN_DELAY_MAX_MS);
}

bool arp_budget_was_overdrawn(const struct arp_budget *budget, uint64_t now_ms, uint64_t within_ms)
{
    return budget->overdrawn_ms != 0 && now_ms - budget->overdrawn_ms <= within_ms;
}
