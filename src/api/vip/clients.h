#ifndef VIPD_API_VIP_CLIENTS_H
#define VIPD_API_VIP_CLIENTS_H

/* Shows what the clients of a VIP get. */

#include "wire/clients_report.h"

struct api_call;

/* Adds the key `clients` to the row of the VIP in `slot`. */
void api_put_clients(const struct api_call *call, struct value *row, int slot);

#endif
