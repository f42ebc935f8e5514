/* Detects the conditions that keep a node from voting or from holding VIPs. */

#include "ownership/standing/contact.h"
#include "ownership/standing/impairments.h"
#include "ownership/standing/standing_private.h"

static bool is_absent(const struct core *core, int node, time_ns now)
{
    const struct node *member = &core->table->nodes[node];

    return core_silent(core, node, now) || member->status == NODE_CLEARED || member->leaving;
}

static bool lacks_majority(const struct core *core, int node, time_ns now)
{
    uint64_t voters = core->table->voters;

    return __builtin_popcountll(contact_find_reachable_voters(core, node, voters)) < majority_of(voters);
}

static bool has_unfit_clock(const struct core *core, int node, time_ns now)
{
    struct core_slew clock;

    core_node_slew(core, node, now, &clock);
    return clock.unfit;
}

static bool cannot_reach_leader(const struct core *core, int node, time_ns now)
{
    return core->lead.role == RAFT_ROLE_LEADER && core->slot != SLOT_NONE &&
           !contact_exists(core, node, core->slot);
}

/* These conditions follow from heartbeats. Those that bar voting come first. */
static const struct
{
    enum condition_kind kind;
    bool (*applies)(const struct core *core, int node, time_ns now);
} IMPAIRMENTS[] = {
    {CONDITION_ABSENT, is_absent},
    {CONDITION_NO_MAJORITY, lacks_majority},
    {CONDITION_CLOCK_SLEWED, has_unfit_clock},
    {CONDITION_DISK_UNWRITABLE, disk_cannot_write},
    {CONDITION_LEADER_UNREACHABLE, cannot_reach_leader},
};

enum condition_kind conditions_find_bar(const struct core *core, int node, time_ns now)
{
    FOR_FIRST(row, IMPAIRMENTS, countof(IMPAIRMENTS)) {
        if (row->applies(core, node, now) && condition_has_effect(row->kind, EFFECT_BARS_HOLDING)) {
            return row->kind;
        }
    }
    return node_faults_find_effect(&core->table->nodes[node].faults, EFFECT_BARS_HOLDING);
}

void conditions_add_impairments(const struct core *core, int node, time_ns now, struct conditions *list)
{
    FOR_FIRST(row, IMPAIRMENTS, countof(IMPAIRMENTS)) {
        if (row->applies(core, node, now)) {
            conditions_add(list, row->kind, "");
        }
    }
}
