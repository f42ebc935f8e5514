#ifndef VIPD_IO_CHECK_SCHEDULER_H
#define VIPD_IO_CHECK_SCHEDULER_H

/* Decides when the health checks of this node and of its backends run (docs/design/health-checks.md). Only
 * the event loop may call these functions. None of them calls a callback before it returns. */

#include "io/check/check.h"

/* These are the concurrent runs that all backends share. Beyond them, each service can always have one. */
#define BACKEND_PROGRAMS_MAX 192
#define BACKEND_CONNECTIONS_MAX 1024

/* As a service's slot, this value marks a check of the node itself, which never waits for others. */
#define CHECK_OF_NODE SLOT_NONE

/* on_result() may start, stop and free checks. prepare_job() may only change the interval. */
struct scheduled_check_ops
{
    /* Completes the job for a run that starts now, or whose result an equal check has supplied. */
    void (*prepare_job)(void *ud, struct check_job *job);
    void (*on_result)(void *ud, const struct check_result *result);
};

struct check_scheduler;
struct scheduled_check;

/* Returns 0 or -ENOMEM. */
[[nodiscard]] int check_scheduler_open(struct check_scheduler **ret, struct launcher *launcher);

/* Ends vipd-https and frees the scheduler, which may be NULL. All checks must have been freed. */
void check_scheduler_close(struct check_scheduler *scheduler);

/* Returns a stopped check of a backend of the service in that slot, or NULL if memory runs out. */
struct scheduled_check *scheduled_check_new(struct check_scheduler *scheduler, int service,
                                            const struct scheduled_check_ops *ops, void *ud);

/* Stops and frees the check. */
void scheduled_check_free(struct scheduled_check *check);

/* Starts a stopped check, and does nothing otherwise. The first run begins within a second. */
void scheduled_check_start(struct scheduled_check *check, enum check_kind kind, uint32_t interval_ms);

/* Stops the check, and abandons its current run. */
void scheduled_check_stop(struct scheduled_check *check);

/* Changes the interval of a started check. If it differs, the next run is one new interval from now. */
void scheduled_check_set_interval(struct scheduled_check *check, uint32_t interval_ms);

/* Makes a started check run at once, or as soon as its current run has ended. */
void scheduled_check_run_now(struct scheduled_check *check);

/* Gives a started check of the node an extra run, at once or as soon as its current run has ended. The
 * regular runs keep their times. The result has the flag `is_extra`. */
void scheduled_check_add_run(struct scheduled_check *check);

#endif
