/* Services found in the table; which backends of one are used, from what the table says and what the node's own checks say. */

#include "table/service.h"

#include "table/service_pool.h"
#include "table/table.h"

int table_service_by_name(const struct table *table, const char *name)
{
    for (int i = 0; i < table->services_end && name[0] != '\0'; i++) {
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

int service_n_known(const struct service *service)
{
    int n = service->n_backends;

    while (n < BACKENDS_MAX && service->backends[n].at.addr.family != 0) {
        n++;
    }
    return n;
}

uint32_t service_of_family(const struct service *service, unsigned family)
{
    uint32_t of = 0;

    for (int i = 0; i < service->n_backends; i++) {
        of |= (uint32_t)((service->backends[i].at.addr.family == 6) == (family == 6)) << i;
    }
    return of;
}

/* Those that are not draining. */
static uint32_t willing(const struct service *service)
{
    uint32_t all = 0;

    for (int i = 0; i < service->n_backends; i++) {
        all |= (uint32_t)!service->backends[i].draining << i;
    }
    return all;
}

bool service_all_failed(const struct service *service, const struct service_health *health, unsigned family)
{
    uint32_t of = willing(service) & service_of_family(service, family);

    return of != 0 && (of & ~health->failing) == 0;
}

uint32_t service_used(const struct service *service, const struct service_health *health, bool *ret_all_failed)
{
    uint32_t good = 0, used = 0;

    for (int i = 0; i < service->n_backends; i++) {
        const struct backend *backend = &service->backends[i];
        uint32_t bit = 1u << i;

        if (!backend->draining && ((health->passing & bit) != 0 ||
                                      ((health->failing & bit) == 0 && health->fresh && backend->added == service->created))) {
            good |= bit;
        }
    }
    for (unsigned family = 4; family <= 6; family += 2) {
        uint32_t of = service_of_family(service, family);

        used |= (good & of) != 0 ? good & of : willing(service) & of;
    }
    if (ret_all_failed != NULL) {
        *ret_all_failed = service_all_failed(service, health, 4) || service_all_failed(service, health, 6);
    }
    return used;
}

uint32_t service_kept(const struct service *service, const struct service_health *health)
{
    uint32_t kept = 0, others = willing(service);

    for (int i = 0; i < service_n_known(service); i++) {
        uint32_t of = service_of_family(service, service->backends[i].at.addr.family);
        bool leaves = service->protocol == SERVICE_UDP && (others & of) != 0 && !has_bit(others, i); /* a sender may never pause */
        bool keeps = service->keep || (!leaves && (!has_bit(health->failing, i) || (of & ~health->failing) == 0));

        kept |= (uint32_t)keeps << i;
    }
    return kept;
}

/* NULL: it is not there, or not just once. */
static const struct backend *find_server(const struct service *service, const struct addr *addr)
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

static bool has_same_servers(const struct service *one, const struct service *other)
{
    bool same = one->n_backends == other->n_backends;

    for (int i = 0; same && i < one->n_backends; i++) {
        same = find_server(one, &one->backends[i].at.addr) != NULL && find_server(other, &one->backends[i].at.addr) != NULL;
    }
    return same;
}

const struct service *service_chooser(const struct table *table, const struct service *service)
{
    const struct service *chooser = service;

    for (int i = 0; service->sticky && i < table->services_end; i++) {
        const struct service *other = &table->services[i];

        if (other->name[0] != '\0' && other->sticky && other->created < chooser->created && has_same_servers(service, other)) {
            chooser = other;
        }
    }
    return chooser;
}

uint8_t service_place(const struct service *chooser, const struct backend *backend)
{
    const struct backend *same = find_server(chooser, &backend->at.addr);

    return same != NULL ? same->place : backend->place;
}
