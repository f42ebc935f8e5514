/*
 * Converts keepalived's priorities and tracking weights to vipd's preferences and weighted health checks. A
 * "tracked object" is a script, a process, a file, or an interface with a weight.
 *
 * In keepalived, an instance's priority starts at its base priority. An object with a positive weight raises
 * it while the object succeeds, and one with a negative weight lowers it while the object fails. The result
 * is limited to the range 1 to 254. The instance with the highest priority takes the addresses from a lower
 * one, unless it has nopreempt. An instance of priority 255 ignores every object that is tracked with a
 * weight, and so does an instance in a sync group without sync_group_tracking_weight.
 *
 * In vipd's cluster document, a node's preference is the priority that it has while all objects succeed. A
 * failing check subtracts its weight, whatever the sign was in keepalived. The VIP then moves to a node with
 * a higher preference, and `failback: auto` moves it back.
 */

#include <string.h>

#include "import/keepalived/keepalived_unit.h"

#define OWNER_PREFERENCE 60000 /* preference for priority 255; more than all failing checks can subtract */
#define EQUAL_PREFERENCE 1     /* preference of all nodes if their priorities are unknown */

/* The VRRP priority of one node in a failover unit. */
struct node_priority
{
    bool is_member; /* The node has an instance in the failover unit. */
    bool is_owner;  /* The node's instance has priority 255. */
    bool nopreempt;
    unsigned base;
    int bonus; /* sum of the positive weights that the node tracks */
    uint32_t preempt_delay_ms;
};

/* A vrrp_script or vrrp_track_process that some nodes of a failover unit track under the same name. */
struct tracked_object
{
    struct ka_tracked tracked; /* the reference to the object in the first node that tracks it */
    int weight[NODES_MAX];     /* absolute value of the object's weight on each node */
    uint64_t nodes;            /* nodes that track the object */
};

/* The priorities and tracked objects of all nodes of a failover unit. */
struct unit_priorities
{
    const struct failover_unit *unit;
    struct node_priority nodes[NODES_MAX];
    struct tracked_object *objects;
    size_t n_objects;
};

static int clamp_vrrp_priority(int priority)
{
    if (priority < 1) {
        return 1;
    }
    return MIN(priority, PRIORITY_MAX);
}

/*
 * Returns a node's VRRP priority while some of its tracked scripts or processes fail. `failed_weight` is the
 * sum of their absolute weights.
 */
static int compute_effective_priority(const struct node_priority *node, int failed_weight)
{
    if (node->is_owner) {
        return PRIORITY_OWNER;
    }
    return clamp_vrrp_priority((int)node->base + node->bonus - failed_weight);
}

static int compute_healthy_priority(const struct node_priority *node)
{
    return compute_effective_priority(node, 0);
}

/* ------------------------------------------------------------------ collecting the tracked objects */

static struct tracked_object *find_or_add_tracked_object(struct unit_priorities *priorities,
                                                         const struct ka_tracked *tracked)
{
    FOR_FIRST(object, priorities->objects, priorities->n_objects) {
        if (object->tracked.kind == tracked->kind && streq(object->tracked.name, tracked->name) &&
            object->tracked.is_reversed == tracked->is_reversed) {
            return object;
        }
    }
    struct tracked_object added = {.tracked = *tracked};
    APPEND(priorities->unit->import, priorities->objects, priorities->n_objects, added);
    return &priorities->objects[priorities->n_objects - 1];
}

/*
 * Records the weight with which a node tracks a script or process. If the node refers to it several times,
 * only the first reference counts.
 */
static void record_tracked_weight(struct unit_priorities *priorities, const struct ka_config *config,
                                  const struct ka_tracked *tracked)
{
    struct tracked_object *object = find_or_add_tracked_object(priorities, tracked);

    if (has_bit(object->nodes, config->node)) {
        return;
    }
    object->nodes |= 1ull << config->node;
    object->weight[config->node] = abs(tracked->weight);
    if (tracked->weight > 0) {
        priorities->nodes[config->node].bonus += tracked->weight;
    }
}

/*
 * Returns a phrase for a note that says why keepalived ignores an instance's tracking weights, such as "in a
 * sync group". Returns NULL if keepalived applies the weights.
 */
static const char *explain_why_weights_ignored(const struct ka_instance *instance)
{
    if (instance->priority == PRIORITY_OWNER) {
        return "at priority 255";
    }
    if (instance->sync != NULL && !instance->sync->has_weights) {
        return "in a sync group";
    }
    return NULL;
}

static void record_instance_priority(struct unit_priorities *priorities, const struct unit_member *member)
{
    struct import *import = priorities->unit->import;
    const struct ka_instance *instance = member->instance;
    struct node_priority *node = &priorities->nodes[member->config->node];
    const char *why_ignored = explain_why_weights_ignored(instance);
    bool is_owner = instance->priority == PRIORITY_OWNER;

    if (!node->is_member) {
        *node = (struct node_priority){
            .is_member = true,
            .is_owner = is_owner,
            .base = instance->priority,
            .nopreempt = instance->nopreempt,
            .preempt_delay_ms = instance->preempt_delay_ms,
        };
    } else if (node->base != instance->priority) {
        import_add_note(
            import, IMPORT_WARNING, instance->at, "priority",
            "this instance has priority %u, but another instance that moves with it has priority %u. They "
            "share one preference, so the import uses the priority of the first instance",
            instance->priority, node->base);
    }
    FOR_FIRST(tracked, instance->tracks.tracked, instance->tracks.n_tracked) {
        if (tracked->weight != 0 && why_ignored != NULL) {
            import_add_note(
                import, IMPORT_WARNING, tracked->at, tracked->name,
                "keepalived ignores a check with a weight %s, so it has no effect on this node in "
                "vipd either. To move the VIP when the check fails, remove the weight and import again",
                why_ignored);
        } else {
            record_tracked_weight(priorities, member->config, tracked);
        }
    }
    if (instance->sync == NULL) {
        return;
    }
    for (size_t i = 0; i < instance->sync->tracks.n_tracked; i++) {
        struct ka_tracked tracked = instance->sync->tracks.tracked[i];

        if (is_owner) {
            tracked.weight = 0;
        }
        record_tracked_weight(priorities, member->config, &tracked);
    }
}

/* ------------------------------------------------------------------ weights */

/*
 * Returns the node that is VRRP master while all tracked scripts and processes succeed, or -1 if the
 * failover unit has no node.
 */
static int find_master_node(const struct unit_priorities *priorities)
{
    const struct node_priority *nodes = priorities->nodes;
    int master = -1;

    for (int node = 0; node < NODES_MAX; node++) {
        if (!nodes[node].is_member) {
            continue;
        }
        if (master < 0 || compute_healthy_priority(&nodes[node]) > compute_healthy_priority(&nodes[master])) {
            master = node;
        }
    }
    return master;
}

/*
 * Returns whether a vipd check with this weight ranks every pair of nodes as keepalived does, when the
 * tracked script or process fails on one node of the pair.
 */
static bool weight_preserves_node_order(const struct unit_priorities *priorities,
                                        const struct tracked_object *object, int weight)
{
    FOR_BITS(node, object->nodes) {
        const struct node_priority *failing = &priorities->nodes[node];

        if (!failing->is_member || failing->is_owner) {
            continue;
        }
        int in_keepalived = compute_effective_priority(failing, object->weight[node]);
        int in_vipd = compute_healthy_priority(failing) - weight;

        FOR_ALL(other, priorities->nodes) {
            if (other == failing || !other->is_member) {
                continue;
            }
            int other_priority = compute_healthy_priority(other);
            if ((other_priority > in_keepalived) != (other_priority > in_vipd)) {
                return false;
            }
        }
    }
    return true;
}

/*
 * Returns a weight with which vipd's check ranks the nodes as keepalived does. The weight that is configured
 * on `node` is tried first. If no weight achieves that ranking, adds a warning and returns the configured
 * weight.
 */
static int choose_check_weight(const struct unit_priorities *priorities, const struct tracked_object *object,
                               int node)
{
    int configured = object->weight[node];

    if (weight_preserves_node_order(priorities, object, configured)) {
        return configured;
    }
    for (int weight = 1; weight <= 2 * PRIORITY_MAX; weight++) {
        if (weight_preserves_node_order(priorities, object, weight)) {
            return weight;
        }
    }
    import_add_note(priorities->unit->import, IMPORT_WARNING, object->tracked.at, object->tracked.name,
                    "keepalived limits priorities to the range 1 to 254, so this weight ranks the nodes in a "
                    "way that a single vipd weight cannot reproduce. The import uses %d",
                    configured);
    return configured;
}

/* What happens in keepalived when a tracked script or process fails on the node that is VRRP master. */
enum failure_effect
{
    FAILURE_KEEPS_MASTER,         /* The master still has the highest priority. */
    FAILURE_BLOCKED_BY_NOPREEMPT, /* Other nodes have a higher priority then, but all of them have nopreempt.
                                   */
    FAILURE_MOVES_ADDRESSES,
};

static enum failure_effect predict_effect_of_master_failure(const struct unit_priorities *priorities,
                                                            const struct tracked_object *object, int master)
{
    int lowered_priority = compute_effective_priority(&priorities->nodes[master], object->weight[master]);
    enum failure_effect effect = FAILURE_KEEPS_MASTER;

    for (int node = 0; node < NODES_MAX; node++) {
        const struct node_priority *other = &priorities->nodes[node];

        if (node == master || !other->is_member || compute_healthy_priority(other) <= lowered_priority) {
            continue;
        }
        if (!other->nopreempt) {
            return FAILURE_MOVES_ADDRESSES;
        }
        effect = FAILURE_BLOCKED_BY_NOPREEMPT;
    }
    return effect;
}

/*
 * Adds the health check for a tracked script or process to the attribute `require`. With weight 0, the VIP
 * leaves a node where the check fails.
 */
static void add_required_check(const struct unit_priorities *priorities, const struct tracked_object *object,
                               int weight, struct draft_placement *placement)
{
    const char *check =
        failover_unit_add_tracked_check(priorities->unit, &object->tracked, object->nodes, (unsigned)weight);

    struct import *import = priorities->unit->import;

    if (check == NULL) {
        return;
    }
    APPEND(import, placement->require, placement->n_require, check);
    if (object->tracked.weight == 0 &&
        name_index_add(&import->arena, &import->seen, "note", "all-failed", 0)) {
        import_add_note(
            import, IMPORT_NOTE, object->tracked.at, object->tracked.name,
            "if a required check fails on every node, keepalived removes the address, but vipd leaves the "
            "VIP on its current node. To remove it, set `all-failed: release` on the check");
    }
}

/* Guesses from its path whether a tracked script was written by the user. Unlike a system tool, such a script
 * may have side effects, for example stopping keepalived. */
static bool is_user_written_script(const struct ka_tracked *tracked)
{
    static const char *const SYSTEM_DIRECTORIES[] = {"/bin/", "/sbin/", "/usr/bin/", "/usr/sbin/"};
    const char *command = statement_get_value(tracked->definition, "script");

    if (strstr(command, ".sh") != NULL) {
        return true;
    }
    FOR_ALL(directory, SYSTEM_DIRECTORIES) {
        if (string_has_prefix(command, *directory)) {
            return false;
        }
    }
    return command[0] == '/';
}

/* Reports the nodes from which vipd moves the VIP when a weighted check fails, although keepalived does not.
 */
static void report_moves_despite_nopreempt(const struct unit_priorities *priorities,
                                           const struct tracked_object *object)
{
    struct import *import = priorities->unit->import;

    FOR_BITS(node, object->nodes) {
        if (predict_effect_of_master_failure(priorities, object, node) == FAILURE_BLOCKED_BY_NOPREEMPT) {
            import_add_note(
                import, IMPORT_WARNING, object->tracked.at, object->tracked.name,
                "if this check fails on node %s while it holds the address, keepalived leaves the "
                "address there, because each node with a higher priority has nopreempt. vipd moves the "
                "VIP to such a node",
                import->draft.nodes[node].name);
        }
    }
}

/* Converts a check whose weight does not take the addresses from the master in keepalived. */
static void convert_ineffective_weight(const struct unit_priorities *priorities,
                                       const struct tracked_object *object, int master,
                                       enum failure_effect effect, struct draft_placement *placement)
{
    struct import *import = priorities->unit->import;
    const struct ka_tracked *tracked = &object->tracked;
    bool is_blocked = effect == FAILURE_BLOCKED_BY_NOPREEMPT;
    bool is_only_object = priorities->n_objects == 1;
    bool is_user_written = is_user_written_script(tracked);
    const char *reason = "the next node in priority order has nopreempt";

    if (!is_blocked) {
        reason = IMPORT_PRINT(import, "a weight of %d does not exceed the gap between the priorities",
                              object->weight[master]);
    }
    if (is_only_object && is_user_written) {
        import_add_note(
            import, IMPORT_NOTE, tracked->at, tracked->name,
            "a failure of this script does not move the address in keepalived, because %s. The import "
            "assumes that the script stops keepalived itself, and raises its weight, so that the VIP "
            "moves when the script fails",
            reason);
        add_required_check(priorities, object, PRIORITY_MAX, placement);
        return;
    }
    if (is_blocked) {
        import_add_note(
            import, IMPORT_WARNING, tracked->at, tracked->name,
            "a failure of this check does not move the address in keepalived, because %s. The import "
            "omits the check, so a node where it fails can also take the VIP back. To move the VIP "
            "when the check fails, remove the weight and import again",
            reason);
        return;
    }
    if (is_only_object || is_user_written) {
        import_add_note(
            import, IMPORT_NOTE, tracked->at, tracked->name,
            "a failure of this check alone does not move the address, in either keepalived or vipd, "
            "because %s%s",
            reason,
            is_user_written ? ". If the script stops keepalived, remove its weight and import again" : "");
    }
    report_moves_despite_nopreempt(priorities, object);
    add_required_check(priorities, object, choose_check_weight(priorities, object, master), placement);
}

/*
 * Converts a weighted object if only one node's file is known. It cannot become required, because keepalived
 * holds the address even if no node passes. So all nodes get the same preference. That is the lowest one, so
 * that a failing node also ranks below a node that joins later, and has none.
 */
static void convert_weight_for_equal_nodes(const struct unit_priorities *priorities,
                                           const struct tracked_object *object, int node,
                                           struct draft_placement *placement)
{
    struct import *import = priorities->unit->import;
    const struct ka_tracked *tracked = &object->tracked;
    int weight = object->weight[node];

    import_add_note(import, IMPORT_NOTE, tracked->at, tracked->name,
                    "the import assumes that all nodes have the same priority, so the weights decide which "
                    "node holds the VIP. For an exact result, import the files of all nodes (a=FILE b=FILE)");
    if (priorities->nodes[node].nopreempt) {
        import_add_note(
            import, IMPORT_WARNING, tracked->at, tracked->name,
            "if the other nodes have nopreempt too, keepalived leaves the address on a node where "
            "this check fails. vipd moves the VIP");
    }
    if (priorities->n_objects == 1) {
        weight = MAX(weight, EQUAL_PREFERENCE + 1);
    }
    add_required_check(priorities, object, weight, placement);
    placement->prefer_all = EQUAL_PREFERENCE;
}

/*
 * Converts a tracked script or process to an entry of the attribute `require`, with a weight that moves the
 * VIP as keepalived would.
 */
static void convert_tracked_object(const struct unit_priorities *priorities,
                                   const struct tracked_object *object, int master,
                                   struct draft_placement *placement)
{
    struct import *import = priorities->unit->import;
    const struct ka_tracked *tracked = &object->tracked;
    int first_tracking_node = __builtin_ctzll(object->nodes);
    int node = has_bit(object->nodes, master) ? master : first_tracking_node;

    FOR_BITS(other, object->nodes) {
        if ((object->weight[other] == 0) != (object->weight[node] == 0)) {
            import_add_note(import, IMPORT_WARNING, tracked->at, tracked->name,
                            "this check has a weight on some nodes but not on others. A check must be the "
                            "same on all nodes, so the import uses the setting of node %s",
                            import->draft.nodes[node].name);
        }
    }
    if (object->weight[node] == 0) {
        add_required_check(priorities, object, 0, placement);
        return;
    }
    if (!priorities->unit->has_preference) {
        convert_weight_for_equal_nodes(priorities, object, node, placement);
        return;
    }
    if (node == master) {
        enum failure_effect effect = predict_effect_of_master_failure(priorities, object, master);

        if (effect != FAILURE_MOVES_ADDRESSES) {
            convert_ineffective_weight(priorities, object, master, effect, placement);
            return;
        }
    }
    report_moves_despite_nopreempt(priorities, object);
    add_required_check(priorities, object, choose_check_weight(priorities, object, node), placement);
}

unsigned vrrp_instance_get_healthy_priority(const struct unit_member *member)
{
    const struct ka_instance *instance = member->instance;
    int bonus = 0;

    if (instance->priority == PRIORITY_OWNER) {
        return PRIORITY_OWNER;
    }
    if (instance->sync == NULL || instance->sync->has_weights) {
        FOR_FIRST(tracked, instance->tracks.tracked, instance->tracks.n_tracked) {
            bonus += MAX(tracked->weight, 0);
        }
    }
    return (unsigned)clamp_vrrp_priority((int)instance->priority + bonus);
}

/* ------------------------------------------------------------------ preferences and failback */

static void set_node_preferences(const struct unit_priorities *priorities, struct draft_placement *placement)
{
    for (int node = 0; node < NODES_MAX; node++) {
        const struct node_priority *priority = &priorities->nodes[node];

        if (priority->is_owner) {
            placement->prefer[node] = OWNER_PREFERENCE;
        } else if (priority->is_member) {
            placement->prefer[node] = (uint32_t)compute_healthy_priority(priority);
        }
    }
}

static int64_t convert_preemption_to_failback(const struct node_priority *master)
{
    if (master->nopreempt) {
        return DRAFT_FAILBACK_NEVER;
    }
    if (master->preempt_delay_ms > 0) {
        return master->preempt_delay_ms;
    }
    return DRAFT_FAILBACK_AT_ONCE;
}

/* Reports the cases in which keepalived would elect another master than vipd, whose VIP has only one
 * `failback` setting and one preference for each node. */
static void report_election_differences(const struct unit_priorities *priorities, int master)
{
    const struct node_priority *nodes = priorities->nodes;
    struct import *import = priorities->unit->import;
    int lowest = PRIORITY_OWNER;

    FOR_BITS(node, priorities->unit->nodes) {
        lowest = MIN(lowest, compute_healthy_priority(&nodes[node]));
    }
    FOR_MEMBERS(priorities->unit, member) {
        int node = member->config->node;
        int priority = compute_healthy_priority(&nodes[node]);

        if (node == master) {
            continue;
        }
        if (priority == compute_healthy_priority(&nodes[master]) && !nodes[master].nopreempt) {
            import_add_note(import, IMPORT_NOTE, member->instance->at, "priority",
                            "node %s has the same priority. If both claim the address at once, keepalived "
                            "prefers the node with the higher "
                            "IP address, but vipd prefers neither. Both leave the address on a node that "
                            "already holds it",
                            import->draft.nodes[master].name);
        }
        bool can_preempt = priority > lowest;
        if (can_preempt &&
            convert_preemption_to_failback(&nodes[node]) != convert_preemption_to_failback(&nodes[master])) {
            import_add_note(import, IMPORT_WARNING, member->instance->at, "preempt",
                            "nopreempt or preempt_delay differs from node %s. A VIP has one `failback` "
                            "setting for all nodes, so the import uses the setting of that node",
                            import->draft.nodes[master].name);
        }
    }
}

void failover_unit_convert_priorities(const struct failover_unit *unit, struct draft_placement *ret_placement)
{
    struct unit_priorities priorities = {.unit = unit};

    *ret_placement = (struct draft_placement){.failback_ms = DRAFT_FAILBACK_UNSET};
    FOR_MEMBERS(unit, member) {
        record_instance_priority(&priorities, member);
    }
    int master = find_master_node(&priorities);
    FOR_FIRST(object, priorities.objects, priorities.n_objects) {
        convert_tracked_object(&priorities, object, master, ret_placement);
    }
    if (unit->has_preference) {
        set_node_preferences(&priorities, ret_placement);
        report_election_differences(&priorities, master);
        ret_placement->failback_ms = convert_preemption_to_failback(&priorities.nodes[master]);
    }
}
