/* Applies the predicate of served.h to the VIPs that this node holds. See own_service.h. */

#include "api/vip/own_service.h"

#include "api/request/link_holder.h"
#include "api/service/service_report.h"
#include "api/vip/served.h"

static struct check_lag find_lag_of_silence(const struct api_call *call, const struct condition *fault)
{
    int service = table_service_by_name(call->table, fault->detail);

    if (service == SLOT_NONE) {
        return (struct check_lag){0};
    }
    int64_t since_ms = api_find_service_silence_ms(&call->table->services[service],
                                                   api_get_service_report(call, fault->node, service),
                                                   call->table->vips[fault->vip].address.addr.family);
    if (since_ms <= 0 || since_ms > call->view->wall_ms) {
        return (struct check_lag){0};
    }
    return (struct check_lag){.failure_ms = (uint32_t)MIN(call->view->wall_ms - since_ms, UINT32_MAX)};
}

static struct check_lag find_lag(const struct api_call *call, int slot)
{
    struct condition fault;

    if (!api_find_serving_fault(call, slot, &fault)) {
        return (struct check_lag){0};
    }
    if (fault.kind == CONDITION_BACKENDS_SILENT) {
        return find_lag_of_silence(call, &fault);
    }
    return serving_get_lag_of_condition(call->table, &fault);
}

static struct own_service judge_own_vip(const struct api_call *call, const struct served_scan *scan, int slot)
{
    switch (api_judge_served(call, scan, slot).state) {
    case SERVED_YES:
        return (struct own_service){.state = OWN_SERVICE_SERVED};
    case SERVED_FAULTY:
    case SERVED_STARTING:
        return (struct own_service){.state = OWN_SERVICE_FAULTY, .lag = find_lag(call, slot)};
    case SERVED_DISABLED:
    case SERVED_UNKNOWN:
    case SERVED_UNHELD:
    case SERVED_MOVING:
    case SERVED_UNREACHABLE:
    case SERVED_RECOVERING:
        break;
    }
    return (struct own_service){.state = OWN_SERVICE_NONE};
}

void api_judge_own_vips(const struct api_view *view, own_service_callback *callback, void *ud)
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct api_call call = API_INTERNAL_CALL(view, &arena);
    int self = table_node_by_id(view->table, view->daemon->id);
    struct served_scan scan;

    if (self == SLOT_NONE) {
        return;
    }
    api_begin_served_scan(&call, &scan);
    FOR_VIPS(slot, vip, view->table) {
        if (api_get_holder(view, slot) != self) {
            continue;
        }
        const struct own_service service = judge_own_vip(&call, &scan, slot);
        if (service.state != OWN_SERVICE_NONE) {
            callback(ud, view, slot, service);
        }
    }
}
