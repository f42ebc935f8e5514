/* Maps each cause of an error to its word and its exit code. */

#include "base/error_cause.h"

#include <assert.h>
#include <stdcountof.h>
#include <string.h>

static const struct
{
    const char *word;
    int exit_code;
} CAUSES[] = {
#define X(name, ...) [name] = {__VA_ARGS__},
#include "base/error_catalogue.h"
#undef X
};

const char *error_cause_get_word(enum error_cause cause)
{
    assert((size_t)cause < countof(CAUSES));
    return CAUSES[cause].word;
}

int error_cause_get_exit_code(enum error_cause cause)
{
    assert((size_t)cause < countof(CAUSES));
    return CAUSES[cause].exit_code;
}

enum error_cause error_cause_from_exit_code(int exit_code)
{
    for (size_t i = 0; i < countof(CAUSES); i++) {
        if (CAUSES[i].exit_code == exit_code) {
            return (enum error_cause)i;
        }
    }
    return ERROR_FAILED;
}

enum error_cause error_cause_parse(const char *word, int exit_code)
{
    if (word == NULL) {
        return error_cause_from_exit_code(exit_code);
    }
    for (size_t i = 0; i < countof(CAUSES); i++) {
        if (CAUSES[i].exit_code == exit_code && strcmp(CAUSES[i].word, word) == 0) {
            return (enum error_cause)i;
        }
    }
    return error_cause_from_exit_code(exit_code);
}
