#ifndef VIPD_API_REQUEST_STATELESS_HOLDER_H
#define VIPD_API_REQUEST_STATELESS_HOLDER_H

/* A node may serve a stateless VIP that the table gives to another node, or to none. Users are shown that
 * node. */

#include "api/request/call.h"

/* Returns the node that serves the VIP in `slot` by the link's decision, as far as this node knows, or
 * SLOT_NONE. */
int api_get_link_holder(const struct api_view *view, int slot);

/* Returns that node if there is one, and otherwise the VIP's owner, which may be SLOT_NONE. */
int api_get_holder(const struct api_view *view, int slot);

/* Works like api_get_vip_state(), but a VIP that is served by the link's decision is held. `ret_node`
 * receives the node that serves the VIP in that case, and otherwise its owner. */
enum vip_state api_get_shown_vip_state(const struct api_view *view, int slot, int *ret_node,
                                       char ret_why[API_EXPLANATION_SIZE]);

/* Returns whether there are enabled VIPs, and all of them are served by the link's decision. */
bool api_are_all_vips_served_by_link(const struct api_view *view);

#endif
