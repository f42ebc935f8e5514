#ifndef VIPD_TABLE_SERVICE_SERVICE_JUDGE_H
#define VIPD_TABLE_SERVICE_SERVICE_JUDGE_H

/*
 * This module validates a service, both by itself and against other services. It is used for commands that
 * change one service, and for cluster documents (`vipctl apply`).
 */

#include "table/table.h"

/* The name and address of one of a service's VIPs. */
struct service_vip
{
    const char *name;
    struct addr addr;
};

/* Validates a service. `vips` describes the VIPs of service->vips, in the same order. Returns false, and
 * sets the error in `outcome`, if the service is invalid. */
bool service_validate(const struct service *service, const struct service_vip *vips, struct outcome *outcome);

/* Returns a port that both services use with the same VIP and protocol, or 0 if there is none. On a
 * conflict, sets *ret_vip to the index of that VIP in a->vips. */
uint16_t service_find_port_conflict(const struct service *a, const struct service *b, int *ret_vip);

/*
 * Returns a backend of service `a` whose address is `vip` and whose port and protocol are served by service
 * `b`, or NULL if there is none. Through such a backend `a` would forward to `b`, and packets would loop if
 * `b` forwarded back to `a`.
 */
const struct backend *service_find_backend_that_is_other_service(const struct service *a,
                                                                 const struct service *b,
                                                                 const struct addr *vip);

/* Sets `outcome` to a conflict, with a message such as "port 443/tcp of VIP web is used by service shop". */
void service_report_port_conflict(struct outcome *outcome, const struct service *other, uint16_t port,
                                  const char *vip);

#endif
