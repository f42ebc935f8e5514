/* Objects to a change that cuts present clients off. It compares the tables before and after the change, so
 * it does not matter which attribute or object is changed. See docs/design/changes.md. */

#include <netinet/in.h>

#include "api/review/rules.h"
#include "api/service/service_plan.h"
#include "api/service/service_rows.h"
#include "api/vip/clients.h"
#include "table/service/service_ports.h"
#include "table/vip/open_ports.h"
#include "table/vip/readiness.h"
#include "table/vip/vip_texts.h"

/* A service with so many connections has clients, even if no new ones come. */
constexpr uint32_t CONNECTIONS_MIN = 3;

/* A forced change is still told what it does. */
static struct objection make_objection(const struct review *review, const char *section, const char *name,
                                       const char *attribute)
{
    return (struct objection){.level = review->is_forced ? OBJECTION_WARNS : OBJECTION_REFUSES,
                              .cause = ERROR_UNSAFE,
                              .section = section,
                              .name = name,
                              .attribute = attribute,
                              .hint = "correct that, or use --force to cut these clients off"};
}

static const char *append_item(const struct review *review, const char *list, const char *item)
{
    return list == nullptr ? item : api_format(review->call, "%s, %s", list, item);
}

static bool has_vip(const struct service *service, int slot)
{
    FOR_FIRST(vip, service->vips, service->n_vips) {
        if (*vip == slot) {
            return true;
        }
    }
    return false;
}

static bool is_port_forwarded(const struct table *table, int slot, bool is_udp, uint16_t number)
{
    FOR_FIRST(service, table->services, table->services_end) {
        if ((service->protocol == SERVICE_UDP) == is_udp && has_vip(service, slot) &&
            service_has_port(service, number)) {
            return true;
        }
    }
    return false;
}

static bool is_port_open(const struct table *table, int slot, bool is_udp, uint16_t number)
{
    if (!vip_is_there(&table->vips[slot])) {
        return false;
    }
    const char *listed = table_get_vip_string(table, &table->vips[slot], VIP_SET_PORTS);
    return listed[0] == '\0' || open_ports_contain(listed, is_udp ? IPPROTO_UDP : IPPROTO_TCP, number) ||
           is_port_forwarded(table, slot, is_udp, number);
}

/* ------------------------------------------------------------------ the clients of services */

static const struct api_service_report *find_report_with_clients(const struct review *review, int service,
                                                                 uint32_t *ret_n_open)
{
    const struct api_service_report *report = api_get_primary_service_report(review->call, service);
    uint32_t n_open = 0;

    if (report == nullptr) {
        return nullptr;
    }
    FOR_FIRST(backend, report->backends, report->n) {
        n_open += backend->open;
    }
    *ret_n_open = n_open;
    return report->is_busy || n_open >= CONNECTIONS_MIN ? report : nullptr;
}

/* Returns a phrase that counts the service's clients, or nullptr if it has none. */
static const char *describe_clients_of_service(const struct review *review, int service)
{
    uint32_t n_open = 0;
    const struct api_service_report *report = find_report_with_clients(review, service, &n_open);

    if (report == nullptr) {
        return nullptr;
    }
    return api_format(review->call, "%u open connection%s%s", n_open, plural(n_open),
                      report->is_busy ? ", and new ones keep coming" : "");
}

/* Counts the ports of `before` at which a service of the table `result` still takes the VIP's clients. */
static unsigned count_kept_ports(const struct table *result, const struct service *before, int slot)
{
    unsigned n_kept = 0;

    FOR_FIRST(service, result->services, result->services_end) {
        if (service->protocol == before->protocol && has_vip(service, slot)) {
            n_kept += service_count_common_ports(before, service);
        }
    }
    return n_kept;
}

static const char *describe_ports_of_service(const struct review *review, const struct service *service)
{
    const char *list = nullptr;
    char range[PORT_RANGE_TEXT_SIZE];

    FOR_FIRST(ports, service->ports, service->n_ports) {
        list = append_item(review, list,
                           api_format(review->call, "%s/%s", service_format_port_range(ports, range),
                                      service->protocol == SERVICE_UDP ? "udp" : "tcp"));
    }
    return list;
}

/* Nodes count a service's clients by backend. So only the loss of all its ports is known to affect them. */
static bool review_ports_of_service(struct review *review, const struct table *result, int slot,
                                    const char *clients)
{
    const struct service *before = &review->table->services[slot];
    struct objection objection = make_objection(review, "services", result->services[slot].name, "ports");
    unsigned n_before = 0;
    unsigned n_kept = 0;

    FOR_FIRST(vip, before->vips, before->n_vips) {
        if (vip_is_there(&result->vips[*vip]) && result->vips[*vip].settings.enabled) {
            n_before += service_count_ports(before);
            n_kept += count_kept_ports(result, before, *vip);
        }
    }
    if (n_kept == n_before) {
        return true;
    }
    if (n_kept > 0) {
        objection.level = OBJECTION_WARNS;
    }
    return review_object(review, &objection,
                         "service %s would no longer answer at %s%s, and it has clients (%s)", before->name,
                         n_kept > 0 ? "some of its VIPs and ports " : "",
                         describe_ports_of_service(review, before), clients);
}

/* The leader does not know the clients' addresses, and they may be the strangers that are to be shut out. */
static bool review_allow_of_service(struct review *review, const struct service *before,
                                    const struct service *after, const char *clients)
{
    struct objection objection = make_objection(review, "services", after->name, "allow");
    const char *networks = nullptr;

    if (!api_service_narrows_allow(before, after)) {
        return true;
    }
    FOR_FIRST(network, after->allow, after->n_allow) {
        networks = append_item(review, networks, api_format(review->call, "%s", PREFIX_TEXT(network)));
    }
    objection.level = OBJECTION_WARNS;
    return review_object(review, &objection,
                         "service %s has clients (%s), and shuts out all that are not in %s; only vipctl "
                         "apply --undo takes that back by itself if it cuts most of them off",
                         before->name, clients, networks);
}

static bool has_common_backend(const struct service *before, const struct service *after)
{
    FOR_FIRST(old, before->backends, before->n_backends) {
        FOR_FIRST(backend, after->backends, after->n_backends) {
            if (endpoint_equal(&old->at, &backend->at)) {
                return true;
            }
        }
    }
    return false;
}

static bool review_service(struct review *review, const struct table *result, int slot)
{
    const struct service *before = &review->table->services[slot];
    const struct service *after = &result->services[slot];
    const struct objection warning = {
        .level = OBJECTION_WARNS, .cause = ERROR_UNSAFE, .section = "services", .name = after->name};

    if (before->name[0] == '\0' || after->created != before->created || after->changed == before->changed ||
        after->managed_by[0] != '\0') {
        return true;
    }
    const char *clients = describe_clients_of_service(review, slot);
    if (clients == nullptr) {
        return true;
    }
    if (!review_ports_of_service(review, result, slot, clients) ||
        !review_allow_of_service(review, before, after, clients)) {
        return false;
    }
    if (has_common_backend(before, after)) {
        return true;
    }
    return review_object(review, &warning,
                         "service %s has clients (%s), and keeps none of its backends; only vipctl apply "
                         "--undo takes that back by itself if the new ones fail",
                         before->name, clients);
}

/* ------------------------------------------------------------------ the clients of a VIP */

static const struct served_port *find_counts(const struct review *review, int slot, bool is_udp,
                                             uint16_t number)
{
    const struct vip *vip = &review->table->vips[slot];
    const struct served_port *ports;
    unsigned n_ports = api_find_served_ports(review->call, vip->owner, slot, &ports);

    FOR_FIRST(port, ports, n_ports) {
        if (port->is_udp == is_udp && port->at.port == number && port->moved == vip->moved) {
            return port;
        }
    }
    return nullptr;
}

/* Appends a port to `list` if the change takes it from the VIP's clients. */
static const char *append_port_if_lost(const struct review *review, const struct table *result, int slot,
                                       bool is_udp, uint16_t number, const char *list)
{
    if (!is_port_open(review->table, slot, is_udp, number) || is_port_open(result, slot, is_udp, number)) {
        return list;
    }
    const struct served_port *counts = find_counts(review, slot, is_udp, number);
    const char *port = api_format(review->call, "%u/%s", number, is_udp ? "udp" : "tcp");
    if (counts != nullptr) {
        port =
            api_format(review->call, "%s (%ju %s in the last minute, %ju in all)", port,
                       counts->n_recent_attempts, is_udp ? "datagrams" : "connections", counts->n_attempts);
    }
    return append_item(review, list, port);
}

/* Returns the ports that clients use and that the change takes from them, or nullptr. A port whose server
 * has stopped serves nobody. The table lacks the ports of `ignore-ports`, whose clients are counted too. */
static const char *list_lost_ports(const struct review *review, const struct table *result, int slot)
{
    const struct table *table = review->table;
    int owner = (int)table->vips[slot].owner;
    const struct learnt_port *learnt;
    const struct served_port *counted;
    unsigned n_learnt = readiness_get_ports(table, slot, &learnt);
    unsigned n_counted = api_find_served_ports(review->call, owner, slot, &counted);
    const char *list = nullptr;

    FOR_FIRST(port, learnt, n_learnt) {
        if (!has_bit(learnt_port_get_failing_nodes(port), owner)) {
            list = append_port_if_lost(review, result, slot, port->is_udp, port->number, list);
        }
    }
    FOR_FIRST(port, counted, n_counted) {
        if (port->n_recent_answers > 0 &&
            readiness_find_port(table, slot, port->is_udp, port->at.port) == nullptr &&
            !is_port_forwarded(table, slot, port->is_udp, port->at.port)) {
            list = append_port_if_lost(review, result, slot, port->is_udp, port->at.port, list);
        }
    }
    return list;
}

/* A document changes an address by deleting the VIP, and adding another one with its name. */
static bool review_address(struct review *review, const struct table *result, int slot)
{
    const struct table *table = review->table;
    const struct vip *vip = &table->vips[slot];
    const struct objection objection = make_objection(review, "vips", vip->name, "address");
    int successor = table_vip_by_name(result, vip->name);

    if (successor == SLOT_NONE) {
        return true;
    }
    const char *users = list_lost_ports(review, result, slot);
    for (int i = 0; i < table->services_end; i++) {
        const struct service *service = &table->services[i];
        const char *clients = has_vip(service, slot) ? describe_clients_of_service(review, i) : nullptr;

        if (clients != nullptr) {
            users =
                append_item(review, users,
                            api_format(review->call, "%s of service %s (%s)",
                                       describe_ports_of_service(review, service), service->name, clients));
        }
    }
    if (users == nullptr) {
        return true;
    }
    return review_object(review, &objection, "VIP %s would get the address %s, but clients use %s at %s",
                         vip->name, ADDR_TEXT(&result->vips[successor].address.addr),
                         ADDR_TEXT(&vip->address.addr), users);
}

static bool review_vip(struct review *review, const struct table *result, int slot)
{
    const struct vip *after = &result->vips[slot];

    if (!vip_is_there(after)) {
        return review_address(review, result, slot);
    }
    if (!after->settings.enabled || table_get_vip_string(result, after, VIP_SET_PORTS)[0] == '\0' ||
        table_get_vip_string(result, after, VIP_SET_MANAGED_BY)[0] != '\0') {
        return true;
    }
    const struct objection objection = make_objection(review, "vips", after->name, "ports");
    const char *lost = list_lost_ports(review, result, slot);
    if (lost == nullptr) {
        return true;
    }
    return review_object(review, &objection, "VIP %s would close ports that clients use: %s", after->name,
                         lost);
}

bool review_cut_off_clients(struct review *review)
{
    const struct table *result = review_get_result(review);

    if (result == nullptr) {
        return true;
    }
    FOR_VIPS(slot, vip, review->table) {
        if (vip->owner != SLOT_NONE && vip->settings.enabled && !review_vip(review, result, slot)) {
            return false;
        }
    }
    for (int slot = 0; slot < review->table->services_end; slot++) {
        if (!review_service(review, result, slot)) {
            return false;
        }
    }
    return true;
}
