/* Describes services and their backends in replies, and decides when a change of a service has taken effect.
 *
 * The health of a backend is taken from the report of the node that forwards to it, the owner of the VIP. */

#include "api/service/service_rows.h"

#include <stdio.h>

#include "api/api.h"
#include "api/request/attribute.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/row_cause.h"
#include "api/service/service.h"
#include "api/service/service_gateway.h"
#include "api/service/service_report.h"
#include "base/buffer.h"
#include "table/attribute/type.h"
#include "table/role_bar.h"
#include "table/service/service_pool.h"
#include "table/service/service_ports.h"
#include "table/service/service_host.h"
#include "table/service/service_text.h"
#include "wire/value.h"

/*
 * A "wait" request for a changed service waits for the first health checks only if their timeout is at most
 * this long.
 */
#define AWAITED_CHECK_TIMEOUT_MAX_MS 5000u

uint64_t api_get_service_owners(const struct table *table, const struct service *service)
{
    uint64_t owners = 0;

    FOR_FIRST(vip, service->vips, service->n_vips) {
        int8_t owner = table->vips[*vip].owner;

        if (owner != SLOT_NONE) {
            owners |= 1ull << owner;
        }
    }
    return owners;
}

int api_get_primary_service_node(const struct api_call *call, const struct service *service)
{
    FOR_FIRST(vip, service->vips, service->n_vips) {
        if (call->table->vips[*vip].owner != SLOT_NONE) {
            return call->table->vips[*vip].owner;
        }
    }
    return table_node_by_name(call->table, call->daemon->node);
}

const struct api_service_report *api_get_primary_service_report(const struct api_call *call, int slot)
{
    return api_get_service_report(call, api_get_primary_service_node(call, &call->table->services[slot]),
                                  slot);
}

bool api_is_service_busy(const struct api_call *call, int slot)
{
    constexpr int64_t CLIENTS_RETURN_MS = 15000;
    const struct api_service_report *report = api_get_primary_service_report(call, slot);
    const struct last_apply *last = &call->table->last_apply;

    if (report != nullptr && report->is_busy) {
        return true;
    }
    return last->state == UNDO_DONE && bitset_test(last->watched.busy, slot) &&
           call->view->wall_ms < call->table->revised_ms + CLIENTS_RETURN_MS;
}

static const char *backend_health_to_string(enum api_backend_health verdict)
{
    switch (verdict) {
    case API_BACKEND_PASSES:
        return "up";
    case API_BACKEND_FAILS:
        return "down";
    case API_BACKEND_UNCHECKED:
        break;
    }
    return "unknown";
}

/*
 * Adds to `row` a map like {b: "down"}. It lists the nodes whose health check of the backend `at` has a
 * different result from that of the service's primary node (see service_rows.h).
 */
static void put_nodes_with_other_check_result(const struct api_call *call, struct value *row, int slot,
                                              const struct endpoint *at, int primary_node,
                                              enum api_backend_health verdict)
{
    struct value *others = NULL;

    for (int node = 0; node < NODES_MAX; node++) {
        if (node == primary_node) {
            continue;
        }

        const struct api_service_report *report = api_get_service_report(call, node, slot);
        if (report == NULL || report->changed < call->table->services[slot].changed) {
            continue;
        }

        const struct api_backend_report *other = api_find_backend_report(report, at);
        if (other != NULL && other->verdict != API_BACKEND_UNCHECKED && other->verdict != verdict) {
            if (others == NULL) {
                others = value_map(call->arena);
            }
            value_put_string(call->arena, others, call->table->nodes[node].name,
                             backend_health_to_string(other->verdict));
        }
    }
    value_fill(call->arena, row, "elsewhere %p?", others);
}

struct api_backend_counters api_sum_backend_load(const struct api_call *call, int slot, int backend_index)
{
    const struct service *service = &call->table->services[slot];
    struct api_backend_counters load = {0, 0, 0};

    FOR_BITS(node, api_get_service_owners(call->table, service)) {
        const struct api_backend_report *report = api_find_backend_report(
            api_get_service_report(call, node, slot), &service->backends[backend_index].at);

        if (report != NULL) {
            load.open += report->open;
            load.rate += report->rate;
            load.unanswered += report->unanswered;
        }
    }
    return load;
}

/* Returns rows for the backends that were removed from the service but still have connections, or NULL if
 * there are none. */
static struct value *list_removed_backends_with_connections(const struct api_call *call, int slot)
{
    const struct service *service = &call->table->services[slot];
    struct value *rows = NULL;

    for (int i = service->n_backends; i < service_count_backends_including_removed(service); i++) {
        uint64_t open = api_sum_backend_load(call, slot, i).open;

        if (open > 0) {
            if (rows == NULL) {
                rows = value_array(call->arena);
            }
            value_push(call->arena, rows,
                       value_row(call->arena, "address %s, port %u, connections %ju",
                                 ADDR_TEXT(&service->backends[i].at.addr),
                                 service_get_backend_port(service, &service->backends[i]), open));
        }
    }
    return rows;
}

const char *api_describe_unanswered_connections(const struct api_call *call, int slot, int backend_index)
{
    const struct service *service = &call->table->services[slot];
    const struct backend *backend = &service->backends[backend_index];
    const struct api_backend_report *report =
        api_find_backend_report(api_get_primary_service_report(call, slot), &backend->at);
    uint64_t n_unanswered = api_sum_backend_load(call, slot, backend_index).unanswered;

    const char *route_advice = api_advise_on_missing_route(call, slot, backend_index);
    if (route_advice != NULL) {
        return api_format(call, "its replies do not come back through the VIP's owner; %s", route_advice);
    }
    if (report != NULL && report->is_hung) {
        return "it takes requests but replies to none, while another backend does; its server may hang";
    }
    if (n_unanswered == 0 || report == NULL || report->verdict != API_BACKEND_PASSES) {
        return NULL;
    }

    /* Health checks come from the node's own address. The packets of clients have another source address,
     * which the backend may reject or have no route to. */
    const char *source = "the clients' addresses";
    char vip_string[ADDR_TEXT_MAX];
    if (service->mode == SERVICE_NAT && table_node_by_addr(call->table, &backend->at.addr) == SLOT_NONE) {
        FOR_FIRST(vip, service->vips, service->n_vips) {
            const struct addr *addr = &call->table->vips[*vip].address.addr;

            if (addr->family == backend->at.addr.family) {
                source = addr_format(addr, vip_string);
            }
        }
    }
    return api_format(call,
                      "it has not answered %ju connection%s; check that it accepts %s and has a route back",
                      n_unanswered, plural(n_unanswered), source);
}

enum api_backend_health api_get_backend_health(const struct api_call *call, int slot, int backend_index)
{
    const struct service *service = &call->table->services[slot];
    const struct backend *backend = &service->backends[backend_index];
    const struct api_backend_report *report =
        api_find_backend_report(api_get_primary_service_report(call, slot), &backend->at);

    if (report == NULL) {
        return API_BACKEND_UNCHECKED;
    }

    if (report->verdict == API_BACKEND_PASSES && api_is_backend_node_unready(call, slot, backend)) {
        return API_BACKEND_UNCHECKED;
    }

    return report->verdict;
}

/* Returns a message that explains the state of a backend, or NULL if nothing is wrong. `report` is the
 * primary node's report on the backend, or NULL. `verdict` is the result of api_get_backend_health().
 * If there is a message, `*ret_cause` receives its cause. */
static const char *explain_backend_state(const struct api_call *call, int slot, int backend_index,
                                         const struct api_backend_report *report,
                                         enum api_backend_health verdict, enum backend_cause *ret_cause)
{
    const struct service *service = &call->table->services[slot];
    const struct backend *backend = &service->backends[backend_index];

    if (report != NULL && report->verdict != API_BACKEND_PASSES && report->why[0] != '\0') {
        *ret_cause =
            report->verdict == API_BACKEND_FAILS ? BACKEND_CAUSE_CHECK_FAILS : BACKEND_CAUSE_AWAITING_CHECK;
        return report->why;
    }
    if (backend->draining) {
        *ret_cause = BACKEND_CAUSE_DRAINED;
        return api_format(call, "it is drained; to use it again: vipctl service undrain %s %s", service->name,
                          SERVICE_ENDPOINT_TEXT(&backend->at));
    }
    if (backend->is_barred) {
        *ret_cause = BACKEND_CAUSE_ROLE_BARRED;
        return "it is barred, because it may be a stale primary";
    }
    if (backend->is_resting && !service->check.role) {
        *ret_cause = BACKEND_CAUSE_DRAINED;
        return "its node is under maintenance, so it is used only if no other backend is healthy";
    }
    if (report == NULL) {
        *ret_cause = BACKEND_CAUSE_NO_REPORT;
        return "the VIP's owner has not reported on it yet";
    }
    if (report->verdict != verdict) {
        *ret_cause = BACKEND_CAUSE_NODE_NOT_READY;
        return "its node has not set up the service yet";
    }
    if (verdict == API_BACKEND_UNCHECKED) {
        *ret_cause = BACKEND_CAUSE_NOT_CHECKED;
        return "it has not been checked yet";
    }
    if (report->failing) {
        *ret_cause = BACKEND_CAUSE_LAST_CHECK_FAILED;
        return api_format(call, "its last check failed: %s", report->why);
    }
    const char *unanswered = api_describe_unanswered_connections(call, slot, backend_index);
    if (unanswered != NULL) {
        *ret_cause = BACKEND_CAUSE_UNANSWERED;
    }
    return unanswered;
}

bool api_is_standby_backend(const struct api_call *call, int slot, int backend_index)
{
    const struct service *service = &call->table->services[slot];

    if (!service->check.role) {
        return false;
    }
    struct service_health health =
        api_get_service_health(service, api_get_primary_service_report(call, slot));
    return has_bit(service_find_standby_backends(service, &health), backend_index);
}

static struct value *make_backend_row(const struct api_call *call, int slot, int backend_index)
{
    const struct service *service = &call->table->services[slot];
    const struct backend *backend = &service->backends[backend_index];
    int primary_node = api_get_primary_service_node(call, service);
    const struct api_backend_report *report =
        api_find_backend_report(api_get_service_report(call, primary_node, slot), &backend->at);
    enum api_backend_health verdict = api_get_backend_health(call, slot, backend_index);
    struct api_backend_counters load = api_sum_backend_load(call, slot, backend_index);
    const char *state = backend_health_to_string(verdict);

    if (backend->draining) {
        state = "draining";
    } else if (api_is_standby_backend(call, slot, backend_index)) {
        state = "standby";
    } else if (backend->is_barred) {
        state = backend_health_to_string(API_BACKEND_FAILS);
    }
    struct value *row = value_row(call->arena, "address %s, port %u, weight %u, backup %d?, state %s",
                                  ADDR_TEXT(&backend->at.addr), service_get_backend_port(service, backend),
                                  backend->weight, backend->backup, state);
    value_fill(call->arena, row, "primary %d?, barred %d?", backend->owns_role, backend->is_barred);
    if (backend->node != 0) {
        value_put_string(call->arena, row, "node", call->table->nodes[backend->node - 1].name);
    }
    if (report != NULL && !backend->draining && verdict != API_BACKEND_UNCHECKED && report->since_ms > 0) {
        value_fill(call->arena, row, "since_ms %jd", report->since_ms);
    }
    value_fill(call->arena, row, "connections %ju, new_per_second %ju, unanswered %ju?", load.open, load.rate,
               load.unanswered);
    enum backend_cause cause = BACKEND_CAUSE_NONE;
    const char *why = explain_backend_state(call, slot, backend_index, report, verdict, &cause);
    if (why != NULL && verdict == API_BACKEND_FAILS && service->keep && load.open > 0) {
        why = api_format(call, "%s; its connections are kept (--on-fail keep)", why);
    }
    value_fill(call->arena, row, "why %s, cause %s", why, api_backend_cause_to_string(cause));
    put_nodes_with_other_check_result(call, row, slot, &backend->at, primary_node, verdict);
    if (service_only_pings(service, &backend->at)) {
        value_put_bool(call->arena, row, "ping_only", true);
    }
    return row;
}

static struct value *make_health_check_settings_row(const struct api_call *call,
                                                    const struct service *service)
{
    const struct check_spec *check = &service->check;
    struct value *row = value_row(call->arena, "kind %s, target %s?, port %u?", check_kind_text(check->kind),
                                  check->target, check->port);

    FOR_CHECK_OPTIONS(option) {
        /* Durations and counts are always shown, and other options only if they are set. */
        if (option->standard != 0 || !attribute_is_omitted(option, check)) {
            api_put_attribute(call, row, option, check);
        }
    }
    return row;
}

/* Returns the names of the service's VIPs that have no owner, or NULL if all have one. */
static struct value *list_unowned_service_vips(const struct api_call *call, const struct service *service)
{
    struct value *unheld = NULL;

    for (int i = 0; i < service->n_vips; i++) {
        const struct vip *vip = &call->table->vips[service->vips[i]];

        if (vip->owner == SLOT_NONE) {
            if (unheld == NULL) {
                unheld = value_array(call->arena);
            }
            value_say(call->arena, unheld, "%s", vip->name);
        }
    }
    return unheld;
}

static const char *protocol_to_string(enum service_protocol protocol)
{
    switch (protocol) {
    case SERVICE_UDP:
        return "udp";
    case SERVICE_TCP:
        break;
    }
    return "tcp";
}

/* Appends a service's ports to `numbers`. If there are many, its ranges go to `ranges` as strings instead. */
static void list_ports(const struct api_call *call, const struct service *service, struct value *numbers,
                       struct value *ranges)
{
    char text[PORT_RANGE_TEXT_SIZE];

    FOR_FIRST(range, service->ports, service->n_ports) {
        if (range->first != range->last && !service_has_few_ports(service)) {
            value_say(call->arena, ranges, "%s", service_format_port_range(range, text));
            continue;
        }
        for (unsigned port = range->first; port <= range->last; port++) {
            value_push(call->arena, numbers, value_uint(call->arena, port));
        }
    }
}

struct value *api_make_service_row(const struct api_call *call, int slot)
{
    const struct service *service = &call->table->services[slot];
    struct service_health health =
        api_get_service_health(service, api_get_primary_service_report(call, slot));
    struct value *vips = value_array(call->arena);
    struct value *ports = value_array(call->arena);
    struct value *port_ranges = value_array(call->arena);
    struct value *backends = value_array(call->arena);
    bool all_failed = false;

    FOR_FIRST(vip, service->vips, service->n_vips) {
        value_say(call->arena, vips, "%s", call->table->vips[*vip].name);
    }
    list_ports(call, service, ports, port_ranges);
    for (int i = 0; i < service->n_backends; i++) {
        value_push(call->arena, backends, make_backend_row(call, slot, i));
    }
    struct value *row =
        value_row(call->arena, "name %s, vips %p, ports %p, protocol %s, mode %s, backends %p", service->name,
                  vips, ports, protocol_to_string(service->protocol),
                  SERVICE_ATTRIBUTES[SERVICE_MODE].words[service->mode], backends);
    if (!service_has_few_ports(service)) {
        value_fill(call->arena, row, "port_ranges %p", port_ranges);
    }
    (void)service_select_backends_for_new_flows(service, &health,
                                                &all_failed); /* Only `all_failed` is needed here. */
    value_fill(call->arena, row, "all_failed %d, node %s, sticky %s, on_fail %s, on_all_failed %s",
               all_failed, api_get_node_name(call->table, api_get_primary_service_node(call, service)),
               SERVICE_ATTRIBUTES[SERVICE_STICKY].words[service->sticky],
               SERVICE_ATTRIBUTES[SERVICE_ON_FAIL].words[service->keep],
               SERVICE_ATTRIBUTES[SERVICE_ALL_FAILED].words[service->refuse]);
    if (service->check.role) {
        int n_ipv4 = __builtin_popcount(service_find_backends_passing_role_check(service, &health, 4));
        int n_ipv6 = __builtin_popcount(service_find_backends_passing_role_check(service, &health, 6));
        uint32_t busy = role_bar_find_busy_backends(service, &health);

        value_fill(call->arena, row, "role_holders %u, primary_unknown %d?", MAX(n_ipv4, n_ipv6), busy != 0);
    }
    if (service->managed_by[0] != '\0') {
        api_put_attribute(call, row, &SERVICE_ATTRIBUTES[SERVICE_MANAGED_BY], service);
    }
    if (service->n_allow > 0) {
        struct value *allow = value_array(call->arena);
        for (int i = 0; i < service->n_allow; i++) {
            value_say(call->arena, allow, "%s", PREFIX_TEXT(&service->allow[i]));
        }
        value_fill(call->arena, row, "allow %p", allow);
    }
    return value_fill(call->arena, row, "check %p, unheld %p?, leaving %p?",
                      make_health_check_settings_row(call, service), list_unowned_service_vips(call, service),
                      list_removed_backends_with_connections(call, slot));
}

/* Returns the open connections of a drained backend, summed over the owners of the service's VIPs. Returns -1
 * if an owner has not counted them since the change at log index `index`, which may concern only other
 * services. */
static int64_t count_drained_backend_connections(const struct api_call *call, int slot, int backend,
                                                 uint64_t index)
{
    const struct service *service = &call->table->services[slot];
    int64_t open = 0;

    FOR_BITS(node, api_get_service_owners(call->table, service)) {
        const struct api_service_report *report = api_get_service_report(call, node, slot);
        const struct api_backend_report *backend_report =
            api_find_backend_report(report, &service->backends[backend].at);

        if (report == NULL || backend_report == NULL || report->changed < MIN(index, service->changed)) {
            return -1;
        }
        open += backend_report->open;
    }
    return open;
}

/*
 * Returns whether "service.undrain" has taken effect for a backend: it passes its health check according to
 * `report`, which is from one owner of the service's VIPs. Also returns true if the backend has been drained
 * again. If the result is false, `why` has the reason.
 */
static bool is_undrain_in_effect(const struct service *service, int backend,
                                 const struct api_service_report *report, char *why, size_t size)
{
    const struct api_backend_report *backend_report =
        api_find_backend_report(report, &service->backends[backend].at);
    const char *output = backend_report != NULL ? backend_report->why : "";

    snprintf(why, size, "%s does not pass its check%s%.100s",
             SERVICE_ENDPOINT_TEXT(&service->backends[backend].at), output[0] != '\0' ? ": " : " yet",
             output);
    return service->backends[backend].draining ||
           (backend_report != NULL && backend_report->verdict == API_BACKEND_PASSES);
}

/*
 * Returns whether the node that sent `report` has run a health check on every backend with the service's
 * current settings. If not, `why` has the reason. A client waits for this after a change, so that it can
 * warn of failing backends.
 */
static bool are_all_backends_checked(const struct service *service, const struct api_service_report *report,
                                     char *why, size_t size)
{
    if (service->check.timeout_ms > AWAITED_CHECK_TIMEOUT_MAX_MS) {
        return true;
    }
    FOR_FIRST(backend, service->backends, service->n_backends) {
        const struct api_backend_report *result = api_find_backend_report(report, &backend->at);
        bool has_result = result != NULL && result->why[0] != '\0' &&
                          (result->verdict != API_BACKEND_UNCHECKED || result->failing);

        if (report->checked < service->changed || !has_result) {
            snprintf(why, size, "backend %s has not been checked yet", SERVICE_ENDPOINT_TEXT(&backend->at));
            return false;
        }
    }
    return true;
}

/* Returns whether a backend that was drained at log index `index` has no connections left, or is no longer
 * drained. If not, `why` has the reason. */
static bool is_backend_drain_finished(const struct api_call *call, int slot, int backend, uint64_t index,
                                      char *why, size_t size)
{
    const struct service *service = &call->table->services[slot];
    int64_t left = 0;

    if (service->backends[backend].draining) {
        left = count_drained_backend_connections(call, slot, backend, index);
    }
    if (left < 0) {
        snprintf(why, size, "the owner has not reported yet how many connections remain");
    } else if (service->protocol == SERVICE_UDP) {
        snprintf(why, size, "%jd UDP client%s remain%s until idle for two minutes", left,
                 plural((uint64_t)left), left == 1 ? "s" : "");
    } else {
        snprintf(why, size, "%jd connection%s remain%s", left, plural((uint64_t)left), left == 1 ? "s" : "");
    }
    return left == 0;
}

/* Returns a node that runs a healthy backend and is still setting up the service, or SLOT_NONE. */
static int find_pending_backend_node(const struct api_call *call, int slot)
{
    const struct service *service = &call->table->services[slot];

    FOR_FIRST(backend, service->backends, service->n_backends) {
        bool is_unready = api_is_backend_node_unready(call, slot, backend) ||
                          api_is_backend_only_node_unready(call, slot, backend);
        if (backend->draining || !is_unready) {
            continue;
        }
        const struct api_backend_report *report =
            api_find_backend_report(api_get_primary_service_report(call, slot), &backend->at);
        if (report == NULL || report->verdict != API_BACKEND_PASSES) {
            continue;
        }
        int node = table_node_by_addr(call->table, &backend->at.addr);
        report = api_find_backend_report(api_get_service_report(call, node, slot), &backend->at);
        if (api_get_node_state(call->view, node) == NODE_STATE_UP && (report == NULL || !report->failing)) {
            return node;
        }
    }
    return SLOT_NONE;
}

/* Returns an owner or a backend's node that has yet to set up the service, or SLOT_NONE. */
static int find_pending_node(const struct api_call *call, int slot)
{
    const struct service *service = &call->table->services[slot];

    FOR_BITS(node, api_get_service_owners(call->table, service)) {
        const struct api_service_report *report = api_get_service_report(call, node, slot);

        if (report == NULL || report->changed < service->changed) {
            return node;
        }
    }
    return find_pending_backend_node(call, slot);
}

static bool is_service_set_up(const struct api_call *call, int slot, char *why, size_t size)
{
    int node = find_pending_node(call, slot);

    if (node != SLOT_NONE) {
        snprintf(why, size, "node %.63s has not set up the service %.63s yet", call->table->nodes[node].name,
                 call->table->services[slot].name);
        return false;
    }
    /* An owner reports no backend as healthy before its eBPF programs are attached. */
    const struct service *service = &call->table->services[slot];
    FOR_BITS(owner, api_get_service_owners(call->table, service)) {
        const struct api_service_report *report = api_get_service_report(call, owner, slot);

        if (report != NULL && !are_all_backends_checked(service, report, why, size)) {
            return false;
        }
    }
    return true;
}

bool api_are_changed_services_set_up(const struct api_view *view, uint64_t index, char *why, size_t size)
{
    const struct api_call call = API_INTERNAL_CALL(view, NULL);

    for (int slot = 0; slot < view->table->services_end; slot++) {
        const struct service *service = &view->table->services[slot];

        if (service->name[0] != '\0' && service->changed >= index &&
            !is_service_set_up(&call, slot, why, size)) {
            return false;
        }
    }
    return true;
}

/* `backend` is negative if the change concerns the whole service. */
static bool is_change_in_effect(const struct api_view *view, const struct value *args, int slot, int backend,
                                char *why, size_t size)
{
    const struct api_call call = API_INTERNAL_CALL(view, NULL);
    const char *until = value_get_string(args, "until", "");
    const struct service *service = &view->table->services[slot];

    if (backend >= 0 && streq(until, "service.drain")) {
        return is_backend_drain_finished(&call, slot, backend, value_get_uint(args, "index", 0), why, size);
    }
    FOR_BITS(node, api_get_service_owners(view->table, service)) {
        const struct api_service_report *report = api_get_service_report(&call, node, slot);

        if (report == NULL || (report->changed < service->changed && !streq(until, "service.check"))) {
            snprintf(why, size, "node %.63s has not set up the service yet", view->table->nodes[node].name);
            return false;
        }
        if (backend >= 0 && !is_undrain_in_effect(service, backend, report, why, size)) {
            return false;
        }

        if (backend < 0 && !are_all_backends_checked(service, report, why, size)) {
            return false;
        }
    }
    if (api_get_service_owners(view->table, service) == 0) {
        snprintf(why, size, "no node holds the VIP %.63s", view->table->vips[service->vips[0]].name);
        return false;
    }
    return backend >= 0 || streq(until, "service.check") || is_service_set_up(&call, slot, why, size);
}

static bool is_change_of_host_in_effect(const struct api_view *view, const struct value *args,
                                        const struct backend_host *host, char *why, size_t size)
{
    char reason[API_EXPLANATION_SIZE];

    for (int slot = 0; slot < view->table->services_end; slot++) {
        const struct service *service = &view->table->services[slot];

        FOR_BITS(backend, service_find_backends_of_host(view->table, service, host)) {
            if (!is_change_in_effect(view, args, slot, backend, reason, sizeof reason)) {
                text_format(why, size, "service %s: %s", service->name, reason);
                return false;
            }
        }
    }
    return true;
}

bool api_is_service_change_in_effect(const struct api_view *view, const struct value *args, char *why,
                                     size_t size)
{
    const char *name = value_get_string(args, "service", "");
    const char *named_backend = value_get_string(args, "backend", "");
    int slot = table_service_by_name(view->table, name);
    int backend = SLOT_NONE;
    struct backend_host host;
    struct endpoint at;

    if (streq(name, SERVICE_NAME_ALL) && service_parse_host(view->table, named_backend, &host)) {
        return is_change_of_host_in_effect(view, args, &host, why, size);
    }
    if (slot == SLOT_NONE) {
        return true;
    }
    if (service_parse_backend(view->table, named_backend, &at)) {
        backend = service_find_backend(&view->table->services[slot], &at);
    }
    return is_change_in_effect(view, args, slot, backend, why, size);
}
