/* Makes the results of health checks. */

#include "io/check/result.h"

#include "base/utf8.h"

struct check_result check_make_result(enum check_outcome outcome, const char *format, ...)
{
    struct check_result result = {.outcome = outcome};
    va_list args;

    va_start(args, format);
    vsnprintf(result.detail, sizeof result.detail, format, args);
    va_end(args);
    utf8_replace_controls(result.detail, ' ');
    return result;
}

enum check_outcome check_classify_error(int err)
{
    bool is_shortage = err == -EMFILE || err == -ENFILE || err == -ENOMEM || err == -EAGAIN;

    return is_shortage ? CHECK_NOT_RUN : CHECK_FAILED;
}
