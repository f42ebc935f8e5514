/* Judges this node's ports after each survey. See port_watch.h. */

#include "daemon/ports/port_watch.h"

#include "base/heap.h"
#include "daemon/cluster/forward.h"
#include "daemon/ports/port_counts.h"
#include "daemon/ports/port_probes.h"
#include "daemon/ports/port_updates.h"
#include "daemon/ports/probe_service.h"
#include "daemon/vip/probe_source.h"
#include "table/vip/port_moves.h"
#include "table/vip/units.h"

constexpr uint64_t URGENT_INTERVAL_MS = 150;
constexpr uint64_t BUSY_INTERVAL_MS = 450; /* while clients come, or probes or updates wait */
constexpr uint64_t IDLE_INTERVAL_MS = CLIENT_REPORT_INTERVAL_MS - 100;
constexpr uint64_t REPORT_INTERVAL_MS = 900;
constexpr uint64_t RESEND_INTERVAL_MS = 400;
constexpr uint64_t WARNING_INTERVAL_MS = 1000;
constexpr size_t WARNING_ARENA_BYTES = 1 << 16;
constexpr unsigned COMMANDS_PER_SURVEY_MAX = 16;
constexpr uint64_t NAT_SEARCH_INTERVAL_MS = 10000;
constexpr uint64_t HOUR_MS = 3600ull * 1000;
constexpr uint64_t UNUSED_MS = 24 * HOUR_MS;

struct port_watch
{
    const struct context *context;
    struct port_watch_deps deps;
    struct port_probes *probes;
    struct probe_service *service;
    struct port_list list;
    struct job job;
    struct port_survey survey;

    uint64_t started_ms;     /* when the last survey began */
    uint64_t interval_ms;    /* from then to the next one */
    uint64_t reported_ms;    /* when the counts were last published */
    uint64_t sent_ms;        /* when updates were last sent */
    uint64_t warned_ms;      /* when the other nodes were last asked to look at their ports */
    uint64_t searched_ms;    /* when the connections of unused ports were last listed */
    uint64_t judged_index;   /* the last log entry that had been applied at the last judgement */
    uint64_t followed_index; /* the same for `trial_index` */
    uint64_t trial_index;
    uint64_t nat_searched_ms;
    bool is_nat_router; /* as of that search */
};

/* What the ports of one VIP share in a judgement. */
struct vip_sample
{
    struct port_sample sample;
    struct addr node_address;
    bool had_outage;
};

/* The state of one judgement of all ports. */
struct judgement
{
    struct port_watch *watch;
    int self;
    uint64_t now_ms;
    uint64_t known_groups[GROUPS_MAX / 64]; /* For these, `judged_groups` is valid. */
    uint64_t judged_groups[GROUPS_MAX / 64];
    bool has_new_failure;
    bool may_send;
    unsigned n_commands;
    unsigned n_updates;
    struct port_update updates[PORT_UPDATES_MAX];
};

static void hurry(struct port_watch *watch, uint64_t interval_ms)
{
    watch->interval_ms = MIN(watch->interval_ms, interval_ms);
}

/* ---------------------------------------------------------------- Samples */

static bool are_standbys_judged(struct judgement *judgement, int slot)
{
    const struct table *table = judgement->watch->context->table;
    int group = table->vips[slot].group;

    if (group == SLOT_NONE) {
        return readiness_judges_standbys(table, slot);
    }
    if (!bitset_test(judgement->known_groups, group)) {
        bitset_assign(judgement->known_groups, group, true);
        bitset_assign(judgement->judged_groups, group, readiness_judges_standbys(table, slot));
    }
    return bitset_test(judgement->judged_groups, group);
}

static enum port_role find_role(struct judgement *judgement, int slot)
{
    const struct port_watch *watch = judgement->watch;
    const struct table *table = watch->context->table;
    const struct vip *vip = &table->vips[slot];

    if (vip->owner != judgement->self) {
        bool may_hold = !table->nodes[judgement->self].witness &&
                        (vip->settings.nodes == 0 || has_bit(vip->settings.nodes, judgement->self));
        return may_hold && are_standbys_judged(judgement, slot) ? PORT_ROLE_STANDBY : PORT_ROLE_UNJUDGED;
    }
    if (!context_host_has_vip(watch->context, vip) || hooks_are_pending(watch->deps.hooks, slot) ||
        core_units_are_starting(watch->context->core, slot)) {
        return PORT_ROLE_ARRIVING;
    }
    return PORT_ROLE_HOLDER;
}

/* Another node could reach a link-local address only by naming an interface. */
static struct addr find_node_address(const struct context *context, int slot)
{
    const struct link *link = core_link_for(context->core, slot);

    if (link == nullptr) {
        return (struct addr){0};
    }
    const struct addr own = probe_source_choose(context, link, context_vip_addr(context, slot));
    if (!addr_is_link_local(&own)) {
        return own;
    }
    FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
        if (prefix->addr.family == own.family && !addr_is_link_local(&prefix->addr)) {
            return prefix->addr;
        }
    }
    return (struct addr){0};
}

static struct vip_sample sample_vip(struct judgement *judgement, int slot)
{
    const struct context *context = judgement->watch->context;
    const struct vip *vip = &context->table->vips[slot];
    const struct learnt_port *ports;
    unsigned n_ports = readiness_get_ports(context->table, slot, &ports);
    struct vip_sample shared = {.sample = {.now_ms = judgement->now_ms,
                                           .moved = vip->moved,
                                           .role = find_role(judgement, slot),
                                           .has_units = units_follow_vip(context->table, vip),
                                           .is_paused = vip_is_paused(vip)},
                                .node_address = find_node_address(context, slot)};

    FOR_FIRST(port, ports, n_ports) {
        shared.had_outage |= port->impact == PORT_IMPACT_OUTAGE;
    }
    return shared;
}

static struct port_sockets find_sockets(const struct listener_list *listeners, const struct port_entry *entry)
{
    const struct endpoint own = {.addr = entry->node_address, .port = entry->at.port};
    uint32_t wildcard = listeners_find_wildcard(listeners, &entry->at, entry->is_udp);

    return (struct port_sockets){
        .for_vip = wildcard != 0 ? wildcard : listeners_find(listeners, &entry->at, entry->is_udp),
        .at_node = listeners_find(listeners, &own, entry->is_udp),
        .is_wildcard = wildcard != 0};
}

/* This process does not know when the port last answered a client. It assumes that one which works just has,
 * unless that would end an outage. */
static void adopt_port(const struct judgement *judgement, struct port_entry *entry,
                       const struct vip_sample *shared, const struct port_sample *sample)
{
    tracked_port_adopt(&entry->tracked, entry->learnt, judgement->self, sample);
    if (entry->tracked.sign == PORT_SIGN_CLIENT_ANSWERED && !shared->had_outage) {
        entry->tracked.answered_ms = judgement->now_ms;
    }
}

static void update_port(const struct judgement *judgement, struct port_entry *entry,
                        const struct vip_sample *shared)
{
    static const struct fence_port_counts NO_CLIENTS = {0};
    const struct port_watch *watch = judgement->watch;
    const struct vip *vip = &watch->context->table->vips[entry->slot];
    struct tracked_port *tracked = &entry->tracked;
    struct port_sample sample = shared->sample;

    entry->node_address = shared->node_address;
    entry->is_judged = entry->is_learnt || readiness_applies_to_port(watch->context->table, entry->slot,
                                                                     entry->is_udp, entry->at.port);
    sample.facts = entry->learnt != nullptr ? entry->learnt->facts : 0;
    sample.sockets = find_sockets(&watch->survey.listeners, entry);
    if (watch->survey.fence != nullptr) {
        sample.counts = entry->counts != nullptr ? entry->counts : &NO_CLIENTS;
    }
    port_probes_fill_sample(watch->probes, entry, &sample);
    if (tracked->sampled_ms == 0 && entry->learnt != nullptr) {
        adopt_port(judgement, entry, shared, &sample);
    }
    int informant = vip->owner == judgement->self ? vip->prev : vip->owner;
    if (informant != SLOT_NONE && informant != judgement->self) {
        uint64_t answered_ms =
            client_reports_get_answer_time_ms(watch->deps.reports, informant, &entry->at, entry->is_udp);
        tracked->answered_ms = MAX(tracked->answered_ms, answered_ms);
    }
    tracked_port_update(tracked, &sample);

    entry->used_ms = MAX(entry->used_ms, MAX(tracked->answered_ms, tracked->tenure.attempted_ms));
    if (sample.counts == nullptr || sample.role != PORT_ROLE_HOLDER) {
        entry->used_ms = judgement->now_ms; /* Only a holder that counts clients can tell that none come. */
    }
}

/* ---------------------------------------------------------------- Updates of the table */

static void send_updates(struct judgement *judgement)
{
    struct port_watch *watch = judgement->watch;

    if (judgement->n_updates == 0) {
        return;
    }
    port_updates_send(watch->context, watch->deps.members, watch->deps.raft, judgement->updates,
                      judgement->n_updates);
    watch->sent_ms = judgement->now_ms;
    judgement->n_updates = 0;
    judgement->n_commands++;
}

/* Returns whether the port fails on its holder, and works on no node. */
static bool is_retired(const struct table *table, const struct learnt_port *port)
{
    int owner = (int)table->vips[port->vip].owner;

    if (owner == SLOT_NONE || !has_bit(learnt_port_get_failing_nodes(port), owner) ||
        port->impact == PORT_IMPACT_OUTAGE) {
        return false;
    }
    FOR_NODES(node, table) {
        if (port_sign_get_state(learnt_port_get_sign(port, node)) == PORT_WORKS) {
            return false;
        }
    }
    return true;
}

/* Before its first search, a restarted daemon keeps what the table says of NAT. */
static uint8_t collect_facts(const struct port_watch *watch, const struct tracked_port *tracked)
{
    if (watch->nat_searched_ms == 0) {
        return tracked->facts;
    }
    bool is_router = watch->is_nat_router && port_sign_get_state(tracked->sign) == PORT_FAILS;
    return (uint8_t)(is_router ? tracked->facts | PORT_FACT_NAT_ROUTER
                               : tracked->facts & ~PORT_FACT_NAT_ROUTER);
}

static void report_port(struct judgement *judgement, struct port_entry *entry)
{
    const struct table *table = judgement->watch->context->table;
    const struct tracked_port *tracked = &entry->tracked;
    uint64_t now_ms = judgement->now_ms;

    if (entry->learnt == nullptr || !is_retired(table, entry->learnt)) {
        entry->worked_ms = now_ms;
    }
    if (entry->learnt == nullptr && !tracked_port_can_be_learnt(tracked)) {
        return;
    }
    const struct port_update update = {.moved = tracked->tenure.moved,
                                       .vip = entry->slot,
                                       .number = entry->at.port,
                                       .is_udp = entry->is_udp,
                                       .sign = tracked->sign,
                                       .facts = collect_facts(judgement->watch, tracked),
                                       .impact = entry->impact,
                                       .fails_since_arrival = tracked->tenure.fails_since_arrival,
                                       .ends_trial = tracked_port_has_outlasted_trial(tracked),
                                       .is_forgotten = now_ms >= entry->used_ms + UNUSED_MS ||
                                                       now_ms >= entry->worked_ms + HOUR_MS};
    if (!readiness_update_is_news(table, judgement->self, &update)) {
        return;
    }
    hurry(judgement->watch, BUSY_INTERVAL_MS);
    if (!judgement->may_send || judgement->n_commands == COMMANDS_PER_SURVEY_MAX) {
        return;
    }
    judgement->updates[judgement->n_updates] = update;
    judgement->n_updates++;
    if (judgement->n_updates == PORT_UPDATES_MAX) {
        send_updates(judgement);
    }
}

/* ---------------------------------------------------------------- Judgements */

static enum port_impact find_impact(const struct judgement *judgement, const struct port_entry *entry,
                                    bool does_any_port_serve)
{
    if (!entry->is_learnt || !entry->tracked.tenure.are_clients_trying) {
        return PORT_IMPACT_NONE;
    }
    bool is_outage = !does_any_port_serve && judgement->watch->survey.fence != nullptr;
    return is_outage ? PORT_IMPACT_OUTAGE : PORT_IMPACT_CLIENTS_TRY;
}

static void schedule_for_port(struct port_watch *watch, const struct port_entry *entry)
{
    const struct tracked_port *tracked = &entry->tracked;
    const struct vip *vip = &watch->context->table->vips[entry->slot];

    if (entry->is_learnt && tracked_port_is_on_trial(tracked) && port_moves_get_origin(vip) != SLOT_NONE) {
        watch->trial_index = watch->trial_index != 0 ? MIN(watch->trial_index, vip->moved) : vip->moved;
        if (tracked->at_node.asked_ms < tracked->tenure.ready_ms) {
            port_probes_expire(watch->probes); /* With many VIPs, this probe stands for most of them. */
        }
        hurry(watch, URGENT_INTERVAL_MS);
    }
    if (tracked_port_is_open(tracked, entry->is_learnt)) {
        hurry(watch, URGENT_INTERVAL_MS);
    }
    if (entry->is_learnt) {
        hurry(watch,
              port_sign_get_state(tracked->sign) == PORT_FAILS ? REPORT_INTERVAL_MS : IDLE_INTERVAL_MS);
    }
}

static void judge_vip(struct judgement *judgement, struct port_entry **entries, size_t n)
{
    const struct vip_sample shared = sample_vip(judgement, entries[0]->slot);
    bool does_any_port_serve = false;

    FOR_FIRST(entry, entries, n) {
        update_port(judgement, *entry, &shared);
        does_any_port_serve |= (*entry)->is_learnt && tracked_port_serves_clients(&(*entry)->tracked);
    }
    FOR_FIRST(entry, entries, n) {
        (*entry)->impact = find_impact(judgement, *entry, does_any_port_serve);
        judgement->has_new_failure |= (*entry)->is_learnt && tracked_port_begins_to_fail(&(*entry)->tracked);
        report_port(judgement, *entry);
        schedule_for_port(judgement->watch, *entry);
    }
}

static void note_open_connection(struct port_watch *watch, const struct endpoint *at)
{
    struct port_entry *entry = port_list_find(&watch->list, watch->context->table, at, false);

    if (entry != nullptr) {
        entry->used_ms = watch->survey.began_ms;
    }
}

static void note_open_connections(struct port_watch *watch)
{
    FOR_FIRST(connection, watch->survey.connections.items, watch->survey.connections.n_items) {
        note_open_connection(watch, &connection->local);
    }
    FOR_FIRST(at, watch->survey.forwarded, watch->survey.n_forwarded) {
        note_open_connection(watch, at);
    }
}

static void publish_counts(struct port_watch *watch, uint64_t now_ms)
{
    if (now_ms < watch->reported_ms + REPORT_INTERVAL_MS) {
        hurry(watch, REPORT_INTERVAL_MS);
        return;
    }
    AUTO_FREE struct clients_report *report = malloc(sizeof *report);
    if (report == nullptr) {
        return;
    }
    port_counts_fill_report(&watch->list, now_ms, report);
    client_reports_publish(watch->deps.reports, report);
    watch->reported_ms = now_ms;
    if (report->n_ports > 0) {
        hurry(watch, IDLE_INTERVAL_MS);
    }
}

/* A port may have been retired or closed everywhere, and then nothing must move. The other nodes would notice
 * that only at their next routine survey. */
static void warn_other_nodes(struct port_watch *watch, uint64_t now_ms)
{
    AUTO_ARENA(arena, WARNING_ARENA_BYTES);

    if (now_ms < watch->warned_ms + WARNING_INTERVAL_MS) {
        return;
    }
    watch->warned_ms = now_ms;
    const struct value *args = value_map(&arena);
    FOR_OTHERS(slot, node, watch->context) {
        (void)forward_notify_node(watch->deps.members, node->id, "ports.doubt", args, &arena);
    }
}

static void judge_ports(struct port_watch *watch, int self)
{
    const struct table *table = watch->context->table;
    struct port_list *list = &watch->list;
    uint64_t now_ms = watch->survey.began_ms;
    struct judgement judgement = {.watch = watch,
                                  .self = self,
                                  .now_ms = now_ms,
                                  .may_send = now_ms >= watch->sent_ms + RESEND_INTERVAL_MS ||
                                              table->applied != watch->judged_index};

    port_list_update(list, table, self, &watch->survey);
    note_open_connections(watch);
    watch->trial_index = 0;
    watch->judged_index = table->applied;
    watch->followed_index = table->applied;
    for (size_t first = 0, end = 0; first < list->n; first = end) {
        end = port_list_find_end_of_vip(list, first);
        judge_vip(&judgement, &list->entries[first], end - first);
    }
    send_updates(&judgement);
    if (judgement.has_new_failure) {
        warn_other_nodes(watch, now_ms);
    }
    if (port_probes_ask(watch->probes, list)) {
        hurry(watch, BUSY_INTERVAL_MS);
    }
    publish_counts(watch, now_ms);
    if (list->n_changes > 0) {
        hurry(watch, URGENT_INTERVAL_MS);
    }
}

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
        judge_ports(watch, self);
    }
    port_survey_clear(&watch->survey);
}

/* ---------------------------------------------------------------- Surveys */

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
        hurry(watch, URGENT_INTERVAL_MS);
    }
    if (job_is_pending(&watch->job) || now_ms - watch->started_ms < watch->interval_ms) {
        return;
    }
    watch->started_ms = now_ms;
    watch->interval_ms = UINT64_MAX;
    watch->survey = (struct port_survey){.fence = fence,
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

        if (vip->moved > watch->judged_index && is_earlier && port_moves_get_origin(vip) != SLOT_NONE &&
            context_owns_vip(watch->context, vip)) {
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
        probe_service_receive(watch->service, from, request->args);
    } else if (streq(request->op, "ports.doubt")) {
        port_probes_expire(watch->probes);
        hurry(watch, URGENT_INTERVAL_MS);
    } else if (!streq(request->op, "ports.probed")) {
        return false;
    } else if (port_probes_receive(watch->probes, &watch->list, request->args)) {
        hurry(watch, URGENT_INTERVAL_MS);
    }
    return true;
}

struct port_watch *port_watch_new(const struct context *context, const struct port_watch_deps *deps)
{
    struct port_watch *watch = daemon_alloc(sizeof *watch);

    watch->context = context;
    watch->deps = *deps;
    watch->probes = port_probes_new(context, deps->members);
    watch->service = probe_service_new(context, deps->members, deps->engine, deps->keeper);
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
    probe_service_free(watch->service);
    port_probes_free(watch->probes);
    free(watch);
}
