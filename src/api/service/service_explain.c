/* Which backend a client of a service gets, and why. */

#include "api/service/service_explain.h"

#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "api/service/service.h"
#include "api/service/service_rows.h"
#include "placement/slots.h"
#include "table/service_pool.h"
#include "table/service_text.h"
#include "wire/value.h"

static const char *because(const struct service *service, const struct service_health *health, uint32_t used, int i)
{
    uint32_t bit = 1u << i;

    return service->backends[i].draining    ? "it is drained"
           : (health->failing & bit) != 0   ? (used & bit) != 0 ? "it fails its check, as all do: all are used" : "it fails its check"
           : (used & bit) == 0              ? "it waits for the first check that passes"
           : (health->passing & bit) != 0   ? "it passes its check"
                                            : "it has not been checked yet";
}

static bool is_allowed(const struct service *service, const struct addr *client)
{
    bool allowed = service->n_allow == 0;

    for (int i = 0; i < service->n_allow && !allowed; i++) {
        allowed = prefix_contains(&service->allow[i], client);
    }
    return allowed;
}

/* Whether somebody serves the VIPs of that address family. */
static bool is_held(const struct table *table, const struct service *service, unsigned family, bool *ret_any)
{
    bool held = false;

    *ret_any = false;
    for (int i = 0; i < service->n_vips; i++) {
        const struct vip *vip = &table->vips[service->vips[i]];

        *ret_any |= vip->address.addr.family == family;
        held |= vip->address.addr.family == family && vip->owner != SLOT_NONE;
    }
    return held;
}

/* Why the client gets no answer; NULL: it gets one. */
static const char *why_none(const struct table *table, const struct service *service, const struct addr *client, bool allowed, unsigned n_used)
{
    bool any, held = is_held(table, service, client->family, &any);

    return !any                                     ? client->family == 6 ? "the service has no IPv6 VIP" : "the service has no IPv4 VIP"
           : !held                                  ? "no node holds its VIP"
           : !allowed                               ? "the service does not allow this client"
           : n_used == 0                            ? "every backend is drained"
                                                    : NULL;
}

/* That on the VIP's link, by which processes of the node reach the service; else that by which the others know it. */
static struct addr own_address(const struct node *node, const struct addr *vip)
{
    FOR_FIRST(link, node->links, node->n_links) {
        FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
            if (prefix_contains(prefix, vip)) {
                return prefix->addr;
            }
        }
    }
    return node->at.addr;
}

/* A process of the owner, which comes from the owner's own address. */
static void name_owner(const struct table *table, const struct service *service, struct addr *client)
{
    static const uint8_t LOOPBACK6[16] = { [15] = 1 };
    uint64_t owners = api_get_service_owners(table, service);
    bool loopback = client->family == 4 ? client->bytes[0] == 127 : memcmp(client->bytes, LOOPBACK6, sizeof LOOPBACK6) == 0;

    for (int i = 0; i < service->n_vips && loopback && owners != 0; i++) {
        const struct addr *vip = &table->vips[service->vips[i]].address.addr;
        struct addr own = own_address(&table->nodes[__builtin_ctzll(owners)], vip);

        if (vip->family == client->family && own.family == client->family) {
            *client = own;
            return;
        }
    }
}

/* The client that is asked for; without an address: any, of a VIP's family. False after the refusal. */
static bool read_client(const struct api_call *call, const struct service *service, struct endpoint *ret)
{
    const char *text = api_get_string_arg(call, "client");

    *ret = (struct endpoint){ .addr = { .family = call->table->vips[service->vips[0]].address.addr.family } };
    if (text != NULL && !service_endpoint(text, ret)) {
        api_reject(call, CONTROL_USAGE, "vipctl explain service web --client 192.0.2.7:50000",
                   "\"%.80s\" is no client: expected ADDRESS or ADDRESS:PORT", text);
        return false;
    }
    return true;
}

/* {service, client, allowed, backend, why, any, slot, node, backends: [{address, port, used, because}]}: the backend of a client that connects
 * now; `why` there is none, or `any` of those that are used. */
struct value *api_explain_service(const struct api_call *call, const char *name)
{
    const struct table *table = call->table;
    const char *text = api_get_string_arg(call, "client");
    int slot = api_resolve_service(call, name), of[BACKENDS_MAX];
    struct slots_backend backends[BACKENDS_MAX];
    struct endpoint client;
    char endpoint[ENDPOINT_TEXT_MAX];
    unsigned n = 0;

    if (slot == SLOT_NONE) {
        return NULL;
    }
    const struct service *service = &table->services[slot];
    if (!read_client(call, service, &client)) {
        return NULL;
    }
    name_owner(table, service, &client.addr);
    struct service_health health = api_service_health(service, api_get_primary_service_report(call, slot));
    uint32_t used = service_used(service, &health, NULL);
    bool allowed = text == NULL || is_allowed(service, &client.addr);
    const struct service *chooser = service_chooser(table, service);
    struct value *rows = value_array(call->arena);
    for (int i = 0; i < service->n_backends; i++) {
        const struct backend *backend = &service->backends[i];

        if (backend->at.addr.family != client.addr.family && text != NULL) {
            continue;
        }
        if (has_bit(used, i)) {
            backends[n] = (struct slots_backend){ .at = backend->at, .weight = backend->weight, .place = service_place(chooser, backend) };
            of[n++] = i;
        }
        const char *unanswered = api_describe_unanswered_connections(call, slot, i);
        value_push(call->arena, rows,
                   value_row(call->arena, "address %s, port %u, used %d, because %s", ADDR_TEXT(&backend->at.addr),
                             service_port_of(service, backend), has_bit(used, i),
                             unanswered != NULL ? unanswered : because(service, &health, used, i)));
    }
    const char *why = why_none(table, service, &client.addr, allowed, n);
    bool open = text == NULL || (!service->sticky && client.port == 0); /* what the choice depends on */
    bool any = why == NULL && open && n > 1;
    struct value *result = value_row(call->arena, "service %s, client %s, node %s, allowed %d, any %d, backends %p, why %s", service->name, text,
                                     api_get_node_name(table, api_get_primary_service_node(call, service)), allowed, any, rows, why);
    if (why == NULL && !any) {
        unsigned at = open ? 0 : slot_of(&client.addr, service->sticky ? 0 : client.port, chooser->seed);
        const struct backend *chosen = &service->backends[of[slots_find(backends, n, at)]];
        const struct endpoint to = { .addr = chosen->at.addr, .port = service_port_of(service, chosen) };
        value_fill(call->arena, result, "backend %s, slot %u", endpoint_format(&to, endpoint), at);
    } else {
        value_put_string(call->arena, result, "backend", NULL);
    }
    return result;
}
