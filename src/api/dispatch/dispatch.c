/*
 * The entry points for requests. They find the handler of an operation, and complete the parts that all
 * replies have in common.
 */

#include <string.h>

#include "api/api.h"
#include "api/dispatch/document.h"
#include "api/dispatch/operation.h"
#include "api/dispatch/watched.h"
#include "api/document/document.h"
#include "api/request/call.h"
#include "api/request/refusal.h"
#include "api/review/review.h"
#include "api/service/service_change.h"
#include "document/cluster_document.h"
#include "table/vip/first_probe.h"
#include "table/vip/port_moves.h"
#include "table/object_command.h"
#include "table/vip/fallback.h"
#include "wire/value.h"

/* Marks a reply that was made without a leader, and each of its rows, as `local`: the data may be stale. */
static void mark_reply_as_local(const struct api_call *call)
{
    struct control_reply *reply = call->reply;
    struct value *result = (struct value *)reply->result;
    const struct value *rows = value_get(result, "rows");

    if (reply->code == CONTROL_NOT_FOUND) {
        api_turn_not_found_into_no_quorum(call);
    } else if (value_is(rows, VALUE_ARRAY)) {
        FOR_ITEMS(row, rows) {
            value_fill(call->arena, (struct value *)row, "local %d", true);
        }
    }
    value_fill(call->arena, result, "local %d?",
               reply->code == CONTROL_DONE && value_is(result, VALUE_MAP) &&
                   !streq(call->request->op, "status"));
}

void api_read(const struct api_view *view, const struct control_request *request, struct value_arena *arena,
              struct control_reply *ret)
{
    struct control_reply reply = {.code = CONTROL_DONE, .index = view->table->applied, .local = view->local};
    const struct api_call call = api_make_call(view, request, arena, &reply);
    const struct api_operation *operation = api_find_operation(request->op);

    if (operation == NULL || operation->read == NULL) {
        api_reject(&call, ERROR_UNKNOWN_OPERATION, "vipctl version shows the version of each node",
                   "node %s (vipd %s) does not support the operation \"%s\": upgrade it first",
                   view->daemon->node, VIPD_VERSION, request->op);
    } else if (view->table->cluster_id == 0 && operation->kind == API_READ && !streq(request->op, "status") &&
               !streq(request->op, "doctor")) {
        /*
         * The cluster has not been bootstrapped yet. The request is rejected, because a reply would present
         * the still empty table as the cluster's state.
         */
        api_no_quorum(view, &reply);
        reply.retry = false;
    } else {
        struct value *result = operation->read(&call);
        if (result != NULL) {
            reply.result = result;
        }
        if (view->local) {
            mark_reply_as_local(&call);
        }
    }
    if (value_failed(arena) && reply.code == CONTROL_DONE) {
        reply = control_make_error(ERROR_TOO_LARGE, "the reply exceeds the size limit", NULL);
    }
    reply.local = view->local;
    *ret = reply;
}

/*
 * Replies to a request that the cluster has already applied, or may have applied. Returns false if the
 * request is new.
 *
 * It is enough to check the client sessions in the table, which cover only applied log entries. The entries
 * that are not applied yet are too few to evict a client's session.
 */
static bool reply_if_repeated_request(const struct api_call *call)
{
    struct outcome outcome = {.code = OUTCOME_DONE};

    if (table_find_request_result(call->table, call->request->id, &outcome)) {
        if (outcome.code == OUTCOME_DONE && call->view->note != NULL) {
            api_load_result_of_repeated_request(call);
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

/* Returns whether `command` would change nothing, so that it needs no entry in the log. */
static bool is_noop_command(const struct table *table, const struct command *command)
{
    bool waits_for_address = command->probe_rule == PROBE_RULE_WHEN_FREE;
    struct object_change change;

    if (object_command_read(command, &change)) {
        return object_change_is_noop(table, &change);
    }
    if (command->type == COMMAND_APPLY) {
        return !cluster_changes(&command->apply) &&
               !(waits_for_address && first_probe_conflict_blocks_any_vip(table));
    }
    if (command->type == COMMAND_VIP_SET) {
        return command->vip_set.set == VIP_SET_ENABLED && !waits_for_address &&
               table->vips[command->vip_set.vip].settings.enabled == command->vip_set.spec.settings.enabled;
    }
    if (command->type == COMMAND_DRAIN) {
        bool adds_force = command->drain.on && port_moves_forces_drain(table, command->drain.node, command);

        return table->nodes[command->drain.node].draining == command->drain.on && !adds_force &&
               !fallback_does_repeated_drain_retry(table, command->drain.node);
    }
    if (command->type == COMMAND_SERVICE_DRAIN) {
        return api_is_backend_drained_as_wanted(table, command);
    }
    if (command->type == COMMAND_UNBAR) {
        return !has_bit(table->checks[table_check_by_name(table, command->unbar.check)].bar.barred,
                        command->unbar.node);
    }
    if (command->type == COMMAND_PAUSE) {
        return command->pause.n_vips == 0;
    }
    if (command->type == COMMAND_NODE_REMOVE) {
        return table->nodes[command->node_remove.node].removing &&
               !port_moves_forces_drain(table, command->node_remove.node, command);
    }
    if (command->type == COMMAND_NODE_SET) {
        return command_node_is_so(&table->nodes[command->node_set.node], command);
    }
    return false;
}

/* Returns the call's note, ready to take further details for the reply. */
static struct api_note *open_note(const struct api_call *call)
{
    struct api_note *note = call->view->note;

    if (note->changes == NULL) {
        note->changes = value_map(note->arena);
        note->wait = value_map(note->arena);
    }
    return note;
}

/* Saves what must stay served: for the client's wait, and also in the command if the cluster may undo it. */
static void save_watched(const struct api_call *call, struct command *command, bool is_guarded)
{
    bool wants_undo = is_guarded || api_wants_undo(call->request);
    struct watched watched;

    if (call->view->note == NULL || !api_choose_watched(call, command, wants_undo, &watched)) {
        return;
    }
    if (api_wants_undo(call->request)) {
        api_watch_busy_services(call, &command->apply, &watched);
    } else if (is_guarded) {
        api_watch_only_changed_services(call->table, &command->apply, &watched);
    }
    struct api_note *note = open_note(call);
    value_put(note->arena, note->wait, "watched", api_encode_watched(note->arena, &watched));
    if (command->type == COMMAND_APPLY && command->apply.kept_size != 0) {
        value_put_uint(note->arena, note->wait, "previous", call->table->revision);
    }
    if (is_guarded) {
        value_put_bool(note->arena, note->wait, "guarded", true);
    }
    if (wants_undo) {
        command->apply.is_watched = true;
        command->apply.watched = watched;
    }
}

/* Reviews the request's command, and saves the warnings for the reply. Returns false after rejecting the
 * request. */
static bool review_command(const struct api_call *call, const struct command *command, bool *ret_is_guarded)
{
    struct api_note *note = call->view->note;
    struct value_arena *arena = note != NULL ? note->arena : call->arena;
    struct value *warnings = value_array(arena);
    struct change change = {
        .command = command, .is_forced = call->request->force, .ret_is_guarded = ret_is_guarded};

    if (note != NULL) {
        change.document = note->document;
    }
    if (!api_review_change(call, &change, arena, warnings)) {
        return false;
    }
    if (note != NULL && value_first(warnings) != NULL) {
        value_put(arena, open_note(call)->changes, "warnings", warnings);
    }
    return true;
}

/*
 * Translates the request into `command`. Returns false if there is no command to propose to Raft; the reply
 * to the client is then already complete.
 */
static bool translate_request(const struct api_call *call, struct command *command)
{
    const struct api_operation *operation = api_find_operation(call->request->op);

    if (operation == NULL || operation->translate == NULL) {
        api_reject(call, ERROR_UNKNOWN_OPERATION, "vipctl version shows the version of each node",
                   "node %s (vipd %s) does not support the change \"%s\": upgrade it first",
                   call->daemon->node, VIPD_VERSION, call->request->op);
        return false;
    }
    if (reply_if_repeated_request(call)) {
        return false;
    }
    if (!operation->translate(call, command)) {
        return false;
    }
    if (is_noop_command(call->table, command)) {
        struct outcome unchanged = {.code = OUTCOME_DONE};

        api_outcome(call->view, call->request, &unchanged, call->arena, call->reply);
        return false;
    }
    bool is_guarded = false;
    if (!review_command(call, command, &is_guarded)) {
        return false;
    }
    if (is_guarded && command->type == COMMAND_SERVICE_SET &&
        !api_make_service_change_undoable(call, command)) {
        return false;
    }
    save_watched(call, command, is_guarded);
    return true;
}

int api_command(const struct api_view *view, const struct control_request *request, const char *who,
                struct value_arena *arena, struct command *ret, struct control_reply *ret_reply)
{
    struct control_reply reply = {.code = CONTROL_FAILED};
    const struct api_call call = api_make_call(view, request, arena, &reply);
    struct command command;

    memset(&command, 0, sizeof command);
    command.format = view->table->format;
    command.at_ms = view->wall_ms;
    command.request = request->id;
    command.is_forced = request->force;
    TEXT_COPY(command.who, who);
    if (!translate_request(&call, &command)) {
        *ret_reply = reply;
        return API_ANSWERED;
    }

    *ret = command;
    return 0;
}
