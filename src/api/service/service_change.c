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
#include "table/service_text.h"
#include "wire/value.h"

/* service_find_backend() returns this value if an address without a port matches several backends. */
#define BACKEND_AMBIGUOUS (-2)

/* Parses a backend like "10.0.0.11:8443=50", and adds it to `service`. Returns false after rejecting the
 * request. */
static bool parse_backend(const struct api_call *call, struct service *service, const char *string)
{
    const char *error = service_parse_attribute(service, SERVICE_TO, string);

    if (error != NULL) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "add: '%.60s' %s", string, error);
        return false;
    }
    return true;
}

/* Returns the index of the backend that `string` names, as "10.0.0.11" or "10.0.0.11:8443". Returns SLOT_NONE
 * or BACKEND_AMBIGUOUS if `string` names no single backend. `*ret_endpoint` receives the parsed string. */
static int find_backend_by_string(const struct service *service, const char *string,
                                  struct endpoint *ret_endpoint)
{
    if (!service_parse_endpoint(string, ret_endpoint)) {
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
    int index = find_backend_by_string(service, string, &at);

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
    char address[ENDPOINT_TEXT_MAX];
    size_t address_len = strcspn(string, "=");
    bool has_weight = string[address_len] == '=';
    struct endpoint at;
    int index = SLOT_NONE;

    if (address_len < sizeof address) {
        memcpy(address, string, address_len);
        address[address_len] = '\0';
        index = find_backend_by_string(service, address, &at);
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

/*
 * Returns whether a backend other than `self`, in the same address family, accepts new connections. Backends
 * in the bit set `failing` do not count.
 */
static bool has_other_active_backend(const struct service *service, int self, uint32_t failing)
{
    for (int i = 0; i < service->n_backends; i++) {
        if (i != self && !service->backends[i].draining && !has_bit(failing, i) &&
            service->backends[i].at.addr.family == service->backends[self].at.addr.family) {
            return true;
        }
    }
    return false;
}

/* Checks that draining `backend` leaves another backend for new connections. --force skips the check. Returns
 * false after rejecting the request. */
static bool validate_backend_drain(const struct api_call *call, int slot, int backend, const char *string)
{
    const struct service *service = &call->table->services[slot];
    uint32_t failing = api_get_service_health(service, api_get_primary_service_report(call, slot)).failing |
                       role_bar_get_barred_backends(service);
    bool is_last = !has_other_active_backend(service, backend, 0);
    bool is_last_healthy = !has_bit(failing, backend) && !has_other_active_backend(service, backend, failing);

    if (service->backends[backend].draining || call->request->force) {
        return true;
    }

    if (is_last) {
        api_reject(
            call, ERROR_LAST_BACKEND, "use --force to do it anyway",
            "%s is the last backend that accepts new connections: without it, new connections would fail",
            string);
        return false;
    }

    if (is_last_healthy) {
        api_reject(call, ERROR_LAST_BACKEND, "use --force to do it anyway",
                   "%s is the last backend that is not failing its check: new connections would go to "
                   "failing backends",
                   string);
        return false;
    }

    return true;
}

bool api_set_backend_draining(const struct api_call *call, struct command *command)
{
    bool on = streq(call->request->op, "service.drain");
    const char *string = api_get_string_arg(call, "backend");
    int slot = api_resolve_service(call, api_get_string_arg(call, "name"));
    struct endpoint at;

    if (slot == SLOT_NONE) {
        return false;
    }
    const struct service *service = &call->table->services[slot];
    int backend = SLOT_NONE;
    if (string != NULL) {
        backend = find_backend_by_string(service, string, &at);
    }
    if (backend < 0) {
        reject_unknown_backend(call, service, backend, string != NULL ? string : "");
        return false;
    }
    if (on && !validate_backend_drain(call, slot, backend, string)) {
        return false;
    }
    command->type = COMMAND_SERVICE_DRAIN;
    memcpy(command->service_drain.name, service->name, sizeof command->service_drain.name);
    command->service_drain.at = service->backends[backend].at;
    command->service_drain.on = on;
    command->service_drain.ends_bar = !on && call->request->force && service->backends[backend].is_barred;
    return true;
}

bool api_is_backend_drained_as_wanted(const struct table *table, const struct command *command)
{
    const struct service *service = object_find(table, OBJECT_SERVICE, command->service_drain.name);

    if (service == NULL || command->service_drain.ends_bar) {
        return false;
    }
    int backend = service_find_backend(service, &command->service_drain.at);
    return backend >= 0 && service->backends[backend].draining == command->service_drain.on;
}
