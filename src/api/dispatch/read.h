#ifndef VIPD_API_DISPATCH_READ_H
#define VIPD_API_DISPATCH_READ_H

/* Handlers of the operations that list and show VIPs and nodes. */

#include "api/request/call.h"

/* Handles "vip.list", one page at a time. Returns {rows, next?}, or NULL after rejecting the request. */
struct value *api_list_vips(const struct api_call *call);

/* Handles "vip.show". Returns the VIP's row with its recent history, or NULL after rejecting the request. */
struct value *api_show_vip(const struct api_call *call);

/* Handles "node.list". Returns {rows}. */
struct value *api_list_nodes(const struct api_call *call);

/* Handles "node.show". Returns the node's row with its interfaces, or NULL after rejecting the request. */
struct value *api_show_node(const struct api_call *call);

#endif
