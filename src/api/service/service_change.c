/* Changes of services. */

#include "api/service/service_change.h"

#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "api/service/service.h"
#include "api/service/service_rows.h"
#include "base/buffer.h"
#include "table/service_text.h"
#include "wire/value.h"

static bool read_backend(const struct api_call *call, struct service *service, const char *text)
{
    const char *wrong = service_read(service, SERVICE_TO, text);

    if (wrong != NULL) {
        api_reject(call, CONTROL_USAGE, NULL, "add: '%.60s' %s", text, wrong);
        return false;
    }
    return true;
}

/* -------------------------------------------------------------------------------------------------- single backends */

static bool say_no_backend(const struct api_call *call, const struct service *service, int found, const char *text)
{
    api_reject(call, found == SLOT_NONE ? CONTROL_NOT_FOUND : CONTROL_USAGE,
               api_format(call, "vipctl service show %s lists them", service->name),
               found == SLOT_NONE ? "service %s has no backend \"%.80s\""
                                  : "service %s has several backends %.80s: say which port, too",
               service->name, text);
    return false;
}

/* Takes "10.0.0.11" or "10.0.0.11:8443" out of the service. */
static bool remove_backend(const struct api_call *call, struct service *service, const char *text)
{
    struct endpoint at;
    int found = service_endpoint(text, &at) ? service_backend(service, &at) : SLOT_NONE;

    if (found < 0) {
        return say_no_backend(call, service, found, text);
    }
    service->n_backends--;
    memmove(&service->backends[found], &service->backends[found + 1], (size_t)(service->n_backends - found) * sizeof service->backends[0]);
    memset(&service->backends[service->n_backends], 0, sizeof service->backends[0]);
    return true;
}

/* "10.0.0.11:8443=50"; one that is there keeps its weight, unless another is given. */
static bool add_backend(const struct api_call *call, struct service *service, const char *text)
{
    char host[ENDPOINT_TEXT_MAX];
    size_t len = strcspn(text, "=");
    struct endpoint at;
    int found = SLOT_NONE;

    if (len < sizeof host) {
        memcpy(host, text, len);
        host[len] = '\0';
        found = service_endpoint(host, &at) ? service_backend(service, &at) : SLOT_NONE;
    }
    if (found == -2) {
        return say_no_backend(call, service, found, host);
    }
    if (found >= 0 && (text[len] == '=' || at.port != 0 || service->backends[found].at.port == 0)) {
        struct service one = { .n_backends = 0 };

        if (!read_backend(call, &one, text)) {
            return false;
        }
        service->backends[found].weight = text[len] == '=' ? one.backends[0].weight : service->backends[found].weight;
        return true;
    }
    return read_backend(call, service, text);
}

/* Each item of a list of texts, in which commas part more of them. */
static bool change_backends(const struct api_call *call, struct service *service, const char *key,
                            bool (*change)(const struct api_call *, struct service *, const char *))
{
    const struct value *list = api_get_arg(call, key);

    for (const struct value *one = value_is(list, VALUE_ARRAY) ? value_first(list) : NULL; one != NULL; one = one->next) {
        for (const char *text = value_as_string(one, ""), *end; text != NULL; text = *end == ',' ? end + 1 : NULL) {
            text += strspn(text, " ");
            end = text + strcspn(text, ",");
            if (!change(call, service, PHRASE("%.*s", (int)(end - text), text))) {
                return false;
            }
        }
    }
    return true;
}

/* ---------------------------------------------------------------------------------------------------------- changes */

bool api_complete_service_command(const struct api_call *call, struct command *command)
{
    struct service *service = &command->service.spec;

    if (!change_backends(call, service, "remove", remove_backend) || !change_backends(call, service, "add", add_backend)) {
        return false;
    }
    const char *lacks = service->n_vips == 0       ? "--vip"
                        : service->n_ports == 0    ? "--port"
                        : service->n_backends > 0  ? NULL
                        : api_get_arg(call, "remove")  ? "a backend"
                                                   : "--to";
    if (lacks != NULL) {
        api_reject(call, CONTROL_USAGE, "vipctl service add --help has examples", "a service needs %s", lacks);
        return false;
    }
    return true;
}

void api_warn_of_unbracketed_ports(const struct table *table, struct value_arena *arena, uint64_t since, struct value *warnings)
{
    struct endpoint at;

    FOR_FIRST(service, table->services, table->services_end) {
        for (int i = 0; service->name[0] != '\0' && service->changed >= since && i < service->n_backends; i++) {
            if (service_hides_port(service, &service->backends[i], &at)) {
                value_say(arena, warnings, "service %s: backend %s is one address, without a port; with port %u it is written %s",
                          service->name, SERVICE_ENDPOINT_TEXT(&service->backends[i].at), at.port, ENDPOINT_TEXT(&at));
            }
        }
    }
}

/* Whether somebody is left for new connections of the backend's address family, those that fail aside. */
static bool others_take(const struct service *service, int but, uint32_t failing)
{
    for (int i = 0; i < service->n_backends; i++) {
        if (i != but && !service->backends[i].draining && !has_bit(failing, i) &&
            service->backends[i].at.addr.family == service->backends[but].at.addr.family) {
            return true;
        }
    }
    return false;
}

static bool may_drain(const struct api_call *call, int slot, int backend, const char *text)
{
    const struct service *service = &call->table->services[slot];
    uint32_t failing = api_service_health(service, api_get_primary_service_report(call, slot)).failing;
    bool last = !others_take(service, backend, 0), last_good = !has_bit(failing, backend) && !others_take(service, backend, failing);

    if (service->backends[backend].draining || call->request->force || (!last && !last_good)) {
        return true;
    }
    api_reject(call, CONTROL_UNSAFE, "--force does it nevertheless",
               last ? "%s is the last backend that takes new connections: they would get no answer"
                    : "%s is the last backend that does not fail its check: new connections would go to those that do",
               text);
    return false;
}

bool api_set_backend_draining(const struct api_call *call, struct command *command)
{
    bool on = streq(call->request->op, "service.drain");
    const char *text = api_get_string_arg(call, "backend");
    int slot = api_resolve_service(call, api_get_string_arg(call, "name"));
    struct endpoint at;

    if (slot == SLOT_NONE) {
        return false;
    }
    const struct service *service = &call->table->services[slot];
    int backend = text == NULL || !service_endpoint(text, &at) ? SLOT_NONE : service_backend(service, &at);
    if (backend < 0) {
        return say_no_backend(call, service, backend, text != NULL ? text : "");
    }
    if (on && !may_drain(call, slot, backend, text)) {
        return false;
    }
    command->type = COMMAND_SERVICE_DRAIN;
    memcpy(command->service_drain.name, service->name, sizeof command->service_drain.name);
    command->service_drain.at = service->backends[backend].at;
    command->service_drain.on = on;
    return true;
}

bool api_is_noop_service_command(const struct table *table, const struct command *command)
{
    const char *name = command->type == COMMAND_SERVICE_DRAIN ? command->service_drain.name : command->service.name;
    int slot = name[0] == '\0' ? SLOT_NONE : table_service_by_name(table, name);

    if (slot == SLOT_NONE) {
        return false;
    }
    const struct service *now = &table->services[slot];
    if (command->type == COMMAND_SERVICE_DRAIN) {
        int backend = service_backend(now, &command->service_drain.at);
        return backend >= 0 && now->backends[backend].draining == command->service_drain.on;
    }
    return command->type == COMMAND_SERVICE_SET && streq(command->service.spec.name, now->name) &&
           service_equal(&command->service.spec, now);
}
