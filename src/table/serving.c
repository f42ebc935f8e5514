/* Finds the faults that keep a held VIP from serving its clients. See serving.h. */

#include "table/serving.h"

#include <string.h>

#include "table/service_pool.h"
#include "table/units.h"

static struct serving_fault find_fault_on_owner(const struct table *table, const struct vip *vip)
{
    if (vip->owner == SLOT_NONE) {
        return (struct serving_fault){.kind = SERVING_FAULT_NONE};
    }
    if (vip->obstacles.refusal.kind == REFUSAL_UNIT) {
        return (struct serving_fault){.kind = SERVING_FAULT_UNIT, .name = units_get_list(table, vip)};
    }
    FOR_BITS(slot, table_checks_of(table, vip) & table->required) {
        const struct check *check = &table->checks[slot];

        if (has_bit(check->failing, vip->owner)) {
            return (struct serving_fault){
                .kind = SERVING_FAULT_CHECK, .name = check->spec.name, .is_role = check->spec.role};
        }
    }
    return (struct serving_fault){.kind = SERVING_FAULT_NONE};
}

static bool have_all_backends_failed(const struct service *service, const struct vip *vip)
{
    const struct service_health health = {.failing = service_get_recorded_failures(service)};

    return service_all_backends_failed(service, &health, vip->address.addr.family);
}

struct serving_fault serving_find_fault(const struct table *table, int slot)
{
    const struct vip *vip = &table->vips[slot];
    struct serving_fault fault = find_fault_on_owner(table, vip);

    if (fault.kind != SERVING_FAULT_NONE) {
        return fault;
    }
    FOR_FIRST(service, table->services, table->services_end) {
        FOR_FIRST(member, service->vips, service->n_vips) {
            if (*member == slot && have_all_backends_failed(service, vip)) {
                return (struct serving_fault){
                    .kind = SERVING_FAULT_BACKENDS, .name = service->name, .is_role = service->check.role};
            }
        }
    }
    return fault;
}

void serving_find_faulty_vips(const struct table *table, uint64_t ret[VIPS_MAX / 64])
{
    memset(ret, 0, VIPS_MAX / 8);
    FOR_VIPS(slot, vip, table) {
        if (find_fault_on_owner(table, vip).kind != SERVING_FAULT_NONE) {
            bitset_assign(ret, slot, true);
        }
    }
    FOR_FIRST(service, table->services, table->services_end) {
        FOR_FIRST(slot, service->vips, service->n_vips) {
            if (have_all_backends_failed(service, &table->vips[*slot])) {
                bitset_assign(ret, *slot, true);
            }
        }
    }
}
