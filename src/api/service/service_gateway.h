#ifndef VIPD_API_SERVICE_GATEWAY_H
#define VIPD_API_SERVICE_GATEWAY_H

/* Advises on the route that a backend in mode dnat needs. */

struct api_call;

/* Returns what the user must do if a backend of the service in `slot` passes its check, but its replies miss
 * the VIP's owner. Returns NULL otherwise. The call's arena owns the text. */
const char *api_advise_on_missing_route(const struct api_call *call, int slot, int backend_index);

#endif
