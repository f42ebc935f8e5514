/* Brings verdicts on ports into the table. See port_updates.h. */

#include "daemon/ports/port_updates.h"

#include "daemon/cluster/forward.h"
#include "table/vip/readiness.h"
#include "wire/port_messages.h"

constexpr size_t REPORT_ARENA_BYTES = 1 << 20;

static void propose_updates(const struct context *context, struct raft_node *raft, uint64_t id,
                            const struct port_update *updates, unsigned n)
{
    int node = table_node_by_id(context->table, id);
    bool has_news = false;

    if (node == SLOT_NONE || !core_is_leader(context->core) || context->table->format < READINESS_FORMAT) {
        return;
    }
    FOR_FIRST(update, updates, n) {
        has_news |= readiness_update_is_news(context->table, node, update);
    }
    if (!has_news) {
        return;
    }
    const struct command command = {
        .type = COMMAND_PORTS,
        .at_ms = daemon_wall_ms(),
        .ports = {.node = (int8_t)node, .id = id, .n_items = n, .items = updates}};
    (void)raft_node_propose(raft, &command);
}

void port_updates_send(const struct context *context, const struct members *members, struct raft_node *raft,
                       const struct port_update *updates, unsigned n)
{
    if (core_is_leader(context->core)) {
        propose_updates(context, raft, context->self, updates, n);
        return;
    }
    AUTO_ARENA(arena, REPORT_ARENA_BYTES);
    (void)forward_notify_leader(context, members, "ports.report", port_updates_encode(updates, n, &arena),
                                &arena);
}

void port_updates_receive(const struct context *context, struct raft_node *raft, uint64_t from,
                          const struct value *args)
{
    struct port_update updates[PORT_UPDATES_MAX];
    unsigned n = port_updates_parse(args, updates);

    propose_updates(context, raft, from, updates, n);
}
