/* From a request to the row of its operation, and what all answers have in common. */

#include "api/api.h"
#include "api/document/document.h"
#include "api/events/receiver.h"
#include "api/request/call.h"
#include "api/request/operation.h"
#include "api/request/refusal.h"
#include "api/service/service_change.h"
#include "document/cluster_document.h"
#include "wire/value.h"

/* Without a leader to ask an answer may be old: it says so in itself, and each row of a list does. */
static void say_local(const struct api_call *call)
{
    struct control_reply *reply = call->reply;
    struct value *result = (struct value *)reply->result;
    const struct value *rows = value_get(result, "rows");

    if (reply->code == CONTROL_NOT_FOUND) {
        api_reject_without_leader(call);
    } else if (value_is(rows, VALUE_ARRAY)) {
        FOR_ITEMS(row, rows) {
            value_fill(call->arena, (struct value *)row, "local %d", true);
        }
    }
    value_fill(call->arena, result, "local %d?",
               reply->code == CONTROL_DONE && value_is(result, VALUE_MAP) && !streq(call->request->op, "status"));
}

void api_read(const struct api_view *view, const struct control_request *request, struct value_arena *arena,
              struct control_reply *ret)
{
    struct control_reply reply = { .code = CONTROL_DONE, .index = view->table->applied, .local = view->local };
    const struct api_call call = api_make_call(view, request, arena, &reply);
    const struct api_operation *operation = api_find_operation(request->op);

    if (operation == NULL || operation->read == NULL) {
        api_reject(&call, CONTROL_USAGE, "vipctl version tells which node runs which version",
                   "node %s (vipd %s) does not know the operation \"%s\": upgrade it first", view->daemon->node, VIPD_VERSION, request->op);
    } else if (view->table->cluster_id == 0 && operation->kind == API_READ && !streq(request->op, "status") && !streq(request->op, "doctor")) {
        api_no_quorum(view, &reply); /* an empty table would be shown as the cluster's */
        reply.retry = false;
    } else {
        struct value *result = operation->read(&call);
        reply.result = result != NULL ? result : reply.result;
        if (view->local) {
            say_local(&call);
        }
    }
    if (value_failed(arena) && reply.code == CONTROL_DONE) {
        reply = (struct control_reply){ .code = CONTROL_FAILED, .error = "the answer is beyond the limit of a reply" };
    }
    reply.local = view->local;
    *ret = reply;
}

/* What this request did when it came the first time, by its id; false: it is new. The log holds too few entries that are not
 * applied yet for a client to be forgotten among them, so nothing is missed by looking here alone. */
static bool done_before(const struct api_call *call)
{
    struct outcome outcome = { .code = OUTCOME_DONE };

    if (table_done_before(call->table, call->request->id, &outcome)) {
        if (outcome.code == OUTCOME_DONE && call->view->note != NULL) {
            api_restore_saved_result(call);
        }
        api_outcome(call->view, call->request, &outcome, call->arena, call->reply);
        return true;
    }
    if (call->request->has_since && call->table->sessions.forgotten > call->request->since) {
        api_unknown(call->reply);
        call->reply->retry = false;
        return true;
    }
    return false;
}

/* What is so already needs no entry in the log. */
static bool is_so_already(const struct table *table, const struct command *command)
{
    if (command->type == COMMAND_APPLY) {
        return !cluster_changes(&command->apply);
    }
    if (command->type == COMMAND_DRAIN) {
        return table->nodes[command->drain.node].draining == command->drain.on;
    }
    if (command->type == COMMAND_VIP_SET && command->vip_set.set == VIP_SET_ENABLED) {
        return table->vips[command->vip_set.vip].settings.enabled == command->vip_set.spec.settings.enabled;
    }
    if (command->type == COMMAND_SERVICE_SET || command->type == COMMAND_SERVICE_DRAIN) {
        return api_is_noop_service_command(table, command);
    }
    if (command->type == COMMAND_NOTIFY_SET) {
        return api_is_noop_receiver_command(table, command);
    }
    if (command->type == COMMAND_NODE_REMOVE) {
        return table->nodes[command->node_remove.node].removing;
    }
    if (command->type == COMMAND_NODE_SET) {
        return command_node_is_so(&table->nodes[command->node_set.node], command);
    }
    return false;
}

int api_command(const struct api_view *view, const struct control_request *request, const char *who,
                struct value_arena *arena, struct command *ret, struct control_reply *ret_reply)
{
    struct control_reply reply = { .code = CONTROL_FAILED };
    const struct api_call call = api_make_call(view, request, arena, &reply);
    const struct api_operation *operation = api_find_operation(request->op);
    struct command command;

    memset(&command, 0, sizeof command);
    command.format = view->table->format;
    command.at_ms = view->wall_ms;
    command.request = request->id;
    TEXT_COPY(command.who, who);
    if (operation == NULL || operation->translate == NULL) {
        api_reject(&call, CONTROL_USAGE, "vipctl version tells which node runs which version",
                   "node %s (vipd %s) does not know the change \"%s\": upgrade it first", view->daemon->node, VIPD_VERSION, request->op);
    } else if (!done_before(&call) && operation->translate(&call, &command)) {
        if (!is_so_already(view->table, &command)) {
            *ret = command;
            return 0;
        }
        struct outcome nothing = { .code = OUTCOME_DONE };
        api_outcome(view, request, &nothing, arena, &reply);
    }
    *ret_reply = reply;
    return API_ANSWERED;
}
