/* This file looks up services in the table, and selects the backends that get new flows or keep their
 * existing ones. The selection combines the service's configuration with the results of this node's health
 * checks. */

#include "table/service/service.h"

#include "table/format.h"
#include "table/managed.h"
#include "table/service/resting.h"
#include "table/role.h"
#include "table/role_bar.h"
#include "table/service/service_pool.h"
#include "table/service/service_ports.h"
#include "table/table.h"

static const unsigned FAMILIES[] = {4, 6};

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

uint32_t service_get_backup_backends(const struct service *service)
{
    uint32_t backups = 0;

    for (int i = 0; i < service->n_backends; i++) {
        if (service->backends[i].backup) {
            backups |= 1u << i;
        }
    }
    return backups;
}

static uint32_t get_min_format_without_check(const struct service *service)
{
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (backend->node != 0) {
            return HOST_BACKENDS_FORMAT;
        }
    }
    if (service->mode == SERVICE_DNAT || !service_has_few_ports(service)) {
        return DNAT_FORMAT;
    }
    if (service->refuse || service_get_backup_backends(service) != 0) {
        return BACKUPS_FORMAT;
    }
    return SERVICES_FORMAT;
}

uint32_t service_get_min_data_format(const struct service *service)
{
    uint32_t format = MAX(get_min_format_without_check(service), check_spec_get_min_format(&service->check));

    return service->managed_by[0] != '\0' ? MAX(format, (uint32_t)MANAGED_FORMAT) : format;
}

uint32_t service_get_non_draining_backends(const struct service *service)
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
        service_get_non_draining_backends(service) & service_get_backends_of_family(service, family);

    return candidates != 0 && (candidates & ~health->failing & ~role_bar_get_barred_backends(service)) == 0;
}

uint32_t service_find_avoided_silent_backends(const struct service *service,
                                              const struct service_health *health)
{
    uint32_t used = service_select_backends_for_new_flows(service, health, NULL);
    uint32_t avoided = 0;

    FOR_BITS(i, health->silent & ~used) {
        struct service_health recovered = *health;

        recovered.silent &= ~(UINT32_C(1) << i);
        recovered.hung &= recovered.silent;
        avoided |= service_select_backends_for_new_flows(service, &recovered, NULL) & UINT32_C(1) << i;
    }
    return avoided;
}

uint32_t service_find_backends_passing_role_check(const struct service *service,
                                                  const struct service_health *health, unsigned family)
{
    if (!service->check.role) {
        return 0;
    }
    return health->passing & service_get_backends_of_family(service, family) &
           ~service_get_backup_backends(service);
}

bool service_is_role_duplicated(const struct service *service, const struct service_health *health,
                                unsigned family)
{
    uint32_t passing = service_find_backends_passing_role_check(service, health, family);

    if (__builtin_popcount(passing) < 2) {
        return false;
    }
    return role_is_duplicated(&service->check, passing,
                              role_bar_decide_backends(service, health, FORMAT_LAST).state.contenders);
}

uint32_t service_find_dead_replicas(const struct service *service, const struct service_health *health)
{
    const struct role_state state = role_bar_get_state_of_backends(service);
    uint32_t down = health->failing & ~health->replicas & ~health->unknown;

    return (uint32_t)role_select_dead_replicas(&state, down) & service_get_non_draining_backends(service) &
           ~service_get_backup_backends(service);
}

uint32_t service_find_standby_backends(const struct service *service, const struct service_health *health)
{
    uint32_t standby = 0;

    FOR_ALL(family, FAMILIES) {
        uint32_t passing = service_find_backends_passing_role_check(service, health, *family);

        if ((passing & ~role_bar_get_barred_backends(service)) != 0) {
            standby |= health->failing & service_get_backends_of_family(service, *family);
        }
    }
    if (service->check.kind == CHECK_EXEC) {
        standby &= ~role_bar_get_barred_backends(service); /* A replica would not be barred. */
    }
    return standby & ~service_find_dead_replicas(service, health);
}

bool service_compute_alarm_state(const struct service *service, const struct service_health *health,
                                 enum alarm *ret)
{
    enum alarm alarm = ALARM_OFF;
    bool is_known = true;

    FOR_ALL(family, FAMILIES) {
        uint32_t backends = service_get_backends_of_family(service, *family);

        if (service_is_role_duplicated(service, health, *family)) {
            *ret = ALARM_SEVERAL_PASS;
            return true;
        }
        if (service_all_backends_failed(service, health, *family)) {
            alarm = ALARM_NONE_PASSES;
        } else if (backends != 0 &&
                   (backends & service_get_non_draining_backends(service) & health->passing) == 0) {
            is_known = false;
        }
    }
    if (alarm == ALARM_OFF && !is_known) {
        return false;
    }
    *ret = alarm;
    return true;
}

uint32_t service_get_recorded_failures(const struct service *service)
{
    uint32_t failed = 0;

    for (int i = 0; i < service->n_backends; i++) {
        if (service->backends[i].has_failed) {
            failed |= 1u << i;
        }
    }
    return failed;
}

/* Returns whether new clients must wait for a check, because nothing is known about any of the `candidates`.
 * A TCP client repeats its SYN, but a datagram would be lost. */
static bool must_clients_wait(const struct service *service, const struct service_health *health,
                              uint32_t candidates)
{
    return service->protocol != SERVICE_UDP && (candidates & ~health->unproven) == 0 &&
           (candidates & health->in_first_run) != 0;
}

/* Returns the bitmap of the backends of one address family that get new flows. */
static uint32_t select_backends_of_family(const struct service *service, const struct service_health *health,
                                          unsigned family)
{
    uint32_t candidates = service_get_non_draining_backends(service) &
                          service_get_backends_of_family(service, family) &
                          ~role_bar_find_excluded_backends(service, health);
    uint32_t ordinary = candidates & ~service_get_backup_backends(service);
    uint32_t healthy = candidates & health->passing;

    /* A UDP backend that lacks a route for replies may still do its work. */
    uint32_t useless = service->protocol == SERVICE_UDP ? health->hung : health->silent;
    uint32_t avoided = (healthy & ~useless) != 0 ? useless : 0;
    healthy &= ~avoided;
    ordinary &= ~avoided;
    uint32_t resting = service->check.role ? 0 : resting_get_backends(service);
    if ((healthy & ~resting) != 0) {
        healthy &= ~resting;
        ordinary &= ~resting;
    } else if (healthy == 0 && (ordinary & ~resting) != 0) {
        ordinary &= ~resting;
    }
    if ((healthy & ordinary) != 0) {
        return healthy & ordinary;
    }
    /* After a node's start, a backup backend may have its first check result before the other backends have
     * theirs. */
    bool awaits_first_results = ordinary != 0 && (ordinary & health->failing) == 0;
    if (healthy != 0 && (!awaits_first_results || (ordinary & ~health->unproven) == 0)) {
        return healthy;
    }
    uint32_t busy = candidates & role_bar_find_busy_backends(service, health);
    if (busy != 0) {
        return busy;
    }
    if (service->refuse || must_clients_wait(service, health, candidates)) {
        return 0;
    }
    return awaits_first_results ? ordinary : candidates;
}

uint32_t service_select_backends_for_new_flows(const struct service *service,
                                               const struct service_health *health, bool *ret_all_failed)
{
    uint32_t used =
        select_backends_of_family(service, health, 4) | select_backends_of_family(service, health, 6);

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
    if (has_bit(role_bar_find_excluded_backends(service, health), i)) {
        return false;
    }
    uint32_t undrained = service_get_non_draining_backends(service);
    uint32_t same_family = service_get_backends_of_family(service, service->backends[i].at.addr.family);

    /*
     * A UDP flow may never become idle and expire. It is therefore moved off a draining backend, provided
     * that another backend can take it.
     */
    if (service->protocol == SERVICE_UDP && !has_bit(undrained, i) && (undrained & same_family) != 0) {
        return false;
    }
    if (service->protocol == SERVICE_UDP && service->backends[i].is_resting &&
        !has_bit(service_select_backends_for_new_flows(service, health, NULL), i)) {
        return false;
    }
    /* A UDP flow may never expire, so it is moved off a backup backend when a non-backup backend passes its
     * check again. */
    uint32_t ordinary = undrained & same_family & ~service_get_backup_backends(service);
    if (service->protocol == SERVICE_UDP && service->backends[i].backup &&
        (ordinary & health->passing & ~resting_get_backends(service)) != 0) {
        return false;
    }
    bool all_are_used = !service->refuse && (same_family & ~health->failing) == 0;
    return !has_bit(health->failing & ~role_bar_find_busy_backends(service, health), i) || all_are_used;
}

uint32_t service_select_backends_keeping_flows(const struct service *service,
                                               const struct service_health *health)
{
    int n_known = service_count_backends_including_removed(service);
    uint32_t kept = 0;

    for (int i = 0; i < n_known; i++) {
        if (!has_bit(health->overdue, i) && backend_keeps_flows(service, health, i)) {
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

const struct service *service_find_oldest_with_shared_hash(const struct table *table,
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

uint8_t service_get_backend_hash_position(const struct service *chooser, const struct backend *backend)
{
    const struct backend *same = find_unique_backend_by_address(chooser, &backend->at.addr);

    return same != NULL ? same->place : backend->place;
}

bool service_is_checked_by_node(const struct table *table, const struct service *service, int node)
{
    if (table->nodes[node].witness) {
        return false;
    }
    FOR_FIRST(vip, service->vips, service->n_vips) {
        uint64_t allowed_nodes = table->vips[*vip].settings.nodes;
        if (allowed_nodes == 0 || has_bit(allowed_nodes, node)) {
            return true;
        }
    }
    return false;
}

bool service_has_only_backend_on_node(const struct table *table, const struct service *service, int node)
{
    if (table->nodes[node].witness || service_is_checked_by_node(table, service, node)) {
        return false;
    }
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (table_node_by_addr(table, &backend->at.addr) == node) {
            return true;
        }
    }
    return false;
}
