#ifndef VIPD_API_CLUSTER_VERSION_H
#define VIPD_API_CLUSTER_VERSION_H

/* Reports which node runs which version of vipd. */

#include "api/request/call.h"

/* Handles "version". Returns the version and the supported data formats of this node and of all others. */
struct value *api_show_versions(const struct api_call *call);

/* Returns a string like "1.0 on a, b; 1.1 on c", or NULL if all reported versions are equal. */
const char *api_describe_mixed_versions(const struct api_call *call);

/* Returns a range of data formats as a string like "1 to 2", or "" if `last` is 0, which means unknown. */
const char *api_describe_format_range(const struct api_call *call, uint32_t first, uint32_t last);

#endif
