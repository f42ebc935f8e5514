#ifndef VIPD_BASE_ERROR_CAUSE_H
#define VIPD_BASE_ERROR_CAUSE_H

/*
 * The causes of the errors that vipctl, the control protocol and the web API report.
 *
 * Each cause has a word, which is the key `cause` in JSON, and one exit code. Programs depend on both, so
 * neither may change after a release. The numbers of the enum are never stored or sent.
 */

/* The first cause of each exit code is the general one, for errors that have no more specific cause. */
enum error_cause
{
    /* Exit code 1. */
    ERROR_FAILED,
    ERROR_OUT_OF_MEMORY,
    ERROR_NO_DAEMON,
    ERROR_NOT_ALLOWED,
    ERROR_CONNECTION_LOST,
    ERROR_PROTOCOL_MISMATCH,
    ERROR_TOO_LARGE,
    ERROR_LIMIT_REACHED,
    ERROR_NEEDS_NEWER_FORMAT,
    ERROR_BUSY,
    ERROR_FILE_ERROR,
    ERROR_NOT_INSTALLED,
    ERROR_START_FAILED,
    ERROR_NO_HOST_ADDRESS,
    ERROR_INVALID_TOKEN,
    ERROR_NODE_UNREACHABLE,
    ERROR_NOT_CONFIRMED,
    ERROR_NOT_DELIVERED,
    ERROR_PARTLY_DONE,
    ERROR_PASSWORD_REQUIRED,

    /* Exit code 2. */
    ERROR_INVALID_ARGUMENT,
    ERROR_UNKNOWN_COMMAND,
    ERROR_CONFLICTING_OPTIONS,
    ERROR_AMBIGUOUS,
    ERROR_NOTHING_TO_CHANGE,
    ERROR_INVALID_DOCUMENT,
    ERROR_UNKNOWN_OPERATION,
    ERROR_WRONG_ROLE,
    ERROR_MALFORMED_TOKEN,

    /* Exit code 3. */
    ERROR_UNSAFE,
    ERROR_NO_INTERFACE,
    ERROR_IS_GATEWAY,
    ERROR_BGP_NOT_USABLE,
    ERROR_UNIT_NOT_PERMITTED,
    ERROR_PROGRAM_NOT_INSTALLED,
    ERROR_LAST_BACKEND,
    ERROR_NO_ELIGIBLE_NODE,
    ERROR_NODE_NOT_ELIGIBLE,
    ERROR_VIP_DISABLED,
    ERROR_NO_ROLLBACK,
    ERROR_COMMAND_RESULT_UNKNOWN,
    ERROR_CLUSTER_UNHEALTHY,
    ERROR_DAEMON_RUNNING,
    ERROR_PEER_ALIVE,
    ERROR_WRONG_HOST,

    /* Exit code 4. */
    ERROR_NO_QUORUM,
    ERROR_LEADER_UNREACHABLE,
    ERROR_NOT_A_MEMBER,

    /* Exit code 5. */
    ERROR_TIMEOUT,
    ERROR_OUTCOME_UNKNOWN,
    ERROR_NOT_IN_EFFECT,
    ERROR_UNDONE,
    ERROR_OVERLOADED,

    /* Exit code 6. */
    ERROR_NOT_FOUND,
    ERROR_REVISION_NOT_KEPT,
    ERROR_NO_MAINTENANCE,

    /* Exit code 7. */
    ERROR_CONFLICT,
    ERROR_NAME_IN_USE,
    ERROR_ADDRESS_IN_USE,
    ERROR_STILL_IN_USE,
    ERROR_REVISION_CHANGED,
    ERROR_CHANGED_MEANWHILE,
    ERROR_MAINTENANCE_RUNNING,
    ERROR_ALREADY_A_NODE,
    ERROR_FILE_EXISTS,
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
