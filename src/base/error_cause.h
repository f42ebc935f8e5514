#ifndef VIPD_BASE_ERROR_CAUSE_H
#define VIPD_BASE_ERROR_CAUSE_H

/*
 * The causes of the errors that vipctl, the control protocol and the web API report.
 *
 * Each cause has a word, which is the key `cause` in JSON, and one exit code. Programs depend on both, so
 * neither may change after a release. The numbers of the enum are never stored or sent.
 */

enum error_cause
{
#define X(name, ...) name,
#include "base/error_catalogue.h"
#undef X
};

/* Returns the word of `cause`, for example "no-daemon". The string is static. */
const char *error_cause_get_word(enum error_cause cause);

/* Returns the exit code of `cause`, which is a value of enum vipd_code and of enum control_code. */
int error_cause_get_exit_code(enum error_cause cause);

/* Returns the general cause of `exit_code`, or ERROR_FAILED if no cause has that exit code. */
enum error_cause error_cause_from_exit_code(int exit_code);

/*
 * Returns the cause that has both `word` and `exit_code`. If there is none, or if `word` is NULL, returns the
 * general cause of `exit_code`.
 */
enum error_cause error_cause_parse(const char *word, int exit_code);

#endif
