/* What becomes of the connections of services when VIPs move, nodes fail or the table changes. */

#include "api/service/service_plan.h"

#include "api/request/call.h"
#include "api/request/object.h"
#include "api/service/service.h"
#include "api/service/service_rows.h"
#include "base/buffer.h"
#include "placement/slots.h"
#include "table/service_pool.h"
#include "table/service_text.h"
#include "wire/value.h"

static const char *connections(const struct api_call *call, uint64_t n)
{
    return api_format(call, "%ju connection%s", n, plural(n));
}

/* Open now, through all owners of its VIPs; of one backend, or of all (-1). */
static uint64_t open_of(const struct api_call *call, int slot, int backend)
{
    uint64_t n = 0;

    for (int i = 0; i < service_n_known(&call->table->services[slot]); i++) {
        n += backend < 0 || backend == i ? api_sum_backend_load(call, slot, i).open : 0;
    }
    return n;
}

static void put_row(const struct api_call *call, struct value *rows, int slot, uint64_t ended, unsigned percent, struct value *text)
{
    value_push(call->arena, rows,
               value_row(call->arena, "name %s, connections %ju, ended %ju, moved_percent %u, text %p", call->table->services[slot].name,
                         open_of(call, slot, -1), ended, percent, text));
}

/* ------------------------------------------------------------------------------------------------------------ moves */

static const struct move *move_of(const struct move *moves, uint32_t n, int vip)
{
    FOR_FIRST(move, moves, n) {
        if (move->vip == vip) {
            return move;
        }
    }
    return NULL;
}

/* Those that would go to backends which are not used any more, in percent of the new connections of one address family. */
static unsigned moved_percent(const struct service *before, uint32_t used_before, const struct service *after, uint32_t used_after, unsigned family)
{
    const struct service *of[2] = { before, after };
    const uint32_t used[2] = { used_before, used_after };
    struct slots_backend pools[2][BACKENDS_MAX];
    uint8_t slots[2][SLOTS_N];
    unsigned n[2] = { 0, 0 }, moved = 0;

    for (int side = 0; side < 2; side++) {
        for (int i = 0; i < of[side]->n_backends; i++) {
            const struct backend *backend = &of[side]->backends[i];

            if (has_bit(used[side], i) && backend->at.addr.family == family) {
                pools[side][n[side]++] = (struct slots_backend){ .at = backend->at, .weight = backend->weight, .place = backend->place };
            }
        }
        if (n[side] > 0) {
            slots_fill(pools[side], n[side], slots[side]);
        }
    }
    for (int i = 0; n[0] > 0 && n[1] > 0 && i < SLOTS_N; i++) {
        const struct endpoint *a = &pools[0][slots[0][i]].at, *b = &pools[1][slots[1][i]].at;
        moved += !addr_equal(&a->addr, &b->addr) || a->port != b->port;
    }
    return n[0] > 0 && n[1] == 0 ? 100 : (moved * 100 + SLOTS_N / 2) / SLOTS_N;
}

static unsigned most_moved(const struct service *before, uint32_t used_before, const struct service *after, uint32_t used_after)
{
    unsigned four = moved_percent(before, used_before, after, used_after, 4), six = moved_percent(before, used_before, after, used_after, 6);

    return MAX(four, six);
}

struct value *api_predict_move_effects_on_services(const struct api_call *call, const struct move *moves, uint32_t n, const uint64_t *nowhere, uint64_t failed)
{
    const struct table *table = call->table;
    struct value *rows = value_array(call->arena);

    for (int slot = 0; slot < table->services_end; slot++) {
        const struct service *service = &table->services[slot];
        const char *to = NULL, *stranded = NULL, *lost = NULL;
        uint64_t all, ended = 0;
        uint32_t gone = 0;
        char text[ENDPOINT_TEXT_MAX];

        for (int i = 0; service->name[0] != '\0' && i < service->n_vips; i++) {
            const struct move *move = move_of(moves, n, service->vips[i]);
            to = move != NULL && move->to != SLOT_NONE ? api_get_node_name(table, move->to) : to;
            stranded = bits_have(nowhere, service->vips[i]) ? table->vips[service->vips[i]].name : stranded;
        }
        for (int i = 0; service->name[0] != '\0' && i < service->n_backends; i++) {
            int node = table_node_by_addr(table, &service->backends[i].at.addr);
            if (node != SLOT_NONE && has_bit(failed, node)) {
                gone |= 1u << i;
                ended += open_of(call, slot, i);
                lost = service_endpoint_text(&service->backends[i].at, text);
            }
        }
        if (to == NULL && stranded == NULL && gone == 0) {
            continue;
        }
        all = open_of(call, slot, -1);
        if (stranded != NULL) {
            put_row(call, rows, slot, all, 0, value_format(call->arena, "nobody would hold %s: %s would end", stranded, connections(call, all)));
            continue;
        }
        struct service_health health = api_service_health(service, api_get_primary_service_report(call, slot));
        uint32_t used = service_used(service, &health, NULL);
        unsigned percent = gone != 0 ? most_moved(service, used, service, used & ~gone) : 0;
        struct value *says = gone == 0 ? value_format(call->arena, "%s would go on by way of %s", connections(call, all), to)
                                       : value_format(call->arena, "%s to %s would end, %s would go on%s%s", connections(call, ended),
                                                      (gone & (gone - 1)) != 0 ? "failed backends" : lost, connections(call, all - ended),
                                                      to != NULL ? " by way of " : "", to != NULL ? to : "");
        put_row(call, rows, slot, ended, percent, says);
    }
    return rows;
}

/* ---------------------------------------------------------------------------------------------------------- changes */

/* Also one that was taken out of the service keeps its connections, if there is room to remember it. */
static bool is_known(const struct service *service, const struct endpoint *at)
{
    FOR_FIRST(backend, service->backends, service_n_known(service)) {
        if (service_compare_endpoints(&backend->at, at) == 0) {
            return true;
        }
    }
    return false;
}

/* How much of the traffic is still the service's: the connections of a VIP or port that it gives up end. */
enum kept
{
    KEPT_ALL = 0,
    KEPT_PART,
    KEPT_NONE,
};

static enum kept kept_of(const uint16_t *before, unsigned n_before, const uint16_t *now, unsigned n_now)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < n_before; i++) {
        bool stays = false;

        for (unsigned k = 0; k < n_now; k++) {
            stays |= before[i] == now[k];
        }
        kept += stays;
    }
    return kept == n_before ? KEPT_ALL : kept > 0 ? KEPT_PART : KEPT_NONE;
}

static enum kept fronts_kept(const struct service *before, const struct service *now)
{
    enum kept vips = kept_of(before->vips, before->n_vips, now->vips, now->n_vips);
    enum kept ports = kept_of(before->ports, before->n_ports, now->ports, now->n_ports);

    return before->protocol != now->protocol ? KEPT_NONE : MAX(vips, ports);
}

static const struct service *same_service(const struct table *table, uint64_t created)
{
    FOR_FIRST(service, table->services, table->services_end) {
        if (service->name[0] != '\0' && service->created == created) {
            return service;
        }
    }
    return NULL;
}

struct value *api_predict_change_effects_on_services(const struct api_call *call, const struct table *after)
{
    const struct table *table = call->table;
    struct value *rows = value_array(call->arena);

    for (int slot = 0; slot < table->services_end; slot++) {
        const struct service *before = &table->services[slot];
        const struct service *now = before->name[0] != '\0' ? same_service(after, before->created) : before;
        uint64_t ended = 0, all;

        if (now != NULL && now->changed == before->changed) {
            continue;
        }
        all = open_of(call, slot, -1);
        if (now == NULL) {
            put_row(call, rows, slot, all, 100, value_format(call->arena, "%s would end", connections(call, all)));
            continue;
        }
        const struct api_service *said = api_get_primary_service_report(call, slot);
        struct service_health was = api_service_health(before, said), is = api_service_health(now, said);
        for (int i = 0; i < service_n_known(before); i++) {
            ended += !is_known(now, &before->backends[i].at) ? open_of(call, slot, i) : 0;
        }
        unsigned percent = most_moved(before, service_used(before, &was, NULL), now, service_used(now, &is, NULL));
        enum kept kept = fronts_kept(before, now);
        if (kept != KEPT_ALL) {
            put_row(call, rows, slot, all, percent,
                    value_format(call->arena, kept == KEPT_NONE ? "%s would end: the service would be elsewhere"
                                                              : "up to %s would end: those to VIPs and ports that it would not have any more",
                                     connections(call, all)));
            continue;
        }
        put_row(call, rows, slot, ended, percent,
                value_format(call->arena, "%s would go on, %s would end; %u %% of new ones would go to another backend than now",
                                 connections(call, all - ended), connections(call, ended), percent));
    }
    return rows;
}
