/* Helpers for the state of one request (see call.h). */

#include "api/private.h"

#define FORMATTED_STRING_SIZE 1024 /* the limit that value_format() has, too */

const char *api_vformat(const struct api_call *call, const char *format, va_list args)
{
    char string[FORMATTED_STRING_SIZE];

    if (vsnprintf(string, sizeof string, format, args) < 0) {
        return "";
    }
    return value_as_string(value_string(call->arena, string), "");
}
