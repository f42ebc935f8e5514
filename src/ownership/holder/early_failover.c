/* Probes an owner whose heartbeats are missing. See early_failover.h. */

#include "ownership/holder/early_failover.h"

#include <string.h>

#include "ownership/holder/holder_private.h"
#include "ownership/holder/link_decision.h"
#include "ownership/holder/link_probes.h"
#include "ownership/holder/succession.h"

#define MISSED_HEARTBEATS 2
#define HEARTBEAT_JITTER_NS (2 * MS)
#define REPEAT_NS (100 * MS) /* between two probes of an owner that answers, because switches limit ARP */
/* An owner that was wrongly found dead now announces its VIPs, and a switch may drop its answers meanwhile.
 */
#define REFUTED_NS (2000 * MS)
#define MISSES_MAX 2
#define ABSENCE_MAX_NS (5000 * MS) /* No connections are kept across a longer absence. */
#define SURVEY_INTERVAL_NS (500 * MS)
#define SURVEY_NS_PER_VIP (5 * MS) /* With hundreds of VIPs, the surveys are further apart. */
#define OWNER_LINKS_MAX 4

/* The probes of one owner, with a round for each link. */
struct probe_plan
{
    struct probe_round rounds[OWNER_LINKS_MAX];
    unsigned n_rounds;
};

void early_failover_table_changed(struct core *core)
{
    memset(core->early.vips, 0, core->words * sizeof core->early.vips[0]);
    succession_find_early_vips(core, core->early.vips);
    core->early.owners = 0;
    FOR_VIP_BITS(vip, core, core->early.vips[w]) {
        core->early.owners |= UINT64_C(1) << core->table->vips[vip].owner;
    }
    FOR_BITS(owner, core->early.missing & ~core->early.owners) {
        link_probes_cancel_for_owner(core, owner);
    }
    core->early.missing &= core->early.owners;
    core->early.answering_owners &= core->early.owners;
    core->early.survey_at = 0;
}

static time_ns get_lease_end(const struct core *core, int owner)
{
    return core->hearing[owner].heard + core->hearing[owner].last.lease_ms * MS;
}

static bool does_owner_hold_vip(const struct core *core, unsigned slot)
{
    const struct vip *vip = &core->table->vips[slot];
    const struct heartbeat *last = &core->hearing[vip->owner].last;

    return last->lease_ms > 0 && core_holds(last->held, &last->lacks, (int)slot, vip->moved);
}

/* ---------------------------------------------------------------- The samples */

/* Silence proves nothing where a switch keeps the nodes' ARP packets apart. So this node remembers on which
 * nodes its own probes have found each VIP (docs/design/reachability.md). */
static void record_found_vips(struct core *core)
{
    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        const struct vip *vip = &core->table->vips[slot];
        const struct reach_known *known = &core->reach.known[slot];

        if (vip->owner != SLOT_NONE && known->moved == vip->moved &&
            in_set(known->answered | known->filtered, core->slot)) {
            core->link.watches[slot].found_on |= UINT64_C(1) << vip->owner;
        }
    }
}

static bool has_found_owner_on_link(const struct core *core, int owner, const struct link *link)
{
    FOR_VIP_BITS(vip, core, core->link.governed[w]) {
        if (in_set(core->link.watches[vip].found_on, owner) && core_link_for(core, (int)vip) == link) {
            return true;
        }
    }
    return false;
}

/* Returns the plan's round for the link, which may be a new one, or NULL if the link cannot be probed. */
static struct probe_round *get_round_for_link(const struct core *core, struct probe_plan *plan, int owner,
                                              const struct link *link)
{
    FOR_FIRST(round, plan->rounds, plan->n_rounds) {
        if (core_link_for(core, round->samples[0]) == link) {
            return round;
        }
    }
    if (link == NULL || plan->n_rounds == OWNER_LINKS_MAX || !has_found_owner_on_link(core, owner, link)) {
        return NULL;
    }
    plan->rounds[plan->n_rounds] = (struct probe_round){.purpose = ROUND_EARLY, .owner = owner};
    plan->n_rounds++;
    return &plan->rounds[plan->n_rounds - 1];
}

/* Chooses samples among the owner's VIPs that this node would take. Returns false if some link has none. */
static bool plan_probes(const struct core *core, int owner, struct probe_plan *plan)
{
    FOR_VIP_BITS(vip, core, core->early.vips[w] & core->early.inherited[w]) {
        if (core->table->vips[vip].owner != owner) {
            continue;
        }
        const struct link *link = core_link_for(core, (int)vip);
        if (!does_owner_hold_vip(core, vip)) {
            /* The owner may hold it before the next survey, and must not count on this node by then. */
            if (!has_found_owner_on_link(core, owner, link)) {
                return false;
            }
            continue;
        }
        struct probe_round *round = get_round_for_link(core, plan, owner, link);
        if (round == NULL) {
            return false;
        }
        if (round->n_samples < LENGTH(round->samples)) {
            round->samples[round->n_samples++] = (uint16_t)vip;
        }
    }
    return true;
}

/* ---------------------------------------------------------------- Who takes over from whom */

static bool is_able_to_replace(const struct core *core, int owner)
{
    /* Without a TCP connection, the nodes could not tell each other which connections they keep. */
    return core->voted && core->request.has_exact_fence && owner != core->slot &&
           !in_set(core->hearing[owner].last.unreachable, core->slot);
}

static bool does_node_cover_owner(const struct core *core, int node, int owner, time_ns now)
{
    if (node == core->slot) {
        return in_set(core->early.covered_owners, owner);
    }
    return node != SLOT_NONE && !core_silent(core, node, now) &&
           in_set(core->hearing[node].last.stateless.covered_owners, owner);
}

/* Finds the VIPs that this node would take. Those of an owner that is being probed stay as they are. */
static void survey_successors(struct core *core, time_ns now)
{
    struct succession_survey survey;
    uint64_t replaceable = core->early.owners;

    record_found_vips(core);
    succession_survey_nodes(core, now, &survey);
    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        int owner = (int)core->table->vips[slot].owner;
        int successor = SLOT_NONE;

        if (in_set(core->early.missing, owner)) {
            continue;
        }
        if (bit_get(core->early.vips, slot)) {
            successor = succession_choose_node(core, &survey, slot);
        }
        bit_put(core->early.inherited, slot, successor == core->slot);
        if (in_set(replaceable, owner) && !does_node_cover_owner(core, successor, owner, now)) {
            replaceable &= ~(UINT64_C(1) << owner);
        }
    }
    core->early.replaceable_owners =
        (replaceable & ~core->early.missing) | (core->early.replaceable_owners & core->early.missing);
    if (core->voted) {
        core->early.is_covered = in_set(replaceable, core->slot);
    }
}

/* A node that does not vote receives no heartbeats, so it relies on the leader's survey. */
void early_failover_record_answer(struct core *core, const struct answer *answer)
{
    if (!core->voted && answer->from == core->lead.leader && answer->run == core->run) {
        core->early.is_covered = answer->is_covered && in_set(core->early.owners, core->slot);
    }
}

static void survey_coverage(struct core *core, time_ns now)
{
    survey_successors(core, now);
    core->early.covered_owners = 0;
    FOR_BITS(owner, core->early.owners) {
        struct probe_plan plan = {0};

        if (is_able_to_replace(core, owner) && plan_probes(core, owner, &plan)) {
            core->early.covered_owners |= UINT64_C(1) << owner;
        }
    }
    core->early.survey_at = now + MAX(SURVEY_INTERVAL_NS, core->link.n_governed * SURVEY_NS_PER_VIP);
}

/* ---------------------------------------------------------------- The probes */

/* Returns whether the other voters have fallen silent together with the owner. This node has then probably
 * been cut off, and its probes would reach nobody. */
static bool may_be_cut_off(const struct core *core, int owner)
{
    time_ns owner_heard = core->hearing[owner].heard;
    bool has_lost_others = false;

    FOR_BITS(voter, core->table->voters & ~(UINT64_C(1) << owner | UINT64_C(1) << core->slot)) {
        time_ns heard = core->hearing[voter].heard;

        if (heard > owner_heard + core_interval(core) + HEARTBEAT_JITTER_NS) {
            return false;
        }
        has_lost_others |= heard + core_suspect(core) > owner_heard;
    }
    return has_lost_others;
}

/* Returns whether the owner is worth probing once its heartbeats are missing. */
static bool may_probe_owner(const struct core *core, int owner, time_ns now)
{
    bool is_lease_short =
        pace_has_short_lease(core, owner) && core->hearing[owner].last.lease_ms * MS < core_suspect(core);

    /* A short lease ends as soon as the probes would, and a restart has a lease that bridges it. */
    if (is_lease_short || restart_is_announced(core, owner)) {
        return false;
    }
    return is_able_to_replace(core, owner) && (now < get_lease_end(core, owner) + LINK_SILENCE_NS ||
                                               in_set(core->early.answering_owners, owner));
}

static void set_answering(struct core *core, int owner, bool is_answering)
{
    if (in_set(core->early.answering_owners, owner) != is_answering) {
        core->early.answering_owners ^= UINT64_C(1) << owner;
        core->due.heartbeat = true;
    }
}

static void end_probes(struct core *core, int owner, time_ns next_at)
{
    link_probes_cancel_for_owner(core, owner);
    core->early.of[owner].n_rounds = 0;
    core->early.of[owner].next_at = next_at;
}

static void start_probes(struct core *core, int owner, time_ns now, struct actions *actions)
{
    struct probe_plan plan = {0};
    bool must_wait =
        core->table->settings.announce_rate != 0 && !link_probes_has_room(core, ROUND_EARLY, now);

    core->early.of[owner].next_at = now + REPEAT_NS;
    if (!plan_probes(core, owner, &plan) || plan.n_rounds == 0) {
        set_answering(core, owner, false);
        return;
    }
    if (must_wait || core->probes.n_rounds + plan.n_rounds > ROUNDS_MAX) {
        return;
    }
    FOR_FIRST(round, plan.rounds, plan.n_rounds) {
        link_probes_start(core, round, now, actions);
    }
    core->early.of[owner].n_rounds = plan.n_rounds;
    core->early.of[owner].has_answer = false;
    core->early.of[owner].lacks_answer = false;
}

static void step_owner(struct core *core, int owner, time_ns now, struct actions *actions)
{
    const struct hearing *hearing = &core->hearing[owner];
    const struct early_watch *watch = &core->early.of[owner];
    uint64_t bit = UINT64_C(1) << owner;
    /* After a pause of this node, heartbeats may be waiting. That says nothing of an owner that is probed. */
    time_ns since = in_set(core->early.answering_owners, owner) ? 0 : hearing->since;
    time_ns missing_at =
        MAX(hearing->heard, since) + MISSED_HEARTBEATS * core_interval(core) + HEARTBEAT_JITTER_NS;

    if (early_failover_has_node_failed(core, owner)) {
        return;
    }
    bool may_probe = may_probe_owner(core, owner, now);
    if (!may_probe || now < missing_at) {
        end_probes(core, owner, 0);
        core->early.missing &= ~bit;
        /* The leader may hear an owner that returns with its VIPs later than this node does. */
        if (now >= missing_at || hearing->last.link_holdings == 0) {
            set_answering(core, owner, false);
        }
        core_deadline(actions, may_probe ? missing_at : NEVER);
        return;
    }
    if ((core->early.missing & bit) == 0) {
        survey_successors(core, now);
        core->early.missing |= bit;
    }
    if (watch->n_rounds == 0 && now >= watch->next_at && !may_be_cut_off(core, owner)) {
        start_probes(core, owner, now, actions);
    }
    if (watch->n_rounds == 0 && now < watch->next_at) {
        core_deadline(actions, watch->next_at);
    }
}

void early_failover_step(struct core *core, time_ns now, struct actions *actions)
{
    if (core->slot == SLOT_NONE) {
        return;
    }
    if (core->early.owners == 0) {
        core->early.covered_owners = 0;
        core->early.replaceable_owners = 0;
        core->early.is_covered = false;
        return;
    }
    FOR_BITS(owner, core->early.owners) {
        step_owner(core, owner, now, actions);
    }
    if (now >= core->early.survey_at) {
        survey_coverage(core, now);
    }
}

/* The kernel of an owner whose daemon hangs stops answering when the lease ends. The acks for its last
 * heartbeats may have extended the lease that it has reported. */
static time_ns get_next_probe_time(const struct core *core, int owner, time_ns now)
{
    time_ns lease_end = get_lease_end(core, owner) + HEARTBEAT_JITTER_NS;
    /* Each of the other voters may be probing, and the owner's switch port carries all the answers. */
    unsigned n_probers = (unsigned)__builtin_popcountll(core->table->voters & ~(UINT64_C(1) << owner));
    time_ns repeat_ns = n_probers * REPEAT_NS;

    for (int n_acks = 0; n_acks <= MISSED_HEARTBEATS; n_acks++) {
        if (now < lease_end) {
            return MIN(now + repeat_ns, lease_end);
        }
        lease_end += core_interval(core);
    }
    return now + (now < lease_end ? REPEAT_NS : 2 * repeat_ns);
}

/* An owner that has outlasted its lease may be probed for hours, so some answer will come late. Its
 * connections would not survive a needless move, because no node keeps them without a lease. */
static bool may_miss_round(const struct core *core, int owner, time_ns now)
{
    return in_set(core->early.answering_owners, owner) &&
           now >= get_lease_end(core, owner) + LINK_SILENCE_NS && core->early.of[owner].n_misses < MISSES_MAX;
}

static void end_round(struct core *core, int owner, time_ns now)
{
    struct early_watch *watch = &core->early.of[owner];

    watch->n_rounds--;
    if (watch->n_rounds > 0) {
        return;
    }
    if (watch->lacks_answer && may_miss_round(core, owner, now)) {
        watch->n_misses++;
        watch->next_at = now + REPEAT_NS;
        return;
    }
    watch->n_misses = 0;
    set_answering(core, owner, !watch->lacks_answer);
    if (watch->has_answer) {
        watch->next_at = get_next_probe_time(core, owner, now);
        return;
    }
    watch->failed_after = core->hearing[owner].heard;
    core->link.scan_at = now;
}

void early_failover_handle_silence(struct core *core, const struct probe_round *round, time_ns now)
{
    if (round->has_failed) {
        set_answering(core, round->owner, false);
        end_probes(core, round->owner, now + REPEAT_NS);
        return;
    }
    core->early.of[round->owner].lacks_answer = true;
    end_round(core, round->owner, now);
}

void early_failover_handle_answer(struct core *core, const struct probe_round *round, int member, time_ns now)
{
    if (round->purpose != ROUND_EARLY) {
        return;
    }
    core->early.of[round->owner].lacks_answer |= member != round->owner;
    core->early.of[round->owner].has_answer = true;
    end_round(core, round->owner, now);
}

void early_failover_record_claim(struct core *core, unsigned vip, time_ns now)
{
    int owner = (int)core->table->vips[vip].owner;

    if (!in_set(core->early.missing, owner) || !bit_get(core->early.inherited, vip)) {
        return;
    }
    if (early_failover_has_node_failed(core, owner)) {
        core->early.of[owner].next_at = now + REFUTED_NS;
    }
    core->early.of[owner].has_answer = true;
    core->early.of[owner].failed_after = 0;
}

/* ---------------------------------------------------------------- The result */

bool early_failover_has_node_failed(const struct core *core, int node)
{
    return in_set(core->early.missing, node) && core->early.of[node].failed_after != 0 &&
           core->early.of[node].failed_after == core->hearing[node].heard;
}

bool early_failover_may_take_vip(const struct core *core, unsigned vip)
{
    return early_failover_has_node_failed(core, (int)core->table->vips[vip].owner) &&
           bit_get(core->early.vips, vip) && bit_get(core->early.inherited, vip) &&
           does_owner_hold_vip(core, vip);
}

uint32_t core_get_early_failover_ms(const struct core *core, int node)
{
    if (node == SLOT_NONE || !core->hearing[node].last.stateless.is_covered) {
        return 0;
    }
    return (uint32_t)((MISSED_HEARTBEATS * core_interval(core) + HEARTBEAT_JITTER_NS) / MS) +
           LINK_EARLY_ROUND_MS;
}

bool early_failover_may_have_replaced_this_node(const struct core *core, time_ns now)
{
    time_ns heard = 0;

    if (!in_set(core->early.owners, core->slot)) {
        return false;
    }
    FOR_BITS(voter, core->table->voters) {
        const struct node *node = &core->table->nodes[voter];

        if (voter != core->slot && !node->witness && node->status == NODE_ADMITTED) {
            heard = MAX(heard, core->voted ? core->hearing[voter].heard : core->replies.replied_at[voter]);
        }
    }
    return heard != 0 && now > heard + MISSED_HEARTBEATS * core_interval(core) &&
           now < heard + ABSENCE_MAX_NS;
}
