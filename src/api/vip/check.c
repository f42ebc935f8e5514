/* Health checks: as lists, alone, as this node sees them, and changes of what they are. */

#include "api/vip/check.h"

#include "api/api.h"
#include "api/problems/own.h"
#include "api/request/argument.h"
#include "api/request/attribute.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "table/attribute/type.h"
#include "table/vip/refusal.h"
#include "table/vip/units.h"
#include "wire/value.h"

/* ------------------------------------------------------------------------------------------------------------ rows */

struct check_results
{
    uint64_t passing, failing; /* sets of nodes */
};

/* Returns the output of a check that the node has reported as failing, or NULL. */
static const char *find_output(const struct api_call *call, int check, int node)
{
    return value_get_string(value_get(api_get_node_self_diagnostics(call, node), "checks"), call->table->checks[check].spec.name, NULL);
}

/* Returns the results of a check. The table has none for an owner check, so they follow from the state of the units. */
static struct check_results collect_results(const struct api_call *call, int check)
{
    const struct table *table = call->table;
    struct check_results results = {.passing = table->checks[check].passing, .failing = table->checks[check].failing};
    uint64_t failed_units = 0;
    char why[192];

    if (!has_bit(table->owner_checks | table->unit_checks, check)) {
        return results;
    }
    FOR_VIPS(slot, vip, table) {
        if (!units_follow_vip(table, vip) || !has_bit(table_get_owner_checks(table, vip), check)) {
            continue;
        }
        failed_units |= vip_get_refusing_nodes(vip, REFUSAL_UNIT);
        if (core_vip_state(call->core, slot, call->now, why) == VIP_HELD && !core_units_fail(call->core, slot) && !core_units_are_starting(call->core, slot)) {
            results.passing |= 1ull << vip->owner;
        }
    }
    FOR_BITS(node, failed_units & ~results.passing) {
        results.failing |= (uint64_t)(find_output(call, check, node) != NULL) << node;
    }
    return results;
}

static const char *api_check_result(const struct api_call *call, const struct check_results *at, int node)
{
    bool member = call->table->nodes[node].status == NODE_ADMITTED; /* of others the last word is old */

    if (!member) {
        return "unknown";
    }
    if (has_bit(at->passing, node)) {
        return "passes";
    }
    return has_bit(at->failing, node) ? "fails" : "unknown";
}

uint64_t api_get_failing_checks(const struct table *table, const struct vip *vip, int node)
{
    uint64_t failing = 0;

    if (node == SLOT_NONE) {
        return 0;
    }
    FOR_BITS(check, table_checks_of(table, vip)) {
        failing |= (table->checks[check].failing >> node & 1) << check;
    }
    return failing;
}

static struct value *users_of(const struct api_call *call, int check)
{
    const struct table *table = call->table;
    struct value *names = value_array(call->arena);

    for (int i = 0; i < table->vips_end && names != NULL && names->n < API_ROWS_MAX; i++) {
        if (vip_is_there(&table->vips[i]) && has_bit(table->vips[i].settings.checks, check)) {
            value_say(call->arena, names, "%s", table->vips[i].name);
        }
    }
    FOR_FIRST(group, table->groups, GROUPS_MAX) {
        if (group->name[0] != '\0' && has_bit(group->checks, check)) {
            value_say(call->arena, names, "group %s", group->name);
        }
    }
    return names;
}

/* What it said last where it fails, by node, as far as these have told. */
static struct value *outputs_of(const struct api_call *call, int slot, uint64_t failing)
{
    struct value *outputs = value_map(call->arena);

    FOR_BITS(node, failing) {
        const char *said = find_output(call, slot, node);
        if (said != NULL) {
            value_put_string(call->arena, outputs, call->table->nodes[node].name, said);
        }
    }
    return outputs;
}

static const char *get_role_answer(const struct table *table, const struct check *check, int node)
{
    if (table->nodes[node].status != NODE_ADMITTED) {
        return "unknown";
    }
    if (has_bit(check->passing, node)) {
        return "primary";
    }
    if (has_bit(check->replicas, node)) {
        return "replica";
    }
    return has_bit(check->failing & ~check->unknown, node) ? "down" : "unknown";
}

static void put_roles(const struct api_call *call, struct value *row, const struct check *check)
{
    struct value *roles = value_map(call->arena);
    struct value *barred = value_array(call->arena);

    FOR_EACH_NODE(slot, node, call->table) {
        if (!node->witness) {
            value_put_string(call->arena, roles, node->name, get_role_answer(call->table, check, slot));
        }
        if (has_bit(check->bar.barred, slot)) {
            value_say(call->arena, barred, "%s", node->name);
        }
    }
    value_fill(call->arena, row, "roles %p, barred %p", roles, barred);
}

struct value *api_make_check_row(const struct api_call *call, int slot)
{
    const struct table *table = call->table;
    const struct check_spec *spec = &table->checks[slot].spec;
    const struct check_results known = collect_results(call, slot);
    struct value *results = value_map(call->arena);

    struct value *row = value_row(call->arena, "name %s, kind %s, target %s", spec->name, check_kind_text(spec->kind), spec->target);
    FOR_CHECK_OPTIONS(option) {
        if (option->type != &ATTRIBUTE_MANAGER || spec->managed_by[0] != '\0') {
            api_put_attribute(call, row, option, spec);
        }
    }
    FOR_NODES(node, table) {
        if (!table->nodes[node].witness) {
            value_put_string(call->arena, results, table->nodes[node].name, api_check_result(call, &known, node));
        }
    }
    if (spec->role) {
        put_roles(call, row, &table->checks[slot]);
    }
    return value_fill(call->arena, row, "nodes %p, outputs %p, required_by %p, never_passed %d?", results, outputs_of(call, slot, known.failing), users_of(call, slot),
                      table->checks[slot].is_unproven && table->checks[slot].failing != 0);
}

/* {rows}: what this node's own runs last said. */
struct value *api_list_local_check_results(const struct api_call *call)
{
    struct value *rows = value_array(call->arena);

    if (call->daemon->checks == NULL) {
        return value_row(call->arena, "node %s, rows %p", call->daemon->node, rows);
    }
    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        const struct api_check *own = &call->daemon->checks[slot];
        struct value *row;
        if (!own->runs) {
            continue;
        }
        row = value_row(call->arena, "name %s, passed %d, at_ms %jd, detail %s", call->table->checks[slot].spec.name, own->passed, own->at_ms,
                        own->detail);
        value_push(call->arena, rows, row);
    }
    return value_row(call->arena, "node %s, rows %p", call->daemon->node, rows);
}

/* --------------------------------------------------------------------------------------------------------- changes */

bool api_require_unused_check(const struct api_call *call, const char *name)
{
    struct value *users = users_of(call, table_check_by_name(call->table, name));

    if (value_first(users) == NULL) {
        return true;
    }
    api_reject(call, ERROR_STILL_IN_USE,
               api_format(call, "vipctl check show %s lists what requires it", name),
               "check %s is required by %s%s", name, value_as_string(value_first(users), "?"), users->n > 1 ? " and others" : "");
    return false;
}

bool api_unbar_node(const struct api_call *call, struct command *command)
{
    int slot = api_resolve_name(call, OBJECT_CHECK, api_get_string_arg(call, "name"));

    if (slot == SLOT_NONE) {
        return false;
    }
    const struct check_spec *spec = &call->table->checks[slot].spec;
    if (!spec->role) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "vipctl status names the check of each bar", "check %s tests no role, so it bars no node",
                   spec->name);
        return false;
    }
    int node = api_resolve_node(call, api_get_string_arg(call, "node"));
    if (node == SLOT_NONE) {
        return false;
    }
    command->type = COMMAND_UNBAR;
    TEXT_COPY(command->unbar.check, spec->name);
    command->unbar.node = (int8_t)node;
    command->unbar.id = call->table->nodes[node].id;
    return true;
}
