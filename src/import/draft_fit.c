/*
 * Removes or changes the parts of the draft (the imported configuration, see draft.h) that a vipd cluster
 * would reject, so that the resulting cluster document can be applied as it is. Notes report this to the
 * user.
 */

#include <string.h>

#include "import/import_private.h"

#define CHECK_TIME_MAX_MS 3600000 /* longest interval and timeout of a service's health check */
#define HTTP_PATH_MAX_LEN (SERVICE_TARGET_SIZE - 1)

/* ------------------------------------------------------------------ Removing invalid backends */

/* Returns the address family of the VIP with this name, or 0 if the draft has no such VIP. */
static uint8_t get_vip_family(const struct draft *draft, const char *vip_name)
{
    const struct draft_vip *vip = draft_find_vip_by_name(draft, vip_name);

    return vip != NULL ? vip->address.addr.family : 0;
}

static bool service_has_port(const struct draft_service *service, unsigned port)
{
    for (size_t i = 0; i < service->n_ports; i++) {
        if (service->ports[i] == port) {
            return true;
        }
    }
    return false;
}

static bool service_has_vip(const struct draft_service *service, const char *vip_name)
{
    for (size_t i = 0; i < service->n_vips; i++) {
        if (streq(service->vips[i], vip_name)) {
            return true;
        }
    }
    return false;
}

/*
 * Returns whether connections to a backend, whose address is the VIP `vip_name`, would be load-balanced a
 * second time. A VIP may be a backend, for example with HAProxy listening on it. But it must not be one of
 * this service's VIPs, and no service may use the backend's port on that VIP.
 */
static bool would_balance_backend_twice(const struct draft *draft, const struct draft_service *service,
                                        const struct draft_backend *backend, const char *vip_name)
{
    if (service_has_vip(service, vip_name)) {
        return true;
    }
    FOR_FIRST(other, draft->services, draft->n_services) {
        if (other->is_udp != service->is_udp || !service_has_vip(other, vip_name)) {
            continue;
        }
        FOR_FIRST(port, service->ports, service->n_ports) {
            unsigned backend_port = backend->port != 0 ? backend->port : *port;

            if (backend_port == DRAFT_ALL_PORTS || service_has_port(other, DRAFT_ALL_PORTS) ||
                service_has_port(other, backend_port)) {
                return true;
            }
        }
    }
    return false;
}

/* Validates a backend, given that the service's first `n_accepted` backends are kept.
 * Returns the reason for rejecting the backend, or NULL if it is valid. */
static const char *validate_backend(const struct draft *draft, const struct draft_service *service,
                                    const struct draft_backend *backend, size_t n_accepted)
{
    FOR_FIRST(accepted, service->backends, n_accepted) {
        if (addr_equal(&accepted->addr, &backend->addr) && accepted->port == backend->port) {
            return "is listed twice; only the first entry is used";
        }
    }
    const struct draft_vip *vip = draft_find_vip(draft, &backend->addr);
    if (vip != NULL && would_balance_backend_twice(draft, service, backend, vip->name)) {
        return "is itself a VIP, so it cannot be a backend. A program that listens on a VIP does not need a "
               "service";
    }
    if (!addr_is_unicast(&backend->addr)) {
        return "has an address that is not reachable from every node";
    }
    if (get_vip_family(draft, service->vips[0]) != backend->addr.family) {
        return "is not in the same address family as the VIP, and vipd does not translate between IPv4 and "
               "IPv6";
    }
    if (n_accepted == BACKENDS_MAX) {
        return "exceeds the limit of 32 backends per service";
    }
    return NULL;
}

static void remove_invalid_backends(struct import *import, struct draft_service *service)
{
    size_t n_kept = 0;

    FOR_FIRST(backend, service->backends, service->n_backends) {
        const char *reason = validate_backend(&import->draft, service, backend, n_kept);

        if (reason == NULL) {
            service->backends[n_kept++] = *backend;
        } else {
            const char *address = IMPORT_PRINT(import, "%s", ADDR_TEXT(&backend->addr));

            import_add_note(import, IMPORT_LOST, service->at, address, "this real_server %s", reason);
        }
    }
    service->n_backends = n_kept;
}

/* ------------------------------------------------------------------ Enforcing the limits of services */

static void remove_invalid_service_vips(struct import *import, struct draft_service *service)
{
    uint8_t family = get_vip_family(&import->draft, service->vips[0]);
    size_t n_kept = 0;

    FOR_FIRST(vip, service->vips, service->n_vips) {
        if (get_vip_family(&import->draft, *vip) != family) {
            import_add_note(import, IMPORT_LOST, service->at, *vip,
                            "all VIPs of a service must be in the same address family. Create a separate "
                            "service for this VIP");
        } else if (n_kept >= SERVICE_VIPS_MAX) {
            import_add_note(import, IMPORT_LOST, service->at, *vip,
                            "a service can have at most 16 VIPs. Create a separate service for this VIP");
        } else {
            service->vips[n_kept++] = *vip;
        }
    }
    service->n_vips = n_kept;
}

static bool services_share_vip(const struct draft_service *a, const struct draft_service *b)
{
    FOR_FIRST(vip, a->vips, a->n_vips) {
        if (service_has_vip(b, *vip)) {
            return true;
        }
    }
    return false;
}

/* Searches the draft's first `n_earlier` services for one that has `port` with the same protocol on one of
 * the VIPs of `service`. Returns that service, or NULL. */
static const struct draft_service *find_service_using_port(const struct draft *draft, size_t n_earlier,
                                                           const struct draft_service *service, unsigned port)
{
    FOR_FIRST(earlier, draft->services, n_earlier) {
        if (earlier->is_udp == service->is_udp && service_has_port(earlier, port) &&
            services_share_vip(earlier, service)) {
            return earlier;
        }
    }
    return NULL;
}

static void remove_invalid_service_ports(struct import *import, struct draft_service *service,
                                         size_t n_earlier)
{
    size_t n_kept = 0;

    FOR_FIRST(port, service->ports, service->n_ports) {
        const struct draft_service *other =
            find_service_using_port(&import->draft, n_earlier, service, *port);
        const char *port_text = IMPORT_PRINT(import, "%u", *port);

        if (other != NULL) {
            import_add_note(import, IMPORT_LOST, service->at, port_text,
                            "this port is already used by service %s, which is defined earlier", other->name);
        } else if (n_kept >= SERVICE_PORTS_MAX) {
            import_add_note(import, IMPORT_LOST, service->at, port_text,
                            "a service can have at most 16 ports. Create a separate service for this port");
        } else {
            service->ports[n_kept++] = *port;
        }
    }
    service->n_ports = n_kept;
}

static bool is_valid_http_path(const char *path)
{
    if (strlen(path) > HTTP_PATH_MAX_LEN) {
        return false;
    }
    return path[0] == '/' && strpbrk(path, " \t\"") == NULL;
}

static void enforce_service_check_limits(struct import *import, struct draft_service *service)
{
    bool is_http =
        service->check != NULL && (streq(service->check, "http") || streq(service->check, "https"));

    if (is_http && !is_valid_http_path(service->check_target)) {
        import_add_note(import, IMPORT_LOST, service->at, "path",
                        "the check requests / instead, because a path can have at most %d bytes and cannot "
                        "contain spaces",
                        HTTP_PATH_MAX_LEN);
        service->check_target = "/";
        service->check_expect = NULL;
    }
    service->every_ms = MIN(service->every_ms, CHECK_TIME_MAX_MS);
    service->timeout_ms = MIN(service->timeout_ms, CHECK_TIME_MAX_MS);
}

static void enforce_service_limits(struct import *import)
{
    struct draft *draft = &import->draft;
    size_t n_kept = 0;

    FOR_FIRST(service, draft->services, draft->n_services) {
        remove_invalid_service_vips(import, service);
        remove_invalid_service_ports(import, service, n_kept);
        remove_invalid_backends(import, service);
        enforce_service_check_limits(import, service);
        if (n_kept == SERVICES_MAX) {
            import_add_note(import, IMPORT_LOST, service->at, service->name,
                            "a cluster can have at most %d services", SERVICES_MAX);
        } else if (service->n_ports > 0 && service->n_backends > 0) {
            draft->services[n_kept++] = *service;
        } else {
            import_add_note(import, IMPORT_LOST, service->at, service->name,
                            "this service is omitted, because it has no usable port or no usable backend");
        }
    }
    draft->n_services = n_kept;
}

/* ------------------------------------------------------------------ Enforcing the limits of VIPs */

/*
 * The cluster's replicated state stores a VIP's tracked interfaces as one string with separators, so the
 * total length of their names is limited.
 */
static void limit_tracked_interfaces(struct import *import, struct draft_vip *vip)
{
    size_t used_bytes = 0;
    size_t n_kept = 0;

    for (size_t i = 0; i < vip->n_track; i++) {
        /* A separator or the final NUL follows each name. */
        size_t size = strlen(vip->track[i]) + 1;

        if (used_bytes + size > TRACK_SIZE) {
            import_add_note(
                import, IMPORT_LOST, vip->at, vip->track[i],
                "the names of the interfaces that %s tracks exceed the limit of %d characters in total",
                vip->name, TRACK_SIZE - 1);
            continue;
        }
        used_bytes += size;
        vip->track[n_kept++] = vip->track[i];
    }
    vip->n_track = n_kept;
}

static void remove_lowest_preference(struct draft_placement *placement)
{
    uint32_t *lowest = NULL;

    FOR_ALL(preference, placement->prefer) {
        if (*preference != 0 && (lowest == NULL || *preference < *lowest)) {
            lowest = preference;
        }
    }
    if (lowest != NULL) {
        *lowest = 0;
    }
}

/* A VIP or group can prefer at most PREFERS_MAX nodes, so this removes the lowest preferences beyond that. */
static void limit_preferred_nodes(struct import *import, struct draft_placement *placement, struct place at)
{
    int n_preferred = 0;

    FOR_ALL(preference, placement->prefer) {
        if (*preference != 0) {
            n_preferred++;
        }
    }
    if (n_preferred > PREFERS_MAX) {
        import_add_note(import, IMPORT_WARNING, at, "prefer",
                        "%d nodes have a preference, but only the highest %d keep their order. The remaining "
                        "nodes rank below them",
                        n_preferred, PREFERS_MAX);
    }
    for (; n_preferred > PREFERS_MAX; n_preferred--) {
        remove_lowest_preference(placement);
    }
}

void draft_enforce_limits(struct import *import)
{
    FOR_FIRST(vip, import->draft.vips, import->draft.n_vips) {
        limit_tracked_interfaces(import, vip);
        if (vip->group == DRAFT_NO_GROUP) {
            limit_preferred_nodes(import, &vip->wish, vip->at);
        }
    }
    FOR_FIRST(group, import->draft.groups, import->draft.n_groups) {
        limit_preferred_nodes(import, &group->wish, group->at);
    }
    enforce_service_limits(import);
}
