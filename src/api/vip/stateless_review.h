#ifndef VIPD_API_VIP_STATELESS_REVIEW_H
#define VIPD_API_VIP_STATELESS_REVIEW_H

/* Validates what a change of the configuration does to stateless VIPs. Commands and documents both get here,
 * because the rules concern the resulting table. */

#include "api/request/call.h"

/* Returns whether `command` leaves all stateless VIPs valid. Returns false after rejecting the request. */
bool api_review_stateless_vips(const struct api_call *call, const struct command *command);

#endif
