/* The leader decides when the table forgets the nodes on which a VIP's units have failed. See
 * docs/design/units.md. */

#include "ownership/leader/leader_private.h"
#include "table/vip/blocked.h"
#include "table/vip/fallback.h"
#include "table/vip/refusal.h"

/* A failure this soon after an expiry doubles the time until the next one. */
#define RELAPSE_WINDOW_NS (UNIT_FAILURE_EXPIRY_MAX_MS * MS)

static uint64_t get_failed_nodes(const struct table *table, int slot)
{
    uint64_t nodes = vip_get_nodes_without_service(&table->vips[slot]);

    return nodes != 0 ? nodes & ~blocked_find_nodes(table, slot) : 0;
}

static bool is_expiry_due(const struct core *core, const struct unit_failures *failures, time_ns now)
{
    const struct backoff rule = {.first_ms = core->table->settings.unit_failure_expiry_ms,
                                 .max_delay_ms = UNIT_FAILURE_EXPIRY_MAX_MS};

    return rule.first_ms != 0 &&
           now >= failures->failed_at + backoff_delay_ms(rule, failures->n_relapses + 1u) * MS;
}

static void record_failure(struct unit_failures *failures, time_ns now)
{
    if (failures->expired_at == 0 || now >= failures->expired_at + RELAPSE_WINDOW_NS) {
        failures->n_relapses = 0;
    } else if (failures->expired_at > failures->failed_at && failures->n_relapses < UINT8_MAX) {
        failures->n_relapses++;
    }
    failures->failed_at = now;
}

void unit_failures_update(struct core *core, int slot, time_ns now)
{
    struct unit_failures *failures = &core->unit_failures[slot];
    uint64_t nodes = get_failed_nodes(core->table, slot);

    if (failures->term != core->lead.term) {
        *failures = (struct unit_failures){.term = core->lead.term};
    }
    if ((nodes & ~failures->nodes) != 0) {
        record_failure(failures, now);
    } else if (nodes == 0 && failures->nodes != 0 && is_expiry_due(core, failures, now)) {
        failures->expired_at = now;
    }
    failures->nodes = nodes;
}

bool unit_failures_have_expired(const struct core *core, int slot, time_ns now)
{
    const struct unit_failures *failures = &core->unit_failures[slot];

    return (fallback_get_unit_failures(&core->table->vips[slot]) & failures->nodes) != 0 &&
           is_expiry_due(core, failures, now);
}
