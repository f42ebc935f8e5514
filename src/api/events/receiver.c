/* Receivers of notifications: lists, changes, what `status` and `doctor` say of them. */

#include "api/events/receiver.h"

#include "api/api.h"
#include "api/events/notices.h"
#include "api/problems/finding.h"
#include "api/request/argument.h"
#include "api/request/attribute.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "base/buffer.h"
#include "table/attribute.h"
#include "table/history.h"
#include "table/upgrade.h"
#include "wire/value.h"

/* ------------------------------------------------------------------------------------------------------------- rows */

static bool state_of(const struct api_view *view, int slot, struct api_notice_state *ret)
{
    const struct api_notices *notices = view->daemon->notices;

    return notices != NULL && !view->local && notices->state(notices->ud, slot, ret);
}

static void put_state(const struct api_call *call, struct value *row, int slot)
{
    const struct receiver *receiver = &call->table->receivers[slot];
    struct api_notice_state state = { .why = "" };
    bool known = state_of(call->view, slot, &state);

    value_fill(call->arena, row, "state %s, sent %ju, sent_ms %jd, lost %ju",
               !known               ? "unknown"
               : state.tries > 0    ? "failing"
               : receiver->end != 0 ? "sending"
                                    : "idle",
               receiver->sent, receiver->sent_ms, receiver->lost);
    if (receiver->lost > 0) {
        value_fill(call->arena, row, "lost_ms %jd, lost_why %s", receiver->lost_ms, receiver->why);
    }
    value_fill(call->arena, row, "tries %u", state.tries);
    if (state.tries > 0) {
        value_fill(call->arena, row, "why %s, next_ms %jd", state.why, state.next_ms);
    }
    value_fill(call->arena, row, "told %ju", receiver->told);
}

struct value *api_make_receiver_row(const struct api_call *call, int slot)
{
    const struct receiver *receiver = &call->table->receivers[slot];
    char target[RECEIVER_TARGET_SIZE];

    struct value *row = value_row(call->arena, "name %s, way %s, to %s, severity %s", receiver->name, RECEIVER_ATTRIBUTES[receiver->way].name,
                                  receiver_public(receiver, target), severity_text(receiver->severity));
    value_fill(call->arena, row, "vips %p, groups %p, nodes %p", api_split_comma_list(call, receiver->vips), api_split_comma_list(call, receiver->groups),
               api_split_comma_list(call, receiver->nodes));
    put_state(call, row, slot);
    return row;
}

/* ---------------------------------------------------------------------------------------------------------- changes */

/* Names without a star that nothing has are likely to be mistyped. */
static bool names_exist(const struct api_call *call, int key, const char *filter)
{
    char name[NAME_SIZE];

    while (*filter != '\0' && receiver_next(&filter, name)) {
        if (strchr(name, '*') == NULL &&
            api_resolve_name(call, key == RECEIVER_KEY_VIPS ? OBJECT_VIP : key == RECEIVER_KEY_NODES ? OBJECT_NODE : OBJECT_GROUP, name) == SLOT_NONE) {
            return false;
        }
    }
    return true;
}

bool api_validate_receiver_command(const struct api_call *call, struct command *command)
{
    const struct receiver *receiver = &command->notify.spec;
    const char *wrong = receiver_wrong(receiver);

    for (int key = RECEIVER_KEY_VIPS; key < RECEIVER_KEYS_N && !call->request->force; key++) {
        if (value_get(api_get_arg(call, "set"), RECEIVER_ATTRIBUTES[key].name) != NULL &&
            !names_exist(call, key, receiver_value(receiver, key))) {
            return false;
        }
    }
    if (wrong != NULL) {
        api_reject(call, CONTROL_USAGE, "vipctl notify add --help has examples", "notification %s %s", receiver->name, wrong);
        return false;
    }
    return api_require_format(call, 2, "notifications");
}

bool api_send_test_notification(const struct api_call *call, struct command *command)
{
    int slot = api_resolve_name(call, OBJECT_NOTIFICATION, api_get_string_arg(call, "name"));

    if (slot == SLOT_NONE) {
        return false;
    }
    command->type = COMMAND_NOTIFY_TEST;
    memcpy(command->notify.name, call->table->receivers[slot].name, sizeof command->notify.name);
    return true;
}

bool api_is_noop_receiver_command(const struct table *table, const struct command *command)
{
    int slot = command->notify.name[0] == '\0' ? SLOT_NONE : table_receiver_by_name(table, command->notify.name);

    return command->type == COMMAND_NOTIFY_SET && slot != SLOT_NONE &&
           streq(command->notify.spec.name, command->notify.name) && receiver_equal(&command->notify.spec, &table->receivers[slot]);
}

void api_put_test_event_number(const struct api_call *call, const struct outcome *outcome, struct value *result)
{
    FOR_ENTRIES_BEFORE(entry, call->table, call->table->n_history, outcome->index != 0 ? HISTORY_MAX : 0) {
        if (entry->index < outcome->index) {
            return;
        }
        if (entry->index == outcome->index && entry->kind == HISTORY_NOTIFY_TEST) {
            value_fill(call->arena, result, "event %ju", entry_number);
        }
    }
}

/* ------------------------------------------------------------------------------------------------- status and doctor */

#define LATELY_MS 86400000 /* for so long a loss is told */

void api_add_notification_findings(const struct api_call *call)
{
    unsigned n = 0, well = 0;

    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        const struct receiver *receiver = &call->table->receivers[slot];
        struct api_notice_state state;

        if (receiver->name[0] == '\0') {
            continue;
        }
        const char *advice = api_format(call, "vipctl notify test %s tries it at once", receiver->name);
        if (state_of(call->view, slot, &state) && state.tries > 0) {
            api_add_problem(call, "notifications", advice, "notification %s cannot be delivered (tries: %u): %s", receiver->name, state.tries, state.why);
        } else if (receiver->lost > 0 && call->view->wall_ms - receiver->lost_ms < LATELY_MS) {
            api_add_problem(call, "notifications", advice, "a message of notification %s was lost: %s", receiver->name, receiver->why);
        } else {
            well++;
        }
        n++;
    }
    if (n > 0 && well == n) {
        api_add_ok_finding(call, "notifications", "%u notification%s, none lost a message in the last day", n, plural(n));
    }
}
