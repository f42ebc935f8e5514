/* Summarises services for `vipctl status`, and adds their problems to the results of the diagnostics. */

#include "api/service/service_status.h"

#include "api/counters.h"
#include "api/problems/finding.h"
#include "api/request/call.h"
#include "api/service/service.h"
#include "api/service/service_gateway.h"
#include "api/service/service_rows.h"
#include "table/role_bar.h"
#include "table/service/service_pool.h"
#include "table/service/service_text.h"
#include "wire/value.h"

#define LISTED_DOWN_BACKENDS_MAX 5

/*
 * A backend is reported only if it leaves at least this many connections unanswered. A few occur with any
 * backend, because some clients vanish.
 */
#define UNANSWERED_CONNECTIONS_MIN 3

/* Appends a string like "web 10.0.0.11:443" to the array `down`, unless the array is full. */
static void append_down_backend_to_list(const struct api_call *call, struct value *down,
                                        const struct service *service, const struct backend *backend)
{
    struct endpoint at = {.addr = backend->at.addr, .port = service_get_backend_port(service, backend)};

    if (down != NULL && down->n < LISTED_DOWN_BACKENDS_MAX) {
        value_say(call->arena, down, "%s %s", service->name, SERVICE_ENDPOINT_TEXT(&at));
    }
}

void api_put_service_summary(const struct api_call *call, struct value *result)
{
    struct value *row = value_map(call->arena);
    struct value *down = value_array(call->arena);
    uint64_t n_services = 0;
    uint64_t n_backends = 0;
    uint64_t n_up = 0;
    uint64_t n_draining = 0;
    uint64_t n_unknown = 0;

    for (int slot = 0; slot < call->table->services_end; slot++) {
        const struct service *service = &call->table->services[slot];
        uint32_t silent = api_get_service_health(service, api_get_primary_service_report(call, slot)).silent;

        for (int i = 0; i < service->n_backends; i++) {
            enum api_backend_health verdict = api_get_backend_health(call, slot, i);

            if (service->backends[i].draining) {
                n_draining++;
                continue;
            }
            if (api_is_standby_backend(call, slot, i)) {
                n_up++;
                continue;
            }
            if (has_bit(silent, i) || service->backends[i].is_barred) {
                verdict = API_BACKEND_FAILS;
            }
            switch (verdict) {
            case API_BACKEND_PASSES:
                n_up++;
                break;
            case API_BACKEND_FAILS:
                append_down_backend_to_list(call, down, service, &service->backends[i]);
                break;
            case API_BACKEND_UNCHECKED:
                n_unknown++;
                break;
            }
        }
        if (service->name[0] != '\0') {
            n_services++;
        }
        n_backends += service->n_backends;
    }
    if (n_services > 0) {
        value_fill(call->arena, row, "total %ju, backends %ju, up %ju, draining %ju, unknown %ju?, down %p",
                   n_services, n_backends, n_up, n_draining, n_unknown, down);
        value_fill(call->arena, result, "services %p", row);
    }
}

static void add_service_problem(const struct api_call *call, const struct service *service,
                                enum problem_cause cause, const char *message)
{
    api_add_finding(call, api_format(call, "service %s: %s", service->name, message),
                    &(struct finding){
                        .cause = cause,
                        .command = api_format(call, "vipctl service show %s", service->name),
                    });
}

/* Returns what follows "service NAME: " in the message about the backends of the address family `family`. */
static const char *describe_pool_problem(const struct api_call *call, const struct problem *problem,
                                         unsigned family)
{
    const struct service *service = &call->table->services[problem->subject];
    const char *family_name = "";
    const struct service_health health =
        api_get_service_health(service, api_get_primary_service_report(call, problem->subject));

    if (problem->cause == PROBLEM_BACKEND_ROLE_DUPLICATED) {
        return api_format(
            call, "%d backends have the role that only one should have",
            __builtin_popcount(service_find_backends_passing_role_check(service, &health, family)));
    }
    if (service_get_backends_of_family(service, 4) != 0 && service_get_backends_of_family(service, 6) != 0) {
        family_name = family == 4 ? " IPv4" : " IPv6";
    }
    if (problem->cause == PROBLEM_BACKENDS_DRAINED) {
        return api_format(call, "every%s backend is drained: new connections %s", family_name,
                          service->refuse ? "are refused" : "get no answer");
    }
    if ((role_bar_find_busy_backends(service, &health) & service_get_backends_of_family(service, family)) !=
        0) {
        return api_format(call, "the%s primary gives no answer, and keeps its clients", family_name);
    }
    return api_format(call, "every%s backend fails its check%s, so %s", family_name,
                      role_bar_get_barred_backends(service) != 0 ? " or is barred" : "",
                      service->refuse ? "clients are refused"
                                      : "connections are sent to all backends anyway");
}

static void add_pool_finding(const struct api_call *call, const struct problem *problem, unsigned family)
{
    const struct service *service = &call->table->services[problem->subject];
    const char *name = service->name;
    struct finding finding = {
        .cause = problem->cause,
        .is_derived = true,
        .command = api_format(call, "vipctl service show %s", name),
    };

    if (problem->cause == PROBLEM_BACKEND_ROLE_DUPLICATED) {
        finding.effect =
            "if this persists, it is a split brain: each may accept writes that the others do not get";
    }
    if (problem->cause == PROBLEM_BACKENDS_FAILING && service->check.role) {
        finding.vip = call->table->vips[service->vips[0]].name;
        finding.advice =
            "if the primary does not recover, stop it and promote a replica with the database's own tools";
    }
    api_add_finding(call,
                    api_format(call, "service %s: %s", name, describe_pool_problem(call, problem, family)),
                    &finding);
}

/* Adds a problem for each backend that lacks a route, or leaves several connections without a response. */
static void diagnose_unanswered_connections(const struct api_call *call, int slot)
{
    const struct service *service = &call->table->services[slot];

    for (int i = 0; i < service->n_backends; i++) {
        uint64_t n_unanswered = api_sum_backend_load(call, slot, i).unanswered;
        const char *route_advice = api_advise_on_missing_route(call, slot, i);

        if (route_advice != NULL) {
            api_add_problem(call, PROBLEM_BACKEND_ROUTE_MISSING, route_advice,
                            "service %s: the replies of backend %s do not come back through the VIP's owner",
                            service->name, SERVICE_ENDPOINT_TEXT(&service->backends[i].at));
        } else if (n_unanswered >= UNANSWERED_CONNECTIONS_MIN) {
            add_service_problem(call, service, PROBLEM_BACKEND_UNRESPONSIVE,
                                api_format(call, "backend %s has not answered %ju connections",
                                           SERVICE_ENDPOINT_TEXT(&service->backends[i].at), n_unanswered));
        }
    }
}

static void diagnose_unproven_check(const struct api_call *call, int slot)
{
    const struct service *service = &call->table->services[slot];
    const struct api_service_report *report = api_get_primary_service_report(call, slot);

    if (report == nullptr) {
        return;
    }
    FOR_FIRST(backend, report->backends, report->n) {
        if (backend->has_never_passed) {
            const struct finding finding = {.cause = PROBLEM_CHECK_FAILING,
                                            .is_derived = true,
                                            .command =
                                                api_format(call, "vipctl service show %s", service->name)};

            api_add_finding(
                call, api_format(call, "service %s answers its clients, but %s", service->name, backend->why),
                &finding);
            return;
        }
    }
}

/* Adds a problem if the open connections of all services fill more than 90% of the flow table. Every node
 * that may hold a service's VIP tracks all connections, in a table of the same size. */
static void diagnose_flow_table_usage(const struct api_call *call)
{
    const struct api_metrics *metrics = call->daemon->metrics;
    uint64_t n_open = 0;
    uint64_t capacity = metrics != NULL ? metrics->flows_max : 0;

    if (capacity == 0) {
        return;
    }

    for (int slot = 0; slot < call->table->services_end; slot++) {
        const struct service *service = &call->table->services[slot];

        if (service->name[0] == '\0') {
            continue;
        }

        for (int i = 0; i < service_count_backends_including_removed(service); i++) {
            n_open += api_sum_backend_load(call, slot, i).open;
        }
    }
    if (n_open > capacity / 10 * 9) {
        api_add_problem(call, PROBLEM_FLOW_TABLE_FULL, "vipctl service list",
                        "services have %ju open connections, and each node can track %ju: when the table is "
                        "full, the connections that have been idle longest are dropped",
                        n_open, capacity);
    }
}

void api_add_service_findings(const struct api_call *call)
{
    diagnose_flow_table_usage(call);
    FOR_PROBLEMS(problem, &call->findings->objects)
    {
        if (problem->in_family[0]) {
            add_pool_finding(call, problem, 4);
        }
        if (problem->in_family[1]) {
            add_pool_finding(call, problem, 6);
        }
    }
    for (int slot = 0; slot < call->table->services_end; slot++) {
        if (call->table->services[slot].name[0] != '\0') {
            diagnose_unanswered_connections(call, slot);
            diagnose_unproven_check(call, slot);
        }
    }
    if (call->table->services_end > 0 && api_get_first_problem(call, CATEGORY_SERVICES) == NULL) {
        api_add_ok_finding(call, CATEGORY_SERVICES,
                           "services work on this node, and each has a backend that accepts connections");
    }
}
