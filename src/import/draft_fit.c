/* Removes from the draft, or changes, what a cluster would refuse, each with a note, so that the document can be applied without changes. */

#include "import/import_private.h"

#define TIME_MAX_MS 3600000
#define PATH_MAX_LEN (SERVICE_TARGET_SIZE - 1)

/* ------------------------------------------------------------------ backends */

static uint8_t family_of(const struct draft *draft, const char *vip)
{
    for (size_t i = 0; i < draft->n_vips; i++) {
        if (streq(draft->vips[i].name, vip)) {
            return draft->vips[i].address.addr.family;
        }
    }
    return 0;
}

static bool has_port(const struct draft_service *service, unsigned port)
{
    bool has = false;

    for (size_t i = 0; i < service->n_ports; i++) {
        has |= service->ports[i] == port;
    }
    return has;
}

static bool has_vip(const struct draft_service *service, const char *vip)
{
    bool has = false;

    for (size_t i = 0; i < service->n_vips; i++) {
        has |= streq(service->vips[i], vip);
    }
    return has;
}

/* Another VIP may be a backend, like that of an HAProxy, unless a service has the port there. */
static bool leads_to_service(const struct draft *draft, const struct draft_service *service, const struct draft_backend *backend, const char *vip)
{
    bool leads = has_vip(service, vip);

    for (size_t i = 0; i < draft->n_services && !leads; i++) {
        const struct draft_service *other = &draft->services[i];

        FOR_FIRST(port, service->ports, service->n_ports) {
            leads |= other->is_udp == service->is_udp && has_vip(other, vip) && has_port(other, backend->port != 0 ? backend->port : *port);
        }
    }
    return leads;
}

/* Why the backend cannot be one, behind `n` that are; NULL: it can. */
static const char *why_not(const struct draft *draft, const struct draft_service *service, const struct draft_backend *backend, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (addr_equal(&service->backends[i].addr, &backend->addr) && service->backends[i].port == backend->port) {
            return "is there twice: the first one counts";
        }
    }
    const struct draft_vip *vip = draft_vip_of(draft, &backend->addr);
    if (vip != NULL && leads_to_service(draft, service, backend, vip->name)) {
        return "is a VIP itself, and no server: what listens there on its node needs no service";
    }
    if (!addr_is_unicast(&backend->addr)) {
        return "is no address that every node reaches";
    }
    if (family_of(draft, service->vips[0]) != backend->addr.family) {
        return "is of another family than the VIP, and nothing translates between them";
    }
    return n == BACKENDS_MAX ? "is one too many: a service has at most 32 backends" : NULL;
}

static void fit_backends(struct import *import, struct draft_service *service)
{
    size_t n = 0;

    FOR_FIRST(backend, service->backends, service->n_backends) {
        const char *why = why_not(&import->draft, service, backend, n);

        if (why == NULL) {
            service->backends[n++] = *backend;
        } else {
            note(import, IMPORT_LOST, service->at, IMPORT_PRINT(import, "%s", ADDR_TEXT(&backend->addr)), "this real_server %s", why);
        }
    }
    service->n_backends = n;
}

/* ------------------------------------------------------------------ VIPs and ports of services */

static void fit_vips(struct import *import, struct draft_service *service)
{
    uint8_t family = family_of(&import->draft, service->vips[0]);
    size_t n = 0;

    FOR_FIRST(vip, service->vips, service->n_vips) {
        bool same = family_of(&import->draft, *vip) == family;

        if (same && n < SERVICE_VIPS_MAX) {
            service->vips[n++] = *vip;
        } else {
            note(import, IMPORT_LOST, service->at, *vip, same ? "a service has at most 16 VIPs: make another one for this" : "a service is for VIPs of one family: make another one for this");
        }
    }
    service->n_vips = n;
}

static bool shares_vip(const struct draft_service *a, const struct draft_service *b)
{
    bool shares = false;

    FOR_FIRST(vip, a->vips, a->n_vips) {
        shares |= has_vip(b, *vip);
    }
    return shares;
}

static void fit_ports(struct import *import, struct draft_service *service, size_t before)
{
    size_t n = 0;

    FOR_FIRST(port, service->ports, service->n_ports) {
        const struct draft_service *other = NULL;

        for (size_t j = 0; j < before && other == NULL; j++) {
            const struct draft_service *earlier = &import->draft.services[j];

            other = earlier->is_udp == service->is_udp && has_port(earlier, *port) && shares_vip(earlier, service) ? earlier : NULL;
        }
        if (other == NULL && n < SERVICE_PORTS_MAX) {
            service->ports[n++] = *port;
        } else {
            note(import, IMPORT_LOST, service->at, IMPORT_PRINT(import, "%u", *port),
                 other != NULL ? "this port belongs to the service %s, which stands before" : "a service has at most 16 ports: make another one for this%s",
                 other != NULL ? other->name : "");
        }
    }
    service->n_ports = n;
}

static void fit_check(struct import *import, struct draft_service *service)
{
    if (service->check != NULL && streq(service->check, "http") &&
        (service->check_target[0] != '/' || strlen(service->check_target) > PATH_MAX_LEN || strpbrk(service->check_target, " \t\"") != NULL)) {
        note(import, IMPORT_LOST, service->at, "path", "the check asks for /: a path has at most %d bytes, and no blanks", PATH_MAX_LEN);
        service->check_target = "/";
    }
    service->every_ms = MIN(service->every_ms, TIME_MAX_MS);
    service->timeout_ms = MIN(service->timeout_ms, TIME_MAX_MS);
}

static void fit_services(struct import *import)
{
    struct draft *draft = &import->draft;
    size_t n = 0;

    FOR_FIRST(service, draft->services, draft->n_services) {
        fit_vips(import, service);
        fit_ports(import, service, n);
        fit_backends(import, service);
        fit_check(import, service);
        if (n == SERVICES_MAX) {
            note(import, IMPORT_LOST, service->at, service->name, "a cluster has at most %d services", SERVICES_MAX);
        } else if (service->n_ports > 0 && service->n_backends > 0) {
            draft->services[n++] = *service;
        } else {
            note(import, IMPORT_LOST, service->at, service->name, "nothing is left of this service");
        }
    }
    draft->n_services = n;
}

/* ------------------------------------------------------------------ VIPs */

static void fit_track(struct import *import, struct draft_vip *vip)
{
    size_t used = 1, n = 0;

    for (size_t i = 0; i < vip->n_track; i++) {
        if (used + strlen(vip->track[i]) + (n > 0) <= TRACK_SIZE) {
            used += strlen(vip->track[i]) + (n > 0);
            vip->track[n++] = vip->track[i];
        } else {
            note(import, IMPORT_LOST, vip->at, vip->track[i], "the names of the interfaces that %s tracks have at most %d characters in all", vip->name, TRACK_SIZE - 1);
        }
    }
    vip->n_track = n;
}

void draft_fit(struct import *import)
{
    FOR_FIRST(vip, import->draft.vips, import->draft.n_vips) {
        fit_track(import, vip);
    }
    fit_services(import);
}
