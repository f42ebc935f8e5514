/* Fills this node's report about clients. See port_counts.h. */

#include "daemon/ports/port_counts.h"

constexpr uint64_t COPY_INTERVAL_MS = 60000 / PORT_COUNT_COPIES_N;
/* A port that is not learnt is shown for this long after its last client. */
constexpr uint64_t SHOWN_MS = 3600ull * 1000;

static struct port_totals get_totals(const struct port_entry *entry)
{
    const struct fence_port_counts *counts = &entry->tracked.tenure.counts;

    return (struct port_totals){
        .n_attempts = counts->total_attempts,
        .n_answers = MIN(counts->total_answers, counts->total_attempts), /* Answers may be repeated. */
        .n_refusals = counts->total_refusals};
}

static void renew_copies(struct port_entry *entry, uint64_t now_ms)
{
    if (entry->copied_ms < entry->tracked.tenure.began_ms) {
        memset(entry->copies, 0, sizeof entry->copies);
        entry->copied_ms = now_ms;
    }
    if (now_ms < entry->copied_ms + COPY_INTERVAL_MS) {
        return;
    }
    memmove(&entry->copies[1], &entry->copies[0], sizeof entry->copies - sizeof entry->copies[0]);
    entry->copies[0] = get_totals(entry);
    entry->copied_ms = MAX(entry->copied_ms + COPY_INTERVAL_MS, now_ms - COPY_INTERVAL_MS);
}

static uint64_t subtract(uint64_t total, uint64_t earlier)
{
    return total - MIN(earlier, total);
}

static struct served_port describe_port(const struct port_entry *entry, uint64_t now_ms)
{
    const struct tracked_port *tracked = &entry->tracked;
    const struct port_totals totals = get_totals(entry);
    const struct port_totals *earlier = &entry->copies[PORT_COUNT_COPIES_N - 1];
    uint64_t idle_ms = tracked->answered_ms != 0 ? subtract(now_ms, tracked->answered_ms) : UINT32_MAX;
    uint64_t n_recent_attempts = subtract(totals.n_attempts, earlier->n_attempts);
    uint64_t n_recent_answers = subtract(totals.n_answers, earlier->n_answers);

    return (struct served_port){.at = entry->at,
                                .is_udp = entry->is_udp,
                                .idle_ms = (uint32_t)MIN(idle_ms, UINT32_MAX),
                                .moved = tracked->tenure.moved,
                                .n_attempts = totals.n_attempts,
                                .n_answers = totals.n_answers,
                                .n_refusals = totals.n_refusals,
                                .n_recent_attempts = n_recent_attempts,
                                .n_recent_answers = MIN(n_recent_answers, n_recent_attempts),
                                .n_recent_refusals = subtract(totals.n_refusals, earlier->n_refusals),
                                .sign = entry->is_learnt ? tracked->sign : PORT_SIGN_NONE,
                                .impact = entry->impact};
}

static bool is_shown(const struct port_entry *entry, uint64_t now_ms)
{
    if (entry->tracked.role != PORT_ROLE_HOLDER && entry->tracked.role != PORT_ROLE_ARRIVING) {
        return false;
    }
    return entry->is_learnt ||
           (entry->tracked.tenure.counts.n_clients >= PORT_CLIENTS_MIN && now_ms < entry->used_ms + SHOWN_MS);
}

static int compare_ports(const void *a, const void *b)
{
    const struct served_port *first = a;
    const struct served_port *second = b;
    int order = addr_compare(&first->at.addr, &second->at.addr);

    if (order != 0) {
        return order;
    }
    if (first->at.port != second->at.port) {
        return first->at.port - second->at.port;
    }
    return first->is_udp - second->is_udp;
}

void port_counts_fill_report(const struct port_list *list, uint64_t now_ms, struct clients_report *ret)
{
    ret->n_ports = 0;
    FOR_FIRST(entry, list->entries, list->n) {
        renew_copies(*entry, now_ms);
        if (is_shown(*entry, now_ms) && ret->n_ports < SERVED_PORTS_MAX) {
            ret->ports[ret->n_ports] = describe_port(*entry, now_ms);
            ret->n_ports++;
        }
    }
    qsort(ret->ports, ret->n_ports, sizeof ret->ports[0], compare_ports);
}
