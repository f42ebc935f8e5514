/*
 * Lets some daemons of the mode --long-leases behave like vipd 0.9, which grants, promises and uses long
 * leases. The product only keeps and ends such promises (rule L8).
 *
 * The linker redirects five calls between the files of the core to the functions `__wrap_NAME` here. They
 * reach the product's function as `__real_NAME` (CMakeLists.txt).
 */

#include <string.h>

#include "ownership/leader/leader_private.h"
#include "ownership/lease/lease_private.h"
#include "ownership/lease/long_lease.h"
#include "sim.h"

#define FORMAT_OF_0_9 9
#define OLD_STARTS_OF_TEN 7

#define DECLARE_WRAPPED(name) __typeof__(name) __real_##name, __wrap_##name

DECLARE_WRAPPED(voter_answer_heartbeat);
DECLARE_WRAPPED(lease_answer);
DECLARE_WRAPPED(long_lease_update);
DECLARE_WRAPPED(pair_get_continued_lease_end);
DECLARE_WRAPPED(long_lease_propose_next_phase);

static bool has_mixed_versions(void)
{
    return world.long_leases && !world.pair;
}

uint32_t release_0_9_get_first_format(void)
{
    return has_mixed_versions() ? FORMAT_OF_0_9 : FORMAT_LAST;
}

uint32_t release_0_9_get_format(const struct sim_node *node)
{
    return node->old.is_running ? FORMAT_OF_0_9 : FORMAT_LAST;
}

/* Only with --reach do the nodes report their formats, so that the cluster can switch to a newer one. In the
 * other runs, a host may return to the old version at any start. */
void release_0_9_choose_version(struct sim_node *node)
{
    bool may_be_old = has_mixed_versions() && !(world.reach && node->was_upgraded);

    node->old = (struct old_daemon){.is_running = may_be_old && node->run % 10 < OLD_STARTS_OF_TEN};
    node->was_upgraded |= !node->old.is_running;
}

/* Returns NULL if the core belongs to a daemon of this version. */
static struct old_daemon *find_old_daemon(const struct core *core)
{
    for (int host = 0; host < world.n; host++) {
        struct sim_node *node = &world.nodes[host];

        if (node->core == core && node->old.is_running) {
            return &node->old;
        }
    }
    return NULL;
}

/* ---------------------------------------------------------------- A voter */

void __wrap_voter_answer_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat,
                                   time_ns now, struct actions *actions)
{
    const struct long_lease *state = &core->table->long_lease;

    core->answer.acked = false;
    __real_voter_answer_heartbeat(core, node, heartbeat, now, actions);
    if (find_old_daemon(core) == NULL || !core->answer.acked || state->phase != LONG_LEASE_GRANTED ||
        !in_set(core->table->voters & core->owners, node)) {
        return;
    }
    core->long_lease.promised[node] =
        MAX(core->long_lease.promised[node], now + state->lease_ms * MS * 7 / 4);
    core->answer.long_lease_index = state->granted_index;
    if (core->voter.owed[node].seq != 0) { /* A heartbeat cannot carry a long promise. */
        core->voter.owed[node] = (struct ack){0};
        core_act(actions, ACT_ANSWER, heartbeat->from)->answer = &core->answer;
    }
}

/* A broken rule is broken only in the daemons of this version. */
static void update_promises_with_all_rules(struct core *core, time_ns now)
{
    bool broken[SIM_RULES_N];

    memcpy(broken, sim_broken, sizeof broken);
    memset(sim_broken, 0, sizeof broken);
    __real_long_lease_update(core, now);
    memcpy(sim_broken, broken, sizeof broken);
}

/* ---------------------------------------------------------------- An owner */

void __wrap_long_lease_update(struct core *core, time_ns now)
{
    struct old_daemon *old = find_old_daemon(core);

    if (old == NULL) {
        __real_long_lease_update(core, now);
        return;
    }
    update_promises_with_all_rules(core, now);
    if (old->phase_index != core->table->long_lease.index || core->lease.returned) {
        old->phase_index = core->table->long_lease.index;
        memset(old->acked, 0, sizeof old->acked);
    }
}

void __wrap_lease_answer(struct core *core, const struct answer *answer, time_ns now)
{
    const struct long_lease *state = &core->table->long_lease;
    struct old_daemon *old = find_old_daemon(core);
    int voter = table_node_by_id(core->table, answer->from);

    if (old == NULL || voter == SLOT_NONE) {
        __real_lease_answer(core, answer, now);
        return;
    }
    time_ns earlier_ack = core->lease.acked[voter];
    __real_lease_answer(core, answer, now);
    if (core->lease.acked[voter] > earlier_ack && state->phase == LONG_LEASE_GRANTED &&
        answer->long_lease_index == state->granted_index) {
        old->acked[voter] = core->lease.acked[voter];
    }
}

static time_ns get_end_of_ack(const struct core *core, int voter)
{
    time_ns sent = core->lease.acked[voter];

    return sent != 0 ? sent + slew_shorten(core, core->lease.granted[voter]) : 0;
}

/* The core extends its lease to the result. A long promise continues only the node's own ack. */
time_ns __wrap_pair_get_continued_lease_end(const struct core *core)
{
    const struct old_daemon *old = find_old_daemon(core);
    time_ns end = __real_pair_get_continued_lease_end(core);
    time_ns ends[NODES_MAX] = {0};

    if (old == NULL || !in_set(core->table->voters, core->slot)) {
        return end;
    }
    FOR_BITS(voter, core->table->voters) {
        time_ns long_end =
            old->acked[voter] != 0 ? old->acked[voter] + core->table->long_lease.lease_ms * MS : 0;

        ends[voter] = MAX(get_end_of_ack(core, voter), MIN(long_end, get_end_of_ack(core, core->slot)));
    }
    return MAX(end, lease_get_time_of_majority(core, ends));
}

/* ---------------------------------------------------------------- A leader */

static bool has_no_voter_to_spare(const struct table *table)
{
    int n_present = 0;

    FOR_BITS(voter, table->voters) {
        n_present += table->nodes[voter].status != NODE_CLEARED;
    }
    return __builtin_popcountll(table->voters) >= 3 && n_present <= majority_of(table->voters);
}

bool __wrap_long_lease_propose_next_phase(struct core *core, struct actions *actions)
{
    const struct long_lease *state = &core->table->long_lease;

    if (find_old_daemon(core) == NULL || state->phase == LONG_LEASE_WITHDRAWN ||
        !has_no_voter_to_spare(core->table)) {
        return __real_long_lease_propose_next_phase(core, actions);
    }
    if (state->phase == LONG_LEASE_GRANTED) {
        return false;
    }
    leader_command(core, COMMAND_LONG_LEASE)->long_lease.index = state->index;
    leader_propose(core, actions);
    return true;
}
