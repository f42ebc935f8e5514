/* The voter: promises and their reports (V1-V4). Every node also hears others here, voter or not. */

#include <string.h>

#include "ownership/lease/acking_standbys.h"
#include "ownership/lease/epoch.h"
#include "ownership/lease/lease_private.h"
#include "ownership/lease/released.h"
#include "table/vip/units.h"

/* V2: it has caught up since its start, and its clock can keep a promise. */
static bool can_promise(const struct core *core)
{
    return (core->caught_up || !RULE(V2_CATCH)) && !slew_unfit(core) && !epoch_suspends_leases(core);
}

/* V1: it is a voter by its own table. */
static bool armed(const struct core *core)
{
    return can_promise(core) && in_set(core->table->voters, core->slot);
}

static bool acks_heartbeats(const struct core *core)
{
    return in_set(core->table->voters | core->voter.acking_standbys, core->slot);
}

time_ns voter_ack(struct core *core, int node, uint64_t gen, time_ns now)
{
    const struct node *n = &core->table->nodes[node];
    if (!can_promise(core) || !acks_heartbeats(core) || !n->used || (RULE(V1_ADMIT) && n->status != NODE_ADMITTED) || (RULE(V1_GEN) && n->gen != gen)) {
        return 0;
    }
    time_ns promise = pace_get_promise_length(core, node, now), until = now + promise;
    if (RULE(V1_PROMISE) && until > core->voter.promised[node]) {
        core->voter.promised[node] = until;
    }
    return pace_lease_for_promise(core, promise);
}

void voter_assume_requested_promises(struct core *core)
{
    if (!RULE(V2_PROMISE) || !RULE(V2_CEILING)) {
        return;
    }
    FOR_MEMBERS_OF(node, member, core) {
        if (member->added <= core->start_index) {
            core->voter.promised[node] = MAX(core->voter.promised[node], core->started + pace_get_longest_promise(core));
        }
    }
}

/* V3: what is left of the promises to fenced nodes, as one snapshot with `applied`. */
static void report_promises(const struct core *core, time_ns now, struct answer *answer)
{
    if (!armed(core)) {
        return;
    }
    for (int i = 0; i < core->nodes_end && answer->n_promises < ANSWER_REPORTS_MAX; i++) {
        const struct node *n = &core->table->nodes[i];
        if (n->used && n->status == NODE_FENCED) {
            time_ns until = core->voter.promised[i] + slew_wait(core);
            answer->promises[answer->n_promises++] = (struct promise_report){
                .node = n->id,
                .fence = n->fence,
                .left_us = until > now ? (slew_true(core, until - now) + 999) / 1000 : 0,
            };
        }
    }
}

static uint64_t leader_of(const struct core *core)
{
    int leader = table_node_by_id(core->table, core->lead.leader);
    return leader == SLOT_NONE ? 0 : 1ull << leader;
}

static void fill_answer(const struct core *core, int to, time_ns now, struct answer *answer)
{
    memset(answer, 0, sizeof *answer);
    answer->from = core->self;
    answer->to = core->table->nodes[to].id;
    answer->applied = core->table->applied;
    answer->epoch = core->table->epoch.number;
    answer->is_returning = core_reports_returning(core);
    report_promises(core, now, answer);
    released_fill_answer(core, to, answer);
}

/* After an outage of the whole network, it is chance whose heartbeat arrives first. A move would kill the units that an owner has
 * suspended, so such an owner gets a new timeout. */
static void restart_timeouts_of_unit_owners(struct core *core, time_ns now)
{
    FOR_USED_VIPS(slot, vip, core->table) {
        if (vip->owner != SLOT_NONE && units_follow_vip(core->table, vip)) {
            core->hearing[vip->owner].since = now;
        }
    }
}

/* What the newer heartbeat says is kept; whatever can settle a move or end a wait is noticed. */
void voter_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat, time_ns now)
{
    struct hearing *h = &core->hearing[node];
    delay_record_heartbeat(core, node, heartbeat);
    time_ns lease = pace_lease_for_promise(core, core_get_promise_ms(core, node) * MS);
    if (heartbeat->lease_ms * MS + pace_get_granted_timeout(core, node) > lease) {
        h->unserved = 0;
    } else if (!h->unserved || core_silent(core, node, now)) {
        h->unserved = now;
    }
    if (!heartbeat->returns) {
        h->returned = 0;
    } else if (!h->returned || core_silent(core, node, now)) {
        h->returned = now;
    }
    restart_note_heartbeat(core, node, heartbeat, now);
    bool lacked_majority = core_silent(core, node, now) && !core_hears_majority(core, now);
    h->last = *heartbeat;
    h->heard = now;
    if (lacked_majority && core_hears_majority(core, now)) {
        restart_timeouts_of_unit_owners(core, now);
    }
    released_record(core, node, &(struct release_set){.index = heartbeat->released});
    released_record(core, node, &heartbeat->partial);
    if (heartbeat->applied > h->applied) {
        h->applied = heartbeat->applied;
        core->due.vips |= core->release.awaits_next_owner;
    }
}

/* What this voter promised, and has heard, goes out of turn to those who wait for it. */
static void tell(struct core *core, uint64_t whom, time_ns now, struct actions *actions)
{
    if (!armed(core)) {
        return;
    }
    for (int i = 0; i < core->nodes_end; i++) {
        if (in_set(whom, i) && i != core->slot && core->table->nodes[i].used) {
            fill_answer(core, i, now, &core->pushed[i]);
            core_act(actions, ACT_ANSWER, core->table->nodes[i].id)->answer = &core->pushed[i];
        }
    }
}

/* V4. What this voter acked before its own start, or to a later heartbeat, or to another run, the node does not speak of. */
static void take_back(struct core *core, int node, const struct heartbeat *heartbeat, time_ns now, struct actions *actions)
{
    const struct supported *last = &core->voter.supported[node];
    const struct node *n = &core->table->nodes[node];
    if (core->voter.promised[node] <= last->before || (RULE(V4_LAST) && (heartbeat->run != last->run || heartbeat->seq <= last->seq))) {
        return;
    }
    core->voter.promised[node] = last->before;
    if (n->status == NODE_FENCED) {
        struct runout *own = &core->runout[node][core->slot];
        own->at = own->fence == n->fence ? core->voter.promised[node] : own->at;
        core->due.settling = true;
        tell(core, core->waiters[node] | leader_of(core), now, actions);
    }
}

/* Returns whether the answer is a plain ack for another voter, which a heartbeat of this node can carry. */
static bool fits_into_heartbeat(const struct core *core, int node, const struct heartbeat *heartbeat)
{
    const struct answer *answer = &core->answer;
    if (pair_get_arbiter_kind(&core->table->pair) != ARBITER_NONE) {
        return false; /* A late ack would leave the other node less time to ask the arbiter. */
    }
    if (!core->voted || !in_set(core->table->voters, node) || heartbeat->restarts || restart_is_announced(core, core->slot)) {
        return false;
    }
    if ((answer->n_released > 0 || answer->partial_node != 0) && released_voter_needs_relay(core, heartbeat)) {
        return false;
    }
    return answer->acked && answer->n_promises == 0 && answer->silence_ms == 0 && answer->resigned_number == 0;
}

/* Between voters, each of which speaks to the other once an interval, an ack need not be a datagram of its own: it may go with the next heartbeat
 * of this node, as long as the other one can tell by its lease that none was lost. That halves what a node sends. */
static bool may_wait(const struct core *core, int node, const struct heartbeat *heartbeat, time_ns lease)
{
    time_ns interval = core_interval(core);
    if (core->answer.n_released > 0 || core->answer.partial_node != 0) {
        return false; /* A waiting ack shortens the lease, which lengthens the outage if that node's daemon dies. */
    }
    if (pace_get_interval_of_node(core, node) < interval) {
        return false; /* That node would take the wait for a loss. */
    }
    return pace_get_granted_timeout(core, node) >= 4 * interval && heartbeat->lease_ms * MS + 11 * interval / 4 >= lease;
}

/* The ack for a short lease cannot wait. Returns whether this node sends its own heartbeat now, with that ack. It does so if the heartbeat is
 * nearly due. A node without VIPs also does so in order to begin following the other node's heartbeats (beat.c). */
static bool may_send_heartbeat_early(const struct core *core, int node, time_ns now)
{
    if (!pace_has_short_lease(core, node)) {
        return false;
    }
    bool begins_to_follow = !in_set(core->owners, core->slot) && core->beat.slack == 0;
    return begins_to_follow || now >= core->beat.last_at + 3 * core_interval(core) / 4;
}

void voter_answer_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat, time_ns now, struct actions *actions)
{
    if (heartbeat->ack.seq != 0 && in_set(core->table->voters | core->voter.acking_standbys, node)) {
        lease_ack(core, node, &heartbeat->ack, now);
    }
    if (!acks_heartbeats(core)) {
        return;
    }
    if (heartbeat->returns) {
        take_back(core, node, heartbeat, now, actions);
    }
    struct answer *answer = &core->answer;
    fill_answer(core, node, now, answer);
    answer->run = heartbeat->run;
    answer->gen = heartbeat->gen;
    answer->seq = heartbeat->seq;
    answer->silence_ms = delay_get_silence_ms(core, node, now);
    answer->is_watching = in_set(core->watch.replying, node);
    answer->resigned_number = pair_get_reported_resignation(core, now);
    struct supported *last = &core->voter.supported[node];
    time_ns before = last->run == heartbeat->run ? last->before : core->voter.promised[node];
    time_ns lease = 0;
    if (!heartbeat->returns && pair_may_ack(core, heartbeat)) {
        lease = voter_ack(core, node, heartbeat->gen, now);
    }
    answer->acked = lease > 0;
    answer->lease_us = (uint32_t)(lease / 1000);
    if (answer->acked) {
        time_ns since = last->run == heartbeat->run ? last->since : now;
        *last = (struct supported){heartbeat->run, heartbeat->seq, before, since};
    }
    core->voter.owed[node] = (struct ack){0};
    bool is_sent_early = may_send_heartbeat_early(core, node, now);
    if (fits_into_heartbeat(core, node, heartbeat) && (is_sent_early || may_wait(core, node, heartbeat, lease))) {
        core->due.ack |= is_sent_early;
        core->voter.owed[node] = (struct ack){.run = heartbeat->run, .seq = heartbeat->seq, .lease_us = answer->lease_us, .is_watching = answer->is_watching};
        core->voter.owed_since[node] = now;
        return;
    }
    core_act(actions, ACT_ANSWER, heartbeat->from)->answer = answer;
}

/* Those who wait for a fenced node, and the leader, are told at once that this voter supports it no more. */
void voter_table_changed(struct core *core, time_ns now, struct actions *actions)
{
    uint64_t newest = core->voter.fences_told, whom = 0;
    core->voter.acking_standbys = acking_standbys_find(core);
    FOR_MEMBERS_OF(i, n, core) {
        if (n->status == NODE_FENCED && n->fence > core->voter.fences_told) {
            newest = MAX(n->fence, newest);
            whom |= core->waiters[i] | leader_of(core);
        }
    }
    core->voter.fences_told = newest;
    if (!RULE(V1_KEEP)) {
        for (int i = 0; i < NODES_MAX; i++) {
            if (core->table->nodes[i].gen == core->table->changed) {
                core->voter.promised[i] = 0;
            }
        }
    }
    tell(core, whom, now, actions);
}

void voter_hear_self(struct core *core, uint64_t applied, time_ns now)
{
    if (core->slot == SLOT_NONE) {
        return;
    }
    core->hearing[core->slot].heard = now;
    core->hearing[core->slot].applied = applied;
    FOR_MEMBERS_OF(i, n, core) { /* as a voter it reports to itself (V3) */
        struct runout *r = &core->runout[i][core->slot];
        if (n->status == NODE_FENCED && core->caught_up && r->fence != n->fence) {
            *r = (struct runout){n->fence, core->voter.promised[i]};
            core->due.settling = true;
        }
    }
}

void voter_record_own_heartbeat(struct core *core, const struct heartbeat *beat)
{
    core->hearing[core->slot].last = *beat;
}

void voter_attach_owed_ack(struct core *core, int node, struct heartbeat *beat, time_ns now)
{
    beat->ack = core->voter.owed[node];
    beat->ack.kept_us = beat->ack.seq ? (uint32_t)((now - core->voter.owed_since[node]) / 1000) : 0;
    core->voter.owed[node] = (struct ack){0};
}

void voter_answer_other_epoch(struct core *core, const struct heartbeat *heartbeat, struct actions *actions)
{
    if (heartbeat->epoch < core->table->epoch.number) { /* The answer only reports the higher epoch (T2). */
        core->answer = (struct answer){.from = core->self, .to = heartbeat->from, .epoch = core->table->epoch.number};
        core_act(actions, ACT_ANSWER, heartbeat->from)->answer = &core->answer;
    }
}
