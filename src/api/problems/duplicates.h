#ifndef VIPD_API_PROBLEMS_DUPLICATES_H
#define VIPD_API_PROBLEMS_DUPLICATES_H

/* One fault can cause several problems. Programs get them all, but people are shown only the first. */

#include "api/request/call.h"

/* Adds `duplicate` to each row of `problems` whose fault an earlier row reports. */
void api_mark_duplicate_problems(const struct api_call *call, struct value *problems);

#endif
