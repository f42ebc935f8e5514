/* Encodes, parses and looks up the reports that nodes send about the backends of services. */

#include "api/service/service_report.h"

#include "api/request/call.h"
#include "api/service/service.h"
#include "table/service_text.h"
#include "wire/value.h"

const struct api_service *api_get_service_report(const struct api_call *call, int node, int slot)
{
    const struct api_services *services = call->daemon->services;

    return services == NULL || node == SLOT_NONE ? NULL : services->of(services->ud, node, slot);
}

const struct api_backend *api_backend_of(const struct api_service *service, const struct endpoint *at)
{
    for (int i = 0; service != NULL && i < service->n; i++) {
        if (endpoint_equal(&service->backends[i].at, at)) {
            return &service->backends[i];
        }
    }
    return NULL;
}

struct service_health api_service_health(const struct service *service, const struct api_service *as)
{
    struct service_health health = {.fresh = as != NULL && as->fresh};

    for (int i = 0; i < service->n_backends; i++) {
        const struct api_backend *backend = api_backend_of(as, &service->backends[i].at);
        enum api_verdict verdict = backend != NULL ? backend->verdict : API_VERDICT_UNKNOWN;

        health.passing |= (uint32_t)(verdict == API_VERDICT_PASSES) << i;
        health.failing |= (uint32_t)(verdict == API_VERDICT_FAILS) << i;
    }
    return health;
}

const struct value *api_report_args(struct value_arena *arena, const char *name, const struct api_service *as)
{
    struct value *rows = value_array(arena);
    char text[ENDPOINT_TEXT_MAX];

    struct value *args = value_row(arena, "name %s, created %ju, changed %ju, checked %ju, fresh %d", name, as->created, as->changed,
                                   as->checked, as->fresh);
    FOR_FIRST(backend, as->backends, as->n) {
        value_push(arena, rows, value_row(arena, "at %s, verdict %u, since_ms %jd, failing %d, open %u, rate %u, unanswered %u, why %s",
                                          service_endpoint_text(&backend->at, text), backend->verdict, backend->since_ms, backend->failing,
                                          backend->open, backend->rate, backend->unanswered, backend->why));
    }
    value_put(arena, args, "backends", rows);
    return args;
}

static uint32_t number_of(const struct value *row, const char *key)
{
    uint64_t n = value_get_uint(row, key, 0);

    return n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
}

static bool read_backend(const struct value *row, struct api_backend *ret)
{
    const char *why = value_get_string(row, "why", "");
    size_t len = strlen(why);
    uint32_t verdict = number_of(row, "verdict");

    memset(ret, 0, sizeof *ret);
    ret->verdict = verdict <= API_VERDICT_FAILS ? (enum api_verdict)verdict : API_VERDICT_UNKNOWN;
    ret->since_ms = value_get_int(row, "since_ms", 0);
    ret->failing = value_get_bool(row, "failing", false);
    ret->open = number_of(row, "open");
    ret->rate = number_of(row, "rate");
    ret->unanswered = number_of(row, "unanswered");
    memcpy(ret->why, why, len < sizeof ret->why ? len : sizeof ret->why - 1);
    return service_endpoint(value_get_string(row, "at", ""), &ret->at);
}

int api_report_read(const struct table *table, const struct control_request *request, struct api_service *ret)
{
    const struct value *args = request->args;
    int slot = table_service_by_name(table, value_get_string(args, "name", ""));

    memset(ret, 0, sizeof *ret);
    ret->created = value_get_uint(args, "created", 0);
    ret->changed = value_get_uint(args, "changed", 0);
    ret->checked = value_get_uint(args, "checked", 0);
    ret->fresh = value_get_bool(args, "fresh", false);
    if (slot == SLOT_NONE || table->services[slot].created != ret->created) {
        return SLOT_NONE;
    }
    for (const struct value *row = value_first(value_get(args, "backends")); row != NULL && ret->n < BACKENDS_MAX; row = row->next) {
        if (!read_backend(row, &ret->backends[ret->n])) {
            return SLOT_NONE;
        }
        ret->n++;
    }
    return slot;
}

bool api_is_backend_node_unready(const struct api_call *call, int slot, const struct backend *backend)
{
    const struct table *table = call->table;
    const struct service *service = &table->services[slot];
    int node = table_node_by_addr(table, &backend->at.addr);
    bool serves = false;

    for (int i = 0; i < service->n_vips && node != SLOT_NONE; i++) {
        serves = serves || table_may_own(table, node, &table->vips[service->vips[i]]);
    }
    const struct api_backend *own = serves ? api_backend_of(api_get_service_report(call, node, slot), &backend->at) : NULL;
    return serves && (own == NULL || own->verdict == API_VERDICT_UNKNOWN);
}
