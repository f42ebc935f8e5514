/* Turns conditions into the messages and findings of a reply. See condition_text.h. */

#include "api/problems/condition_text.h"

#include <assert.h>

#include "api/problems/finding.h"
#include "api/problems/units.h"
#include "base/duration.h"
#include "table/vip/units.h"

#define MESSAGE_SIZE 1024

void api_list_node_conditions(const struct api_call *call, int slot, struct conditions *ret)
{
    struct node_connection connection = {.is_established = has_bit(call->daemon->connected, slot)};

    if (call->daemon->refusals != NULL) {
        connection.rejection = call->daemon->refusals[slot];
    }
    conditions_list_for_node(call->core, slot, connection, call->now, ret);
}

static const char *format_duration_since(const struct api_call *call, int64_t since_ms)
{
    if (since_ms <= 0) {
        return "";
    }
    uint64_t age_ms = (uint64_t)MAX(call->view->wall_ms - since_ms, 0);
    char text[DURATION_TEXT_SIZE];

    return api_format(call, " for %s", duration_format_roughly(age_ms, DURATION_HOURS, text));
}

/* Returns the options by which journalctl selects the systemd units of the condition's VIP. */
static const char *format_unit_options(const struct api_call *call, const struct condition *condition)
{
    const char *options = "";
    char name[UNIT_NAME_SIZE];

    if (condition->vip == SLOT_NONE) {
        return options;
    }
    const char *cursor = units_get_list(call->table, &call->table->vips[condition->vip]);
    while (units_parse_next_name(&cursor, name)) {
        options = api_format(call, "%s -u %s", options, api_quote_unit_name(call, name));
    }
    return options;
}

/* Returns the filled-in template in the call's arena, or NULL if `template` is NULL. */
static const char *format_text(const struct api_call *call, const struct condition *condition,
                               const char *template)
{
    if (template == NULL) {
        return NULL;
    }
    assert(condition->node != SLOT_NONE);
    const struct placeholder extra[] = {
        {"{state}", api_node_state_to_string(api_get_node_state(call->view, condition->node))},
        {"{endpoint}", ENDPOINT_TEXT(&call->table->nodes[condition->node].at)},
        {"{since}", api_format_since_time(call, condition->since_ms)},
        {"{for}", format_duration_since(call, condition->since_ms)},
        {"{unit_options}", format_unit_options(call, condition)},
        {NULL, NULL},
    };
    char text[MESSAGE_SIZE];
    struct buffer out = buffer_from_array(text, sizeof text);

    condition_write_text(call->table, condition, template, extra, &out);
    return api_format(call, "%s", text);
}

const char *api_describe_condition(const struct api_call *call, const struct condition *condition,
                                   enum condition_view view)
{
    return format_text(call, condition, condition_get_message(condition->kind, view));
}

const char *api_format_condition_command(const struct api_call *call, const struct condition *condition)
{
    return format_text(call, condition, CONDITION_TYPES[condition->kind].problem.command);
}

void api_add_condition_problem(const struct api_call *call, const struct condition *condition)
{
    const struct condition_type *type = &CONDITION_TYPES[condition->kind];
    struct finding finding = {
        .cause = type->problem.cause,
        .is_derived = type->problem.cause == PROBLEM_ADDRESS_CONFLICT,
        .since_ms = condition->since_ms,
        .command = api_format_condition_command(call, condition),
        .advice = format_text(call, condition, type->problem.advice),
    };

    if (condition->vip != SLOT_NONE) {
        finding.vip = call->table->vips[condition->vip].name;
    } else {
        finding.node = call->table->nodes[condition->node].name;
    }
    api_add_finding(call, api_describe_condition(call, condition, VIEW_PROBLEM), &finding);
}

const char *api_node_state_to_string(enum node_state state)
{
    switch (state) {
    case NODE_STATE_UP:
        return "up";
    case NODE_STATE_DRAINING:
        return "draining";
    case NODE_STATE_DRAINED:
        return "drained";
    case NODE_STATE_FENCED:
        return "fenced";
    case NODE_STATE_DOWN:
        return "down";
    }
    return "unknown";
}
