/* This file looks up services in the table, and selects the backends that get new flows or keep their
 * existing ones. The selection combines the service's configuration with the results of this node's health
 * checks. */

#include "table/service.h"

#include "table/service_pool.h"
#include "table/table.h"

int table_service_by_name(const struct table *table, const char *name)
{
    if (name[0] == '\0') {
        return SLOT_NONE; /* An empty name would match a free slot. */
    }
    for (int i = 0; i < table->services_end; i++) {
        if (streq(table->services[i].name, name)) {
            return i;
        }
    }
    return SLOT_NONE;
}

const struct service *table_service_of_vip(const struct table *table, int vip)
{
    FOR_FIRST(service, table->services, table->services_end) {
        for (int k = 0; k < service->n_vips; k++) {
            if (service->vips[k] == vip) {
                return service;
            }
        }
    }
    return NULL;
}

int service_count_backends_including_removed(const struct service *service)
{
    int n = service->n_backends;

    while (n < BACKENDS_MAX && service->backends[n].at.addr.family != 0) {
        n++;
    }
    return n;
}

uint32_t service_get_backends_of_family(const struct service *service, unsigned family)
{
    uint32_t backends = 0;

    for (int i = 0; i < service->n_backends; i++) {
        bool is_ipv6 = service->backends[i].at.addr.family == 6;

        if (is_ipv6 == (family == 6)) {
            backends |= 1u << i;
        }
    }
    return backends;
}

/* Returns the bitmap of the configured backends that are not draining. */
static uint32_t get_non_draining_backends(const struct service *service)
{
    uint32_t backends = 0;

    for (int i = 0; i < service->n_backends; i++) {
        if (!service->backends[i].draining) {
            backends |= 1u << i;
        }
    }
    return backends;
}

bool service_all_backends_failed(const struct service *service, const struct service_health *health,
                                 unsigned family)
{
    uint32_t candidates =
        get_non_draining_backends(service) & service_get_backends_of_family(service, family);

    return candidates != 0 && (candidates & ~health->failing) == 0;
}

/*
 * Returns whether backend `i` passes its health check. A backend that has no result yet counts as healthy
 * only if it was created together with the service, and this node was already running then (health->fresh).
 */
static bool is_backend_healthy(const struct service *service, const struct service_health *health, int i)
{
    if (has_bit(health->passing, i)) {
        return true;
    }
    if (has_bit(health->failing, i)) {
        return false;
    }
    return health->fresh && service->backends[i].added == service->created;
}

uint32_t service_select_backends_for_new_flows(const struct service *service,
                                               const struct service_health *health, bool *ret_all_failed)
{
    static const unsigned FAMILIES[] = {4, 6};
    uint32_t undrained = get_non_draining_backends(service);
    uint32_t healthy = 0;
    uint32_t used = 0;

    for (int i = 0; i < service->n_backends; i++) {
        if (is_backend_healthy(service, health, i)) {
            healthy |= 1u << i;
        }
    }
    FOR_ALL(family, FAMILIES) {
        uint32_t candidates = undrained & service_get_backends_of_family(service, *family);

        used |= (candidates & healthy) != 0 ? candidates & healthy : candidates;
    }
    if (ret_all_failed != NULL) {
        *ret_all_failed = service_all_backends_failed(service, health, 4) ||
                          service_all_backends_failed(service, health, 6);
    }
    return used;
}

static bool backend_keeps_flows(const struct service *service, const struct service_health *health, int i)
{
    if (service->keep) {
        return true;
    }
    uint32_t undrained = get_non_draining_backends(service);
    uint32_t same_family = service_get_backends_of_family(service, service->backends[i].at.addr.family);

    /*
     * A UDP flow may never become idle and expire. It is therefore moved off a draining backend, provided
     * that another backend can take it.
     */
    if (service->protocol == SERVICE_UDP && !has_bit(undrained, i) && (undrained & same_family) != 0) {
        return false;
    }
    bool all_fail = (same_family & ~health->failing) == 0;
    return !has_bit(health->failing, i) || all_fail;
}

uint32_t service_select_backends_keeping_flows(const struct service *service,
                                               const struct service_health *health)
{
    int n_known = service_count_backends_including_removed(service);
    uint32_t kept = 0;

    for (int i = 0; i < n_known; i++) {
        if (backend_keeps_flows(service, health, i)) {
            kept |= 1u << i;
        }
    }
    return kept;
}

/* Returns the service's backend with this address, or NULL if there is none or more than one. */
static const struct backend *find_unique_backend_by_address(const struct service *service,
                                                            const struct addr *addr)
{
    const struct backend *found = NULL;

    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (addr_equal(&backend->at.addr, addr)) {
            if (found != NULL) {
                return NULL;
            }
            found = backend;
        }
    }
    return found;
}

/* Returns whether two services have the same backend addresses, and neither has an address twice. */
static bool have_same_backend_addresses(const struct service *a, const struct service *b)
{
    if (a->n_backends != b->n_backends) {
        return false;
    }
    FOR_FIRST(backend, a->backends, a->n_backends) {
        if (find_unique_backend_by_address(a, &backend->at.addr) == NULL ||
            find_unique_backend_by_address(b, &backend->at.addr) == NULL) {
            return false;
        }
    }
    return true;
}

const struct service *service_find_shared_hash_source(const struct table *table,
                                                      const struct service *service)
{
    const struct service *oldest = service;

    if (!service->sticky) {
        return service;
    }
    FOR_FIRST(other, table->services, table->services_end) {
        if (other->name[0] != '\0' && other->sticky && other->created < oldest->created &&
            have_same_backend_addresses(service, other)) {
            oldest = other;
        }
    }
    return oldest;
}

uint8_t service_get_backend_position(const struct service *chooser, const struct backend *backend)
{
    const struct backend *same = find_unique_backend_by_address(chooser, &backend->at.addr);

    return same != NULL ? same->place : backend->place;
}
