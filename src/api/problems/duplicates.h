#ifndef VIPD_API_PROBLEMS_DUPLICATES_H
#define VIPD_API_PROBLEMS_DUPLICATES_H

/* One fault can cause several problems. Programs get them all, but people are shown only the first. */

#include "api/problems/finding.h"

/* Sets `is_duplicate` in each problem of the list whose fault an earlier one reports. */
void api_mark_duplicate_problems(struct listed_finding *problems);

#endif
