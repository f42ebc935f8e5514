/* Services: as lists and alone. What a backend is like is the word of the node that forwards to it, the owner
 * of the VIP. */

#include "api/service/service_rows.h"

#include "api/api.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/service/service.h"
#include "api/service/service_report.h"
#include "base/buffer.h"
#include "table/service_pool.h"
#include "table/service_text.h"
#include "wire/value.h"

/* ------------------------------------------------------------------------------------------------------------ nodes */

/* The nodes that own its VIPs. */
uint64_t api_get_service_owners(const struct table *table, const struct service *service)
{
    uint64_t owners = 0;

    FOR_FIRST(vip, service->vips, service->n_vips) {
        int8_t owner = table->vips[*vip].owner;

        owners |= owner == SLOT_NONE ? 0 : 1ull << owner;
    }
    return owners;
}

/* The node whose word counts: the owner of its first VIP that has one; else this node. */
int api_get_primary_service_node(const struct api_call *call, const struct service *service)
{
    FOR_FIRST(vip, service->vips, service->n_vips) {
        if (call->table->vips[*vip].owner != SLOT_NONE) {
            return call->table->vips[*vip].owner;
        }
    }
    return table_node_by_name(call->table, call->daemon->node);
}

const struct api_service *api_get_primary_service_report(const struct api_call *call, int slot)
{
    return api_get_service_report(call, api_get_primary_service_node(call, &call->table->services[slot]), slot);
}

/* ------------------------------------------------------------------------------------------------------------- rows */

static const char *verdict_text(enum api_verdict verdict)
{
    return verdict == API_VERDICT_PASSES ? "up" : verdict == API_VERDICT_FAILS ? "down" : "unknown";
}

/* Nodes that check the backend, too, and find otherwise: {b: "down"}. */
static void put_others(const struct api_call *call, struct value *row, int slot, const struct endpoint *at, int judge,
                       enum api_verdict verdict)
{
    struct value *others = NULL;

    for (int node = 0; node < NODES_MAX; node++) {
        const struct api_service *said = node == judge ? NULL : api_get_service_report(call, node, slot);
        const struct api_backend *other =
            said != NULL && said->changed >= call->table->services[slot].changed ? api_backend_of(said, at) : NULL;

        if (other != NULL && other->verdict != API_VERDICT_UNKNOWN && other->verdict != verdict) {
            others = others != NULL ? others : value_map(call->arena);
            value_put_string(call->arena, others, call->table->nodes[node].name, verdict_text(other->verdict));
        }
    }
    value_fill(call->arena, row, "elsewhere %p?", others);
}

struct api_backend_counters api_sum_backend_load(const struct api_call *call, int slot, int i)
{
    const struct service *service = &call->table->services[slot];
    struct api_backend_counters load = { 0, 0, 0 };

    FOR_BITS(node, api_get_service_owners(call->table, service)) {
        const struct api_backend *at = api_backend_of(api_get_service_report(call, node, slot), &service->backends[i].at);

        load.open += at != NULL ? at->open : 0;
        load.rate += at != NULL ? at->rate : 0;
        load.unanswered += at != NULL ? at->unanswered : 0;
    }
    return load;
}

/* Those that were taken out of the service and still have connections; NULL: there are none. */
static struct value *leaving_of(const struct api_call *call, int slot)
{
    const struct service *service = &call->table->services[slot];
    struct value *rows = NULL;

    for (int i = service->n_backends; i < service_n_known(service); i++) {
        uint64_t open = api_sum_backend_load(call, slot, i).open;

        if (open > 0) {
            rows = rows != NULL ? rows : value_array(call->arena);
            value_push(call->arena, rows,
                       value_row(call->arena, "address %s, port %u, connections %ju", ADDR_TEXT(&service->backends[i].at.addr),
                                 service_port_of(service, &service->backends[i]), open));
        }
    }
    return rows;
}

/* Checks come from a node's own address, and clients' packets do not. */
const char *api_describe_unanswered_connections(const struct api_call *call, int slot, int i)
{
    const struct service *service = &call->table->services[slot];
    const struct backend *backend = &service->backends[i];
    const struct api_backend *said = api_backend_of(api_get_primary_service_report(call, slot), &backend->at);
    uint64_t n = api_sum_backend_load(call, slot, i).unanswered;
    const char *client = "the clients' addresses", *s = plural(n);
    char text[ADDR_TEXT_MAX];

    if (n == 0 || said == NULL || said->verdict != API_VERDICT_PASSES) {
        return NULL;
    }
    for (int k = 0; k < service->n_vips && service->mode == SERVICE_NAT && table_node_by_addr(call->table, &backend->at.addr) == SLOT_NONE;
         k++) {
        const struct addr *vip = &call->table->vips[service->vips[k]].address.addr;

        client = vip->family == backend->at.addr.family ? addr_format(vip, text) : client;
    }
    return api_format(call, "it has not answered %ju connection%s: does it accept %s, and have a route back?", n, s, client);
}

enum api_verdict api_get_backend_health(const struct api_call *call, int slot, int i)
{
    const struct service *service = &call->table->services[slot];
    const struct backend *backend = &service->backends[i];
    const struct api_backend *said = api_backend_of(api_get_primary_service_report(call, slot), &backend->at);

    return said == NULL || (said->verdict == API_VERDICT_PASSES && api_is_backend_node_unready(call, slot, backend)) ? API_VERDICT_UNKNOWN : said->verdict;
}

static struct value *backend_row(const struct api_call *call, int slot, int i)
{
    const struct service *service = &call->table->services[slot];
    const struct backend *backend = &service->backends[i];
    int judge = api_get_primary_service_node(call, service);
    const struct api_backend *said = api_backend_of(api_get_service_report(call, judge, slot), &backend->at);
    enum api_verdict verdict = api_get_backend_health(call, slot, i);
    bool early = said != NULL && said->verdict != verdict;
    struct api_backend_counters load = api_sum_backend_load(call, slot, i);

    struct value *row = value_row(call->arena, "address %s, port %u, weight %u, state %s", ADDR_TEXT(&backend->at.addr),
                                  service_port_of(service, backend), backend->weight, backend->draining ? "draining" : verdict_text(verdict));
    if (said != NULL && !backend->draining && verdict != API_VERDICT_UNKNOWN && said->since_ms > 0) {
        value_fill(call->arena, row, "since_ms %jd", said->since_ms);
    }
    value_fill(call->arena, row, "connections %ju, new_per_second %ju, unanswered %ju?", load.open, load.rate, load.unanswered);
    const char *why = said != NULL && said->verdict != API_VERDICT_PASSES && said->why[0] != '\0' ? said->why
                      : backend->draining ? api_format(call, "it is drained: vipctl service undrain %s %s ends that", service->name, SERVICE_ENDPOINT_TEXT(&backend->at))
                      : early             ? "its node has not taken up the service yet"
                      : said == NULL      ? "its node has not said anything of it yet"
                      : verdict == API_VERDICT_UNKNOWN ? "it has not been checked yet"
                      : said->failing                  ? api_format(call, "its last check failed: %s", said->why)
                                                       : api_describe_unanswered_connections(call, slot, i);
    if (why != NULL && verdict == API_VERDICT_FAILS && service->keep && load.open > 0) {
        why = api_format(call, "%s; its connections wait for it (--on-fail keep)", why);
    }
    value_fill(call->arena, row, "why %s", why);
    put_others(call, row, slot, &backend->at, judge, verdict);
    return row;
}

static struct value *check_of(const struct api_call *call, const struct service *service)
{
    static const char *const kinds[SERVICE_CHECK_KINDS_N] = { "port", "tcp", "http", "exec" };
    const struct service_check *check = &service->check;

    return value_row(call->arena, "kind %s, target %s?, port %u?, every_ms %u, timeout_ms %u, fall %u, rise %u", kinds[check->kind], check->target,
                     check->port, check->every_ms, check->timeout_ms, check->fall, check->rise);
}

/* Its VIPs that no node holds: nobody serves it there. */
static struct value *unheld_of(const struct api_call *call, const struct service *service)
{
    struct value *unheld = NULL;

    for (int i = 0; i < service->n_vips; i++) {
        const struct vip *vip = &call->table->vips[service->vips[i]];

        if (vip->owner == SLOT_NONE) {
            unheld = unheld != NULL ? unheld : value_array(call->arena);
            value_say(call->arena, unheld, "%s", vip->name);
        }
    }
    return unheld;
}

struct value *api_make_service_row(const struct api_call *call, int slot)
{
    const struct service *service = &call->table->services[slot];
    struct service_health health = api_service_health(service, api_get_primary_service_report(call, slot));
    struct value *vips = value_array(call->arena), *ports = value_array(call->arena), *backends = value_array(call->arena);
    bool all_failed = false;

    FOR_FIRST(vip, service->vips, service->n_vips) {
        value_say(call->arena, vips, "%s", call->table->vips[*vip].name);
    }
    FOR_FIRST(port, service->ports, service->n_ports) {
        value_push(call->arena, ports, value_uint(call->arena, *port));
    }
    for (int i = 0; i < service->n_backends; i++) {
        value_push(call->arena, backends, backend_row(call, slot, i));
    }
    struct value *row =
        value_row(call->arena, "name %s, vips %p, ports %p, protocol %s, mode %s, backends %p", service->name, vips, ports,
                  service->protocol == SERVICE_UDP ? "udp" : "tcp", SERVICE_ATTRIBUTES[SERVICE_MODE].words[service->mode], backends);
    (void)service_used(service, &health, &all_failed);
    value_fill(call->arena, row, "all_failed %d, node %s, sticky %s, on_fail %s", all_failed,
               api_get_node_name(call->table, api_get_primary_service_node(call, service)), SERVICE_ATTRIBUTES[SERVICE_STICKY].words[service->sticky],
               SERVICE_ATTRIBUTES[SERVICE_ON_FAIL].words[service->keep]);
    if (service->n_allow > 0) {
        struct value *allow = value_array(call->arena);
        for (int i = 0; i < service->n_allow; i++) {
            value_say(call->arena, allow, "%s", PREFIX_TEXT(&service->allow[i]));
        }
        value_fill(call->arena, row, "allow %p", allow);
    }
    return value_fill(call->arena, row, "check %p, unheld %p?, leaving %p?", check_of(call, service), unheld_of(call, service), leaving_of(call, slot));
}

/* ------------------------------------------------------------------------------------------------------------- wait */

/* Connections of a backend that is being drained, through the owners; -1: one of them has not said how many since. */
static int64_t left_of(const struct api_call *call, int slot, int backend, uint64_t index)
{
    const struct service *service = &call->table->services[slot];
    int64_t open = 0;

    FOR_BITS(node, api_get_service_owners(call->table, service)) {
        const struct api_service *said = api_get_service_report(call, node, slot);
        const struct api_backend *at = api_backend_of(said, &service->backends[backend].at);

        if (said == NULL || at == NULL || said->changed < index) {
            return -1;
        }
        open += at->open;
    }
    return open;
}

/* Whether a backend that was drained gets new connections, as that node has it. */
static bool is_back(const struct service *service, int backend, const struct api_service *said, char *why, size_t size)
{
    const struct api_backend *at = api_backend_of(said, &service->backends[backend].at);
    const char *found = at != NULL ? at->why : "";

    snprintf(why, size, "%s does not pass its check%s%.100s", SERVICE_ENDPOINT_TEXT(&service->backends[backend].at), found[0] != '\0' ? ": " : " yet", found);
    return service->backends[backend].draining || (at != NULL && at->verdict == API_VERDICT_PASSES);
}

#define ASKED_MS 5000u /* a check that may take longer is not waited for */

/* Whether the node has checked each backend as the service wants it now, so that who waits for a change hears of what is wrong with them. */
static bool was_asked(const struct service *service, const struct api_service *said, char *why, size_t size)
{
    for (int i = 0; i < service->n_backends && service->check.timeout_ms <= ASKED_MS; i++) {
        const struct api_backend *at = api_backend_of(said, &service->backends[i].at);

        bool asked = at != NULL && at->why[0] != '\0' && (at->verdict != API_VERDICT_UNKNOWN || at->failing);
        if (said->checked != 0 && (said->checked < service->changed || !asked)) { /* 0: an earlier version does not say */
            snprintf(why, size, "backend %s has not been checked yet", SERVICE_ENDPOINT_TEXT(&service->backends[i].at));
            return false;
        }
    }
    return true;
}

bool api_is_service_change_in_effect(const struct api_view *view, const struct value *args, char *why, size_t size)
{
    const struct api_call call = API_INTERNAL_CALL(view, NULL);
    const char *until = value_get_string(args, "until", "");
    int slot = table_service_by_name(view->table, value_get_string(args, "service", "")), backend = SLOT_NONE;
    struct endpoint at;

    if (slot == SLOT_NONE) {
        return true;
    }
    const struct service *service = &view->table->services[slot];
    if (service_endpoint(value_get_string(args, "backend", ""), &at)) {
        backend = service_backend(service, &at);
    }
    if (backend >= 0 && streq(until, "service.drain")) {
        int64_t left = service->backends[backend].draining ? left_of(&call, slot, backend, value_get_uint(args, "index", 0)) : 0;

        if (left < 0) {
            snprintf(why, size, "the owner has not said yet how many connections remain");
        } else if (service->protocol == SERVICE_UDP) {
            snprintf(why, size, "%jd UDP client%s stay%s until a pause of two minutes", left, plural((uint64_t)left), left == 1 ? "s" : "");
        } else {
            snprintf(why, size, "%jd connection%s remain%s", left, plural((uint64_t)left), left == 1 ? "s" : "");
        }
        return left == 0;
    }
    FOR_BITS(node, api_get_service_owners(view->table, service)) {
        const struct api_service *said = api_get_service_report(&call, node, slot);

        if (said == NULL || (said->changed < service->changed && !streq(until, "service.check"))) {
            snprintf(why, size, "node %.63s has not taken up the service yet", view->table->nodes[node].name);
            return false;
        }
        if (backend >= 0 ? !is_back(service, backend, said, why, size) : !was_asked(service, said, why, size)) {
            return false;
        }
    }
    if (api_get_service_owners(view->table, service) == 0) {
        snprintf(why, size, "no node holds the VIP %.63s", view->table->vips[service->vips[0]].name);
        return false;
    }
    return true;
}
