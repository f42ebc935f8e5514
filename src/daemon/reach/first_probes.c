/* Paces the first probes of VIPs that have moved. See first_probes.h. */

#include "daemon/reach/first_probes.h"

#include "daemon/reach/round.h"
#include "table/arp_limit.h"

#define US_PER_S 1000000
#define DEFAULT_FRAMES_PER_S 4
#define PROMPT_VIPS_MAX 2 /* An owner takes so many VIPs before a kernel repeats its request. */

uint32_t first_probes_get_rate(const struct table *table)
{
    if (table->settings.announce_rate > 0) {
        return table->settings.announce_rate;
    }
    return first_probes_await_holder(table) ? DEFAULT_FRAMES_PER_S : 0;
}

bool first_probes_await_holder(const struct table *table)
{
    return table->n_vips > PROMPT_VIPS_MAX &&
           arp_limit_applies(table->settings.announce_rate, arp_limit_count_vips(table));
}

static uint64_t get_tick_start_us(uint32_t tick)
{
    return (uint64_t)tick * REACH_TICK_MS * 1000;
}

/* Extends `until_us` by the time that `n_frames` take at the rate. Time that has passed unused is lost. */
static void reserve_frames(uint64_t *until_us, uint32_t rate, unsigned n_frames, uint32_t tick)
{
    if (rate > 0) {
        *until_us = MAX(*until_us, get_tick_start_us(tick)) + (uint64_t)n_frames * US_PER_S / rate;
    }
}

void first_probes_record_move(struct first_probes *probes, uint32_t rate, int owner, uint32_t tick)
{
    reserve_frames(&probes->announced_us[owner], rate, 1, tick);
}

bool first_probes_must_wait(const struct first_probes *probes, uint32_t rate, int owner, uint32_t tick)
{
    return rate > 0 && MAX(probes->announced_us[owner], probes->next_probe_us) >= get_tick_start_us(tick + 1);
}

void first_probes_record_probe(struct first_probes *probes, uint32_t rate, unsigned n_probers, uint32_t tick)
{
    reserve_frames(&probes->next_probe_us, rate, n_probers, tick);
}
