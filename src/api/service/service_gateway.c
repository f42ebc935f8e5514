/* Advises on the route that a backend in mode dnat needs. */

#include "api/service/service_gateway.h"

#include "api/request/call.h"
#include "api/service/service.h"
#include "api/service/service_report.h"

/* Returns whether `backend` is in the VIP's subnet, by the VIP's own prefix or by that of its owner's link.
 */
static bool is_in_subnet_of_vip(const struct table *table, const struct vip *vip, const struct addr *backend)
{
    if (prefix_contains(&vip->address, backend)) {
        return true;
    }
    if (vip->owner == SLOT_NONE) {
        return false;
    }
    FOR_FIRST(link, table->nodes[vip->owner].links, table->nodes[vip->owner].n_links) {
        FOR_FIRST(subnet, link->prefixes, link->n_prefixes) {
            if (prefix_contains(subnet, backend) && prefix_contains(subnet, &vip->address.addr)) {
                return true;
            }
        }
    }
    return false;
}

/* Returns a VIP in the backend's subnet that always has the same owner as `front`, or NULL. */
static const struct vip *find_gateway_vip(const struct table *table, const struct vip *front,
                                          const struct addr *backend)
{
    FOR_FIRST(vip, table->vips, table->vips_end) {
        bool moves_with_front = vip == front || (front->group != SLOT_NONE && vip->group == front->group);

        if (vip_is_there(vip) && moves_with_front && is_in_subnet_of_vip(table, vip, backend)) {
            return vip;
        }
    }
    return NULL;
}

static const char *describe_needed_route(const struct api_call *call, const struct vip *front,
                                         const struct addr *backend)
{
    const struct vip *gateway = find_gateway_vip(call->table, front, backend);
    const char *ip = backend->family == 6 ? "ip -6" : "ip";

    if (gateway == NULL) {
        return api_format(
            call,
            "put VIP %s into one group with a VIP in the backend's subnet, and on the backend run: "
            "%s route replace default via THAT-VIP",
            front->name, ip);
    }
    return api_format(call, "on the backend, run: %s route replace default via %s", ip,
                      ADDR_TEXT(&gateway->address.addr));
}

const char *api_advise_on_missing_route(const struct api_call *call, int slot, int backend_index)
{
    const struct service *service = &call->table->services[slot];
    const struct endpoint *at = &service->backends[backend_index].at;

    if (service->mode != SERVICE_DNAT) {
        return NULL;
    }
    FOR_FIRST(vip_slot, service->vips, service->n_vips) {
        const struct vip *vip = &call->table->vips[*vip_slot];
        const struct api_backend_report *report =
            api_find_backend_report(api_get_service_report(call, vip->owner, slot), at);

        if (vip->address.addr.family == at->addr.family && report != NULL && report->lacks_route &&
            report->verdict == API_BACKEND_PASSES) {
            return describe_needed_route(call, vip, &at->addr);
        }
    }
    return NULL;
}
