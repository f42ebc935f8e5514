/* Judges this node's ports after a survey, and reports the verdicts. See port_watch_private.h. */

#include "base/heap.h"
#include "daemon/cluster/forward.h"
#include "daemon/ports/port_counts.h"
#include "daemon/ports/port_watch_private.h"
#include "table/vip/port_moves.h"

constexpr uint64_t REPORT_INTERVAL_MS = 900;
constexpr uint64_t RESEND_INTERVAL_MS = 400;
constexpr uint64_t WARNING_INTERVAL_MS = 1000;
constexpr size_t WARNING_ARENA_BYTES = 1 << 16;
constexpr unsigned COMMANDS_PER_SURVEY_MAX = 16;
constexpr uint64_t UNUSED_MS = 24 * HOUR_MS;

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
            remote_probes_expire(watch->probes); /* With many VIPs, this probe stands for most of them. */
        }
        hurry(watch, URGENT_INTERVAL_MS);
    }
    if (tracked_port_is_open(tracked, entry->is_learnt)) {
        hurry(watch, URGENT_INTERVAL_MS);
    }
    if (entry->is_learnt) {
        bool fails = port_sign_get_state(tracked->sign) == PORT_FAILS;
        hurry_if_cheap(watch, fails ? REPORT_INTERVAL_MS : IDLE_INTERVAL_MS);
    }
}

static void judge_vip(struct judgement *judgement, struct port_entry **entries, size_t n)
{
    bool does_any_port_serve = false;

    port_samples_update_vip(judgement, entries, n);
    FOR_FIRST(entry, entries, n) {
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

void port_judgement_run(struct port_watch *watch, int self)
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
    enum probe_need need = remote_probes_ask(watch->probes, list);
    if (need == PROBE_NEED_URGENT) {
        hurry(watch, BUSY_INTERVAL_MS);
    } else if (need == PROBE_NEED_ROUTINE) {
        hurry_if_cheap(watch, BUSY_INTERVAL_MS);
    }
    publish_counts(watch, now_ms);
    if (list->n_changes > 0) {
        hurry(watch, URGENT_INTERVAL_MS);
    }
}
