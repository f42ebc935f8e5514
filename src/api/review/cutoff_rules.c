/* Objects to a change that cuts present clients off. It compares the tables before and after the change, so
 * it does not matter which attribute or object is changed. See docs/design/changes.md. */

#include <netinet/in.h>

#include "api/review/rules.h"
#include "api/service/service_plan.h"
#include "api/service/service_rows.h"
#include "api/vip/clients.h"
#include "table/role_bar.h"
#include "table/service/service_ports.h"
#include "table/vip/open_ports.h"
#include "table/vip/pause.h"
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
    const char *listed = table_get_vip_string(table, &table->vips[slot], VIP_SET_PORTS);
    return listed[0] == '\0' || open_ports_contain(listed, is_udp ? IPPROTO_UDP : IPPROTO_TCP, number) ||
           is_port_forwarded(table, slot, is_udp, number);
}

/* ------------------------------------------------------------------ the clients of services */

/* Returns a phrase that counts the service's clients, or nullptr if it has none. */
static const char *describe_clients_of_service(const struct review *review, int service)
{
    const struct api_service_report *report = api_get_primary_service_report(review->call, service);
    uint32_t n_open = 0;

    if (report == nullptr) {
        return nullptr;
    }
    FOR_FIRST(backend, report->backends, report->n) {
        n_open += backend->open;
    }
    bool is_busy = api_is_service_busy(review->call, service);
    if (!is_busy && n_open < CONNECTIONS_MIN) {
        return nullptr;
    }
    return api_format(review->call, "%u open connection%s%s", n_open, plural(n_open),
                      is_busy ? ", and new ones keep coming" : "");
}

/* Counts the ports of `wanted` at which a service of the table `result` takes the VIP's clients. */
static unsigned count_kept_ports(const struct table *result, const struct service *wanted, int slot)
{
    unsigned n_kept = 0;

    FOR_FIRST(service, result->services, result->services_end) {
        if (service->protocol == wanted->protocol && has_vip(service, slot)) {
            n_kept += service_count_common_ports(wanted, service);
        }
    }
    return n_kept;
}

/* Returns the service's ports that the VIP lacks in `result`, or nullptr. Without `result`, all are lost. */
static const char *list_lost_ports_of_service(const struct review *review, const struct table *result,
                                              const struct service *service, int vip)
{
    const char *list = nullptr;
    char text[PORT_RANGE_TEXT_SIZE];

    FOR_FIRST(range, service->ports, service->n_ports) {
        const struct service wanted = {.protocol = service->protocol, .n_ports = 1, .ports = {*range}};
        unsigned n_kept = result != nullptr ? count_kept_ports(result, &wanted, vip) : 0;

        if (n_kept < service_count_ports(&wanted)) {
            list = append_item(review, list,
                               api_format(review->call, "%s%s/%s", n_kept > 0 ? "a part of " : "",
                                          service_format_port_range(range, text),
                                          service->protocol == SERVICE_UDP ? "udp" : "tcp"));
        }
    }
    return list;
}

/* Nodes count a service's clients by backend, so all its ports count as being in use. */
static bool review_ports_of_service(struct review *review, const struct table *result, int slot,
                                    const char *clients)
{
    const struct service *before = &review->table->services[slot];
    const struct objection objection = make_objection(review, "services", before->name, "ports");

    FOR_FIRST(vip, before->vips, before->n_vips) {
        const struct vip *after = &result->vips[*vip];
        const char *lost = list_lost_ports_of_service(review, result, before, *vip);

        if (vip_is_there(after) && after->settings.enabled && lost != nullptr) {
            return review_object(review, &objection,
                                 "service %s would no longer answer at %s of VIP %s, and it has clients (%s)",
                                 before->name, lost, after->name, clients);
        }
    }
    return true;
}

/* Returns whether an address family has backends that get the clients now, and keeps none of them. */
static bool loses_working_backends(const struct service *before, const struct service *after,
                                   const struct api_service_report *report)
{
    const struct service_health health = api_get_service_health(before, report);
    uint32_t working = service_select_backends_for_new_flows(before, &health, nullptr) & health.passing;
    unsigned families = 0;
    unsigned kept_families = 0;

    FOR_BITS(i, working) {
        const struct endpoint *at = &before->backends[i].at;

        families |= 1u << at->addr.family;
        FOR_FIRST(backend, after->backends, after->n_backends) {
            kept_families |= (unsigned)endpoint_equal(&backend->at, at) << at->addr.family;
        }
    }
    return kept_families != families;
}

/* Returns what the change does whose effect on the clients only a try can show, or nullptr. */
static const char *describe_risk(const struct service *before, const struct service *after,
                                 const struct api_service_report *report)
{
    if (loses_working_backends(before, after, report)) {
        return "keeps none of its working backends";
    }
    if (before->mode != after->mode) {
        return "gets another mode";
    }
    if (before->check.role != after->check.role || !check_spec_runs_same(&before->check, &after->check)) {
        return "gets another check";
    }
    return nullptr;
}

/* A guarded command becomes a COMMAND_APPLY, which cannot rename. An undo would not restore a bar. */
static bool can_guard(const struct review *review, int slot, const struct service *after)
{
    const struct service *before = &review->table->services[slot];

    return !review->is_forced && review->table->format >= GUARDED_CHANGES_FORMAT &&
           !streq(review->call->request->op, "rollback") && streq(before->name, after->name) &&
           role_bar_get_barred_backends(before) == 0 && !pause_covers_service(review->table, slot);
}

/* The clients that an `allow` shuts out may be the strangers that it is meant for, so the cluster must not
 * let them back in unasked. */
static bool warn_of_narrower_allow(struct review *review, const struct objection *warning,
                                   const struct service *before, const struct service *after,
                                   const char *clients)
{
    if (!api_service_narrows_allow(before, after)) {
        return true;
    }
    return review_object(review, warning,
                         "service %s has clients (%s), and allows fewer networks; only vipctl apply --undo "
                         "takes that back by itself if it cuts most of them off",
                         before->name, clients);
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
        !warn_of_narrower_allow(review, &warning, before, after, clients)) {
        return false;
    }
    const char *risk = describe_risk(before, after, api_get_primary_service_report(review->call, slot));
    if (risk == nullptr) {
        return true;
    }
    const char *remedy = "a mistake stays in force until you correct it";
    if (can_guard(review, slot, after)) {
        review->is_guarded = true;
        remedy = "the cluster undoes that if it fails in its first 10 s, unless you use --force";
    }
    return review_object(review, &warning, "service %s has clients (%s), and %s; %s", before->name, clients,
                         risk, remedy);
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

/* Appends a port to `list` if the change takes it from the VIP's clients. Without `result`, all are lost. */
static const char *append_port_if_lost(const struct review *review, const struct table *result, int slot,
                                       bool is_udp, uint16_t number, const char *list)
{
    if (!is_port_open(review->table, slot, is_udp, number) ||
        (result != nullptr && is_port_open(result, slot, is_udp, number))) {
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

/* Returns all the ports that clients use at the VIP, those of its services too, or nullptr. */
static const char *list_used_ports(const struct review *review, int slot)
{
    const char *list = list_lost_ports(review, nullptr, slot);

    for (int i = 0; i < review->table->services_end; i++) {
        const struct service *service = &review->table->services[i];
        const char *clients = has_vip(service, slot) ? describe_clients_of_service(review, i) : nullptr;

        if (clients != nullptr) {
            list = append_item(review, list,
                               api_format(review->call, "%s of service %s (%s)",
                                          list_lost_ports_of_service(review, nullptr, service, slot),
                                          service->name, clients));
        }
    }
    return list;
}

/* A document changes an address by deleting the VIP, and adding another one with its name. */
static bool review_address(struct review *review, const struct table *result, int slot)
{
    const struct vip *vip = &review->table->vips[slot];
    const struct objection objection = make_objection(review, "vips", vip->name, "address");
    int successor = table_vip_by_name(result, vip->name);
    const char *used = successor != SLOT_NONE ? list_used_ports(review, slot) : nullptr;

    if (used == nullptr) {
        return true;
    }
    return review_object(review, &objection, "VIP %s would get the address %s, but clients use %s at %s",
                         vip->name, ADDR_TEXT(&result->vips[successor].address.addr),
                         ADDR_TEXT(&vip->address.addr), used);
}

static bool review_interface(struct review *review, const struct table *result, int slot)
{
    const struct vip *vip = &review->table->vips[slot];
    const struct vip *after = &result->vips[slot];
    const struct link *link = table_link_for(review->table, vip->owner, vip);
    const struct objection objection = make_objection(review, "vips", after->name, "dev");

    if (link == nullptr || !link->up ||
        (link == table_link_for(review->table, vip->owner, after) &&
         vip->settings.bgp == after->settings.bgp)) {
        return true;
    }
    const char *used = list_used_ports(review, slot);
    if (used == nullptr) {
        return true;
    }
    return review_object(review, &objection,
                         "VIP %s would no longer be announced on %s as it is now, but clients use %s",
                         after->name, link->name, used);
}

static bool review_vip(struct review *review, const struct table *result, int slot)
{
    const struct vip *after = &result->vips[slot];

    if (!vip_is_there(after)) {
        return review_address(review, result, slot);
    }
    if (!after->settings.enabled || table_get_vip_string(result, after, VIP_SET_MANAGED_BY)[0] != '\0') {
        return true;
    }
    if (!review_interface(review, result, slot)) {
        return false;
    }
    if (table_get_vip_string(result, after, VIP_SET_PORTS)[0] == '\0') {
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
