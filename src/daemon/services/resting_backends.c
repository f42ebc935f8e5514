/* Finds the resting backends for which a maintenance must wait. See resting_backends.h. */

#include "daemon/services/resting_backends.h"

#include "table/service/resting.h"
#include "table/service/service_pool.h"

static bool owns_vip_of_service(const struct context *context, const struct service *service)
{
    FOR_FIRST(vip, service->vips, service->n_vips) {
        if (context_owns_vip(context, &context->table->vips[*vip])) {
            return true;
        }
    }
    return false;
}

static bool may_have_connections(const struct context *context, const struct backends *backends, int slot)
{
    const struct service *service = &context->table->services[slot];

    if (service->check.role || !owns_vip_of_service(context, service)) {
        return false;
    }
    if (backends_get_service_status(backends, slot)->counted_index != service->changed) {
        return true;
    }
    FOR_BITS(i, resting_get_backends(service)) {
        const struct backend_status *status = backends_find_status(backends, slot, &service->backends[i].at);

        if (status != NULL && status->n_open > 0) {
            return true;
        }
    }
    return false;
}

static bool is_backend_back(const struct backends *backends, const struct service *service, int slot,
                            int position)
{
    const struct backend_status *status =
        backends_find_status(backends, slot, &service->backends[position].at);
    const struct service_health health = backends_get_service_health(backends, slot);

    if (has_bit(service_find_standby_backends(service, &health), position)) {
        return true; /* The command has moved the role to another backend. */
    }
    return status != NULL && has_bit(health.passing, position) &&
           status->n_fresh_passes >= service->check.rise;
}

static bool lacks_evidence(const struct context *context, const struct backends *backends, int slot)
{
    const struct service *service = &context->table->services[slot];
    uint64_t checked_index = backends_get_service_status(backends, slot)->changed_index;
    /* The results of the maintained node matter too, because its VIPs are about to return to it. */
    bool may_own_next =
        checked_index != 0 && maintenance_has(&context->table->maintenance, context_own_slot(context));

    if (!may_own_next && !owns_vip_of_service(context, service)) {
        return false;
    }
    if (checked_index != service->changed) {
        return true;
    }
    FOR_BITS(i, service_get_non_draining_backends(service)) {
        if (service->backends[i].is_awaited && !is_backend_back(backends, service, slot, i)) {
            return true;
        }
    }
    return false;
}

uint16_t resting_backends_find_awaited_service(const struct context *context, const struct backends *backends)
{
    const struct table *table = context->table;

    if (!maintenance_is_open(&table->maintenance) || table->maintenance.at == SLOT_NONE) {
        return 0;
    }
    enum step_state step = table->maintenance.steps[table->maintenance.at].state;
    for (int slot = 0; slot < table->services_end; slot++) {
        if (resting_get_backends(&table->services[slot]) == 0) {
            continue;
        }
        if ((step == STEP_DRAINING && may_have_connections(context, backends, slot)) ||
            (step == STEP_RETURNING && lacks_evidence(context, backends, slot))) {
            return (uint16_t)(slot + 1);
        }
    }
    return 0;
}
