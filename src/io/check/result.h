#ifndef VIPD_IO_CHECK_RESULT_H
#define VIPD_IO_CHECK_RESULT_H

/* The result of one run of a health check. */

#include "base/base.h"
#include "table/role_rule.h"

#define CHECK_DETAIL_SIZE 256

enum check_outcome
{
    CHECK_PASSED,
    CHECK_DENIED, /* The server has replied with an error status, or without the expected text. */
    CHECK_FAILED,
    CHECK_REPLICA, /* A program has failed, and its output begins with the word "replica". */
    CHECK_UNKNOWN, /* Likewise with the word "unknown". */
    CHECK_TIMED_OUT,
    CHECK_NOT_RUN, /* This node could not make the test, so the result says nothing about the server. */
};

struct check_result
{
    enum check_outcome outcome;
    bool is_extra;   /* The scheduler sets this flag for a run of scheduled_check_add_run(). */
    bool cannot_run; /* The run has failed because a program is missing, or may not be executed. */
    char detail[CHECK_DETAIL_SIZE]; /* one line for people, which no code may match */
};

/* Returns a result with a formatted detail, in which control characters are replaced. */
struct check_result PRINTF(2, 3) check_make_result(enum check_outcome outcome, const char *format, ...);

/* Returns CHECK_NOT_RUN if the -errno `err` means that this host lacks a resource, or else CHECK_FAILED. */
enum check_outcome check_classify_error(int err);

/* Returns the outcome of a program that has exited with an error, and has written `output`. */
enum check_outcome check_classify_program_failure(const char *output);

/* Returns what a run of a role check says. */
enum role_answer check_get_role_answer(enum check_outcome outcome);

#endif
