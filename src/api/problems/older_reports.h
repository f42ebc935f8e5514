#ifndef VIPD_API_PROBLEMS_OLDER_REPORTS_H
#define VIPD_API_PROBLEMS_OLDER_REPORTS_H

/* Reads the self-diagnostics of vipd 0.6 and earlier, whose rows have no key `cause`. */

#include "base/problem_cause.h"
#include "wire/value.h"

/* Returns the cause of such a row. */
enum problem_cause api_get_cause_of_older_report(const struct value *row);

#endif
