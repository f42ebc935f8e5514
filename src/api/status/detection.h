#ifndef VIPD_API_STATUS_DETECTION_H
#define VIPD_API_STATUS_DETECTION_H

/* Detects the problems of which a cluster can have many at once: those of VIPs, checks and services. */

#include "api/problems/problem.h"

/* Returns these problems. Without a quorum, it returns only what this node knows of the VIPs that it sees. */
struct problem_list api_detect_object_problems(const struct api_call *call);

#endif
