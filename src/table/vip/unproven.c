/* Decides which failing checks the clients of a VIP refute. See unproven.h. */

#include "table/vip/unproven.h"

#include "table/service/service_pool.h"
#include "table/vip/readiness.h"

static bool has_working_backend(const struct service *service, unsigned family)
{
    uint32_t pool =
        service_get_backends_of_family(service, family) & service_get_non_draining_backends(service);

    return (pool & ~service_get_recorded_failures(service)) != 0;
}

static bool has_working_service(const struct table *table, const struct vip *vip)
{
    FOR_FIRST(service, table->services, table->services_end) {
        FOR_FIRST(member, service->vips, service->n_vips) {
            if (*member == vip - table->vips && has_working_backend(service, vip->address.addr.family)) {
                return true;
            }
        }
    }
    return false;
}

static bool are_clients_answered(const struct table *table, const struct vip *vip)
{
    const struct learnt_port *ports;
    unsigned n_ports = readiness_get_ports(table, (int)(vip - table->vips), &ports);
    bool works = false;

    FOR_FIRST(port, ports, n_ports) {
        enum port_state state = port_sign_get_state(learnt_port_get_sign(port, vip->owner));

        if (state == PORT_FAILS) {
            return false;
        }
        works |= state == PORT_WORKS;
    }
    return works || has_working_service(table, vip);
}

uint64_t unproven_get_ignored_checks(const struct table *table, const struct vip *vip)
{
    uint64_t checks = 0;

    if (vip->owner == SLOT_NONE || (table->learnt_ports.n == 0 && table->services_end == 0)) {
        return 0;
    }
    FOR_BITS(slot, table_checks_of(table, vip)) {
        checks |= (uint64_t)table->checks[slot].is_unproven << slot;
    }
    return checks != 0 && are_clients_answered(table, vip) ? checks : 0;
}
