#ifndef VIPD_TABLE_SERVICE_JUDGE_H
#define VIPD_TABLE_SERVICE_JUDGE_H

/* Whether a service may be: by itself and its VIPs, and beside others. Both the table and a document ask. */

#include "table/table.h"

/* A VIP that a service is for. */
struct service_vip
{
    const char *name;
    struct addr addr;
};

/* Whether the service can be as it is. vips: those of service->vips, in their order. False: the outcome says why. */
bool service_sound(const struct service *service, const struct service_vip *vips, struct outcome *outcome);

/* The port that both want of one VIP, which is *ret_vip, by its place in a->vips; 0: none. */
uint16_t service_clash(const struct service *a, const struct service *b, int *ret_vip);

/* The backend of a that is a port of b, one of whose VIPs has that address; NULL: there is none. Packets would go on to where b is served from,
 * and, if b leads back, round and round. */
const struct backend *service_leads_to(const struct service *a, const struct service *b, const struct addr *vip);

/* "port 443/tcp of VIP web is used by service shop" */
void service_say_clash(struct outcome *outcome, const struct service *other, uint16_t port, const char *vip);

#endif
