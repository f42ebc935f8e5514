/* Translates changes of services and their backends into commands for the Raft log. */

#include "api/service/service_change.h"

#include <string.h>

#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "api/service/service.h"
#include "api/service/service_rows.h"
#include "base/buffer.h"
#include "table/role_bar.h"
#include "table/service/service_host.h"
#include "table/service/service_pool.h"
#include "table/service/service_text.h"
#include "wire/value.h"

/* service_find_backend() returns this value if an address without a port matches several backends. */
#define BACKEND_AMBIGUOUS (-2)
#define DEADLINE_MAX_MS (7u * 24 * 3600 * 1000)

/* Parses a backend like "10.0.0.11:8443=50", and adds it to `service`. Returns false after rejecting the
 * request. */
static bool parse_backend(const struct api_call *call, struct service *service, const char *string)
{
    char name[NAME_SIZE];
    const char *rest = service_split_node_name(string, name);
    int node = rest != NULL ? table_node_by_name(call->table, name) : SLOT_NONE;
    const char *error = NULL;

    if (node == SLOT_NONE) {
        error = service_parse_attribute(service, SERVICE_TO, string);
    } else {
        error = service_add_node_backend(service, false, call->table, node, rest);
    }
    if (error != NULL) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "add: '%.60s' %s", string, error);
        return false;
    }
    return true;
}

/* Returns the index of the backend that `string` names, as "10.0.0.11" or "10.0.0.11:8443". Returns SLOT_NONE
 * or BACKEND_AMBIGUOUS if `string` names no single backend. `*ret_endpoint` receives the parsed string. */
static int find_backend_by_string(const struct api_call *call, const struct service *service,
                                  const char *string, struct endpoint *ret_endpoint)
{
    if (!service_parse_backend(call->table, string, ret_endpoint)) {
        return SLOT_NONE;
    }
    return service_find_backend(service, ret_endpoint);
}

/*
 * Rejects a request whose backend is unknown or ambiguous. `index` is the negative result of
 * find_backend_by_string().
 */
static void reject_unknown_backend(const struct api_call *call, const struct service *service, int index,
                                   const char *string)
{
    const char *hint = api_format(call, "vipctl service show %s lists the backends", service->name);

    if (index == SLOT_NONE) {
        api_reject(call, ERROR_NOT_FOUND, hint, "service %s has no backend \"%.80s\"", service->name, string);
    } else {
        api_reject(call, ERROR_AMBIGUOUS, hint, "service %s has several backends at %.80s: add the port",
                   service->name, string);
    }
}

/* Removes a backend like "10.0.0.11" or "10.0.0.11:8443" from `service`. Returns false after rejecting the
 * request. */
static bool remove_backend(const struct api_call *call, struct service *service, const char *string)
{
    struct endpoint at;
    int index = find_backend_by_string(call, service, string, &at);

    if (index < 0) {
        reject_unknown_backend(call, service, index, string);
        return false;
    }
    service->n_backends--;
    memmove(&service->backends[index], &service->backends[index + 1],
            (size_t)(service->n_backends - index) * sizeof service->backends[0]);
    memset(&service->backends[service->n_backends], 0, sizeof service->backends[0]);
    return true;
}

/* Adds a backend like "10.0.0.11:8443=50" to `service`. A backend that the service already has keeps its
 * weight, unless `string` gives a new one. Returns false after rejecting the request. */
static bool add_backend(const struct api_call *call, struct service *service, const char *string)
{
    char address[NAME_SIZE + ENDPOINT_TEXT_MAX];
    size_t address_len = strcspn(string, "=");
    bool has_weight = string[address_len] == '=';
    struct endpoint at;
    int index = SLOT_NONE;

    if (address_len < sizeof address) {
        memcpy(address, string, address_len);
        address[address_len] = '\0';
        index = find_backend_by_string(call, service, address, &at);
    }
    if (index == BACKEND_AMBIGUOUS) {
        reject_unknown_backend(call, service, index, address);
        return false;
    }

    /*
     * An address without a port or weight adds a new backend if the existing backend at that address has a
     * port.
     */
    bool exists = index >= 0 && (has_weight || at.port != 0 || service->backends[index].at.port == 0);
    if (!exists) {
        return parse_backend(call, service, string);
    }

    struct service parsed = {.n_backends = 0};
    if (!parse_backend(call, &parsed, string)) {
        return false;
    }
    if (has_weight) {
        service->backends[index].weight = parsed.backends[0].weight;
    }
    if (parsed.backends[0].node != 0) {
        service->backends[index].node = parsed.backends[0].node;
    }
    return true;
}

/* Calls `change` for each backend in the request's argument `key`, an array of comma-separated lists. Returns
 * false after rejecting the request. */
static bool
apply_change_to_each_listed_backend(const struct api_call *call, struct service *service, const char *key,
                                    bool (*change)(const struct api_call *, struct service *, const char *))
{
    const struct value *lists = api_get_arg(call, key);

    if (!value_is(lists, VALUE_ARRAY)) {
        return true;
    }
    FOR_ITEMS(list, lists) {
        const char *rest = value_as_string(list, "");

        while (true) {
            rest += strspn(rest, " ");
            size_t len = strcspn(rest, ",");
            if (!change(call, service, FORMAT_TEMP("%.*s", (int)len, rest))) {
                return false;
            }
            if (rest[len] != ',') {
                break;
            }
            rest += len + 1;
        }
    }
    return true;
}

/* Returns what an incomplete service lacks, in words for an error message, or NULL if the service is
 * complete. */
static const char *find_missing_service_option(const struct api_call *call, const struct service *service)
{
    if (service->n_vips == 0) {
        return "--vip";
    }
    if (service->n_ports == 0) {
        return "--port";
    }
    if (service->n_backends == 0) {
        return api_get_arg(call, "remove") != NULL ? "a backend" : "--to";
    }
    return NULL;
}

bool api_complete_service(const struct api_call *call, union object_spec *spec)
{
    struct service *service = &spec->service;

    if (!apply_change_to_each_listed_backend(call, service, "remove", remove_backend)) {
        return false;
    }

    if (!apply_change_to_each_listed_backend(call, service, "add", add_backend)) {
        return false;
    }
    const char *missing = find_missing_service_option(call, service);
    if (missing != NULL) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "see vipctl service add --help for examples",
                   "a service needs %s", missing);
        return false;
    }
    return true;
}

void api_warn_of_unbracketed_ports(const struct table *table, struct value_arena *arena, uint64_t min_index,
                                   struct value *warnings)
{
    struct endpoint intended;

    FOR_FIRST(service, table->services, table->services_end) {
        if (service->name[0] == '\0' || service->changed < min_index) {
            continue;
        }

        for (int i = 0; i < service->n_backends; i++) {
            if (service_backend_lacks_ipv6_brackets(service, &service->backends[i], &intended)) {
                value_say(
                    arena, warnings,
                    "service %s: backend %s is read as an address without a port; for port %u, write %s",
                    service->name, SERVICE_ENDPOINT_TEXT(&service->backends[i].at), intended.port,
                    ENDPOINT_TEXT(&intended));
            }
        }
    }
}

/* Checks that a drain of the backends in `drained` leaves others for new connections. Returns false after
 * rejecting the request. */
static bool validate_drain(const struct api_call *call, int slot, uint32_t drained)
{
    const struct service *service = &call->table->services[slot];
    uint32_t failing = api_get_service_health(service, api_get_primary_service_report(call, slot)).failing |
                       role_bar_get_barred_backends(service);
    uint32_t active = service_get_non_draining_backends(service);

    FOR_BITS(i, drained & active) {
        const struct endpoint *at = &service->backends[i].at;
        uint32_t left = active & ~drained & service_get_backends_of_family(service, at->addr.family);

        if (left == 0) {
            api_reject(call, ERROR_LAST_BACKEND, "use --force to do it anyway",
                       "%s is the last backend that accepts new connections of service %s: without it, they "
                       "would fail",
                       SERVICE_ENDPOINT_TEXT(at), service->name);
            return false;
        }
        if (!has_bit(failing, i) && (left & ~failing) == 0) {
            api_reject(call, ERROR_LAST_BACKEND, "use --force to do it anyway",
                       "%s is the last backend that is not failing its check: new connections of service %s "
                       "would go to failing backends",
                       SERVICE_ENDPOINT_TEXT(at), service->name);
            return false;
        }
    }
    return true;
}

/* Stores the request's service and backend in `command`. Returns false after rejecting the request. */
static bool name_backend(const struct api_call *call, const char *string, struct command *command)
{
    int slot = api_resolve_service(call, api_get_string_arg(call, "name"));
    struct endpoint at;

    if (slot == SLOT_NONE) {
        return false;
    }
    const struct service *service = &call->table->services[slot];
    int backend = find_backend_by_string(call, service, string, &at);
    if (backend < 0) {
        reject_unknown_backend(call, service, backend, string);
        return false;
    }
    memcpy(command->service_drain.name, service->name, sizeof command->service_drain.name);
    command->service_drain.at = service->backends[backend].at;
    command->service_drain.ends_bar =
        !command->service_drain.on && call->request->force && service->backends[backend].is_barred;
    return true;
}

/* Stores the request's host in `command`. Returns false after rejecting the request. */
static bool name_host(const struct api_call *call, const char *string, struct command *command)
{
    const struct table *table = call->table;
    struct backend_host host;

    if (!service_parse_host(table, string, &host)) {
        api_reject(call, ERROR_NOT_FOUND, "vipctl node list shows the nodes",
                   "\"%.80s\" is neither a node nor an address without a port", string);
        return false;
    }
    command->service_drain.node = host.node;
    command->service_drain.at.addr = host.node != 0 ? table->nodes[host.node - 1].at.addr : host.addr;
    FOR_FIRST(service, table->services, table->services_end) {
        if (service_find_backends_of_host(table, service, &host) != 0) {
            return true;
        }
    }
    api_reject(call, ERROR_NOT_FOUND, "vipctl service list shows the services",
               "no service has a backend on %.80s", string);
    return false;
}

/* Stores the request's deadline, if it has one, in `command`. Returns false after rejecting the request. */
static bool set_deadline(const struct api_call *call, struct command *command)
{
    const struct value *deadline = api_get_arg(call, "deadline_ms");
    uint64_t deadline_ms = value_as_uint(deadline, UINT64_MAX);

    if (deadline == NULL) {
        return true;
    }
    if (deadline_ms > DEADLINE_MAX_MS) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "the deadline must be a duration of at most 7 days");
        return false;
    }
    command->service_drain.has_deadline = true;
    command->service_drain.deadline_ms = (uint32_t)deadline_ms;
    return true;
}

bool api_set_backend_draining(const struct api_call *call, struct command *command)
{
    const char *string = value_get_string(call->request->args, "backend", "");
    bool is_for_host = streq(value_get_string(call->request->args, "name", ""), SERVICE_NAME_ALL);

    command->type = COMMAND_SERVICE_DRAIN;
    command->service_drain.on = streq(call->request->op, "service.drain");
    if (!(is_for_host ? name_host : name_backend)(call, string, command)) {
        return false;
    }
    if (!command->service_drain.on) {
        return true;
    }
    for (int slot = 0; slot < call->table->services_end && !call->request->force; slot++) {
        uint32_t drained = service_find_backends_to_drain(call->table, &call->table->services[slot], command);

        if (drained != 0 && !validate_drain(call, slot, drained)) {
            return false;
        }
    }
    return set_deadline(call, command);
}

bool api_is_backend_drained_as_wanted(const struct table *table, const struct command *command)
{
    FOR_FIRST(service, table->services, table->services_end) {
        FOR_BITS(i, service_find_backends_to_drain(table, service, command)) {
            if (!service_is_drained_as_wanted(&service->backends[i], command)) {
                return false;
            }
        }
    }
    return true;
}
