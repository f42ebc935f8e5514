#ifndef VIPD_API_PROBLEMS_DUPLICATES_H
#define VIPD_API_PROBLEMS_DUPLICATES_H

/* One fault can cause several problems. Programs get them all, but people are shown only one. */

#include "api/problems/finding.h"

/* Sets `is_duplicate` in each problem of the list whose fault another one reports. `call->findings` must
 * have the objects' problems from which the list was made. */
void api_mark_duplicate_problems(const struct api_call *call, struct listed_finding *problems);

#endif
