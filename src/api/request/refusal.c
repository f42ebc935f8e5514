/* Builds the replies that reject a request. */

#include "api/request/refusal.h"

#include <stdarg.h>
#include <stdio.h>

#include "api/api.h"
#include "api/request/call.h"
#include "ownership/core.h"
#include "wire/value.h"

#define ERROR_MESSAGE_SIZE 512

static PRINTF(5, 0) void set_error_reply(struct value_arena *arena, struct control_reply *ret,
                                         enum error_cause cause, const char *hint, const char *format,
                                         va_list args)
{
    char message[ERROR_MESSAGE_SIZE];

    vsnprintf(message, sizeof message, format, args);
    *ret = control_make_error(cause, NULL, hint != NULL && hint[0] != '\0' ? hint : NULL);
    ret->error = value_as_string(value_string(arena, message),
                                 "the request was refused (out of memory while reporting the reason)");
}

void api_refuse(struct value_arena *arena, struct control_reply *ret, enum error_cause cause,
                const char *hint, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    set_error_reply(arena, ret, cause, hint, format, args);
    va_end(args);
}

void api_reject(const struct api_call *call, enum error_cause cause, const char *hint, const char *format,
                ...)
{
    va_list args;

    va_start(args, format);
    set_error_reply(call->arena, call->reply, cause, hint, format, args);
    va_end(args);
}

void api_no_quorum(const struct api_view *view, struct control_reply *ret)
{
    *ret = (struct control_reply){.code = CONTROL_NO_QUORUM, .retry = true};
    if (view->table->cluster_id == 0) {
        /* A member that was restarted has no table either, until a quorum has committed its log. */
        ret->cause = error_cause_get_word(ERROR_NO_QUORUM);
        ret->error = view->daemon->waits;
        ret->hint = "run vipctl doctor for advice";
    } else if (core_leader_of_others(view->core, view->now) != 0) {
        ret->cause = error_cause_get_word(ERROR_LEADER_UNREACHABLE);
        ret->error = "this node cannot reach the leader, so it cannot make changes now";
        ret->hint = "run the command on another node, or run vipctl doctor here for advice";
    } else {
        ret->cause = error_cause_get_word(ERROR_NO_QUORUM);
        ret->error = "no quorum: there is no leader, so nothing can be changed now";
        ret->hint = "vipctl status and vipctl doctor show which nodes are missing";
    }
}

void api_unknown(struct control_reply *ret)
{
    *ret = control_make_error(ERROR_OUTCOME_UNKNOWN, CONTROL_UNKNOWN_ERROR, CONTROL_UNKNOWN_HINT);
    ret->retry = true;
    ret->unknown = true;
}

void api_turn_not_found_into_no_quorum(const struct api_call *call)
{
    const char *error = call->reply->error;

    api_reject(call, ERROR_NO_QUORUM, "try another node, or run vipctl doctor here for advice",
               "this node cannot reach a leader, and its local data may be out of date: %s", error);
    call->reply->retry = true;
}
