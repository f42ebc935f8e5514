/* Explains to which backend a service forwards a given client, and why. */

#include "api/service/service_explain.h"

#include <string.h>

#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/stateless_holder.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "api/request/row_cause.h"
#include "api/service/service.h"
#include "api/service/service_rows.h"
#include "placement/slots.h"
#include "table/role_bar.h"
#include "table/service/service_pool.h"
#include "table/service/service_text.h"
#include "wire/value.h"

#define IPV4_LOOPBACK_NET 127

/* Returns why a backend does or does not get new connections. `used` is the bit set of the backends that get
 * them. */
static enum backend_cause classify_backend_use(const struct service *service,
                                               const struct service_health *health, uint32_t used, int index)
{
    if (service->backends[index].draining || (service->backends[index].is_resting && !has_bit(used, index))) {
        return BACKEND_CAUSE_DRAINED;
    }
    if (has_bit(used & role_bar_find_busy_backends(service, health), index)) {
        return BACKEND_CAUSE_LAST_CHECK_FAILED;
    }
    if (has_bit(health->failing, index)) {
        return has_bit(used, index) ? BACKEND_CAUSE_ALL_FAILED : BACKEND_CAUSE_CHECK_FAILS;
    }
    if (has_bit(role_bar_find_excluded_backends(service, health) & health->passing, index)) {
        return BACKEND_CAUSE_ROLE_BARRED;
    }
    if (!has_bit(used, index)) {
        return service->backends[index].backup ? BACKEND_CAUSE_BACKUP : BACKEND_CAUSE_AWAITING_CHECK;
    }
    return has_bit(health->passing, index) ? BACKEND_CAUSE_CHECK_PASSES : BACKEND_CAUSE_NOT_CHECKED;
}

static const char *describe_backend_cause(enum backend_cause cause)
{
    switch (cause) {
    case BACKEND_CAUSE_DRAINED:
        return "it is drained";
    case BACKEND_CAUSE_ALL_FAILED:
        return "it fails its check, but all backends do, so all are used";
    case BACKEND_CAUSE_CHECK_FAILS:
        return "it fails its check";
    case BACKEND_CAUSE_BACKUP:
        return "it is a backup, which is used only while all other backends fail";
    case BACKEND_CAUSE_AWAITING_CHECK:
        return "it is not used until its check passes";
    case BACKEND_CAUSE_CHECK_PASSES:
        return "it passes its check";
    case BACKEND_CAUSE_NOT_CHECKED:
        return "it has not been checked yet";
    case BACKEND_CAUSE_UNANSWERED:
        return "it leaves connections unanswered";
    case BACKEND_CAUSE_LAST_CHECK_FAILED:
        return "its last check failed";
    case BACKEND_CAUSE_NO_REPORT:
        return "the VIP's owner has not reported on it yet";
    case BACKEND_CAUSE_NODE_NOT_READY:
        return "its node has not set up the service yet";
    case BACKEND_CAUSE_ROLE_BARRED:
        return "it is barred, because it may be a stale primary";
    case BACKEND_CAUSE_NONE:
        break;
    }
    return NULL;
}

static const char *describe_service_cause(enum service_cause cause, const struct addr *client)
{
    switch (cause) {
    case SERVICE_CAUSE_NO_VIP_OF_FAMILY:
        return client->family == 6 ? "the service has no IPv6 VIP" : "the service has no IPv4 VIP";
    case SERVICE_CAUSE_VIP_UNHELD:
        return "no node holds the service's VIP";
    case SERVICE_CAUSE_OWNER_CANNOT_FORWARD:
        return "the VIP's owner cannot forward services";
    case SERVICE_CAUSE_CLIENT_NOT_ALLOWED:
        return "the service does not allow this client";
    case SERVICE_CAUSE_ALL_FAILED:
        return "no backend that is in use passes its check, so clients are refused";
    case SERVICE_CAUSE_ALL_DRAINED:
        return "every backend is drained";
    case SERVICE_CAUSE_NONE:
        break;
    }
    return NULL;
}

static bool is_client_allowed(const struct service *service, const struct addr *client)
{
    FOR_FIRST(prefix, service->allow, service->n_allow) {
        if (prefix_contains(prefix, client)) {
            return true;
        }
    }
    return service->n_allow == 0;
}

/*
 * Returns the reason why a connection from `client` would not be forwarded to any backend, or
 * SERVICE_CAUSE_NONE if it would be.
 */
static enum service_cause find_why_client_gets_no_backend(const struct api_view *view,
                                                          const struct service *service,
                                                          const struct addr *client, bool allowed,
                                                          unsigned n_used)
{
    const struct table *table = view->table;
    bool has_vip = false;
    bool has_owned_vip = false;
    bool has_forwarding_owner = false;

    FOR_FIRST(slot, service->vips, service->n_vips) {
        const struct vip *vip = &table->vips[*slot];

        if (vip->address.addr.family != client->family) {
            continue;
        }
        has_vip = true;
        int holder = api_get_holder(view, *slot);
        if (holder == SLOT_NONE) {
            continue;
        }
        has_owned_vip = true;
        if (!node_faults_prevent_services(&table->nodes[holder].faults)) {
            has_forwarding_owner = true;
        }
    }
    if (!has_vip) {
        return SERVICE_CAUSE_NO_VIP_OF_FAMILY;
    }
    if (!has_owned_vip) {
        return SERVICE_CAUSE_VIP_UNHELD;
    }
    if (!has_forwarding_owner) {
        return SERVICE_CAUSE_OWNER_CANNOT_FORWARD;
    }
    if (!allowed) {
        return SERVICE_CAUSE_CLIENT_NOT_ALLOWED;
    }
    if (n_used == 0 && service->refuse) {
        return SERVICE_CAUSE_ALL_FAILED;
    }
    if (n_used == 0) {
        return SERVICE_CAUSE_ALL_DRAINED;
    }
    return SERVICE_CAUSE_NONE;
}

/* Returns the source address that a process on `node` uses to reach `vip`. That is the node's address in the
 * VIP's subnet or, if it has none, its address in the cluster. */
static struct addr get_node_source_address(const struct node *node, const struct addr *vip)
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

static bool is_loopback_address(const struct addr *addr)
{
    static const uint8_t IPV6_LOOPBACK[16] = {[15] = 1};

    if (addr->family == 4) {
        return addr->bytes[0] == IPV4_LOOPBACK_NET;
    }
    return memcmp(addr->bytes, IPV6_LOOPBACK, sizeof IPV6_LOOPBACK) == 0;
}

/*
 * If `*client` is a loopback address, replaces it with the source address that a local process would really
 * use. The process is assumed to run on the node that owns the service's VIPs.
 */
static void resolve_loopback_client(const struct table *table, const struct service *service,
                                    struct addr *client)
{
    uint64_t owners = api_get_service_owners(table, service);

    if (owners == 0 || !is_loopback_address(client)) {
        return;
    }

    for (int i = 0; i < service->n_vips; i++) {
        const struct addr *vip = &table->vips[service->vips[i]].address.addr;
        struct addr source = get_node_source_address(&table->nodes[__builtin_ctzll(owners)], vip);

        if (vip->family == client->family && source.family == client->family) {
            *client = source;
            return;
        }
    }
}

/* Parses the request's `client` argument into `*ret`. If the argument is missing, `*ret` has only the address
 * family of the service's first VIP. Returns false after rejecting the request. */
static bool parse_client_arg(const struct api_call *call, const struct service *service, struct endpoint *ret)
{
    const char *string = api_get_string_arg(call, "client");

    *ret = (struct endpoint){.addr = {.family = call->table->vips[service->vips[0]].address.addr.family}};
    if (string != NULL && !service_parse_endpoint(string, ret)) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "vipctl explain service web --client 192.0.2.7:50000",
                   "\"%.80s\" is not a valid client: expected ADDRESS or ADDRESS:PORT", string);
        return false;
    }
    return true;
}

struct value *api_explain_service(const struct api_call *call, const char *name)
{
    const struct table *table = call->table;
    const char *client_arg = api_get_string_arg(call, "client");
    int slot = api_resolve_service(call, name);
    int pool_to_index[BACKENDS_MAX];
    struct slots_backend pool[BACKENDS_MAX]; /* the backends to which this client can be forwarded */
    struct endpoint client;
    char backend_string[ENDPOINT_TEXT_MAX];
    unsigned n_pool = 0;

    if (slot == SLOT_NONE) {
        return NULL;
    }
    const struct service *service = &table->services[slot];
    if (!parse_client_arg(call, service, &client)) {
        return NULL;
    }
    resolve_loopback_client(table, service, &client.addr);
    struct service_health health =
        api_get_service_health(service, api_get_primary_service_report(call, slot));
    uint32_t used = service_select_backends_for_new_flows(service, &health, NULL);
    bool allowed = client_arg == NULL || is_client_allowed(service, &client.addr);
    const struct service *chooser = service_find_oldest_with_shared_hash(table, service);
    struct value *rows = value_array(call->arena);
    for (int i = 0; i < service->n_backends; i++) {
        const struct backend *backend = &service->backends[i];

        if (backend->at.addr.family != client.addr.family && client_arg != NULL) {
            continue;
        }
        if (has_bit(used, i)) {
            pool[n_pool] =
                (struct slots_backend){.at = backend->at,
                                       .weight = backend->weight,
                                       .place = service_get_backend_hash_position(chooser, backend)};
            pool_to_index[n_pool] = i;
            n_pool++;
        }
        enum backend_cause backend_cause = BACKEND_CAUSE_UNANSWERED;
        const char *reason = api_describe_unanswered_connections(call, slot, i);
        if (reason == NULL) {
            backend_cause = classify_backend_use(service, &health, used, i);
            reason = describe_backend_cause(backend_cause);
        }
        value_push(call->arena, rows,
                   value_row(call->arena, "address %s, port %u, used %d, because %s, cause %s",
                             ADDR_TEXT(&backend->at.addr), service_get_backend_port(service, backend),
                             has_bit(used, i), reason, api_backend_cause_to_string(backend_cause)));
    }
    enum service_cause cause =
        find_why_client_gets_no_backend(call->view, service, &client.addr, allowed, n_pool);
    const char *why = describe_service_cause(cause, &client.addr);
    /*
     * The choice of backend depends on the client's address and, unless the service is sticky, on the
     * client's port.
     */
    bool is_client_vague = client_arg == NULL || (!service->sticky && client.port == 0);
    bool any_backend = why == NULL && is_client_vague && n_pool > 1;
    struct value *result = value_row(
        call->arena, "service %s, client %s, node %s, allowed %d, any %d, backends %p, why %s, cause %s",
        service->name, client_arg, api_get_node_name(table, api_get_primary_service_node(call, service)),
        allowed, any_backend, rows, why, api_service_cause_to_string(cause));
    if (why == NULL && !any_backend) {
        uint16_t hashed_port = service->sticky ? 0 : client.port;
        unsigned hash_slot =
            is_client_vague ? 0 : slots_hash_client(&client.addr, hashed_port, chooser->seed);
        const struct backend *chosen =
            &service->backends[pool_to_index[slots_find_backend(pool, n_pool, hash_slot)]];
        const struct endpoint to = {.addr = chosen->at.addr,
                                    .port = service_get_backend_port(service, chosen)};
        value_fill(call->arena, result, "backend %s, slot %u", service_format_endpoint(&to, backend_string),
                   hash_slot);
    } else {
        value_put_string(call->arena, result, "backend", NULL);
    }
    return result;
}
