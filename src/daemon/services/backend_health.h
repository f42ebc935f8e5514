#ifndef VIPD_DAEMON_SERVICES_BACKEND_HEALTH_H
#define VIPD_DAEMON_SERVICES_BACKEND_HEALTH_H

/* Turns the results of a backend's health check into its verdict. The functions are pure. */

#include <stdbool.h>
#include <stdint.h>

#include "api/service/service.h"
#include "ownership/damping.h"
#include "table/service.h"

struct backend_health
{
    struct damping damping;
    bool has_last_run_failed;
    uint8_t n_silent_runs; /* consecutive runs of a UDP check that passed because nothing refused them */
    struct api_backend_checks counters;
    char why[API_BACKEND_WHY_SIZE];
};

/* The result of one run of a check. */
struct backend_result
{
    bool has_passed;
    const char *detail;
    int64_t now_ms;

    /* A UDP port passes if the host does not refuse the datagram. But a host sends only about one refusal a
     * second for all of its ports together (icmp_ratelimit). So the more of its ports fail, the more silent
     * runs it takes to show that one of them listens again. */
    bool passes_by_silence;
    unsigned n_other_refused_ports;
};

/* Adds a result. Returns whether the verdict has changed. */
bool backend_health_add_result(struct backend_health *health, const struct service_check *check,
                               const struct backend_result *result);

/* Returns whether the last run was refused, or one of the last few before some silent ones. */
bool backend_health_was_refused(const struct backend_health *health);

#endif
