#ifndef VIPD_API_VIP_CLIENTS_H
#define VIPD_API_VIP_CLIENTS_H

/* Shows what the clients of a VIP get. */

#include "wire/clients_report.h"

struct api_call;

/* Returns the number of ports that `node` has reported for the VIP in `slot`, and stores the first in *ret.
 */
unsigned api_find_served_ports(const struct api_call *call, int node, int slot,
                               const struct served_port **ret);

/* Adds the key `clients` to the row of the VIP in `slot`. */
void api_put_clients(const struct api_call *call, struct value *row, int slot, bool is_held);

#endif
