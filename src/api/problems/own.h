#ifndef VIPD_API_PROBLEMS_OWN_H
#define VIPD_API_PROBLEMS_OWN_H

/* Access to the findings that each node reports about itself. */

#include "api/request/call.h"

/* Returns the latest report of `node` about itself, in the form of api_own_report(), or NULL if the node has
 * sent none. The report of this node is built on each call. */
const struct value *api_get_node_report(const struct api_call *call, int node);

#endif
