/* Compares the owner's and a standby's health checks of a service's backends. See service_standby.h. */

#include "api/service/service_standby.h"

#include "api/api.h"
#include "api/service/service.h"
#include "api/service/service_report.h"
#include "table/lookup.h"
#include "table/service/service_pool.h"
#include "table/vip/units.h"
#include "table/vip/vip_texts.h"

#define REPORT_DELAY_MS 2000 /* A node's verdict usually reaches the leader within this time. */

/* Returns whether taking the VIP changes a node's routing, or starts a program there. */
static bool may_change_paths(const struct table *table, const struct vip *vip)
{
    return table_get_vip_string(table, vip, VIP_SET_ROUTE)[0] != '\0' ||
           table_get_vip_string(table, vip, VIP_SET_RULE)[0] != '\0' || units_follow_vip(table, vip) ||
           table_hook(table, vip, HOOK_BEFORE_TAKE) != NULL ||
           table_hook(table, vip, HOOK_AFTER_TAKE) != NULL;
}

/* Returns whether `addr` is the VIP's address, or is in a subnet that `node` reaches only with the VIP. */
static bool is_reached_through(const struct vip *vip, const struct node *node, const struct addr *addr)
{
    struct addr own;

    return addr_equal(&vip->address.addr, addr) ||
           (prefix_contains(&vip->address, addr) && !node_address_beside(node, addr, &own));
}

/* Returns whether the VIP `moved`, or another one of its group, may give `standby` a path to `addr`. */
static bool may_bring_path(const struct table *table, const struct vip *moved, int standby,
                           const struct addr *addr)
{
    const struct node *node = &table->nodes[standby];

    if (moved->group == SLOT_NONE) {
        return may_change_paths(table, moved) || is_reached_through(moved, node, addr);
    }
    FOR_VIPS(slot, vip, table) {
        if (vip->group == moved->group &&
            (may_change_paths(table, vip) || is_reached_through(vip, node, addr))) {
            return true;
        }
    }
    return false;
}

/* Returns whether the node has had this verdict on the backend for so long that all other nodes must have
 * seen the same change. Nodes check at different times, so their verdicts differ after every change. */
static bool has_settled_verdict(const struct api_call *call, int slot, int node, int backend,
                                enum api_backend_health verdict)
{
    const struct service *service = &call->table->services[slot];
    const struct check_spec *check = &service->check;
    const struct api_service_report *report = api_get_service_report(call, node, slot);
    const struct api_backend_report *result = api_find_backend_report(report, &service->backends[backend].at);

    if (result == NULL || report->checked < service->changed || result->verdict != verdict) {
        return false;
    }
    int64_t run_ms = MAX(check->every_ms, check->timeout_ms);
    int64_t settling_ms = (MAX(check->rise, check->fall) + 1) * run_ms + REPORT_DELAY_MS;
    return call->view->wall_ms - result->since_ms >= settling_ms;
}

/* Returns whether the backend fails its check on `standby`, and would go on failing if that held the VIP. */
static bool is_out_of_reach(const struct api_call *call, int slot, const struct vip *vip, int standby,
                            int backend)
{
    const struct addr *addr = &call->table->services[slot].backends[backend].at.addr;

    return has_settled_verdict(call, slot, standby, backend, API_BACKEND_FAILS) &&
           !may_bring_path(call->table, vip, standby, addr);
}

uint32_t api_find_backends_lost_by_move(const struct api_call *call, int slot, const struct vip *vip,
                                        int standby)
{
    const struct service *service = &call->table->services[slot];
    uint32_t lost = 0;

    if (vip->owner == SLOT_NONE || vip->owner == standby) {
        return 0;
    }
    FOR_BITS(backend, service_get_backends_of_family(service, vip->address.addr.family)) {
        if (is_out_of_reach(call, slot, vip, standby, backend) &&
            has_settled_verdict(call, slot, vip->owner, backend, API_BACKEND_PASSES)) {
            lost |= 1u << backend;
        }
    }
    return lost;
}

bool api_standby_lacks_backends(const struct api_call *call, int slot, const struct vip *vip, int standby,
                                uint64_t lost_nodes)
{
    const struct service *service = &call->table->services[slot];
    uint32_t pool = service_get_non_draining_backends(service) &
                    service_get_backends_of_family(service, vip->address.addr.family);

    FOR_BITS(backend, pool) {
        int host = table_node_by_addr(call->table, &service->backends[backend].at.addr);

        if (host != SLOT_NONE && has_bit(lost_nodes, host)) {
            pool &= ~(1u << backend);
        } else if (!is_out_of_reach(call, slot, vip, standby, backend)) {
            return false;
        }
    }
    return (pool & api_find_backends_lost_by_move(call, slot, vip, standby)) != 0;
}

/* The planner does not see a standby's checks, so the VIP may go to any node that can hold it. */
static int find_unfit_standby_of_vip(const struct api_call *call, int slot, const struct vip *vip)
{
    FOR_NODES(standby, call->table) {
        if (api_standby_lacks_backends(call, slot, vip, standby, UINT64_C(1) << vip->owner) &&
            table_may_own(call->table, standby, vip)) {
            return standby;
        }
    }
    return SLOT_NONE;
}

struct unfit_standby api_find_unfit_standby(const struct api_call *call, int owner)
{
    const struct table *table = call->table;

    for (int slot = 0; slot < table->services_end; slot++) {
        const struct service *service = &table->services[slot];

        FOR_FIRST(vip, service->vips, service->n_vips) {
            if (table->vips[*vip].owner != owner) {
                continue;
            }
            int standby = find_unfit_standby_of_vip(call, slot, &table->vips[*vip]);
            if (standby != SLOT_NONE) {
                return (struct unfit_standby){.service = service, .node = standby};
            }
        }
    }
    return (struct unfit_standby){0};
}

struct unfit_standby api_judge_standby_of_vip(const struct api_call *call, int vip_slot, int standby)
{
    const struct table *table = call->table;

    for (int slot = 0; slot < table->services_end; slot++) {
        const struct service *service = &table->services[slot];

        FOR_FIRST(vip, service->vips, service->n_vips) {
            if (*vip == vip_slot && api_standby_lacks_backends(call, slot, &table->vips[*vip], standby, 0)) {
                return (struct unfit_standby){.service = service, .node = standby};
            }
        }
    }
    return (struct unfit_standby){0};
}

const char *api_describe_unfit_standby(const struct api_call *call, const struct unfit_standby *unfit)
{
    const char *node = call->table->nodes[unfit->node].name;

    return api_format(call,
                      "service %s has no working backend if %s holds its VIP: all backends fail their check "
                      "there, and the log of %s says why",
                      unfit->service->name, node, node);
}
