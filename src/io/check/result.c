/* Makes the results of health checks. */

#include "io/check/result.h"

#include <ctype.h>
#include <string.h>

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

static bool begins_with_word(const char *text, const char *word)
{
    size_t len = strlen(word);

    if (strncmp(text, word, len) != 0) {
        return false;
    }
    return !isalnum((unsigned char)text[len]) && text[len] != '_' && text[len] != '-';
}

enum check_outcome check_classify_program_failure(const char *output)
{
    const char *text = output + strspn(output, " ");

    if (begins_with_word(text, "replica")) {
        return CHECK_REPLICA;
    }
    return begins_with_word(text, "unknown") ? CHECK_UNKNOWN : CHECK_FAILED;
}

enum role_answer check_get_role_answer(enum check_outcome outcome)
{
    switch (outcome) {
    case CHECK_PASSED:
        return ROLE_ANSWER_PRIMARY;
    case CHECK_REPLICA:
        return ROLE_ANSWER_REPLICA;
    case CHECK_UNKNOWN:
    case CHECK_TIMED_OUT:
    case CHECK_NOT_RUN:
        return ROLE_ANSWER_UNKNOWN;
    case CHECK_DENIED:
    case CHECK_FAILED:
        break;
    }
    return ROLE_ANSWER_DOWN;
}
