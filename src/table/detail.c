#include "table/detail.h"

#include <stdarg.h>
#include <stdio.h>

bool detail_say(struct outcome *outcome, enum outcome_code code, const char *format, ...)
{
    va_list args;

    outcome->code = code;
    va_start(args, format);
    vsnprintf(outcome->detail, sizeof outcome->detail, format, args);
    va_end(args);
    return false;
}
