#ifndef VIPD_DAEMON_VIP_HEALTH_H
#define VIPD_DAEMON_VIP_HEALTH_H

/*
 * Runs this node's health checks, and passes their results to the ownership state machine
 * (docs/design/health-checks.md). The results of owner checks go to the systemd units that they test.
 */

#include "api/api.h"
#include "daemon/context.h"
#include "daemon/programs/units.h"
#include "daemon/vip/host.h"

struct health_checks;

/* Receives the result of a run of health_add_runs(), after the core has got it. */
typedef void health_extra_run_fn(void *ud, int check, bool has_failed);

struct health_checks *health_new(const struct context *context, const struct host *host, struct units *units,
                                 health_extra_run_fn *on_extra_run, void *ud);
void health_free(struct health_checks *health);

/* Stops all checks, and abandons those that are running. */
void health_close(struct health_checks *health);

/* Starts, stops and reschedules checks if the table or the units have changed since the last call. */
void health_poll(struct health_checks *health);

/* Gives each check of the set an extra run, which does not count towards its verdict. */
void health_add_runs(struct health_checks *health, uint64_t checks);

/* Returns the last result of each check, as an array of CHECKS_MAX elements that is indexed by slot. */
const struct api_check *health_results(const struct health_checks *health);

#endif
