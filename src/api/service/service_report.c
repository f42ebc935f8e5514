/* Encodes, parses and looks up the reports that nodes send about the backends of services. */

#include "api/service/service_report.h"

#include <string.h>

#include "api/request/call.h"
#include "api/service/service.h"
#include "table/service/service_pool.h"
#include "table/service/service_text.h"
#include "wire/value.h"

static const struct api_service_report *find_any_report(const struct api_call *call, int node, int slot)
{
    const struct api_services *services = call->daemon->services;

    if (services == NULL || node == SLOT_NONE) {
        return NULL;
    }

    return services->of(services->ud, node, slot);
}

const struct api_service_report *api_get_service_report(const struct api_call *call, int node, int slot)
{
    const struct api_service_report *report = find_any_report(call, node, slot);

    return report != NULL && report->is_from_backend ? NULL : report;
}

const struct api_backend_report *api_find_backend_report(const struct api_service_report *report,
                                                         const struct endpoint *at)
{
    if (report == NULL) {
        return NULL;
    }

    for (int i = 0; i < report->n; i++) {
        if (endpoint_equal(&report->backends[i].at, at)) {
            return &report->backends[i];
        }
    }
    return NULL;
}

struct service_health api_get_service_health(const struct service *service,
                                             const struct api_service_report *report)
{
    struct service_health health = {0};

    for (int i = 0; i < service->n_backends; i++) {
        const struct api_backend_report *backend = api_find_backend_report(report, &service->backends[i].at);
        enum api_backend_health verdict = backend != NULL ? backend->verdict : API_BACKEND_UNCHECKED;

        if (backend != NULL && backend->silent_since_ms != 0) {
            health.silent |= 1u << i;
            health.hung |= (uint32_t)backend->is_hung << i;
        }
        switch (verdict) {
        case API_BACKEND_PASSES:
            health.passing |= 1u << i;
            break;
        case API_BACKEND_FAILS:
            health.failing |= 1u << i;
            health.replicas |= (uint32_t)backend->says_replica << i;
            health.unknown |= (uint32_t)backend->says_unknown << i;
            break;
        case API_BACKEND_UNCHECKED:
            break;
        }
    }
    return health;
}

int64_t api_find_service_silence_ms(const struct service *service, const struct api_service_report *report,
                                    unsigned family)
{
    const struct service_health health = api_get_service_health(service, report);
    uint32_t used = service_select_backends_for_new_flows(service, &health, NULL) &
                    service_get_backends_of_family(service, family);
    int64_t since_ms = 0;
    bool is_conclusive = false;

    if ((used & ~health.silent) != 0) {
        return 0;
    }
    FOR_BITS(i, used) {
        const struct api_backend_report *backend = api_find_backend_report(report, &service->backends[i].at);

        since_ms = MAX(since_ms, backend->silent_since_ms);
        is_conclusive |= !backend->is_silence_doubtful;
    }
    return is_conclusive ? since_ms : 0;
}

bool api_service_awaits_first_answer(const struct service *service, const struct api_service_report *report,
                                     unsigned family)
{
    const struct service_health health = api_get_service_health(service, report);

    if (service->protocol == SERVICE_UDP || service_all_backends_failed(service, &health, family)) {
        return false;
    }
    FOR_BITS(i, service_get_backends_of_family(service, family)) {
        const struct api_backend_report *backend = api_find_backend_report(report, &service->backends[i].at);

        if (backend != NULL && !backend->is_unproven) {
            return false;
        }
    }
    return true;
}

const struct value *api_encode_service_report(struct value_arena *arena, const char *name,
                                              const struct api_service_report *report)
{
    struct value *rows = value_array(arena);
    char endpoint[ENDPOINT_TEXT_MAX];

    struct value *args = value_row(arena, "name %s, created %ju, changed %ju, checked %ju", name,
                                   report->created, report->changed, report->checked);
    value_fill(arena, args, "used %ju, busy %d", report->used, report->is_busy);
    if (report->is_standby) {
        value_put_bool(arena, args, "standby", true);
    }
    if (report->is_from_backend) {
        value_put_bool(arena, args, "from_backend", true);
    }
    FOR_FIRST(backend, report->backends, report->n) {
        value_push(
            arena, rows,
            value_row(arena,
                      "at %s, verdict %u, since_ms %jd, failing %d, open %u, rate %u, unanswered %u, "
                      "lacks_route %d, silent_since_ms %jd, silence_doubtful %d?, unproven %d?, hung %d?, "
                      "replica %d?, unknown %d?, never_passed %d?, why %s",
                      service_format_endpoint(&backend->at, endpoint), backend->verdict, backend->since_ms,
                      backend->failing, backend->open, backend->rate, backend->unanswered,
                      backend->lacks_route, backend->silent_since_ms, backend->is_silence_doubtful,
                      backend->is_unproven, backend->is_hung, backend->says_replica, backend->says_unknown,
                      backend->has_never_passed, backend->why));
    }
    value_put(arena, args, "backends", rows);
    return args;
}

static uint32_t get_saturated_uint32(const struct value *row, const char *key)
{
    uint64_t n = value_get_uint(row, key, 0);

    return n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
}

/* Parses one backend of a report into `*ret`. Returns false if the backend's address is malformed. */
static bool parse_backend_report(const struct value *row, struct api_backend_report *ret)
{
    const char *why = value_get_string(row, "why", "");
    size_t len = strlen(why);
    uint32_t verdict = get_saturated_uint32(row, "verdict");

    memset(ret, 0, sizeof *ret);
    ret->verdict = verdict <= API_BACKEND_FAILS ? (enum api_backend_health)verdict : API_BACKEND_UNCHECKED;
    ret->since_ms = value_get_int(row, "since_ms", 0);
    ret->failing = value_get_bool(row, "failing", false);
    ret->open = get_saturated_uint32(row, "open");
    ret->rate = get_saturated_uint32(row, "rate");
    ret->unanswered = get_saturated_uint32(row, "unanswered");
    ret->lacks_route = value_get_bool(row, "lacks_route", false);
    ret->silent_since_ms = value_get_int(row, "silent_since_ms", 0);
    ret->is_silence_doubtful = value_get_bool(row, "silence_doubtful", false);
    ret->says_replica = value_get_bool(row, "replica", false);
    ret->says_unknown = value_get_bool(row, "unknown", false);
    ret->is_hung = value_get_bool(row, "hung", false);
    ret->has_never_passed = value_get_bool(row, "never_passed", false);
    ret->is_unproven = value_get_bool(row, "unproven", false);
    memcpy(ret->why, why, MIN(len, sizeof ret->why - 1));
    return service_parse_endpoint(value_get_string(row, "at", ""), &ret->at);
}

int api_parse_service_report(const struct table *table, const struct control_request *request,
                             struct api_service_report *ret)
{
    const struct value *args = request->args;
    int slot = table_service_by_name(table, value_get_string(args, "name", ""));

    memset(ret, 0, sizeof *ret);
    ret->created = value_get_uint(args, "created", 0);
    ret->changed = value_get_uint(args, "changed", 0);
    ret->checked = value_get_uint(args, "checked", 0);
    ret->used = value_get_uint(args, "used", 0);
    ret->is_busy = value_get_bool(args, "busy", false);
    ret->is_standby = value_get_bool(args, "standby", false);
    ret->is_from_backend = value_get_bool(args, "from_backend", false);
    if (slot == SLOT_NONE || table->services[slot].created != ret->created) {
        return SLOT_NONE;
    }
    FOR_ITEMS(row, value_get(args, "backends")) {
        if (ret->n >= BACKENDS_MAX) {
            break;
        }
        if (!parse_backend_report(row, &ret->backends[ret->n])) {
            return SLOT_NONE;
        }
        ret->n++;
    }
    return slot;
}

static bool node_may_own_service_vip(const struct table *table, int node, const struct service *service)
{
    FOR_FIRST(vip, service->vips, service->n_vips) {
        if (table_may_own(table, node, &table->vips[*vip])) {
            return true;
        }
    }
    return false;
}

bool api_is_backend_node_unready(const struct api_call *call, int slot, const struct backend *backend)
{
    int node = table_node_by_addr(call->table, &backend->at.addr);

    if (node == SLOT_NONE || !node_may_own_service_vip(call->table, node, &call->table->services[slot])) {
        return false;
    }
    if (node_faults_prevent_services(&call->table->nodes[node].faults)) {
        return false; /* The owner reaches the backend as it would any other host. */
    }
    const struct api_backend_report *report =
        api_find_backend_report(api_get_service_report(call, node, slot), &backend->at);
    return report == NULL || report->verdict == API_BACKEND_UNCHECKED;
}

bool api_is_backend_only_node_unready(const struct api_call *call, int slot, const struct backend *backend)
{
    const struct service *service = &call->table->services[slot];
    int node = table_node_by_addr(call->table, &backend->at.addr);

    if (node == SLOT_NONE || !service_has_only_backend_on_node(call->table, service, node)) {
        return false;
    }
    const struct api_service_report *report = find_any_report(call, node, slot);
    return report == NULL || report->changed < service->changed;
}
