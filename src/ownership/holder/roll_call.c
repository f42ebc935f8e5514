/* Tracks a daemon from its start until it is confirmed. See roll_call.h. */

#include "ownership/holder/roll_call.h"

#include "ownership/holder/holder_private.h"
#include "ownership/lease/epoch.h"
#include "table/branch.h"

/* A branch that has served for this long without finding a rival has probed all of its VIPs. */
#define UNOPPOSED_NS (10000 * MS)
/* While a branch has no lease, a rival finds the VIPs free. A shorter gap than this is an ordinary stall. */
#define LAPSE_NS (1000 * MS)
/* The network of a host that has kept its addresses is up, so a running member answers within a handshake. */
#define WAIT_AFTER_CRASH_NS (300 * MS)
/* After a pause, the daemon needs at most this long to read the datagrams that have waited for it. */
#define BACKLOG_NS (100 * MS)

static bool is_only_voter(const struct core *core)
{
    return core->slot != SLOT_NONE && core->table->voters == 1ull << core->slot;
}

void roll_call_require_member(struct core *core, uint64_t id)
{
    core->roll_call.required_id = id;
}

/* Returns the other members that have run at some time, and have not responded. */
static uint64_t find_absent_members(const struct core *core)
{
    uint64_t members = 0;

    FOR_MEMBERS_OF(slot, member, core) {
        if (slot != core->slot && member->identity != 0) {
            members |= 1ull << slot;
        }
    }
    return members & ~core->roll_call.responded;
}

bool roll_call_has_absent_member(const struct core *core)
{
    uint64_t absent = find_absent_members(core);

    if (!in_set(core->table->voters, core->slot)) {
        absent &= core->table->voters; /* A standby hears only from the voters. */
    }
    return absent != 0;
}

time_ns roll_call_get_inheritable_lease(const struct core *core)
{
    if (core->roll_call.is_waiting || core->agent.n_present == 0) {
        return 0;
    }
    if (is_only_voter(core)) {
        return core->agent.gate;
    }
    /* Any other node needs acks after its start. These confirm it, unless the voters are returning
     * themselves. */
    bool is_standby = !in_set(core->table->voters, core->slot);
    if (core->roll_call.is_certain || find_absent_members(core) == 0 ||
        (is_standby && core->roll_call.is_confirmed)) {
        return 0;
    }
    return core->agent.gate;
}

void roll_call_inherit_lease(struct core *core, time_ns end)
{
    core->roll_call.inherited_lease_end = end;
}

void roll_call_record_takeover(struct core *core, bool is_forced)
{
    core->roll_call.has_taken_over = true;
    core->roll_call.is_forced = is_forced;
    core->roll_call.epoch_before_takeover = MAX(core->table->epoch.number, epoch_from_term(core->lead.term));
    core->roll_call.is_waiting = false;
    core->due.vips = true;
}

static void confirm(struct core *core)
{
    core->roll_call.lapses_at = MAX(core->roll_call.lapses_at, core->last_now + LAPSE_NS);
    if (core->roll_call.is_confirmed) {
        return;
    }
    core->roll_call.is_confirmed = true;
    core->roll_call.is_waiting = false;
    core->agent.watch_at = 0;
    core->due.vips = true;
}

/* ---------------------------------------------------------------- What the other members say */

void roll_call_record_pause(struct core *core, time_ns length, time_ns now)
{
    if (length >= LAPSE_NS) {
        core->roll_call.backlog_until = now + BACKLOG_NS;
    }
}

static void record_response(struct core *core, int node, bool is_returning)
{
    if (core->roll_call.responded == 0) {
        core->roll_call.has_joined_running_branch = !is_returning && !core->roll_call.is_confirmed;
    }
    core->roll_call.responded |= 1ull << node;
    if (core->last_now < core->roll_call.backlog_until) {
        return; /* The sender's confirmation may have lapsed since it sent this. */
    }
    if (!is_returning) {
        confirm(core);
    }
}

void roll_call_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat,
                                bool is_split_brain)
{
    if (!is_split_brain) {
        record_response(core, node, heartbeat->is_returning);
    } else if (heartbeat->lease_ms == 0 && heartbeat->n_held == 0) {
        record_response(core, node, true); /* A node that has also taken over counts once it has yielded. */
    }
}

void roll_call_record_answer(struct core *core, const struct answer *answer)
{
    int voter = table_node_by_id(core->table, answer->from);

    /* An ack shows that the voter has this node's branch, and that the answer is for this process. */
    if (voter != SLOT_NONE && answer->acked && answer->run == core->run &&
        answer->epoch == core->table->epoch.number && !epoch_is_table_behind(core)) {
        record_response(core, voter, answer->is_returning);
    }
}

bool roll_call_is_accounted_for(const struct core *core, int node)
{
    bool is_declared_off = core->roll_call.has_taken_over && core->roll_call.is_forced;

    return node != SLOT_NONE && (is_declared_off || in_set(core->roll_call.responded, node));
}

bool roll_call_may_lack_members(const struct core *core)
{
    /* A standby hears only from the voters, and a branch that has kept running has voters that can tell. */
    if (!core->caught_up || !in_set(core->table->voters, core->slot) ||
        core->roll_call.has_joined_running_branch) {
        return false;
    }
    return !core->roll_call.is_certain && find_absent_members(core) != 0;
}

/* ---------------------------------------------------------------- The wait for absent members */

static bool has_vip_without_probe(const struct table *table)
{
    FOR_VIPS(slot, vip, table) {
        if (vip_skips_probe(vip)) {
            return true;
        }
    }
    return false;
}

void roll_call_begin(struct core *core, time_ns now)
{
    bool has_adopted = core->agent.adopt_by != 0;

    /* No takeover can have moved a VIP while the previous process's lease is valid. */
    core->roll_call.has_inherited_lease = has_adopted && now < core->roll_call.inherited_lease_end;
    if (core->roll_call.is_confirmed || core->roll_call.has_taken_over ||
        core->roll_call.has_inherited_lease || !RULE(N8)) {
        return;
    }
    /* Before it asks the arbiter, a node has already waited for the other node. */
    if (core->pair.taken_number != 0 && core->roll_call.required_id == 0) {
        return;
    }
    /* Adopted addresses and the acks of other voters both show that the network was working a moment ago. */
    bool doubts_network = is_only_voter(core) && !has_adopted;
    bool doubts_probes = has_vip_without_probe(core->table);

    core->roll_call.is_waiting = core->roll_call.required_id != 0 || doubts_network || doubts_probes;
    /* The packet fence cannot be open for some adopted addresses, and closed for others. */
    core->roll_call.waits_with_all = core->roll_call.required_id != 0 || doubts_network || has_adopted;
    if (has_adopted) {
        core->roll_call.ends_at = now + WAIT_AFTER_CRASH_NS;
    }
}

bool roll_call_delays_vip(const struct core *core, unsigned vip)
{
    return core->roll_call.is_waiting &&
           (core->roll_call.waits_with_all || vip_skips_probe(&core->table->vips[vip]));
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

static void end_wait_if_due(struct core *core, time_ns now, struct actions *actions)
{
    uint64_t absent = find_absent_members(core);
    bool has_time_left = !has_timed_out(core, now, actions);
    bool lacks_required = in_set(absent, table_node_by_id(core->table, core->roll_call.required_id));

    if (absent != 0 && (has_time_left || lacks_required)) {
        return;
    }
    core->roll_call.is_waiting = false;
    core->due.vips = true;
}

/* ---------------------------------------------------------------- The confirmation */

bool roll_call_must_probe(const struct core *core)
{
    return !core->roll_call.is_confirmed && RULE(N8_PROBE);
}

static bool does_node_hold_vip(const struct core *core, time_ns now)
{
    if (core->lease.foreign == 0) {
        return core->agent.n_present > 0 && agent_is_fence_open(core, now);
    }
    /* Rule N6 has closed the packet fence for a moment, which is just what happens when two branches meet. */
    FOR_VIP_BITS(vip, core, core->agent.present[w]) {
        if (core_took(core, (int)vip)) {
            return true;
        }
    }
    return false;
}

static bool does_branch_hold_vip(const struct core *core, time_ns now)
{
    if (does_node_hold_vip(core, now)) {
        return true;
    }
    FOR_BITS(node, core->roll_call.responded) {
        const struct heartbeat *last = &core->hearing[node].last;
        if (last->n_held > 0 && last->lease_ms > 0 && !core_silent(core, node, now)) {
            return true;
        }
    }
    return false;
}

bool roll_call_is_serving(const struct core *core, time_ns now)
{
    if (!core_is_leased(core, now) || now >= core->lease.supported_until) {
        return false;
    }
    return core->roll_call.is_confirmed || does_branch_hold_vip(core, now);
}

static bool has_removed_a_member(const struct core *core)
{
    uint64_t n_members = 0;

    FOR_MEMBERS_OF(slot, member, core) {
        n_members++;
    }
    return core->table->next_id > n_members + 1; /* Ids begin at 1, and none is used twice. */
}

void roll_call_table_changed(struct core *core)
{
    /* The members that were left behind in the previous epoch may revive it. */
    if (core->roll_call.epoch != core->table->epoch.number) {
        core->roll_call.epoch = core->table->epoch.number;
        core->roll_call.responded = 0;
        core->roll_call.has_joined_running_branch = false;
        core->roll_call.is_certain = false;
        core->roll_call.is_confirmed = false;
    }
    core->roll_call.has_removed = has_removed_a_member(core) && RULE(N8_REMOVED);
}

static bool has_rival(const struct table *table)
{
    FOR_USED_VIPS(slot, vip, table) {
        if (vip->obstacles.conflict.is_rival) {
            return true;
        }
    }
    return false;
}

static bool has_served_unopposed(struct core *core, time_ns now)
{
    if (!roll_call_is_serving(core, now)) {
        core->roll_call.serving_since = 0;
        return false;
    }
    if (core->roll_call.serving_since == 0) {
        core->roll_call.serving_since = now;
    }
    if (now < core->roll_call.serving_since + UNOPPOSED_NS) {
        return false;
    }
    /* A conflict is no change of the table, so roll_call_table_changed() would miss it. */
    if (has_rival(core->table)) {
        core->roll_call.serving_since = now;
        return false;
    }
    return true;
}

void roll_call_step(struct core *core, time_ns now, struct actions *actions)
{
    if (core->roll_call.is_certain) {
        return;
    }
    if (core->roll_call.is_waiting) {
        end_wait_if_due(core, now, actions);
    }
    /* This comes before the test of the lease, because the daemon may have been paused. */
    if (now >= core->roll_call.lapses_at && RULE(N8_LAPSE)) {
        core->roll_call.is_confirmed = false;
    }
    /* Without a lease, the table may be an early one from a log that is still arriving. */
    if (core->roll_call.is_waiting || !core_is_leased(core, now)) {
        core->roll_call.serving_since = 0;
        return;
    }
    core->roll_call.is_certain = !core->roll_call.has_removed && find_absent_members(core) == 0;
    if (core->roll_call.is_certain || core->roll_call.is_confirmed || has_served_unopposed(core, now)) {
        confirm(core);
        core->roll_call.lapses_at = core->lease.end + LAPSE_NS;
        core->roll_call.serving_since = 0;
        if (core->table->epoch.number > core->roll_call.epoch_before_takeover) {
            core->roll_call.has_taken_over = false;
        }
    }
}
