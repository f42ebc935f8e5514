/* What became of a change, as its client is told. */

#include <string.h>

#include "api/api.h"
#include "api/cluster/maintenance.h"
#include "api/cluster/receiver.h"
#include "api/cluster/rows.h"
#include "api/dispatch/object_operations.h"
#include "api/dispatch/outcome.h"
#include "api/dispatch/wait.h"
#include "api/document/document.h"
#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/review/result_warnings.h"
#include "base/retired_setting.h"
#include "document/cluster_warning.h"
#include "wire/value.h"

static const struct
{
    enum error_cause cause;
    const char *hint;
} OUTCOMES[] = {
    [OUTCOME_STALE] = { ERROR_CHANGED_MEANWHILE, "another change was made at the same time: check the current state and try again" },
    [OUTCOME_CONFLICT] = { ERROR_CONFLICT, NULL },
    [OUTCOME_NOT_FOUND] = { ERROR_NOT_FOUND, NULL },
    [OUTCOME_INVALID] = { ERROR_INVALID_ARGUMENT, NULL },
    [OUTCOME_LIMIT] = { ERROR_LIMIT_REACHED, "see docs/reference/limits.md for the limits" },
    [OUTCOME_FAILED] = { ERROR_FAILED, NULL },
    [OUTCOME_UNSAFE] = { ERROR_UNSAFE, "use --force to do it anyway" },
    [OUTCOME_NO_QUORUM] = { ERROR_NO_QUORUM, "vipctl status and vipctl doctor show which nodes are missing" },
    [OUTCOME_TIMEOUT] = { ERROR_TIMEOUT, NULL },
};
static_assert(countof(OUTCOMES) == OUTCOME_FAILED + 1, "each outcome code except OUTCOME_DONE has a row");

/* Returns the cause to report. The exit code is always that of `general`, because only the outcome's code is stored for a repeated request. */
static enum error_cause choose_error_cause(const struct control_request *request, enum error_cause general, enum error_cause specific)
{
    if (specific != ERROR_FAILED && error_cause_get_exit_code(specific) == error_cause_get_exit_code(general)) {
        return specific;
    }
    if (general == ERROR_INVALID_ARGUMENT && api_has_document(request->op)) {
        return ERROR_INVALID_DOCUMENT;
    }
    return general;
}

/* The VIPs that a request named, as they are now. */
static struct value *outcome_vips(const struct api_call *call)
{
    const struct value *named = api_get_arg(call, "vips");
    struct value *rows = value_array(call->arena);

    FOR_ITEMS(item, named) {
        int slot = api_find_vip_slot(call->table, api_get_vip_name_after_change(call->request, item, (char[NAME_SIZE]){0}));
        if (slot != SLOT_NONE) {
            value_push(call->arena, rows, api_make_vip_row(call, slot));
        }
    }
    return rows;
}

void api_put_predicted_effects(struct value_arena *arena, struct value *result, const struct api_effects *effects)
{
    value_fill(arena, result, "moves %p, services %p", effects->moves != NULL ? effects->moves : value_array(arena),
               effects->services != NULL ? effects->services : value_array(arena));
}

static struct value *wait_for(const struct api_call *call, const struct outcome *outcome)
{
    struct value *saved = call->view->note != NULL ? call->view->note->wait : NULL;

    if (!api_has_document(call->request->op)) {
        return value_fill(call->arena, api_make_wait_args(call->arena, call->request), "watched %p?, guarded %d?", value_get(saved, "watched"),
                          value_get_bool(saved, "guarded", false));
    }
    /* A request that was done before is not judged again, so what it changed is not known any more: all VIPs. */
    struct value *wait = saved != NULL ? saved : value_map(call->arena);
    if (api_wants_undo(call->request) && outcome->index != 0) {
        value_put_uint(call->arena, wait, "undo", outcome->index);
    } else if (outcome->index == 0 && last_apply_is_open(call->table)) {
        value_put_uint(call->arena, wait, "undo", call->table->revision); /* The same document may still be undone. */
    }
    return wait;
}

static void note_retired_settings(const struct api_call *call, struct value *warnings)
{
    FOR_ITEMS(item, call->request->args) {
        const struct retired_setting *retired = retired_setting_find(item->key);

        if (retired != NULL) {
            value_say(call->arena, warnings, RETIRED_SETTING_NOTICE, retired->name, retired->rule);
        }
    }
}

/* Returns the warnings of the review, and those about the table after the change. `vips` has the rows of the VIPs that the request names. */
static struct value *collect_warnings(const struct api_call *call, const struct outcome *outcome, const struct value *vips)
{
    const struct api_note *note = call->view->note;
    const char *op = call->request->op;
    struct value *warnings = value_array(call->arena);
    enum object_kind type;

    if (note != NULL) {
        api_append_warnings(call->arena, warnings, value_get(note->changes, "warnings"));
        cluster_warn_of_lifted_restrictions(note->document, call->arena, warnings);
        cluster_note_retired_settings(note->document, call->arena, warnings);
    }
    if (streq(op, "settings.set")) {
        note_retired_settings(call, warnings);
    }
    if (call->request->dry_run) {
        api_append_warnings(call->arena, warnings, note != NULL ? note->effects.warnings : NULL);
    } else if (api_has_document(op)) {
        api_warn_of_result(call->table, outcome->index, NULL, call->arena, warnings);
    } else if (streq(op, "vip.add") || streq(op, "vip.set") || (api_get_object_type_of_op(op, &type) && type != OBJECT_NOTIFICATION)) {
        api_warn_of_result(call->table, outcome->index, vips, call->arena, warnings);
    }
    return warnings;
}

void api_outcome(const struct api_view *view, const struct control_request *request, const struct outcome *outcome,
                 struct value_arena *arena, struct control_reply *ret)
{
    enum outcome_code code = outcome->code < countof(OUTCOMES) ? outcome->code : OUTCOME_FAILED;
    struct control_reply reply = { .code = CONTROL_DONE, .index = outcome->index };
    struct api_call call = api_make_call(view, request, arena, &reply);

    call.follows_change = true;

    if (outcome->code != OUTCOME_DONE) {
        const char *detail = outcome->detail[0] != '\0' ? outcome->detail : "refused";

        reply = control_make_error(choose_error_cause(request, OUTCOMES[code].cause, outcome->cause), NULL, OUTCOMES[code].hint);
        reply.index = outcome->index;
        reply.retry = outcome->code == OUTCOME_STALE || outcome->code == OUTCOME_NO_QUORUM;
        if (outcome->code == OUTCOME_UNSAFE && streq(request->op, "vip.move")) {
            reply.hint = "with --force, the VIP moves as soon as that node can hold it";
        }
        reply.error = value_as_string(value_string(arena, detail), "the request was refused (out of memory while reporting the reason)");
        *ret = reply;
        return;
    }
    struct value *result = value_row(arena, "changed %d", !request->dry_run && outcome->index > 0);
    struct value *vips = outcome_vips(&call);
    struct value *warnings = collect_warnings(&call, outcome, vips);
    enum object_kind noun;
    bool of_object = api_get_object_type_of_op(request->op, &noun);
    if (of_object) {
        api_put_changed_object(&call, result, noun);
    }
    if (api_has_document(request->op)) {
        api_put_apply_result(&call, outcome, result);
    } else if (strncmp(request->op, "maintenance.", 12) == 0) {
        value_put(arena, result, "maintenance", api_show_maintenance(&call));
    } else if (of_object && noun == OBJECT_NOTIFICATION) {
        api_put_test_event_number(&call, outcome, result);
    } else if (!of_object || noun == OBJECT_CHECK) {
        value_put(arena, result, "vips", vips);
        api_put_saved_changes(&call, result);
        if (streq(request->op, "vip.add") || streq(request->op, "vip.set")) {
            api_warn_of_unknown_tracked_link(&call, result);
        }
    }
    api_put_warnings(arena, result, warnings);
    if (request->dry_run) {
        value_put_bool(arena, result, "dry_run", true);
        value_put_bool(arena, result, "would_change", view->note != NULL && view->note->effects.would_change);
        api_put_predicted_effects(arena, result, view->note != NULL ? &view->note->effects : &(struct api_effects){ .moves = NULL });
    }
    struct value *wait = request->dry_run ? NULL : wait_for(&call, outcome);
    value_fill(arena, result, "wait %p?", wait);
    reply.result = result;
    if (value_failed(arena)) {
        reply.result = NULL; /* it is done, and that is what counts */
    }
    *ret = reply;
}
