/* Probes an owner whose heartbeats are missing. See silent_owner.h. */

#include "ownership/holder/silent_owner.h"

#include <string.h>

#include "ownership/holder/holder_private.h"
#include "ownership/holder/link_decision.h"
#include "table/keeping.h"
#include "table/timing.h"

#define MISSED_HEARTBEATS 2
#define HEARTBEAT_JITTER_NS (2 * MS)
#define PROBE_INTERVAL_MS 3
#define PROBE_NS ((PROBES_N + 1) * PROBE_INTERVAL_MS * MS)
/* If the event loop is later than this, it may not have sent all frames, or not have read an answer. */
#define LATENESS_MAX_NS (5 * MS)
#define REPEAT_NS (100 * MS) /* between two probes of an owner that answers, because switches limit ARP */
#define ABSENCE_MAX_NS (5000 * MS) /* No connections are kept across a longer absence. */
#define EARLY_VIPS_MAX 1000        /* With more VIPs, a needless move takes too long. */

/* Returns the only other node that can hold VIPs, or SLOT_NONE. */
static int find_only_other_holder(const struct core *core)
{
    int other = SLOT_NONE;

    FOR_EACH_NODE(slot, node, core->table) {
        if (node->witness || slot == core->slot) {
            continue;
        }
        if (other != SLOT_NONE) {
            return SLOT_NONE;
        }
        other = slot;
    }
    return other;
}

/* A cluster that has chosen to tolerate longer pauses waits for the lease. */
static bool does_timing_allow_early_failover(const struct table *table)
{
    return timing_get_shortest_timeout_ms(table) < table->timing.suspect_ms &&
           table->n_vips <= EARLY_VIPS_MAX;
}

/* An early failover may be needless, so the owner must be able to keep the connections of the whole group. */
static void find_early_vips(struct core *core, int owner)
{
    const struct table *table = core->table;
    bool is_group_excluded[GROUPS_MAX] = {0};
    struct keeping_survey survey;

    keeping_survey_groups(table, owner, &survey);
    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        const struct vip *vip = &table->vips[slot];
        bool is_early = vip->owner == owner && keeping_find_limit(table, &survey, vip) == KEEPING_POSSIBLE;

        bit_put(core->silent_owner.early, slot, is_early);
        if (!is_early && vip->group != SLOT_NONE) {
            is_group_excluded[vip->group] = true;
        }
    }
    FOR_VIP_BITS(slot, core, core->silent_owner.early[w]) {
        int group = table->vips[slot].group;

        if (group != SLOT_NONE && is_group_excluded[group]) {
            bit_put(core->silent_owner.early, slot, false);
        } else {
            core->silent_owner.has_early_vips = true;
        }
    }
}

void silent_owner_table_changed(struct core *core)
{
    int owner = find_only_other_holder(core);

    memset(core->silent_owner.early, 0, core->words * sizeof core->silent_owner.early[0]);
    core->silent_owner.has_early_vips = false;
    core->silent_owner.n_samples = 0;
    if (owner != core->silent_owner.node) {
        core->silent_owner.node = owner;
        core->silent_owner.failed_after = 0;
    }
    core->silent_owner.applies =
        core->link.n_governed > 0 && owner != SLOT_NONE && does_timing_allow_early_failover(core->table);
    if (core->silent_owner.applies) {
        find_early_vips(core, owner);
    }
}

static const struct hearing *get_hearing(const struct core *core)
{
    return &core->hearing[core->silent_owner.node];
}

static time_ns get_lease_end(const struct core *core)
{
    return get_hearing(core)->heard + get_hearing(core)->last.lease_ms * MS;
}

static bool does_owner_hold_vip(const struct core *core, unsigned vip)
{
    const struct heartbeat *last = &get_hearing(core)->last;

    return last->lease_ms > 0 && core_holds(last->held, &last->lacks, (int)vip, core->table->vips[vip].moved);
}

/* Silence proves nothing where a switch keeps the nodes' ARP packets apart. So this node must have found the
 * VIP on the link before (docs/design/reachability.md). */
static bool can_sample_vip(const struct core *core, unsigned vip)
{
    const struct reach_known *known = &core->reach.known[vip];

    return does_owner_hold_vip(core, vip) && known->moved == core->table->vips[vip].moved &&
           in_set(known->answered | known->filtered, core->slot);
}

static bool is_link_sampled(const struct core *core, const struct link *link)
{
    FOR_FIRST(sample, core->silent_owner.samples, core->silent_owner.n_samples) {
        if (core_link_for(core, *sample) == link) {
            return true;
        }
    }
    return false;
}

/* Chooses one VIP on each link. Returns false if some link has none. */
static bool choose_samples(struct core *core)
{
    FOR_VIP_BITS(vip, core, core->silent_owner.early[w]) {
        const struct link *link = core_link_for(core, (int)vip);
        bool has_room = core->silent_owner.n_samples < LENGTH(core->silent_owner.samples);

        if (link != NULL && has_room && !is_link_sampled(core, link) && can_sample_vip(core, vip)) {
            core->silent_owner.samples[core->silent_owner.n_samples++] = (uint16_t)vip;
        }
    }
    FOR_VIP_BITS(vip, core, core->silent_owner.early[w]) {
        const struct link *link = core_link_for(core, (int)vip);

        if (link != NULL && !is_link_sampled(core, link)) {
            return false;
        }
    }
    return core->silent_owner.n_samples > 0;
}

static void end_probes(struct core *core, time_ns next_at)
{
    core->silent_owner.n_samples = 0;
    core->silent_owner.next_at = next_at;
}

static void start_probes(struct core *core, time_ns now, struct actions *actions)
{
    if (!choose_samples(core)) {
        end_probes(core, now + REPEAT_NS);
        return;
    }
    FOR_FIRST(sample, core->silent_owner.samples, core->silent_owner.n_samples) {
        struct action *action = core_act(actions, ACT_PROBE, 0);

        action->probe.vip = *sample;
        action->probe.moved = 0;
        action->probe.interval_ms = PROBE_INTERVAL_MS;
    }
    core->silent_owner.next_at = now + PROBE_NS;
}

static void evaluate_probes(struct core *core, time_ns now)
{
    if (now <= core->silent_owner.next_at + LATENESS_MAX_NS) {
        core->silent_owner.failed_after = get_hearing(core)->heard;
        core->link.scan_at = now;
    }
    end_probes(core, now);
}

/* Returns whether the owner is worth probing once its heartbeats are missing. */
static bool may_probe_owner(const struct core *core, time_ns now)
{
    int owner = core->silent_owner.node;

    if (!core->voted || !core->request.has_exact_fence || silent_owner_has_failed(core)) {
        return false;
    }
    /* A short lease ends as soon as the probes would, and a restart has a lease that bridges it. */
    if (pace_has_short_lease(core, owner) || restart_is_announced(core, owner)) {
        return false;
    }
    /* Without a TCP connection, the nodes could not tell each other which connections they keep. */
    if (in_set(get_hearing(core)->last.unreachable, core->slot)) {
        return false;
    }
    return now < get_lease_end(core) + LINK_SILENCE_NS;
}

void silent_owner_step(struct core *core, time_ns now, struct actions *actions)
{
    if (!core->silent_owner.has_early_vips || !may_probe_owner(core, now)) {
        core->silent_owner.n_samples = 0;
        return;
    }
    const struct hearing *hearing = get_hearing(core);
    time_ns missing_at =
        MAX(hearing->heard, hearing->since) + MISSED_HEARTBEATS * core_interval(core) + HEARTBEAT_JITTER_NS;

    if (now < missing_at) {
        end_probes(core, missing_at);
    } else if (now >= core->silent_owner.next_at && core->silent_owner.n_samples > 0) {
        evaluate_probes(core, now);
    } else if (now >= core->silent_owner.next_at) {
        start_probes(core, now, actions);
    }
    if (!silent_owner_has_failed(core)) {
        core_deadline(actions, MAX(core->silent_owner.next_at, now + MS));
    }
}

void silent_owner_record_answer(struct core *core, unsigned vip, time_ns now)
{
    if (!core->silent_owner.has_early_vips || !bit_get(core->silent_owner.early, vip)) {
        return;
    }
    /* The kernel of an owner whose daemon hangs stops answering when the lease ends. */
    time_ns lease_end = get_lease_end(core);
    core->silent_owner.failed_after = 0;
    end_probes(core, now < lease_end ? MIN(now + REPEAT_NS, lease_end) : now + REPEAT_NS);
}

bool silent_owner_probes_vip(const struct core *core, unsigned vip)
{
    FOR_FIRST(sample, core->silent_owner.samples, core->silent_owner.n_samples) {
        if (*sample == vip) {
            return true;
        }
    }
    return false;
}

bool silent_owner_has_failed(const struct core *core)
{
    return core->silent_owner.has_early_vips && core->silent_owner.failed_after != 0 &&
           core->silent_owner.failed_after == get_hearing(core)->heard;
}

bool silent_owner_has_lost_vip(const struct core *core, unsigned vip)
{
    return silent_owner_has_failed(core) && bit_get(core->silent_owner.early, vip) &&
           does_owner_hold_vip(core, vip);
}

bool silent_owner_may_be_this_node(const struct core *core, time_ns now)
{
    if (!core->silent_owner.applies || !core->voted ||
        core->table->nodes[core->silent_owner.node].status != NODE_ADMITTED) {
        return false;
    }
    time_ns heard = get_hearing(core)->heard;
    return heard != 0 && now > heard + MISSED_HEARTBEATS * core_interval(core) &&
           now < heard + ABSENCE_MAX_NS;
}
