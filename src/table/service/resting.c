/* Takes the backends on a node out of service during its turn in a maintenance. See resting.h. */

#include "table/service/resting.h"

#include "table/apply/apply.h"
#include "table/format.h"
#include "table/service/service_pool.h"

uint32_t resting_get_backends(const struct service *service)
{
    uint32_t resting = 0;

    for (int i = 0; i < service->n_backends; i++) {
        if (service->backends[i].is_resting) {
            resting |= 1u << i;
        }
    }
    return resting;
}

static uint32_t find_backends_on_node(const struct table *table, const struct service *service, int node)
{
    uint32_t backends = 0;

    for (int i = 0; i < service->n_backends; i++) {
        if (node_has_address(&table->nodes[node], &service->backends[i].at.addr)) {
            backends |= 1u << i;
        }
    }
    return backends;
}

static bool is_backend_on_nodes(const struct table *table, const struct backend *backend, uint64_t nodes)
{
    FOR_BITS(node, nodes) {
        if (node_has_address(&table->nodes[node], &backend->at.addr)) {
            return true;
        }
    }
    return false;
}

static bool are_backends_on_nodes(const struct table *table, const struct service *service, uint32_t backends,
                                  uint64_t nodes)
{
    FOR_BITS(i, backends) {
        if (!is_backend_on_nodes(table, &service->backends[i], nodes)) {
            return false;
        }
    }
    return true;
}

bool resting_depends_on_nodes(const struct table *table, const struct service *service, uint64_t nodes)
{
    if (service->check.role) {
        return false;
    }
    uint32_t working = service_get_non_draining_backends(service) & ~service_get_recorded_failures(service);

    FOR_FIRST(slot, service->vips, service->n_vips) {
        const struct vip *vip = &table->vips[*slot];
        uint32_t used = working & service_get_backends_of_family(service, vip->address.addr.family);

        if (vip->settings.enabled && used != 0 && are_backends_on_nodes(table, service, used, nodes)) {
            return true;
        }
    }
    return false;
}

const struct service *resting_find_dependent_service(const struct table *table, int node)
{
    FOR_FIRST(service, table->services, table->services_end) {
        if (resting_depends_on_nodes(table, service, 1ull << node)) {
            return service;
        }
    }
    return NULL;
}

static void mark_service_changed(const struct apply *apply, struct service *service)
{
    service->changed = apply->index;
    apply->table->services_index = apply->index;
    apply_mark_table_changed(apply);
}

void resting_begin_turn(const struct apply *apply, int node)
{
    if (apply->table->format < RESTING_FORMAT) {
        return;
    }
    FOR_FIRST(service, apply->table->services, apply->table->services_end) {
        FOR_BITS(i, find_backends_on_node(apply->table, service, node)) {
            service->backends[i].is_resting = true;
            service->backends[i].is_awaited = !service->backends[i].has_failed;
            mark_service_changed(apply, service);
        }
    }
}

void resting_discard_evidence(const struct apply *apply)
{
    FOR_FIRST(service, apply->table->services, apply->table->services_end) {
        if (resting_get_backends(service) != 0) {
            mark_service_changed(apply, service);
        }
    }
}

void resting_end_turn(const struct apply *apply)
{
    FOR_FIRST(service, apply->table->services, apply->table->services_end) {
        FOR_BITS(i, resting_get_backends(service)) {
            service->backends[i].is_resting = false;
            service->backends[i].is_awaited = false;
            mark_service_changed(apply, service);
        }
    }
}
