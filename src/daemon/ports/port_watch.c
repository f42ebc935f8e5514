/* Schedules the surveys of this node's ports, and receives the other nodes' messages. See port_watch.h. */

#include "daemon/ports/port_watch.h"

#include "base/heap.h"
#include "daemon/ports/port_watch_private.h"
#include "table/vip/port_moves.h"

constexpr uint64_t NAT_SEARCH_INTERVAL_MS = 10000;

static void use_survey(void *ud)
{
    struct port_watch *watch = ud;
    int self = context_own_slot(watch->context);

    if (watch->survey.nat.n_subnets > 0) {
        watch->nat_searched_ms = watch->survey.began_ms;
        watch->is_nat_router = watch->survey.nat.is_router;
    }
    if (watch->survey.has_failed || self == SLOT_NONE) {
        hurry(watch, IDLE_INTERVAL_MS);
        watch->trial_index = 0;
    } else {
        port_judgement_run(watch, self);
    }
    port_survey_clear(&watch->survey);
}

/* A pool's connections may be open for days, while no new client comes. */
static void list_idle_vips(struct port_watch *watch, uint64_t now_ms)
{
    struct port_survey *survey = &watch->survey;

    if (now_ms < watch->searched_ms + HOUR_MS) {
        return;
    }
    watch->searched_ms = now_ms;
    FOR_FIRST(place, watch->list.entries, watch->list.n) {
        const struct port_entry *entry = *place;

        if (entry->is_learnt && !entry->is_udp && now_ms >= entry->used_ms + HOUR_MS &&
            HEAP_GROW(survey->idle_vips, survey->n_idle_vips)) {
            survey->idle_vips[survey->n_idle_vips] = entry->at.addr;
            survey->n_idle_vips++;
        }
    }
}

/* Reading conntrack is slow on a router, so it waits until a port of a stateless VIP seems to fail here. */
static void list_subnets_of_failing_vips(struct port_watch *watch, uint64_t now_ms)
{
    if (watch->nat_searched_ms != 0 && now_ms < watch->nat_searched_ms + NAT_SEARCH_INTERVAL_MS) {
        return;
    }
    FOR_FIRST(place, watch->list.entries, watch->list.n) {
        const struct tracked_port *tracked = &(*place)->tracked;
        const struct vip *vip = &watch->context->table->vips[(*place)->slot];

        if (tracked->role == PORT_ROLE_HOLDER && tracked->tenure.pending_state == PORT_FAILS &&
            vip->settings.stateless) {
            nat_search_add_subnet(&watch->survey.nat, &vip->address);
        }
    }
}

static bool owns_any_vip(const struct context *context)
{
    FOR_VIPS(slot, vip, context->table) {
        if (context_owns_vip(context, vip)) {
            return true;
        }
    }
    return false;
}

void port_watch_poll(struct port_watch *watch)
{
    const struct context *context = watch->context;
    struct fence *fence = packet_fence_get_ebpf(watch->deps.fence);
    uint64_t now_ms = daemon_now_ms();

    if (!context->caught_up || context_is_stopping(context)) {
        return;
    }
    if (fence != nullptr && fence_take_port_news(fence)) {
        hurry(watch, BUSY_INTERVAL_MS);
    }
    if (watch->judged_index != context->table->applied &&
        (context->table->learnt_ports.n | watch->list.n) != 0) {
        hurry_if_cheap(watch, URGENT_INTERVAL_MS);
    }
    if (job_is_pending(&watch->job) || now_ms - watch->started_ms < watch->interval_ms) {
        return;
    }
    watch->started_ms = now_ms;
    watch->interval_ms = UINT64_MAX;
    watch->survey = (struct port_survey){.fence = fence,
                                         .reads_counts = owns_any_vip(context),
                                         .n_learnt = watch->list.n_learnt,
                                         .changes = watch->list.changes,
                                         .n_changes = watch->list.n_changes};
    watch->list.changes = nullptr;
    watch->list.n_changes = 0;
    list_idle_vips(watch, now_ms);
    list_subnets_of_failing_vips(watch, now_ms);
    watch->job =
        (struct job){.work = port_survey_run, .data = &watch->survey, .done = use_survey, .ud = watch};
    worker_queue(context->workers[WORKER_TABLES], &watch->job);
}

uint64_t port_watch_get_trial_index(struct port_watch *watch)
{
    const struct table *table = watch->context->table;

    if (watch->followed_index == table->applied || watch->judged_index == 0) {
        return watch->trial_index;
    }
    watch->followed_index = table->applied;
    FOR_FIRST(port, table->learnt_ports.items, table->learnt_ports.n) {
        const struct vip *vip = &table->vips[port->vip];
        bool is_earlier = watch->trial_index == 0 || vip->moved < watch->trial_index;

        if (vip->moved <= watch->judged_index || !context_owns_vip(watch->context, vip)) {
            continue;
        }
        hurry(watch,
              URGENT_INTERVAL_MS); /* The VIP has just arrived, and its clients wait for the verdict. */
        if (is_earlier && port_moves_get_origin(vip) != SLOT_NONE) {
            watch->trial_index = vip->moved;
        }
    }
    return watch->trial_index;
}

bool port_watch_receive(struct port_watch *watch, uint64_t from, const struct control_request *request)
{
    if (streq(request->op, "clients.report")) {
        client_reports_receive(watch->deps.reports, from, request->args);
    } else if (streq(request->op, "ports.report")) {
        port_updates_receive(watch->context, watch->deps.raft, from, request->args);
    } else if (streq(request->op, "ports.probe")) {
        port_prober_receive(watch->prober, from, request->args);
    } else if (streq(request->op, "ports.doubt")) {
        remote_probes_expire(watch->probes);
        hurry(watch, URGENT_INTERVAL_MS);
    } else if (!streq(request->op, "ports.probed")) {
        return false;
    } else if (remote_probes_receive(watch->probes, &watch->list, request->args)) {
        hurry(watch, URGENT_INTERVAL_MS);
    }
    return true;
}

static bool is_diverted(const void *keeper, int vip)
{
    return keeper_diverts_vip(keeper, vip);
}

struct port_watch *port_watch_new(const struct context *context, const struct port_watch_deps *deps)
{
    struct port_watch *watch = daemon_alloc(sizeof *watch);

    watch->context = context;
    watch->deps = *deps;
    watch->probes = remote_probes_new(context, deps->members);
    watch->prober = port_prober_new(context, &(struct port_prober_deps){.members = deps->members,
                                                                        .engine = deps->engine,
                                                                        .arp_queue = deps->arp_queue,
                                                                        .is_diverted = is_diverted,
                                                                        .ud = deps->keeper});
    watch->interval_ms = UINT64_MAX;
    return watch;
}

void port_watch_close(struct port_watch *watch)
{
    worker_cancel(watch->context->workers[WORKER_TABLES], &watch->job);
}

void port_watch_free(struct port_watch *watch)
{
    port_survey_clear(&watch->survey);
    port_list_clear(&watch->list);
    port_prober_free(watch->prober);
    remote_probes_free(watch->probes);
    free(watch);
}
