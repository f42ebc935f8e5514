/* Who gets the log and who votes: what the leader does about it, one step at a time (L5), and what it refuses.
 *
 * Each step is decided anew on what is so now, and nothing of it has to be remembered: a leader that dies in the
 * middle of a removal leaves a node that is being removed, and the next one goes on with it. The steps are in
 * docs/design/membership.md. */

#include <stdio.h>

#include "ownership/leader/leader_private.h"
#include "ownership/lease/acking_standbys.h"
#include "ownership/pair/pair.h"
#include "ownership/standing/departure.h"
#include "ownership/standing/kind_changes.h"

#define FURTHER_STOPS_WAIT_NS (500 * MS)
/* A node that cannot reach the standby must not keep the cluster without a further voter for ever. */
#define STANDBY_ACKS_WAIT_NS (5000 * MS)

/* How dispensable a voter is. */
enum weakness
{
    WEAK_NEVER = 0, /* promoted by hand */
    WEAK_NOT,
    WEAK_ABSENT, /* not admitted, for now */
    WEAK_LOST,   /* from here on a standby takes its place */
    WEAK_UNWANTED,
    WEAK_REMOVED,
};

static bool is_voter(const struct core *core, int node)
{
    return in_set(core->table->voters, node);
}

/* How many of the voters could fail now; below 0: there is no majority. */
static int tolerance(const struct core *core, uint64_t voters, time_ns now)
{
    int heard = 0;

    for (int v = 0; v < core->nodes_end; v++) {
        heard += in_set(voters, v) && core_hears_node(core, v, now) && !disk_cannot_write(core, v, now);
    }
    return voters == 0 ? -1 : heard - majority_of(voters);
}

/* A node that can become a voter now. */
static bool is_fit(const struct core *core, int node, time_ns now)
{
    return acking_standbys_is_eligible(core, node) && core_hears_node(core, node, now) && !disk_cannot_write(core, node, now);
}

/* Returns a higher number for a standby that is to be promoted earlier. */
static int rank_standby(const struct core *core, int node, time_ns now)
{
    int rank = 0;

    if (!departure_awaits_acks_of(core, node, now)) {
        rank += 4;
    }
    if (core->table->nodes[node].wish == WISH_VOTER) {
        rank += 2;
    }
    if (!acking_standbys_is_ack_missing(core, node, now)) {
        rank += 1;
    }
    return rank;
}

/* The best of them, or SLOT_NONE; *ret_n: how many there are. */
static int fittest(const struct core *core, int without, time_ns now, int *ret_n)
{
    int best = SLOT_NONE;

    *ret_n = 0;
    for (int i = 0; i < core->nodes_end; i++) {
        if (i == without || !is_fit(core, i, now)) {
            continue;
        }
        ++*ret_n;
        if (best == SLOT_NONE || rank_standby(core, i, now) > rank_standby(core, best, now)) {
            best = i;
        }
    }
    return best;
}

static enum weakness weakness(const struct core *core, int node, time_ns now)
{
    const struct node *n = &core->table->nodes[node];
    time_ns since = core->lead.lost_since[node];

    if (n->removing) {
        return WEAK_REMOVED;
    }
    if (n->wish == WISH_SPARE) {
        return WEAK_UNWANTED;
    }
    if (since && now - since >= core->table->voting.replace_ms * MS) {
        return WEAK_LOST;
    }
    if (since) {
        return WEAK_ABSENT;
    }
    return n->wish == WISH_VOTER ? WEAK_NEVER : WEAK_NOT;
}

/* Whether voter `a` should go before voter `b`; among equals first who is not heard, for without the other one there may be no
 * majority, and this node last. */
static bool goes_before(const struct core *core, int a, int b, time_ns now)
{
    enum weakness weak_a = weakness(core, a, now), weak_b = weakness(core, b, now);
    bool heard_a = core_hears_node(core, a, now), heard_b = core_hears_node(core, b, now);

    if (weak_a != weak_b) {
        return weak_a > weak_b;
    }
    return heard_a != heard_b ? heard_b : b == core->slot;
}

/* The voter that should go first; among equals a later one. */
static int weakest(const struct core *core, time_ns now)
{
    int worst = SLOT_NONE;

    for (int v = core->nodes_end - 1; v >= 0; v--) {
        if (!is_voter(core, v)) {
            continue;
        }
        if (worst == SLOT_NONE || goes_before(core, v, worst, now)) {
            worst = v;
        }
    }
    return worst;
}

/* Voters that are not admitted or not heard, by this leader's own clock. */
static void note_lost(struct core *core, time_ns now, struct actions *actions)
{
    for (int i = 0; i < core->nodes_end; i++) {
        bool lost = is_voter(core, i) &&
                    (core->table->nodes[i].status != NODE_ADMITTED || !core_hears_node(core, i, now));
        if (!lost) {
            core->lead.lost_since[i] = 0;
        } else if (!core->lead.lost_since[i]) {
            core->lead.lost_since[i] = now;
        }
        if (lost) {
            time_ns due = core->lead.lost_since[i] + core->table->voting.replace_ms * MS;
            core_deadline(actions, due > now ? due : NEVER);
        }
    }
}

/* ---------------------------------------------------------------- steps */

static enum log_id get_role_log_id(enum configure_role role)
{
    switch (role) {
    case CONFIGURE_VOTER:
        return LOG_VOTER;
    case CONFIGURE_NONE:
        return LOG_UNLISTED;
    case CONFIGURE_STANDBY:
        break;
    }
    return LOG_LISTED;
}

static void configure(struct core *core, int node, enum configure_role role, time_ns now, struct actions *actions)
{
    struct action *action = core_act(actions, ACT_CONFIGURE, core->table->nodes[node].id);

    action->configure = role;
    core->lead.own = NEVER;
    core->lead.configuring = true;
    core->lead.promotion_due_at = 0;
    core->lead.roster_at = now + core_suspect(core); /* if it is refused: not before */
    core_log(actions, get_role_log_id(role), node, SLOT_NONE, 0);
}

/* L5: every node that is not cleared has applied the change before. */
static bool all_have_applied(const struct core *core)
{
    /* The leader's own kernel may still have a lease that its previous process got under the earlier voters (N7). */
    bool may_have_earlier_lease = core->last_now < core->started + pace_get_longest_promise(core) + slew_wait(core);
    if (may_have_earlier_lease && agent_get_reported_index(core) < core->table->voters_index) {
        return false;
    }
    FOR_MEMBERS_OF(i, n, core) {
        if (n->status != NODE_CLEARED && i != core->slot &&
            core->hearing[i].applied < core->table->voters_index) {
            return false;
        }
    }
    return true;
}

/* The voter to hand the leadership to before this one is demoted. */
static int heir(const struct core *core, time_ns now)
{
    for (int v = 0; v < NODES_MAX; v++) {
        if (transfer_can_take_leadership(core, v, now) && weakness(core, v, now) < WEAK_ABSENT) {
            return v;
        }
    }
    return SLOT_NONE;
}

/* P2: the voters of a pair change only when both have applied the withdrawal of its terms. */
static void change_role(struct core *core, int node, enum configure_role role, time_ns now, struct actions *actions)
{
    if (!RULE(P2_WITHDRAW) || !pair_propose_withdrawal(core, actions)) {
        configure(core, node, role, now, actions);
    }
}

/* Returns whether the promotion of `node` must wait, because some lease would lack its ack. */
static bool waits_for_standby_acks(struct core *core, int node, time_ns now, struct actions *actions)
{
    time_ns wait = STANDBY_ACKS_WAIT_NS + core_suspect(core);

    if (!acking_standbys_is_ack_missing(core, node, now)) {
        return false;
    }
    bool is_of_earlier_promotion = now > core->lead.promotion_due_at + wait;
    if (core->lead.promotion_due_at == 0 || is_of_earlier_promotion) {
        core->lead.promotion_due_at = now + wait;
    }
    if (now >= core->lead.promotion_due_at) {
        return false;
    }
    core_deadline(actions, core->lead.promotion_due_at);
    return true;
}

static bool promote(struct core *core, int node, time_ns now, struct actions *actions)
{
    if (tolerance(core, core->table->voters | 1ull << node, now) < 0 || departure_awaits_acks_of(core, node, now)) {
        return false;
    }
    if (waits_for_standby_acks(core, node, now, actions)) {
        return false;
    }
    change_role(core, node, CONFIGURE_VOTER, now, actions);
    return true;
}

static bool demote(struct core *core, int node, time_ns now, struct actions *actions)
{
    if (tolerance(core, core->table->voters & ~(1ull << node), now) < 0) {
        return false;
    }
    if (node != core->slot) {
        change_role(core, node, CONFIGURE_STANDBY, now, actions);
        return true;
    }
    int to = heir(core, now);
    if (to == SLOT_NONE || !transfer_try(core, to, now, actions)) {
        return false;
    }
    core->lead.roster_at = now + core_suspect(core);
    return true;
}

/* A node that is being removed stays a voter until it has nothing left that could be moved, and a member until nobody waits for it, nor
 * for whom it took a VIP from: with it the table forgets who that was. */
static bool is_drained(const struct core *core, int node)
{
    if (core->due.plan) {
        return false;
    }
    for (int i = 0; i < core->table->vips_end; i++) {
        const struct vip *v = &core->table->vips[i];

        if (v->used && (v->prev == node || v->owner == node) && bit_get(core->lead.unsettled, (unsigned)i)) {
            return false;
        }
    }
    return true;
}

/* Returns whether the cluster is a pair in which the standby `candidate` is to become the second voter. */
static bool wants_second_voter(const struct core *core, int candidate)
{
    if (departure_pair_keeps_its_voter(core)) {
        return candidate != SLOT_NONE && core->table->nodes[candidate].wish == WISH_VOTER;
    }
    return pair_needs_two_voters(core) || pair_has_only_two_candidates(core);
}

/* Returns whether both nodes of a pair vote, although neither the settings nor a promotion ask for that. */
static bool has_surplus_second_voter(const struct core *core)
{
    if (!departure_pair_keeps_its_voter(core)) {
        return false;
    }
    FOR_BITS(voter, core->table->voters) {
        if (core->table->nodes[voter].wish == WISH_VOTER) {
            return false;
        }
    }
    return __builtin_popcountll(core->table->voters) == 2;
}

static bool change_voters(struct core *core, time_ns now, struct actions *actions)
{
    int n = __builtin_popcountll(core->table->voters), n_fit;
    int up = fittest(core, SLOT_NONE, now, &n_fit), down = weakest(core, now);
    enum weakness weak = weakness(core, down, now);

    if (weak == WEAK_REMOVED && !is_drained(core, down)) {
        return false;
    }
    if (n > core->table->voting.count || (weak == WEAK_LOST && n % 2 == 0) || has_surplus_second_voter(core)) {
        return demote(core, down, now, actions);
    }
    bool wished = up != SLOT_NONE && core->table->nodes[up].wish == WISH_VOTER && weak > WEAK_NEVER;
    bool grows = n < core->table->voting.count && (n % 2 == 0 || n_fit > 1 || wants_second_voter(core, up));
    if (up != SLOT_NONE && (weak >= WEAK_LOST || wished || grows)) {
        if (n < VOTERS_MAX) {
            return promote(core, up, now, actions);
        }
        return demote(core, down, now, actions);
    }
    if (weak >= WEAK_UNWANTED) {
        return demote(core, down, now, actions);
    }
    int third = third_voter_choose(core, now);
    if (third == SLOT_NONE || (n == 1 && up == SLOT_NONE)) {
        return false;
    }
    return promote(core, n == 1 ? up : third, now, actions);
}

/* Returns whether it is too early to tell a departure from the shutdown of the whole cluster. That needs no demotion, and one would
 * keep some majorities from starting the cluster again. Two voters have no such majority. */
static bool waits_for_further_stops(struct core *core, time_ns now, struct actions *actions)
{
    if (__builtin_popcountll(core->table->voters) <= 2 || !departure_is_any_pending(core, now)) {
        core->lead.departure_since = 0;
        return false;
    }
    if (core->lead.departure_since == 0) {
        core->lead.departure_since = now;
    }
    time_ns until = core->lead.departure_since + FURTHER_STOPS_WAIT_NS;
    if (now >= until) {
        return false;
    }
    core_deadline(actions, until);
    return true;
}

static bool change_voters_for_departure(struct core *core, time_ns now, struct actions *actions)
{
    if (waits_for_further_stops(core, now, actions)) {
        return false;
    }
    struct departure_step step = departure_get_next_step(core, now);

    switch (step.change) {
    case DEPARTURE_PROMOTE:
        return promote(core, step.node, now, actions);
    case DEPARTURE_DEMOTE:
        return demote(core, step.node, now, actions);
    case DEPARTURE_NO_CHANGE:
        break;
    }
    return false;
}

/* ---------------------------------------------------------------- members */

static bool fence_removed(struct core *core, int node, struct actions *actions)
{
    struct command *command = leader_command(core, COMMAND_FENCE);

    command->fence.node = (int8_t)node;
    command->fence.gen = core->table->nodes[node].gen;
    command->fence.moves = core->lead.moves;
    core_log(actions, LOG_FENCE, node, SLOT_NONE, 0);
    leader_propose(core, actions);
    return true;
}

/* The next step of a removal: no voter, fenced, (cleared,) in no configuration, deleted. */
static bool remove_one(struct core *core, int node, time_ns now, struct actions *actions)
{
    const struct node *n = &core->table->nodes[node];

    if (is_voter(core, node) || node == core->slot || !is_drained(core, node)) {
        return false;
    }
    if (n->status == NODE_ADMITTED) {
        return fence_removed(core, node, actions);
    }
    if (n->status != NODE_CLEARED && RULE(L5_DELETE)) {
        return false;
    }
    if (n->listed) {
        configure(core, node, CONFIGURE_NONE, now, actions);
        return true;
    }
    struct command *command = leader_command(core, COMMAND_NODE_DELETE);
    command->node.node = (int8_t)node;
    command->node.fence = n->fence;
    command->node.since = n->since;
    command->node.is_unaware = kind_changes_is_unaware_of_removal(core, node) && RULE(S4_REMOVED);
    core_log(actions, LOG_REMOVED, node, SLOT_NONE, 0);
    leader_propose(core, actions);
    return true;
}

static bool change_members(struct core *core, time_ns now, struct actions *actions)
{
    FOR_MEMBERS_OF(i, n, core) {
        if (n->removing && remove_one(core, i, now, actions)) {
            return true;
        }
        if (!n->removing && !n->listed) {
            configure(core, i, CONFIGURE_STANDBY, now, actions);
            return true;
        }
    }
    return false;
}

static bool tell_history(struct core *core, struct actions *actions)
{
    bool leads = !core->lead.told;

    if (core->table->voters_told == core->table->voters && !leads) {
        return false;
    }
    struct command *command = leader_command(core, COMMAND_VOTERS);
    command->voters.index = core->table->voters_index;
    command->voters.leader = leads ? core->table->nodes[core->slot].id : 0;
    core->lead.told = true;
    leader_propose(core, actions);
    return true;
}

bool roster_step(struct core *core, time_ns now, struct actions *actions)
{
    note_lost(core, now, actions);
    if (tell_history(core, actions)) {
        return true;
    }
    time_ns at = MAX(core->lead.roster_at, core->lead.awake_at);
    if (now < at) {
        core_deadline(actions, at);
        return false;
    }
    if (all_have_applied(core) || !RULE(L5_APPLIED)) {
        /* A standby that can take a departing voter's place is promoted first, so that as few votes as possible are given up. */
        if (change_voters(core, now, actions) || change_voters_for_departure(core, now, actions)) {
            return true;
        }
    }
    return pair_propose_terms(core, all_have_applied(core), now, actions) || change_members(core, now, actions);
}

/* ---------------------------------------------------------------- what is refused */

/* Whether the voters would be no worse without `node`, if a standby takes its place where there is one. *ret: how many
 * could fail then. */
static bool can_go(const struct core *core, int node, time_ns now, int *ret)
{
    int n_fit, fit = fittest(core, node, now, &n_fit);
    uint64_t left = core->table->voters & ~(1ull << node);

    *ret = tolerance(core, fit == SLOT_NONE ? left : left | 1ull << fit, now);
    return *ret >= 0 && *ret >= tolerance(core, core->table->voters, now);
}

static enum outcome_code refuse_leave(const struct core *core, int node, bool force, time_ns now, char ret_why[192])
{
    int left;

    if (!is_voter(core, node) || can_go(core, node, now, &left)) {
        return OUTCOME_DONE;
    }
    if (left < 0) {
        snprintf(ret_why, 192, "without %.63s the cluster would have no quorum, and all VIPs would be down",
                 core->table->nodes[node].name);
        return OUTCOME_FAILED;
    }
    snprintf(ret_why, 192, "no standby can replace voter %.63s: the number of voter failures that the cluster survives would be %d instead of %d",
             core->table->nodes[node].name, left, tolerance(core, core->table->voters, now));
    return force ? OUTCOME_DONE : OUTCOME_UNSAFE;
}

static enum outcome_code refuse_promotion(const struct core *core, int node, bool force, time_ns now, char ret_why[192])
{
    const struct node *n = &core->table->nodes[node];
    int by_hand = 0;

    for (int v = 0; v < NODES_MAX; v++) {
        by_hand += is_voter(core, v) && v != node && core->table->nodes[v].wish == WISH_VOTER;
    }
    if (by_hand >= core->table->voting.count) {
        snprintf(ret_why, 192, by_hand < VOTERS_MAX ? "all %d voters were promoted manually: demote one, or raise the setting voters.count"
                                                    : "all %d voters were promoted manually, and that is the maximum: demote one", by_hand);
        return OUTCOME_CONFLICT;
    }
    if (!is_voter(core, node) && !force &&
        (!n->used || n->status != NODE_ADMITTED || !core_hears_node(core, node, now) || n->draining || n->leaving)) {
        snprintf(ret_why, 192, "node %.63s is not up, so it cannot vote now", n->name);
        return OUTCOME_UNSAFE;
    }
    return OUTCOME_DONE;
}

enum outcome_code roster_refuses(const struct core *core, const struct command *command, bool force, time_ns now,
                                 char ret_why[192])
{
    int node = SLOT_NONE;

    if (command->type == COMMAND_NODE_REMOVE) {
        node = command->node_remove.node;
    }
    if (command->type == COMMAND_NODE_SET) {
        node = command->node_set.node;
    }
    if (node == SLOT_NONE) {
        return OUTCOME_DONE;
    }
    if (command->type == COMMAND_NODE_REMOVE) {
        return refuse_leave(core, node, force, now, ret_why);
    }
    if ((command->node_set.set & NODE_SET_AT) != 0 && !force && core_hears_node(core, node, now) &&
        core->table->nodes[node].status == NODE_ADMITTED && !core->table->nodes[node].leaving) {
        snprintf(ret_why, 192, "node %.63s is still up at its old address: stop vipd on it, set the new address, then start vipd again",
                 core->table->nodes[node].name);
        return OUTCOME_UNSAFE;
    }
    if ((command->node_set.set & NODE_SET_NAME) != 0 && !force && !core_hears_node(core, node, now)) {
        snprintf(ret_why, 192, "node %.63s is unreachable, and must be up to be renamed: start it first", core->table->nodes[node].name);
        return OUTCOME_UNSAFE;
    }
    if ((command->node_set.set & NODE_SET_WISH) == 0) {
        return OUTCOME_DONE;
    }
    switch (command->node_set.wish) {
    case WISH_SPARE:
        return refuse_leave(core, node, force, now, ret_why);
    case WISH_VOTER:
        return refuse_promotion(core, node, force, now, ret_why);
    case WISH_AUTO:
        break;
    }
    return OUTCOME_DONE;
}
