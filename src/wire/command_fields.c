/* The field tables of the commands in the Raft log, one for each type of command. */

#include "wire/command_fields.h"

#include "table/compact_spec.h"
#include "wire/objects.h"
#include "wire/table_fields.h"

/* clang-format off */
/*
 * The VIP moves in a command are encoded without an array header each, to save space: a command may move
 * every VIP.
 */
static FIELDS(MOVE,
    VIP(move, vip),
    NODE_OR_NONE(move, to),
    UINT_UPTO(move, reason, REASONS_N - 1),
    UINT(move, moved),
    PART(move, cause, CAUSE_FIELDS, .since = 7));

/* The following tables describe the commands that change the members of the cluster. */

static FIELDS(FOUNDER,
    UINT(found_node, id),
    TEXT(found_node, name),
    ENDPOINT(found_node, at),
    UINT_UPTO(found_node, role, ROLE_SPARE));

static FIELDS(FOUND,
    TEXT(command, found.cluster),
    UINT(command, found.cluster_id),
    STRUCT(command, found.timing, TIMING_FIELDS),
    STRUCT(command, found.settings, SETTINGS_FIELDS),
    POINTER(command, found.nodes, found.n_nodes, NODES_MAX, FOUNDER));

static FIELDS(FENCE,
    NODE(command, fence.node),
    UINT(command, fence.gen),
    POINTER(command, fence.moves, fence.n_moves, VIPS_MAX, MOVE));

/* The commands that clear, admit and delete a node share this table. */
static FIELDS(MEMBER_STATE,
    NODE(command, node.node),
    UINT(command, node.fence),
    UINT(command, node.since),
    BOOL(command, node.is_unaware, .since = 9));

static FIELDS(NODE_REPORT,
    NODE(command, report.node),
    UINT(command, report.id),
    UINT(command, report.identity),
    UINT(command, report.run),
    BOOL(command, report.witness),
    POINTER(command, report.links, report.n_links, LINK_NAMES_MAX, LINK_ITEM_FIELDS, LINKS_LIMIT_RAISED),
    TEXT(command, report.version),
    UINT(command, report.reads_first),
    UINT(command, report.reads_last),
    LIST(command, report.tracked, report.n_tracked, TRACKED_MAX, TRACKED_FIELDS, .since = 2),
    OTHER(command, report.credential, credential, .since = 2),
    LIST(command, report.neighbors, report.n_neighbors, NEIGHBORS_MAX, NEIGHBOR_FIELDS, .since = 3),
    BOOL(command, report.links_full, .since = 6),
    LIST(command, report.kernel_errors.items, report.kernel_errors.n, KERNEL_ERRORS_MAX, KERNEL_ERROR_FIELDS, .since = 6),
    TEXT(command, report.faults.fence, .since = 6),
    TEXT(command, report.faults.services, .since = 6),
    LIST(command, report.faults.blocked.slots, report.faults.blocked.n, BLOCKED_VIPS_MAX, VIP_SLOT_FIELDS, .since = 7),
    UINT(command, report.yielded_ms, .since = 8),
    LIST(command, report.faults.dead_ports.items, report.faults.dead_ports.n, DEAD_PORTS_MAX, DEAD_PORT_FIELDS, .since = 10, .until = 10),
    UINT_UPTO(command, report.faults.gateway, GATEWAY_CONTACT_LOST, .since = 10));

static FIELDS(DRAIN,
    NODE(command, drain.node),
    UINT(command, drain.id),
    BOOL(command, drain.on),
    BOOL(command, is_forced, .since = READINESS_FORMAT));

static FIELDS(LEAVE,
    NODE(command, leave.node),
    UINT(command, leave.id),
    UINT(command, leave.run));

static FIELDS(NODE_ADD,
    TEXT(command, node_add.name),
    ENDPOINT(command, node_add.at),
    OTHER(command, node_add.credential, credential, .since = 2));

static FIELDS(NODE_SET,
    NODE(command, node_set.node),
    UINT(command, node_set.id),
    UINT_UPTO(command, node_set.set, NODE_SET_NAME * 2 - 1),
    ENDPOINT(command, node_set.at),
    UINT_UPTO(command, node_set.wish, WISH_SPARE),
    TEXT(command, node_set.name, .since = 2));

static FIELDS(NODE_REMOVE,
    NODE(command, node_remove.node),
    UINT(command, node_remove.id),
    BOOL(command, is_forced, .since = READINESS_FORMAT));

static FIELDS(VOTERS,
    UINT(command, voters.index),
    UINT(command, voters.leader, .since = 2));

static FIELDS(VOTING, PART(command, voting, VOTING_FIELDS));

/* The following tables describe the commands that change VIPs and their groups. */

static FIELDS(MOVES, POINTER(command, move.moves, move.n_moves, VIPS_MAX, MOVE));

static FIELDS(SPEC_ITEM, ITEM_OTHER(vip_spec));

static FIELDS(VIP_ADD,
    POINTER(command, vip_add.vips, vip_add.n_vips, VIPS_MAX, SPEC_ITEM),
    UINT(command, vip_add.planned, .since = 5),
    BYTES(command, vip_add.owners, vip_add.n_owners, .since = 5),
    UINT_UPTO(command, probe_rule, PROBE_RULE_WHEN_FREE, .since = 6),
    BOOL(command, is_forced, .since = 9));

static FIELDS(VIP_SET,
    VIP(command, vip_set.vip),
    TEXT(command, vip_set.name),
    OTHER(command, vip_set.set, attribute_set),
    OTHER(command, vip_set.spec, vip_spec),
    UINT_UPTO(command, probe_rule, PROBE_RULE_WHEN_FREE, .since = 6),
    BOOL(command, is_forced, .since = 9));

static FIELDS(VIP_DELETE,
    POINTER(command, vip_del.vips, vip_del.n_vips, VIPS_MAX, MOVE),
    BOOL(command, is_forced, .since = 9));

static FIELDS(KINDS,
    UINT(command, kinds.committed),
    UINT(command, kinds.observed));

static FIELDS(UNDO,
    UINT(command, undo.revision),
    UINT_UPTO(command, undo.state, UNDO_STATES_N - 1),
    TEXT(command, undo.subject),
    TEXT(command, undo.why));

static FIELDS(PAUSE,
    UINT_UPTO(command, pause.clock_ms, PAUSE_CLOCK_MAX_MS),
    UINT_UPTO(command, pause.length_ms, PAUSE_MAX_LENGTH_MS),
    POINTER(command, pause.vips, pause.n_vips, VIPS_MAX, VIP_SLOT_FIELDS));

static FIELDS(GROUP_SET, PART(command, group, GROUP_FIELDS));

static FIELDS(CONFLICT,
    NODE(command, conflict.node),
    UINT(command, conflict.id),
    POINTER(command, conflict.items, conflict.n_items, CONFLICTS_MAX, CONFLICT_FIELDS));

static FIELDS(REACHED_ITEM,
    VIP(reached_item, vip),
    UINT(reached_item, moved),
    UINT_UPTO(reached_item, silence, SILENCE_LAST),
    UINT(reached_item, unreached));

static FIELDS(REACHED, POINTER(command, reached.items, reached.n_items, REACHED_MAX, REACHED_ITEM));

static FIELDS(REBALANCE, UINT(command, rebalance.done));

/* The following tables describe the commands for settings, timing, outages, health checks, services and
 * notifications. */

static FIELDS(SETTINGS, STRUCT(command, settings, SETTINGS_FIELDS));

static FIELDS(TIMING_DONE, UINT(command, timing_done.index));

static FIELDS(RESTART, UINT(command, restart.promise_ms));

static FIELDS(ALARM,
    BOOL(command, alarm.is_service),
    TEXT(command, alarm.name),
    UINT(command, alarm.changed),
    UINT_UPTO(command, alarm.alarm, ALARM_SEVERAL_PASS),
    UINT(command, alarm.failed_backends),
    UINT(command, alarm.owning_backends, .since = ROLE_BAR_FORMAT),
    UINT(command, alarm.bars_begun, .since = ROLE_BAR_FORMAT),
    UINT(command, alarm.bars_ended, .since = ROLE_BAR_FORMAT),
    UINT(command, alarm.retired_backends, .since = ROLE_ANSWERS_FORMAT),
    UINT(command, alarm.known_replicas, .since = ROLE_ANSWERS_FORMAT));

static FIELDS(UNBAR,
    TEXT(command, unbar.check),
    NODE(command, unbar.node),
    UINT(command, unbar.id));

static FIELDS(PORT_UPDATE,
    VIP(port_update, vip),
    UINT(port_update, moved),
    UINT(port_update, number),
    BOOL(port_update, is_udp),
    UINT_UPTO(port_update, sign, PORT_SIGNS_N - 1),
    UINT_UPTO(port_update, facts, PORT_FACTS_ALL),
    UINT_UPTO(port_update, impact, PORT_IMPACT_OUTAGE),
    BOOL(port_update, fails_since_arrival),
    BOOL(port_update, ends_trial),
    BOOL(port_update, is_forgotten));

static FIELDS(PORTS,
    NODE(command, ports.node),
    UINT(command, ports.id),
    POINTER(command, ports.items, ports.n_items, PORT_UPDATES_MAX, PORT_UPDATE));

static FIELDS(LONG_LEASE, UINT(command, long_lease.index));

static FIELDS(PAIR,
    UINT_UPTO(command, pair.action, PAIR_CONFIRM_EPOCH),
    STRUCT(command, pair.terms, PAIR_TERMS_FIELDS),
    UINT_UPTO(command, pair.epoch, EPOCH_MAX, .since = 7),
    UINT(command, pair.off, .since = 7));

static FIELDS(TUNE,
    UINT(command, tune.index),
    STRUCT(command, tune.timing, TIMING_FIELDS),
    STRUCT(command, tune.tuned, TUNED_FIELDS));

static FIELDS(OUTAGE,
    INT64(command, outage.from_ms),
    INT64(command, outage.until_ms),
    BOOL(command, outage.no_majority),
    POINTER(command, outage.vips, outage.n_vips, VIPS_MAX, VIP_SLOT_FIELDS),
    BOOL(command, outage.was_held, .since = 9),
    BOOL(command, outage.lacks_report, .since = 9),
    BOOL(command, outage.is_ordinary, .since = OUTAGE_MEMBERS_FORMAT));

static FIELDS(SERVING,
    UINT_UPTO(command, serving.change, SERVING_CHANGES_N - 1),
    INT64(command, serving.since_ms),
    POINTER(command, serving.vips, serving.n_vips, VIPS_MAX, MOVE));

static FIELDS(FORMAT,
    UINT(command, upgrade.was),
    UINT(command, upgrade.format));

/* The commands that set and delete a health check share this table. */
static FIELDS(CHECK,
    UINT(command, check.changed),
    STRUCT(command, check.spec, CHECK_FIELDS));

static FIELDS(HEALTH,
    NODE(command, health.node),
    UINT(command, health.id),
    UINT(command, health.checks),
    UINT(command, health.passing),
    UINT(command, health.failing),
    UINT(command, health.recovered, .since = RECOVERED_CHECKS_FORMAT),
    UINT(command, health.replicas, .since = ROLE_ANSWERS_FORMAT),
    UINT(command, health.unknown, .since = ROLE_ANSWERS_FORMAT));

static FIELDS(SERVICE_SET,
    UINT(command, service.changed),
    TEXT(command, service.name),
    STRUCT(command, service.spec, SERVICE_FIELDS));

static FIELDS(SERVICE_DELETE,
    UINT(command, service.changed),
    TEXT(command, service.name));

static FIELDS(SERVICE_DRAIN,
    TEXT(command, service_drain.name),
    ENDPOINT(command, service_drain.at),
    BOOL(command, service_drain.on),
    BOOL(command, service_drain.ends_bar, .since = ROLE_BAR_FORMAT),
    UINT_UPTO(command, service_drain.node, NODES_MAX, .since = HOST_BACKENDS_FORMAT),
    BOOL(command, service_drain.has_deadline, .since = HOST_BACKENDS_FORMAT),
    UINT(command, service_drain.deadline_ms, .since = HOST_BACKENDS_FORMAT));

static FIELDS(NOTIFY_SET,
    UINT(command, notify.changed),
    TEXT(command, notify.name),
    STRUCT(command, notify.spec, RECEIVER_FIELDS));

/* The commands that delete and test a notification receiver share this table. */
static FIELDS(NOTIFY_NAME,
    UINT(command, notify.changed),
    TEXT(command, notify.name));

static FIELDS(DELIVERY_ITEM,
    TEXT(delivery_item, name),
    UINT(delivery_item, created),
    UINT_UPTO(delivery_item, what, DELIVERIES_N - 1),
    UINT(delivery_item, end),
    UINT_UPTO(delivery_item, unheld, VIPS_MAX),
    TEXT(delivery_item, why),
    UINT(delivery_item, number, .since = 8),
    BOOL(delivery_item, resolves, .since = 8));

static FIELDS(DELIVERY,
    UINT(command, delivery.sender),
    LIST(command, delivery.items, delivery.n_items, RECEIVERS_MAX, DELIVERY_ITEM),
    POINTER(command, delivery.alerts, delivery.n_alerts, ALERTS_MAX, ALERT_FIELDS, .since = 8),
    UINT(command, delivery.paged, .since = 9));
/* clang-format on */

/*
 * Writes the nodes of a maintenance command as one array, in which each node's index in the node table is
 * followed by its id. struct maintenance_command has indexes and ids in two separate arrays.
 */
static void pack_maintenance_nodes(struct packer *packer, const void *from)
{
    const struct maintenance_command *m = from;

    if (!packer_allows(packer, m->n_nodes, NODES_MAX)) {
        return;
    }
    pack_array(packer, (size_t)m->n_nodes * 2);
    for (int i = 0; i < m->n_nodes; i++) {
        pack_int(packer, m->nodes[i]);
        pack_uint(packer, m->ids[i]);
    }
}

static void unpack_maintenance_nodes(struct unpacker *unpacker, void *ret)
{
    uint32_t values = unpack_array(unpacker, 0, NODES_MAX * 2);
    struct maintenance_command *m = ret;

    if (values % 2 != 0) {
        unpacker->failed = true;
    }
    m->n_nodes = (uint8_t)(values / 2);
    for (int i = 0; i < m->n_nodes; i++) {
        m->nodes[i] = (int8_t)unpack_int(unpacker, 0, NODES_MAX - 1);
        m->ids[i] = unpack_uint(unpacker, UINT64_MAX);
    }
}

static void pack_compact_vip_spec(struct packer *packer, const void *from)
{
    const struct vip_spec spec = vip_spec_expand(from);

    pack_vip_spec(packer, &spec);
}

/* The VIP's strings get their own part of the scratch memory. */
static void unpack_compact_vip_spec(struct unpacker *unpacker, void *ret)
{
    struct compact_vip_spec *compact = ret;
    struct vip_spec spec = {0};
    struct vip_texts *texts = NULL;

    unpack_vip_spec(unpacker, &spec);
    if (unpacker->failed || unpacker->scratch->only_check) {
        return;
    }
    if (!vip_texts_are_empty(&spec.texts)) {
        texts = fields_allocate_items(unpacker->scratch, 1, sizeof *texts);
        if (texts == NULL) {
            unpacker->failed = true;
            return;
        }
    }
    *compact = vip_spec_compact(&spec, texts);
}

/* clang-format off */
static FIELDS(MAINTENANCE_FIELDS,
    UINT_UPTO(maintenance_command, op, MAINTENANCE_OPS_N - 1),
    UINT(maintenance_command, run),
    UINT_UPTO(maintenance_command, step, NODES_MAX - 1),
    UINT_UPTO(maintenance_command, from, STEP_STATES_N - 1),
    UINT_UPTO(maintenance_command, to, STEP_STATES_N - 1),
    UINT(maintenance_command, runner),
    UINT(maintenance_command, node_run),
    INT_FROM(maintenance_command, status, INT32_MIN, INT32_MAX),
    UINT_UPTO(maintenance_command, again, MAINTENANCE_AGAINS_N - 1),
    TEXT(maintenance_command, why),
    TEXT(maintenance_command, tail),
    BOOL(maintenance_command, restart),
    BOOL(maintenance_command, force),
    UINT(maintenance_command, settle_ms),
    UINT(maintenance_command, drain_ms),
    UINT(maintenance_command, return_ms),
    BYTES(maintenance_command, words, words_size),
    ITEM_OTHER(maintenance_nodes),
    BOOL(maintenance_command, reboot, .since = 7),
    UINT(maintenance_command, node_boot_id, .since = 7),
    BOOL(maintenance_command, timed_out, .since = 7));

static FIELDS(MAINTENANCE, PART(command, maintenance, MAINTENANCE_FIELDS));

/* The following tables describe COMMAND_APPLY, which applies a cluster document. */

static FIELDS(APPLY_SETTINGS, ITEM_STRUCT(SETTINGS_FIELDS));

static FIELDS(APPLY_CHECK,
    UINT_UPTO(object_item, slot, CHECKS_MAX - 1),
    BOOL(object_item, gone),
    STRUCT(object_item, spec.check, CHECK_FIELDS));

static FIELDS(APPLY_VIP,
    VIP(vip_item, slot),
    OTHER(vip_item, set, attribute_set),
    OTHER(vip_item, spec, compact_vip_spec));

static FIELDS(APPLY_NODE,
    NODE(node_item, node),
    UINT(node_item, id),
    UINT_UPTO(node_item, capacity, CAPACITY_MAX));

static FIELDS(APPLY_SERVICE,
    BOOL(object_item, gone),
    STRUCT(object_item, spec.service, SERVICE_FIELDS));

static FIELDS(APPLY_RECEIVER,
    BOOL(object_item, gone),
    STRUCT(object_item, spec.receiver, RECEIVER_FIELDS));
/* clang-format on */

static void pack_previous_revision_document(struct packer *packer, const void *from)
{
    const struct apply_command *apply = from;

    if (packer_allows(packer, apply->kept_size, KEPT_BYTES_MAX)) {
        pack_bytes(packer, apply->kept, apply->kept_size);
    }
}

/*
 * Reads the cluster document of the previous revision, which COMMAND_APPLY carries so that the change can be
 * rolled back. The bytes are not copied: the command points into the input.
 */
static void unpack_previous_revision_document(struct unpacker *unpacker, void *ret)
{
    struct apply_command *apply = ret;

    apply->kept = unpack_bytes(unpacker, KEPT_BYTES_MAX, &apply->kept_size);
}

/* clang-format off */
/* Older formats have a list for each kind of object. */
#define OBJECTS(kind, ...) POINTER(apply_command, objects[kind].items, objects[kind].n, __VA_ARGS__, .until = OBJECT_ITEMS_FORMAT - 1)

static FIELDS(APPLY_FIELDS,
    UINT(apply_command, revision),
    TEXT(apply_command, source),
    OPTIONAL(apply_command, settings, has_settings, APPLY_SETTINGS),
    OPTIONAL(apply_command, voting, has_voting, VOTING_FIELDS),
    OBJECTS(OBJECT_CHECK, CHECKS_MAX, APPLY_CHECK),
    POINTER(apply_command, vips, n_vips, VIPS_MAX, APPLY_VIP),
    POINTER(apply_command, deletes, n_deletes, VIPS_MAX, MOVE),
    POINTER(apply_command, groups, n_groups, GROUPS_MAX, GROUP_FIELDS, .max_since = RESULT_LIMITS_FORMAT, .earlier_max = GROUPS_IN_USE_MAX),
    POINTER(apply_command, nodes, n_nodes, NODES_MAX, APPLY_NODE),
    ITEM_OTHER(previous_revision_document),
    OBJECTS(OBJECT_SERVICE, 2 * SERVICES_MAX, APPLY_SERVICE, .since = 2),
    OBJECTS(OBJECT_NOTIFICATION, 2 * RECEIVERS_MAX, APPLY_RECEIVER, .since = 2),
    ITEM_OTHER(object_items, .since = OBJECT_ITEMS_FORMAT));

static FIELDS(APPLY,
    PART(command, apply, APPLY_FIELDS),
    UINT_UPTO(command, probe_rule, PROBE_RULE_WHEN_FREE, .since = 6),
    BOOL(command, is_forced, .since = 9),
    BOOL(command, apply.is_rollback, .since = UNDO_FORMAT),
    UINT(command, apply.restores, .since = UNDO_FORMAT),
    BOOL(command, apply.is_watched, .since = UNDO_FORMAT),
    STRUCT(command, apply.watched, WATCHED_FIELDS, .since = UNDO_FORMAT));
/* clang-format on */

#if VIPD_PRETEND_FORMAT
static FIELDS(MARK, TEXT(command, mark));
#endif

const struct field *command_get_field_table(uint64_t type)
{
    static const struct field *const FIELDS_BY_TYPE[] = {
        [COMMAND_FOUND] = FOUND,
        [COMMAND_FENCE] = FENCE,
        [COMMAND_CLEAR] = MEMBER_STATE,
        [COMMAND_ADMIT] = MEMBER_STATE,
        [COMMAND_MOVE] = MOVES,
        [COMMAND_VIP_ADD] = VIP_ADD,
        [COMMAND_VIP_SET] = VIP_SET,
        [COMMAND_VIP_DELETE] = VIP_DELETE,
        [COMMAND_VIP_PURGE] = VIP_DELETE,
        [COMMAND_NODE_REPORT] = NODE_REPORT,
        [COMMAND_DRAIN] = DRAIN,
        [COMMAND_LEAVE] = LEAVE,
        [COMMAND_SETTINGS] = SETTINGS,
        [COMMAND_GROUP_SET] = GROUP_SET,
        [COMMAND_CONFLICT] = CONFLICT,
        [COMMAND_APPLY] = APPLY,
        [COMMAND_NODE_ADD] = NODE_ADD,
        [COMMAND_NODE_SET] = NODE_SET,
        [COMMAND_NODE_REMOVE] = NODE_REMOVE,
        [COMMAND_NODE_DELETE] = MEMBER_STATE,
        [COMMAND_VOTERS] = VOTERS,
        [COMMAND_VOTING] = VOTING,
        [COMMAND_CHECK_SET] = CHECK,
        [COMMAND_CHECK_DELETE] = CHECK,
        [COMMAND_HEALTH] = HEALTH,
        [COMMAND_MAINTENANCE] = MAINTENANCE,
        [COMMAND_FORMAT] = FORMAT,
        [COMMAND_REBALANCE] = REBALANCE,
        [COMMAND_SERVICE_SET] = SERVICE_SET,
        [COMMAND_SERVICE_DELETE] = SERVICE_DELETE,
        [COMMAND_SERVICE_DRAIN] = SERVICE_DRAIN,
        [COMMAND_REACHED] = REACHED,
        [COMMAND_TIMING_DONE] = TIMING_DONE,
        [COMMAND_NOTIFY_SET] = NOTIFY_SET,
        [COMMAND_NOTIFY_DELETE] = NOTIFY_NAME,
        [COMMAND_NOTIFY_TEST] = NOTIFY_NAME,
        [COMMAND_DELIVERY] = DELIVERY,
        [COMMAND_TUNE] = TUNE,
        [COMMAND_OUTAGE] = OUTAGE,
        [COMMAND_RESTART] = RESTART,
        [COMMAND_PAIR] = PAIR,
        [COMMAND_ALARM] = ALARM,
        [COMMAND_LONG_LEASE] = LONG_LEASE,
        [COMMAND_SERVING] = SERVING,
        [COMMAND_KINDS] = KINDS,
        [COMMAND_UNDO] = UNDO,
        [COMMAND_UNBAR] = UNBAR,
        [COMMAND_PAUSE] = PAUSE,
        [COMMAND_PORTS] = PORTS,
#if VIPD_PRETEND_FORMAT
        [COMMAND_MARK] = MARK,
#endif
    };
#if !VIPD_PRETEND_FORMAT
    static_assert(countof(FIELDS_BY_TYPE) == COMMAND_LAST + 1, "each type of command has a field table");
#endif

    if (type >= countof(FIELDS_BY_TYPE)) {
        return NULL;
    }
    return FIELDS_BY_TYPE[type];
}
