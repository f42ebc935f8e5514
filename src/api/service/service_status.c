/* Services in `status`: how many backends are up, and what is wrong with them. */

#include "api/service/service_status.h"

#include "api/cluster/metrics.h"
#include "api/problems/finding.h"
#include "api/request/call.h"
#include "api/service/service.h"
#include "api/service/service_rows.h"
#include "table/service_pool.h"
#include "table/service_text.h"
#include "wire/value.h"

#define DOWN_MAX 5 /* that are named */

void api_put_service_summary(const struct api_call *call, struct value *result)
{
    struct value *row = value_map(call->arena), *down = value_array(call->arena);
    uint64_t services = 0, backends = 0, up = 0, draining = 0;

    for (int slot = 0; slot < call->table->services_end; slot++) {
        const struct service *service = &call->table->services[slot];

        for (int i = 0; i < service->n_backends; i++) {
            enum api_verdict verdict = api_get_backend_health(call, slot, i);
            bool drains = service->backends[i].draining;

            draining += drains;
            up += !drains && verdict == API_VERDICT_PASSES;
            if (!drains && verdict == API_VERDICT_FAILS && down != NULL && down->n < DOWN_MAX) {
                struct endpoint at = { .addr = service->backends[i].at.addr, .port = service_port_of(service, &service->backends[i]) };
                value_say(call->arena, down, "%s %s", service->name, ENDPOINT_TEXT(&at));
            }
        }
        services += service->name[0] != '\0';
        backends += service->n_backends;
    }
    if (services > 0) {
        value_fill(call->arena, row, "total %ju, backends %ju, up %ju, draining %ju, down %p", services, backends, up, draining, down);
        value_fill(call->arena, result, "services %p", row);
    }
}

static void warn(const struct api_call *call, const struct service *service, const char *text)
{
    api_add_finding(call, api_format(call, "service %s: %s", service->name, text),
                    &(struct finding){
                        .check = "services",
                        .command = api_format(call, "vipctl service show %s", service->name),
                    });
}

/* Of each address family that it has. */
static void warn_of_backends(const struct api_call *call, int slot)
{
    const struct service *service = &call->table->services[slot];
    struct service_health health = api_service_health(service, api_get_primary_service_report(call, slot));
    uint32_t used = service_used(service, &health, NULL), four = service_of_family(service, 4), six = service_of_family(service, 6);

    for (unsigned family = 4; family <= 6; family += 2) {
        uint32_t of = family == 4 ? four : six;
        const char *which = four == 0 || six == 0 ? "" : family == 4 ? " IPv4" : " IPv6";

        if (of != 0 && (used & of) == 0) {
            warn(call, service, api_format(call, "every%s backend is drained: new connections get no answer", which));
        } else if (service_all_failed(service, &health, family)) {
            warn(call, service, api_format(call, "every%s backend fails its check, so all are used", which));
        }
    }
}

#define UNANSWERED_MIN 3 /* a few clients vanish anywhere */

/* Its check passes, and clients get no answer. */
static void warn_of_unanswered(const struct api_call *call, int slot)
{
    const struct service *service = &call->table->services[slot];

    for (int i = 0; i < service->n_backends; i++) {
        uint64_t n = api_sum_backend_load(call, slot, i).unanswered;

        if (n >= UNANSWERED_MIN) {
            warn(call, service, api_format(call, "backend %s has not answered %ju connections", SERVICE_ENDPOINT_TEXT(&service->backends[i].at), n));
        }
    }
}

/* Each node that may hold a VIP of services knows the connections of all of them, and has the same room. */
static void warn_of_flows(const struct api_call *call)
{
    const struct api_metrics *metrics = call->daemon->metrics;
    uint64_t open = 0, max = metrics != NULL ? metrics->flows_max : 0;

    for (int slot = 0; slot < call->table->services_end && max != 0; slot++) {
        const struct service *service = &call->table->services[slot];

        for (int i = 0; service->name[0] != '\0' && i < service_n_known(service); i++) {
            open += api_sum_backend_load(call, slot, i).open;
        }
    }
    if (open > max / 10 * 9) {
        api_add_problem(call, "services", "vipctl service list",
                      "%ju connections of services are open, and each node has room for %ju: those that are idle for longest are forgotten", open,
                      max);
    }
}

void api_add_service_findings(const struct api_call *call)
{
    warn_of_flows(call);
    for (int slot = 0; slot < call->table->services_end; slot++) {
        if (call->table->services[slot].name[0] != '\0') {
            warn_of_backends(call, slot);
            warn_of_unanswered(call, slot);
        }
    }
    if (call->table->services_end > 0 && api_get_first_problem(call, "services") == NULL) {
        api_add_ok_finding(call, "services", "services work on this node, and each has a backend that takes connections");
    }
}
