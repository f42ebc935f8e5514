#ifndef VIPD_API_PROBLEMS_DEFAULTS_H
#define VIPD_API_PROBLEMS_DEFAULTS_H

/* Suggests the defaults of new clusters to a cluster that has kept earlier ones (table/defaults.h). */

#include "api/request/call.h"

/* Adds a note, which is not a problem, for each earlier default that affects the cluster. */
void api_add_earlier_default_findings(const struct api_call *call);

#endif
