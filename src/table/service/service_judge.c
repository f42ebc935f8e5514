/* This file validates services, and finds conflicts between them. Each function named validate_*() returns
 * true if its subject is valid, and otherwise sets the error in `outcome` and returns false. */

#include "table/service/service_judge.h"

#include <string.h>

#include "table/detail.h"
#include "table/service/service_pool.h"
#include "table/service/service_ports.h"
#include "table/service/service_text.h"
#include "table/target.h"

static bool validate_service_list_lengths(const struct service *service, struct outcome *outcome)
{
    if (service->n_vips < 1) {
        return detail_say(outcome, OUTCOME_INVALID, "a service needs a VIP");
    }
    if (service->n_ports < 1) {
        return detail_say(outcome, OUTCOME_INVALID, "a service needs a port");
    }
    if (service->n_backends < 1) {
        return detail_say(outcome, OUTCOME_INVALID, "a service needs a backend");
    }
    if (service->n_vips > SERVICE_VIPS_MAX || service->n_ports > SERVICE_PORTS_MAX ||
        service->n_backends > BACKENDS_MAX || service->n_allow > SERVICE_ALLOW_MAX) {
        return detail_say(
            outcome, OUTCOME_LIMIT,
            "a service can have at most 16 VIPs, 16 ranges of ports, 32 backends and 16 allowed networks");
    }
    if (__builtin_popcount(service_get_backup_backends(service)) == service->n_backends) {
        return detail_say(outcome, OUTCOME_INVALID, "a service needs a backend that is not a backup");
    }
    return true;
}

/* Validates that the VIPs and ports of a service are in strictly ascending order, and that no port is 0. */
static bool validate_vip_and_port_order(const struct service *service, struct outcome *outcome)
{
    for (int i = 1; i < service->n_vips; i++) {
        if (service->vips[i - 1] >= service->vips[i]) {
            return detail_say(outcome, OUTCOME_INVALID, "a VIP is given twice");
        }
    }
    if (!service_has_valid_ports(service)) {
        return detail_say(outcome, OUTCOME_INVALID, "a port is 0, or given twice");
    }
    return true;
}

static bool is_check_target_valid(const struct check_spec *check)
{
    if (strnlen(check->target, SERVICE_TARGET_SIZE) == SERVICE_TARGET_SIZE) {
        return false;
    }
    switch (check->kind) {
    case CHECK_HTTP:
    case CHECK_HTTPS:
        return check->target[0] == '/';
    case CHECK_EXEC:
        return target_is_program(check->target);
    case CHECK_DNS:
        return target_is_dns_name(check->target, strlen(check->target));
    case CHECK_PROCESS:
    case CHECK_FILE:
    case CHECK_PING:
    case CHECK_UNIT:
        return false;
    case CHECK_PORT:
    case CHECK_TCP:
        break;
    }
    return true;
}

static bool validate_backend_check(const struct check_spec *check, struct outcome *outcome)
{
    if (!is_check_target_valid(check)) {
        return detail_say(outcome, OUTCOME_INVALID, "health check: the target to test is missing");
    }
    const char *problem = check_spec_validate_options(check);
    if (problem != NULL) {
        return detail_say(outcome, OUTCOME_INVALID, "health check: %s", problem);
    }
    return true;
}

static bool has_vip_of_family(const struct service *service, const struct service_vip *vips, uint8_t family)
{
    FOR_FIRST(vip, vips, service->n_vips) {
        if (vip->addr.family == family) {
            return true;
        }
    }
    return false;
}

static bool has_backend_of_family(const struct service *service, uint8_t family)
{
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (backend->at.addr.family == family) {
            return true;
        }
    }
    return false;
}

/* Returns whether an earlier backend of the service has the same address and port as backend `index`. */
static bool is_duplicate_backend(const struct service *service, int index)
{
    const struct backend *backend = &service->backends[index];

    FOR_FIRST(earlier, service->backends, index) {
        if (addr_equal(&earlier->at.addr, &backend->at.addr) &&
            service_get_backend_port(service, earlier) == service_get_backend_port(service, backend)) {
            return true;
        }
    }
    return false;
}

/* Sets the error "backend ENDPOINT PROBLEM" in `outcome`. Always returns false. */
static bool reject_backend(struct outcome *outcome, const struct backend *backend, const char *problem)
{
    return detail_say(outcome, OUTCOME_INVALID, "backend %s %s", SERVICE_ENDPOINT_TEXT(&backend->at),
                      problem);
}

static bool validate_backend(const struct service *service, int index, const struct service_vip *vips,
                             struct outcome *outcome)
{
    const struct backend *backend = &service->backends[index];

    if (!addr_is_unicast(&backend->at.addr)) {
        return reject_backend(outcome, backend,
                              "is not a valid host address: expected an address that every node can reach");
    }
    if (backend->weight < 1 || backend->weight > BACKEND_WEIGHT_MAX) {
        return reject_backend(
            outcome, backend,
            "needs a weight from 1 to 1000; to take it out of use, run vipctl service drain");
    }
    if (is_duplicate_backend(service, index)) {
        return reject_backend(outcome, backend, "is given twice");
    }
    FOR_FIRST(vip, vips, service->n_vips) {
        if (addr_equal(&vip->addr, &backend->at.addr)) {
            return detail_say(outcome, OUTCOME_INVALID,
                              "backend %s is the VIP %s itself: expected the address of a server",
                              SERVICE_ENDPOINT_TEXT(&backend->at), vip->name);
        }
    }
    if (!has_vip_of_family(service, vips, backend->at.addr.family)) {
        bool is_ipv6 = backend->at.addr.family == 6;

        return detail_say(outcome, OUTCOME_INVALID,
                          "backend %s has an %s address, but VIP %s has an %s address: vipd does not "
                          "translate between them",
                          SERVICE_ENDPOINT_TEXT(&backend->at), is_ipv6 ? "IPv6" : "IPv4", vips[0].name,
                          is_ipv6 ? "IPv4" : "IPv6");
    }
    bool check_needs_port = service->check.kind != CHECK_PORT && service->check.kind != CHECK_EXEC;
    if (check_needs_port && service->check.port == 0 && service_get_backend_port(service, backend) == 0) {
        return reject_backend(outcome, backend,
                              "serves all ports, so the health check needs one (--check-port)");
    }
    bool needs_port_translation = backend->at.port != 0 && (service_count_ports(service) > 1 ||
                                                            backend->at.port != service->ports[0].first);
    if (service->mode == SERVICE_DIRECT && needs_port_translation) {
        return reject_backend(outcome, backend,
                              "has its own port, but mode direct cannot change the port of a connection");
    }
    return true;
}

/* Rejects a list of allowed networks that would make the service drop the packets of every client. */
static bool validate_allowed_networks(const struct service *service, const struct service_vip *vips,
                                      struct outcome *outcome)
{
    if (service->n_allow == 0) {
        return true;
    }
    FOR_FIRST(network, service->allow, service->n_allow) {
        if (has_vip_of_family(service, vips, network->addr.family)) {
            return true;
        }
    }
    return detail_say(outcome, OUTCOME_INVALID,
                      "no client could use VIP %s: all allowed networks are of the other address family",
                      vips[0].name);
}

static bool validate_service_vip(const struct service *service, const struct service_vip *vip,
                                 struct outcome *outcome)
{
    if (addr_zone(&vip->addr) != 0) {
        return detail_say(outcome, OUTCOME_INVALID,
                          "VIP %s is link-local, so its packets cannot be forwarded to backends", vip->name);
    }
    if (!has_backend_of_family(service, vip->addr.family)) {
        return detail_say(
            outcome, OUTCOME_INVALID,
            "VIP %s has an %s address, but no backend does: vipd does not translate between IPv4 and IPv6",
            vip->name, vip->addr.family == 6 ? "IPv6" : "IPv4");
    }
    return true;
}

bool service_validate(const struct service *service, const struct service_vip *vips, struct outcome *outcome)
{
    if (!validate_service_list_lengths(service, outcome)) {
        return false;
    }
    if (!validate_vip_and_port_order(service, outcome)) {
        return false;
    }
    if (!validate_backend_check(&service->check, outcome)) {
        return false;
    }
    if (!validate_allowed_networks(service, vips, outcome)) {
        return false;
    }
    for (int i = 0; i < service->n_backends; i++) {
        if (!validate_backend(service, i, vips, outcome)) {
            return false;
        }
    }
    FOR_FIRST(vip, vips, service->n_vips) {
        if (!validate_service_vip(service, vip, outcome)) {
            return false;
        }
    }
    return true;
}

static bool service_has_vip(const struct service *service, uint16_t vip_slot)
{
    FOR_FIRST(vip, service->vips, service->n_vips) {
        if (*vip == vip_slot) {
            return true;
        }
    }
    return false;
}

uint16_t service_find_port_conflict(const struct service *a, const struct service *b, int *ret_vip)
{
    /* A service for all ports leaves other services theirs. */
    if (a->protocol != b->protocol || service_has_all_ports(a) != service_has_all_ports(b)) {
        return 0;
    }
    for (int i = 0; i < a->n_vips; i++) {
        if (!service_has_vip(b, a->vips[i])) {
            continue;
        }
        uint16_t port = service_find_common_port(a, b);
        if (port != 0) {
            *ret_vip = i;
        }
        return port;
    }
    return 0;
}

/*
 * Returns whether service `a` forwards to `backend` at a port number that is also one of the ports of
 * service `b`.
 */
static bool forwards_to_service_port(const struct service *a, const struct backend *backend,
                                     const struct service *b)
{
    if (backend->at.port != 0) {
        return service_has_port(b, backend->at.port);
    }
    return service_find_common_port(a, b) != 0;
}

const struct backend *service_find_backend_that_is_other_service(const struct service *a,
                                                                 const struct service *b,
                                                                 const struct addr *vip)
{
    if (a->protocol != b->protocol) {
        return NULL;
    }
    FOR_FIRST(backend, a->backends, a->n_backends) {
        if (addr_equal(&backend->at.addr, vip) && forwards_to_service_port(a, backend, b)) {
            return backend;
        }
    }
    return NULL;
}

void service_report_port_conflict(struct outcome *outcome, const struct service *other, uint16_t port,
                                  const char *vip)
{
    const char *protocol = other->protocol == SERVICE_UDP ? "udp" : "tcp";

    if (service_has_all_ports(other)) {
        detail_set_error(outcome, OUTCOME_CONFLICT, ERROR_ADDRESS_IN_USE,
                         "all/%s of VIP %s is used by service %s", protocol, vip, other->name);
        return;
    }
    detail_set_error(outcome, OUTCOME_CONFLICT, ERROR_ADDRESS_IN_USE,
                     "port %u/%s of VIP %s is used by service %s", port, protocol, vip, other->name);
}
