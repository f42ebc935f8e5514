/* Shows, validates and diagnoses the receivers of notifications. */

#include "api/cluster/receiver.h"

#include <string.h>

#include "api/api.h"
#include "api/events/notice_events.h"
#include "api/problems/finding.h"
#include "api/request/argument.h"
#include "api/request/attribute.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "base/buffer.h"
#include "table/attribute/attribute.h"
#include "table/history.h"
#include "wire/value.h"

/* A notification that could not be delivered is reported as a problem for one day. */
#define LOSS_REPORT_PERIOD_MS (24 * 60 * 60 * 1000)

/*
 * Stores the delivery state of the receiver with the index `slot` in `*ret`. Returns false if this node does
 * not know that state.
 */
static bool get_delivery_state(const struct api_view *view, int slot, struct api_delivery_state *ret)
{
    const struct api_notices *notices = view->daemon->notices;

    if (notices == NULL || view->local) {
        return false;
    }

    return notices->state(notices->ud, slot, ret);
}

static void put_delivery_state(const struct api_call *call, struct value *row, int slot)
{
    const struct receiver *receiver = &call->table->receivers[slot];
    struct api_delivery_state state = {.why = ""};
    bool known = get_delivery_state(call->view, slot, &state);

    const char *state_name = "idle";
    if (!known) {
        state_name = "unknown";
    } else if (state.tries > 0) {
        state_name = "failing";
    } else if (receiver->end != 0) {
        state_name = "sending";
    }

    value_fill(call->arena, row, "state %s, sent %ju, sent_ms %jd, lost %ju", state_name, receiver->sent,
               receiver->sent_ms, receiver->lost);
    if (receiver->lost > 0) {
        value_fill(call->arena, row, "lost_ms %jd, lost_why %s", receiver->lost_ms, receiver->why);
    }
    value_fill(call->arena, row, "tries %u", state.tries);
    if (state.tries > 0) {
        value_fill(call->arena, row, "why %s, cause %s, next_ms %jd", state.why,
                   problem_cause_to_string(PROBLEM_NOTIFICATION_FAILING), state.next_ms);
    }
    value_fill(call->arena, row, "told %ju", receiver->told);
}

struct value *api_make_receiver_row(const struct api_call *call, int slot)
{
    const struct receiver *receiver = &call->table->receivers[slot];
    char target[RECEIVER_TARGET_SIZE];

    struct value *row =
        value_row(call->arena, "name %s, way %s, to %s, severity %s", receiver->name,
                  RECEIVER_ATTRIBUTES[receiver->way].name, receiver_redact_target(receiver, target),
                  severity_text(receiver->severity));
    value_fill(call->arena, row, "vips %p, groups %p, nodes %p", api_split_comma_list(call, receiver->vips),
               api_split_comma_list(call, receiver->groups), api_split_comma_list(call, receiver->nodes));
    put_delivery_state(call, row, slot);
    return row;
}

bool api_validate_receiver(const struct api_call *call, union object_spec *spec)
{
    const struct receiver *receiver = &spec->receiver;
    const char *error = receiver_validate(receiver);

    if (error != NULL) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "vipctl notify add --help shows examples",
                   "notification %s %s", receiver->name, error);
        return false;
    }
    return true;
}

bool api_make_test_notification_command(const struct api_call *call, struct command *command)
{
    int slot = api_resolve_name(call, OBJECT_NOTIFICATION, api_get_string_arg(call, "name"));

    if (slot == SLOT_NONE) {
        return false;
    }
    command->type = COMMAND_NOTIFY_TEST;
    memcpy(command->notify.name, call->table->receivers[slot].name, sizeof command->notify.name);
    return true;
}

void api_put_test_event_number(const struct api_call *call, const struct outcome *outcome,
                               struct value *result)
{
    if (outcome->index == 0) {
        return;
    }

    FOR_ENTRIES_BEFORE(entry, call->table, call->table->n_history, HISTORY_MAX) {
        if (entry->index < outcome->index) {
            return;
        }
        if (entry->index == outcome->index && entry->kind == HISTORY_NOTIFY_TEST) {
            value_fill(call->arena, result, "event %ju", entry_number);
        }
    }
}

void api_add_notification_findings(const struct api_call *call)
{
    unsigned n_receivers = 0;
    unsigned n_healthy = 0;

    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        const struct receiver *receiver = &call->table->receivers[slot];
        struct api_delivery_state state;

        if (receiver->name[0] == '\0') {
            continue;
        }
        const char *advice = api_format(call, "vipctl notify test %s retries at once", receiver->name);
        if (get_delivery_state(call->view, slot, &state) && state.tries > 0) {
            api_add_problem(call, PROBLEM_NOTIFICATION_FAILING, advice,
                            "notification %s cannot be delivered (attempts: %u): %s", receiver->name,
                            state.tries, state.why);
        } else if (receiver->lost > 0 && call->view->wall_ms - receiver->lost_ms < LOSS_REPORT_PERIOD_MS) {
            api_add_problem(call, PROBLEM_NOTIFICATION_LOST, advice,
                            "a message of notification %s was lost: %s", receiver->name, receiver->why);
        } else {
            n_healthy++;
        }
        n_receivers++;
    }
    if (n_receivers > 0 && n_healthy == n_receivers) {
        api_add_ok_finding(call, CATEGORY_NOTIFICATIONS,
                           "%u notification%s, none lost a message in the last day", n_receivers,
                           plural(n_receivers));
    }
}
