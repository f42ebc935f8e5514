/* The only voter's wait for the other members after its start. See roll_call.h. */

#include "ownership/holder/roll_call.h"

#include "ownership/holder/holder_private.h"

#define ROLL_CALL_NS (2000 * MS)

void roll_call_require_member(struct core *core, uint64_t id)
{
    core->roll_call.required_id = id;
}

void roll_call_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat,
                                bool is_split_brain)
{
    /* A node that has also taken over counts only once it has yielded. */
    if (!is_split_brain || (heartbeat->lease_ms == 0 && heartbeat->n_held == 0)) {
        core->roll_call.responded |= 1ull << node;
    }
}

static bool is_only_voter(const struct core *core)
{
    return core->slot != SLOT_NONE && core->table->voters == 1ull << core->slot;
}

void roll_call_begin(struct core *core)
{
    /* Adopted addresses show that the previous process was serving until a moment ago. */
    bool has_adopted = core->agent.adopt_by != 0;
    bool has_just_taken_over = core->pair.taken_number != 0 || core->epoch.begun_alone != 0;

    core->roll_call.is_waiting = is_only_voter(core) && !has_adopted && !has_just_taken_over && RULE(N8);
}

/* Returns the other members that have run at some time, and have not responded. */
static uint64_t find_missing_members(const struct core *core)
{
    uint64_t members = 0;

    FOR_MEMBERS_OF(slot, member, core) {
        if (slot != core->slot && member->identity != 0) {
            members |= 1ull << slot;
        }
    }
    return members & ~core->roll_call.responded;
}

static bool has_timed_out(struct core *core, time_ns now, struct actions *actions)
{
    if (core->roll_call.ends_at == 0) {
        /* Each change of the interfaces or of the table sets `due.vips`. */
        if (!core->due.vips || core_lacks_all_links(core)) {
            return false;
        }
        core->roll_call.ends_at = now + ROLL_CALL_NS;
    }
    if (now < core->roll_call.ends_at) {
        core_deadline(actions, core->roll_call.ends_at);
        return false;
    }
    return true;
}

void roll_call_step(struct core *core, time_ns now, struct actions *actions)
{
    if (!core->roll_call.is_waiting) {
        return;
    }
    uint64_t missing = find_missing_members(core);
    bool has_time_left = !has_timed_out(core, now, actions);
    bool lacks_required = in_set(missing, table_node_by_id(core->table, core->roll_call.required_id));

    if (is_only_voter(core) && missing != 0 && (has_time_left || lacks_required)) {
        return;
    }
    core->roll_call.is_waiting = false;
    core->due.vips = true;
}
