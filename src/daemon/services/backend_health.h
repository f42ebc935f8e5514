#ifndef VIPD_DAEMON_SERVICES_BACKEND_HEALTH_H
#define VIPD_DAEMON_SERVICES_BACKEND_HEALTH_H

/*
 * Decides from the results of a backend's health check whether the backend counts as up or down, which is
 * called its verdict. The functions do no I/O.
 */

#include <stdint.h>

#include "api/service/service.h"
#include "io/check/result.h"
#include "ownership/holder/damping.h"
#include "table/service/service.h"

/* After so many refuted runs, a changed check is reported as never having passed. */
constexpr uint8_t REFUTED_RUNS_MIN = 3;

struct backend_health
{
    struct damping damping;
    bool has_last_run_failed;
    uint8_t n_silent_runs;  /* consecutive runs of a UDP check that passed because nothing refused them */
    uint8_t n_refuted_runs; /* consecutive failed runs that have not counted */
    struct api_backend_checks counters;
    char why[API_BACKEND_WHY_SIZE];
};

/* The result of one run of a check. */
struct backend_result
{
    enum check_outcome outcome;
    const char *detail;
    int64_t now_ms;
    bool is_refuted;     /* The changed check has never passed, and the backend answers its clients. */
    bool is_last_resort; /* All backends of its address family count as failed. */

    /*
     * This is true for a UDP port check, which passes if the host does not refuse the datagram with an ICMP
     * error. But a host sends only about one such error a second for all of its ports together
     * (icmp_ratelimit). So the more of its ports are closed, the more runs without an error it takes to show
     * that one of them is open again.
     */
    bool passes_by_silence;
    unsigned n_other_refused_ports;
};

/* Records the result of one run of the check. Returns whether the backend's verdict has changed. */
bool backend_health_add_result(struct backend_health *health, const struct check_spec *check,
                               const struct backend_result *result);

/*
 * Returns whether the backend's port was refused recently: either the last run failed, or the backend is
 * down and only a few runs have passed since for lack of an ICMP error.
 */
bool backend_health_was_refused(const struct backend_health *health);

/*
 * Returns the time until the next run of a UDP port check, which is `interval_ms` on average. Without jitter,
 * the check of another port could always come first, and get all of the host's ICMP errors.
 */
uint32_t backend_health_add_jitter(uint32_t interval_ms, uint64_t random);

#endif
