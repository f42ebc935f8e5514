#ifndef VIPD_API_STATUS_DOCTOR_H
#define VIPD_API_STATUS_DOCTOR_H

/* Builds the cluster's list of problems, which `status`, `doctor`, the web page and notifications share. */

#include "api/problems/finding.h"

/*
 * Handles "doctor". Returns {healthy, node, alarms, outages, served_without_quorum, rows}. The rows list the
 * problems first, and then the things that were found to be in order.
 */
struct value *api_run_doctor(const struct api_call *call);

/* Returns all current problems, one for each object that has it. They are in the call's arena. */
struct problem_list api_detect_problems(const struct api_call *call);

/* Returns the same problems grouped into sentences, with causes before their effects. If `receiver` is not
 * NULL, problems of VIPs that its filters exclude are left out. */
struct listed_finding *api_list_problems(const struct api_call *call, const struct receiver *receiver);

#endif
