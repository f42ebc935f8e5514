#include "daemon/cluster/raft_node.h"

#include <stdlib.h>

#include "daemon/timer.h"
#include "wire/command.h"

#define TICK_EARLY_MS 2 /* Two timers with the same interval differ by up to this much. */
#define TIMER_MAX_MS 60000

struct raft_node
{
    const struct context *context;
    struct consensus *consensus;
    struct timer timer;
    uint8_t *command_buffer;
    uint32_t abandoned_epoch;
};

struct raft_node *raft_node_new(const struct context *context)
{
    struct raft_node *node = daemon_alloc(sizeof *node);

    node->context = context;
    node->command_buffer = daemon_alloc(COMMAND_BYTES_MAX);
    timer_init(&node->timer, context, node);
    return node;
}

void raft_node_free(struct raft_node *node)
{
    consensus_free(node->consensus);
    free(node->command_buffer);
    free(node);
}

int raft_node_start(struct raft_node *node, const struct consensus_state *state,
                    const struct consensus_ops *ops, void *ud)
{
    const struct context *context = node->context;
    struct consensus_options options = {
        .id = context->self,
        .address = context->name,
        .seed = (unsigned)daemon_random(),
        .election_ms = context->config->timing.election_ms,
        .heartbeat_ms = context->config->timing.interval_ms,
    };

    int err = consensus_new(&options, ops, ud, &node->consensus);
    if (err != 0) {
        return err;
    }
    err = consensus_start(node->consensus, state, daemon_now_ms());
    if (err == 0) {
        raft_node_arm_timer(node);
    }
    return err;
}

struct consensus *raft_node_consensus(const struct raft_node *node)
{
    return node->consensus;
}

uint64_t raft_node_leader(const struct raft_node *node)
{
    return node->consensus ? consensus_leader(node->consensus) : 0;
}

bool raft_node_is_leader(const struct raft_node *node)
{
    return node->consensus && consensus_is_leader(node->consensus);
}

uint64_t raft_node_writing_since_ms(const struct raft_node *node)
{
    return node->consensus ? consensus_writing_since_ms(node->consensus) : 0;
}

void *raft_node_command_buffer(const struct raft_node *node)
{
    return node->command_buffer;
}

uint64_t raft_node_propose_in_given_format(struct raft_node *node, const struct command *command)
{
    size_t len = 0;
    uint64_t index = 0;

    if (!node->consensus) {
        return 0;
    }
    if (command_encode(command, node->command_buffer, COMMAND_BYTES_MAX, &len) != 0) {
        return 0;
    }
    if (consensus_submit(node->consensus, node->command_buffer, len, daemon_now_ms(), &index) != 0) {
        return 0;
    }
    return index;
}

uint64_t raft_node_propose(struct raft_node *node, const struct command *command)
{
    struct command in_cluster_format = *command;

    in_cluster_format.format = node->context->table->format; /* All members can read this format. */
    return raft_node_propose_in_given_format(node, &in_cluster_format);
}

void raft_node_change_server_role(struct raft_node *node, uint64_t id, enum configure_role role)
{
    struct consensus_server servers[CONSENSUS_SERVERS_MAX];
    struct event event = {.type = EV_PROPOSED};
    unsigned n_servers =
        replica_build_configuration(node->consensus, id, context_node_name(node->context, id), role, servers);

    if (consensus_configure(node->consensus, servers, n_servers, daemon_now_ms(), &event.proposed.index) !=
        0) {
        /*
         * Another membership change is running, a voter's log is behind, or this node is no longer the
         * leader. The ownership state machine tries again.
         */
        event.proposed.index = 0;
    }
    context_post_result(node->context, &event);
}

void raft_node_set_abandoned_epoch(struct raft_node *node, uint32_t epoch)
{
    node->abandoned_epoch = epoch;
}

uint32_t raft_node_begin_epoch(struct raft_node *node, const struct table *table, uint64_t off,
                               uint64_t min_term, bool is_forced)
{
    const struct context *context = node->context;
    uint32_t newest_epoch = epoch_from_term(MAX(consensus_term(node->consensus), min_term));
    uint32_t epoch = epoch_get_next(MAX(newest_epoch, node->abandoned_epoch), context->self);
    bool is_alone = true;

    if (epoch > EPOCH_MAX || context_is_stopping(context)) {
        return 0;
    }
    FOR_EACH_NODE(slot, member, table) {
        if (member->id != context->self && !has_bit(off, slot)) {
            is_alone = false;
        }
    }
    POST_EVENT(context, EV_EPOCH,
               .epoch = {.news = EPOCH_OWN_TAKEOVER, .number = is_alone ? epoch : 0, .is_forced = is_forced});
    int result = replica_begin_epoch(node->consensus, table, epoch, off, daemon_wall_ms(), daemon_now_ms());
    raft_node_fail_on_error(node, result, "takeover");
    return result == 0 ? epoch : 0;
}

void raft_node_fail_on_error(struct raft_node *node, int result, const char *what)
{
    if (result < 0) {
        context_fail(node->context, what);
    }
}

void raft_node_peer_connected(struct raft_node *node, uint64_t id)
{
    if (node->consensus) {
        raft_node_fail_on_error(node, consensus_connected(node->consensus, id, daemon_now_ms()), "raft");
    }
}

/* Handles the expiry of Raft's timer. If Raft's next timeout is at most TICK_EARLY_MS away, it is treated as
 * expired. */
static void tick_raft(void *ud)
{
    struct raft_node *node = ud;
    uint64_t now_ms = daemon_now_ms();
    uint64_t timeout_ms = consensus_timeout_ms(node->consensus);
    uint64_t tick_ms = MAX(now_ms, MIN(timeout_ms, now_ms + TICK_EARLY_MS));

    raft_node_fail_on_error(node, consensus_tick(node->consensus, tick_ms), "raft");
    raft_node_arm_timer(node);
}

void raft_node_arm_timer(struct raft_node *node)
{
    if (!node->consensus) {
        return;
    }
    uint64_t now_ms = daemon_now_ms();
    uint64_t timeout_ms = consensus_timeout_ms(node->consensus);
    uint64_t delay_ms = MAX(timeout_ms, now_ms) - now_ms;
    if (consensus_is_leader(node->consensus)) {
        /*
         * The timer is delayed so that Raft's heartbeats can share a wake-up with the lease heartbeats.
         * raft_node_tick_if_due() then sends them.
         */
        delay_ms += node->context->core != NULL ? core_get_interval_ms(node->context->core) : 0;
    }
    timer_start(&node->timer, tick_raft, MIN(delay_ms, TIMER_MAX_MS));
}

void raft_node_tick_if_due(struct raft_node *node)
{
    if (node->consensus && consensus_timeout_ms(node->consensus) <= daemon_now_ms() + TICK_EARLY_MS) {
        tick_raft(node);
    }
}
