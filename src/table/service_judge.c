#include "table/service_judge.h"

#include "table/detail.h"
#include "table/service_text.h"
#include "table/target.h"

static bool say(struct outcome *outcome, const char *before, const char *name, const char *after)
{
    return detail_say(outcome, OUTCOME_INVALID, "%s%s%s", before, name, after);
}

static bool say_backend(struct outcome *outcome, const struct backend *backend, const char *what, const char *name, const char *after)
{
    return detail_say(outcome, OUTCOME_INVALID, "backend %s%s%s%s", SERVICE_ENDPOINT_TEXT(&backend->at), what, name, after);
}

/* Lists as service_read() makes them. */
static bool lists_sound(const struct service *service, struct outcome *outcome)
{
    if (service->n_vips < 1 || service->n_ports < 1 || service->n_backends < 1) {
        return say(outcome, "a service needs ", service->n_vips < 1 ? "a VIP" : service->n_ports < 1 ? "a port" : "a backend", "");
    }
    if (service->n_vips > SERVICE_VIPS_MAX || service->n_ports > SERVICE_PORTS_MAX || service->n_backends > BACKENDS_MAX ||
        service->n_allow > SERVICE_ALLOW_MAX) {
        return detail_say(outcome, OUTCOME_LIMIT, "a service has at most 16 VIPs, 16 ports, 32 backends and 16 allowed networks");
    }
    for (int i = 1; i < service->n_vips; i++) {
        if (service->vips[i - 1] >= service->vips[i]) {
            return say(outcome, "a VIP is given twice", "", "");
        }
    }
    for (int i = 0; i < service->n_ports; i++) {
        if (service->ports[i] == 0 || (i > 0 && service->ports[i - 1] >= service->ports[i])) {
            return say(outcome, "a port is 0, or given twice", "", "");
        }
    }
    return true;
}

static bool check_sound(const struct service_check *check, struct outcome *outcome)
{
    size_t len = strnlen(check->target, sizeof check->target);

    if (len == sizeof check->target || (check->kind == SERVICE_CHECK_HTTP && check->target[0] != '/') ||
        (check->kind == SERVICE_CHECK_EXEC && !target_is_program(check->target))) {
        return say(outcome, "the health check does not say what it asks for", "", "");
    }
    if (check->every_ms < (check->kind == SERVICE_CHECK_EXEC ? target_least_ms(CHECK_EXEC) : target_least_ms(CHECK_TCP)) ||
        check->every_ms > TARGET_EVERY_MAX_MS) {
        return say(outcome, "health check: every is ", check->kind == SERVICE_CHECK_EXEC ? "1s to 1h for exec" : "100ms to 1h", "");
    }
    if (check->timeout_ms < TARGET_TIMEOUT_MIN_MS) {
        return say(outcome, "health check: a run may take 10ms at least", "", "");
    }
    if (check->timeout_ms > check->every_ms) {
        return say(outcome, "health check: the time of one run (timeout) is longer than that from one run to the next (every)", "", "");
    }
    if (check->fall < 1 || check->fall > TARGET_COUNT_MAX || check->rise < 1 || check->rise > TARGET_COUNT_MAX) {
        return say(outcome, "health check: fall and rise are 1 to 100", "", "");
    }
    return true;
}

static bool backend_sound(const struct service *service, int i, const struct service_vip *vips, struct outcome *outcome)
{
    const struct backend *backend = &service->backends[i];
    bool has_family = false;

    if (!addr_is_unicast(&backend->at.addr)) {
        return say_backend(outcome, backend, " is not the address of a host: expected one that every node reaches", "", "");
    }
    if (backend->weight < 1 || backend->weight > BACKEND_WEIGHT_MAX) {
        return say_backend(outcome, backend, " has a weight that is not 1 to 1000; vipctl service drain takes it out of use", "", "");
    }
    for (int k = 0; k < i; k++) {
        if (addr_equal(&service->backends[k].at.addr, &backend->at.addr) &&
            service_port_of(service, &service->backends[k]) == service_port_of(service, backend)) {
            return say_backend(outcome, backend, " is given twice", "", "");
        }
    }
    FOR_FIRST(vip, vips, service->n_vips) {
        if (addr_equal(&vip->addr, &backend->at.addr)) {
            return say_backend(outcome, backend, " is the VIP ", vip->name, " itself: expected the address of a server");
        }
        has_family |= vip->addr.family == backend->at.addr.family;
    }
    if (!has_family) {
        return say_backend(outcome, backend, backend->at.addr.family == 6 ? " has an IPv6 address, and VIP " : " has an IPv4 address, and VIP ",
            vips[0].name, backend->at.addr.family == 6 ? " an IPv4 one: they are not translated" : " an IPv6 one: they are not translated");
    }
    if (service->mode == SERVICE_DIRECT && backend->at.port != 0 && (service->n_ports > 1 || backend->at.port != service->ports[0])) {
        return say_backend(outcome, backend, " has a port of its own, which mode direct cannot give it", "", "");
    }
    return true;
}

/* Not a service that drops everybody's packets. */
static bool allows_some(const struct service *service, const struct service_vip *vips, struct outcome *outcome)
{
    for (int i = 0; i < service->n_allow; i++) {
        FOR_FIRST(vip, vips, service->n_vips) {
            if (service->allow[i].addr.family == vip->addr.family) {
                return true;
            }
        }
    }
    return service->n_allow == 0 || say(outcome, "no client of VIP ", vips[0].name, " is allowed: the networks are of another address family");
}

bool service_sound(const struct service *service, const struct service_vip *vips, struct outcome *outcome)
{
    if (!lists_sound(service, outcome) || !check_sound(&service->check, outcome) || !allows_some(service, vips, outcome)) {
        return false;
    }
    for (int i = 0; i < service->n_backends; i++) {
        if (!backend_sound(service, i, vips, outcome)) {
            return false;
        }
    }
    FOR_FIRST(vip, vips, service->n_vips) {
        bool has_backend = false;

        if (addr_zone(&vip->addr) != 0) {
            return say(outcome, "VIP ", vip->name, " is link-local, so its packets cannot be forwarded to backends");
        }
        FOR_FIRST(backend, service->backends, service->n_backends) {
            has_backend |= backend->at.addr.family == vip->addr.family;
        }
        if (!has_backend) {
            return say(outcome, "VIP ", vip->name,
                vip->addr.family == 6 ? " has an IPv6 address, and no backend has one: they are not translated"
                                         : " has an IPv4 address, and no backend has one: they are not translated");
        }
    }
    return true;
}

uint16_t service_clash(const struct service *a, const struct service *b, int *ret_vip)
{
    for (int i = 0; i < a->n_vips && a->protocol == b->protocol; i++) {
        FOR_FIRST(vip, b->vips, b->n_vips) {
            for (int n = 0; a->vips[i] == *vip && n < a->n_ports; n++) {
                FOR_FIRST(port, b->ports, b->n_ports) {
                    if (a->ports[n] == *port) {
                        *ret_vip = i;
                        return a->ports[n];
                    }
                }
            }
        }
    }
    return 0;
}

static bool has_port(const struct service *service, uint16_t port)
{
    bool has = false;

    for (int i = 0; i < service->n_ports; i++) {
        has |= service->ports[i] == port;
    }
    return has;
}

const struct backend *service_leads_to(const struct service *a, const struct service *b, const struct addr *vip)
{
    for (int i = 0; i < a->n_backends && a->protocol == b->protocol; i++) {
        const struct backend *backend = &a->backends[i];
        bool asked = backend->at.port != 0 && has_port(b, backend->at.port);

        for (int k = 0; k < a->n_ports && backend->at.port == 0; k++) {
            asked |= has_port(b, a->ports[k]);
        }
        if (asked && addr_equal(&backend->at.addr, vip)) {
            return backend;
        }
    }
    return NULL;
}

void service_say_clash(struct outcome *outcome, const struct service *other, uint16_t port, const char *vip)
{
    detail_say(outcome, OUTCOME_CONFLICT, "port %ju%s%s is used by service %s",
               (uintmax_t)port, other->protocol == SERVICE_UDP ? "/udp of VIP " : "/tcp of VIP ", vip, other->name);
}
