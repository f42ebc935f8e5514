/* Helpers for the state of one request (see call.h). */

#include "api/request/call.h"

#include <stdarg.h>
#include <stdio.h>

#include "api/api.h"
#include "wire/value.h"

#define FORMATTED_STRING_SIZE 1024 /* the same limit as in value_format() */

const char *api_vformat(const struct api_call *call, const char *format, va_list args)
{
    char string[FORMATTED_STRING_SIZE];

    if (vsnprintf(string, sizeof string, format, args) < 0) {
        return "";
    }
    return value_as_string(value_string(call->arena, string), "");
}

const char *api_format(const struct api_call *call, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    const char *string = api_vformat(call, format, args);
    va_end(args);
    return string;
}

struct api_call api_make_call(const struct api_view *view, const struct control_request *request,
                              struct value_arena *arena, struct control_reply *reply)
{
    return (struct api_call){
        .view = view,
        .request = request,
        .arena = arena,
        .reply = reply,
        .table = view->table,
        .core = view->core,
        .daemon = view->daemon,
        .scratch = view->scratch,
        .now = view->now,
    };
}

void api_append_warnings(struct value_arena *arena, struct value *warnings, const struct value *more)
{
    FOR_ITEMS(warning, more) {
        value_say(arena, warnings, "%s", value_as_string(warning, ""));
    }
}

void api_put_warnings(struct value_arena *arena, struct value *result, struct value *warnings)
{
    if (value_first(warnings) != NULL) {
        value_put(arena, result, "warnings", warnings);
    }
}
