/*
 * Predicts what happens to the connections of services when VIPs move, nodes fail or the configuration
 * changes.
 */

#include "api/service/service_plan.h"

#include "api/request/call.h"
#include "api/request/object.h"
#include "api/service/service.h"
#include "api/service/service_rows.h"
#include "api/service/service_standby.h"
#include "base/buffer.h"
#include "placement/slots.h"
#include "table/service/resting.h"
#include "table/service/service_pool.h"
#include "table/service/service_ports.h"
#include "table/service/service_text.h"
#include "wire/value.h"

static const char *format_connection_count(const struct api_call *call, uint64_t n)
{
    return api_format(call, "%ju connection%s", n, plural(n));
}

/* Returns the open connections of the service in `slot`, including those to backends that were removed. */
static uint64_t count_service_connections(const struct api_call *call, int slot)
{
    uint64_t n_open = 0;

    for (int i = 0; i < service_count_backends_including_removed(&call->table->services[slot]); i++) {
        n_open += api_sum_backend_load(call, slot, i).open;
    }
    return n_open;
}

static void add_service_effect_row(const struct api_call *call, struct value *rows, int slot,
                                   uint64_t n_ended, unsigned moved_percent, struct value *text)
{
    value_push(call->arena, rows,
               value_row(call->arena, "name %s, connections %ju, ended %ju, moved_percent %u, text %p",
                         call->table->services[slot].name, count_service_connections(call, slot), n_ended,
                         moved_percent, text));
}

static const struct move *find_move_of_vip(const struct move *moves, uint32_t n_moves, int vip)
{
    FOR_FIRST(move, moves, n_moves) {
        if (move->vip == vip) {
            return move;
        }
    }
    return NULL;
}

/* Maps each hash bucket to a backend of one address family. A client's hash selects the bucket. */
struct backend_assignment
{
    unsigned n_backends;
    struct slots_backend backends[BACKENDS_MAX];
    uint8_t slots[SLOTS_N]; /* indexes into `backends`; unset if there is no backend */
};

/* Distributes the hash buckets among the backends of `family` that are in the bit set `used`. */
static void assign_hash_slots(const struct service *service, uint32_t used, unsigned family,
                              struct backend_assignment *ret)
{
    ret->n_backends = 0;
    for (int i = 0; i < service->n_backends; i++) {
        const struct backend *backend = &service->backends[i];

        if (has_bit(used, i) && backend->at.addr.family == family) {
            ret->backends[ret->n_backends++] =
                (struct slots_backend){.at = backend->at, .weight = backend->weight, .place = backend->place};
        }
    }
    if (ret->n_backends > 0) {
        slots_assign_all(ret->backends, ret->n_backends, ret->slots);
    }
}

/* Returns the percentage of the new connections of `family` that would go to another backend after a
 * change. */
static unsigned compute_remapped_percent_for_family(const struct service *before, uint32_t used_before,
                                                    const struct service *after, uint32_t used_after,
                                                    unsigned family)
{
    struct backend_assignment old;
    struct backend_assignment new;
    unsigned n_moved = 0;

    assign_hash_slots(before, used_before, family, &old);
    assign_hash_slots(after, used_after, family, &new);
    if (old.n_backends == 0) {
        return 0;
    }
    if (new.n_backends == 0) {
        return 100;
    }
    for (int i = 0; i < SLOTS_N; i++) {
        /* NOLINTNEXTLINE(clang-analyzer-core.uninitialized.ArraySubscript): backends fill all slots. */
        const struct endpoint *from = &old.backends[old.slots[i]].at;
        const struct endpoint *to = &new.backends[new.slots[i]].at;

        if (!addr_equal(&from->addr, &to->addr) || from->port != to->port) {
            n_moved++;
        }
    }
    return (n_moved * 100 + SLOTS_N / 2) / SLOTS_N;
}

/* Returns the larger of the percentages of new IPv4 and IPv6 connections that would change their backend. */
static unsigned compute_remapped_connections_percent(const struct service *before, uint32_t used_before,
                                                     const struct service *after, uint32_t used_after)
{
    unsigned ipv4 = compute_remapped_percent_for_family(before, used_before, after, used_after, 4);
    unsigned ipv6 = compute_remapped_percent_for_family(before, used_before, after, used_after, 6);

    return MAX(ipv4, ipv6);
}

/* What a set of VIP moves and node failures means for one service. */
struct move_impact
{
    const char *new_owner;    /* the node to which one of the service's VIPs moves, or NULL */
    const char *unfit_owner;  /* such a node on which no backend passes its check, or NULL */
    const char *unable_owner; /* such a node that cannot run services, or NULL */
    const char *unheld_vip;   /* one of the service's VIPs that loses its owner, or NULL */
    uint32_t lost_backends;   /* bit set of the backends on failed nodes, or out of the new owner's reach */
    bool is_left_without_backend;
};

static struct move_impact compute_move_impact_on_service(const struct api_call *call, int slot,
                                                         const struct move *moves, uint32_t n_moves,
                                                         const uint64_t *unheld_vips, uint64_t failed_nodes)
{
    const struct table *table = call->table;
    const struct service *service = &table->services[slot];
    struct move_impact impact = {
        .is_left_without_backend = resting_depends_on_nodes(table, service, failed_nodes),
    };

    FOR_FIRST(vip, service->vips, service->n_vips) {
        const struct move *move = find_move_of_vip(moves, n_moves, *vip);

        if (move != NULL && move->to != SLOT_NONE) {
            impact.new_owner = api_get_node_name(table, move->to);
            impact.lost_backends |= api_find_backends_lost_by_move(call, slot, &table->vips[*vip], move->to);
            if (api_standby_lacks_backends(call, slot, &table->vips[*vip], move->to, failed_nodes)) {
                impact.unfit_owner = impact.new_owner;
            }
            if (node_faults_prevent_services(&table->nodes[move->to].faults)) {
                impact.unable_owner = impact.new_owner;
            }
        }
        if (bitset_test(unheld_vips, *vip)) {
            impact.unheld_vip = table->vips[*vip].name;
        }
    }
    for (int i = 0; i < service->n_backends; i++) {
        int node = table_node_by_addr(table, &service->backends[i].at.addr);

        if (node != SLOT_NONE && has_bit(failed_nodes, node)) {
            impact.lost_backends |= 1u << i;
        }
    }
    return impact;
}

static void add_move_impact_row(const struct api_call *call, struct value *rows, int slot,
                                const struct move_impact *impact)
{
    const struct service *service = &call->table->services[slot];
    const char *new_owner = impact->new_owner;
    uint64_t n_open = count_service_connections(call, slot);

    if (impact->unheld_vip != NULL) {
        add_service_effect_row(call, rows, slot, n_open, 0,
                               value_format(call->arena, "no node would hold %s: %s would end",
                                            impact->unheld_vip, format_connection_count(call, n_open)));
        return;
    }
    if (impact->unable_owner != NULL) {
        add_service_effect_row(call, rows, slot, n_open, 0,
                               value_format(call->arena, "%s cannot run services: %s would end",
                                            impact->unable_owner, format_connection_count(call, n_open)));
        return;
    }
    if (impact->unfit_owner != NULL) {
        add_service_effect_row(call, rows, slot, n_open, 0,
                               value_format(call->arena,
                                            "all backends fail their check on %s: %s would probably end",
                                            impact->unfit_owner, format_connection_count(call, n_open)));
        return;
    }
    if (impact->lost_backends == 0) {
        add_service_effect_row(call, rows, slot, 0, 0,
                               value_format(call->arena, "%s would continue through %s",
                                            format_connection_count(call, n_open), new_owner));
        return;
    }

    char endpoint[ENDPOINT_TEXT_MAX];
    const char *lost = "failed backends";
    if (__builtin_popcount(impact->lost_backends) == 1) {
        lost = service_format_endpoint(&service->backends[__builtin_ctz(impact->lost_backends)].at, endpoint);
    }
    uint64_t n_ended = 0;
    FOR_BITS(backend, impact->lost_backends) {
        n_ended += api_sum_backend_load(call, slot, backend).open;
    }
    struct service_health health =
        api_get_service_health(service, api_get_primary_service_report(call, slot));
    uint32_t used = service_select_backends_for_new_flows(service, &health, NULL);
    unsigned percent =
        compute_remapped_connections_percent(service, used, service, used & ~impact->lost_backends);
    if (impact->is_left_without_backend) {
        add_service_effect_row(call, rows, slot, n_ended, percent,
                               value_format(call->arena,
                                            "no working backend would remain: %s to %s would end",
                                            format_connection_count(call, n_ended), lost));
        return;
    }
    add_service_effect_row(call, rows, slot, n_ended, percent,
                           value_format(call->arena, "%s to %s would end, %s would continue%s%s",
                                        format_connection_count(call, n_ended), lost,
                                        format_connection_count(call, n_open - n_ended),
                                        new_owner != NULL ? " through " : "",
                                        new_owner != NULL ? new_owner : ""));
}

struct value *api_predict_move_effects_on_services(const struct api_call *call, const struct move *moves,
                                                   uint32_t n_moves, const uint64_t *unheld_vips,
                                                   uint64_t failed_nodes)
{
    const struct table *table = call->table;
    struct value *rows = value_array(call->arena);

    for (int slot = 0; slot < table->services_end; slot++) {
        const struct service *service = &table->services[slot];

        if (service->name[0] == '\0') {
            continue;
        }
        struct move_impact impact =
            compute_move_impact_on_service(call, slot, moves, n_moves, unheld_vips, failed_nodes);
        if (impact.new_owner != NULL || impact.unheld_vip != NULL || impact.lost_backends != 0) {
            add_move_impact_row(call, rows, slot, &impact);
        }
    }
    return rows;
}

/*
 * Returns whether `service` has an entry for the backend `at`, so that connections to that backend survive.
 * A removed backend keeps its entry as long as the service's list of backends has space for it.
 */
static bool has_current_or_removed_backend(const struct service *service, const struct endpoint *at)
{
    FOR_FIRST(backend, service->backends, service_count_backends_including_removed(service)) {
        if (service_compare_endpoints(&backend->at, at) == 0) {
            return true;
        }
    }
    return false;
}

/*
 * Says whether a service keeps all, some or none of its VIPs or ports after a change. A larger value means a
 * larger loss.
 */
enum kept
{
    KEPT_ALL = 0,
    KEPT_PART,
    KEPT_NONE,
};

static unsigned count_common_vips(const struct service *before, const struct service *after)
{
    unsigned n = 0;

    FOR_FIRST(old_vip, before->vips, before->n_vips) {
        FOR_FIRST(new_vip, after->vips, after->n_vips) {
            if (*old_vip == *new_vip) {
                n++;
            }
        }
    }
    return n;
}

static enum kept classify_how_many_items_remain(unsigned n_before, unsigned n_kept)
{
    if (n_kept == n_before) {
        return KEPT_ALL;
    }

    return n_kept > 0 ? KEPT_PART : KEPT_NONE;
}

static enum kept classify_how_many_vips_and_ports_remain(const struct service *before,
                                                         const struct service *after)
{
    enum kept vips = classify_how_many_items_remain(before->n_vips, count_common_vips(before, after));
    enum kept ports = classify_how_many_items_remain(service_count_ports(before),
                                                     service_count_common_ports(before, after));

    if (before->protocol != after->protocol) {
        return KEPT_NONE;
    }

    return MAX(vips, ports);
}

static bool allows_network(const struct service *service, const struct prefix *network)
{
    FOR_FIRST(allowed, service->allow, service->n_allow) {
        if (allowed->len <= network->len && prefix_contains(allowed, &network->addr)) {
            return true;
        }
    }
    return false;
}

bool api_service_narrows_allow(const struct service *before, const struct service *after)
{
    if (after->n_allow == 0) {
        return false;
    }
    FOR_FIRST(network, before->allow, before->n_allow) {
        if (!allows_network(after, network)) {
            return true;
        }
    }
    return before->n_allow == 0;
}

/* Returns the service in `slot`, unless it is another one than that of the creation index. The index alone
 * is not enough, because the services of one document share it. */
static const struct service *find_same_service(const struct table *table, int slot, uint64_t created)
{
    const struct service *service = &table->services[slot];

    if (slot >= table->services_end || service->name[0] == '\0' || service->created != created) {
        return NULL;
    }
    return service;
}

/*
 * Adds a row that describes what happens to the connections of the service with the index `slot` if its
 * definition is replaced with `after`.
 */
static void add_changed_service_row(const struct api_call *call, struct value *rows, int slot,
                                    const struct service *after)
{
    const struct service *before = &call->table->services[slot];
    const struct api_service_report *report = api_get_primary_service_report(call, slot);
    struct service_health health_before = api_get_service_health(before, report);
    struct service_health health_after = api_get_service_health(after, report);
    for (int i = 0; i < after->n_backends; i++) {
        if (!has_current_or_removed_backend(before, &after->backends[i].at)) {
            health_after.passing |= UINT32_C(1) << i; /* A new backend is expected to work. */
        }
    }
    unsigned percent = compute_remapped_connections_percent(
        before, service_select_backends_for_new_flows(before, &health_before, NULL), after,
        service_select_backends_for_new_flows(after, &health_after, NULL));
    uint64_t n_open = count_service_connections(call, slot);

    switch (classify_how_many_vips_and_ports_remain(before, after)) {
    case KEPT_NONE:
        add_service_effect_row(
            call, rows, slot, n_open, percent,
            value_format(call->arena, "%s would end: the service would no longer use their VIP and port",
                         format_connection_count(call, n_open)));
        return;
    case KEPT_PART:
        add_service_effect_row(
            call, rows, slot, n_open, percent,
            value_format(call->arena,
                         "up to %s would end: those to the VIPs and ports that are removed from the service",
                         format_connection_count(call, n_open)));
        return;
    case KEPT_ALL:
        break;
    }
    if (api_service_narrows_allow(before, after)) {
        add_service_effect_row(call, rows, slot, n_open, percent,
                               value_format(call->arena,
                                            "up to %s would end: those of clients that are no longer allowed",
                                            format_connection_count(call, n_open)));
        return;
    }

    uint64_t n_ended = 0;
    for (int i = 0; i < service_count_backends_including_removed(before); i++) {
        if (!has_current_or_removed_backend(after, &before->backends[i].at)) {
            n_ended += api_sum_backend_load(call, slot, i).open;
        }
    }
    add_service_effect_row(
        call, rows, slot, n_ended, percent,
        value_format(
            call->arena,
            "%s would continue, %s would end; %u %% of new connections would go to a different backend",
            format_connection_count(call, n_open - n_ended), format_connection_count(call, n_ended),
            percent));
}

struct value *api_predict_change_effects_on_services(const struct api_call *call, const struct table *after)
{
    struct value *rows = value_array(call->arena);

    for (int slot = 0; slot < call->table->services_end; slot++) {
        const struct service *current = &call->table->services[slot];

        if (current->name[0] == '\0') {
            continue;
        }
        const struct service *changed = find_same_service(after, slot, current->created);
        if (changed == NULL) {
            uint64_t n_open = count_service_connections(call, slot);
            add_service_effect_row(
                call, rows, slot, n_open, 100,
                value_format(call->arena, "%s would end", format_connection_count(call, n_open)));
        } else if (changed->changed != current->changed) {
            add_changed_service_row(call, rows, slot, changed);
        }
    }
    return rows;
}
