/* Keeps the ports that this node follows. See port_list.h. */

#include "daemon/ports/port_list.h"

#include "base/heap.h"
#include "table/lookup.h"

static int compare_entries(const void *a, const void *b)
{
    const struct port_entry *first = *(struct port_entry *const *)a;
    const struct port_entry *second = *(struct port_entry *const *)b;

    if (first->slot != second->slot) {
        return first->slot - second->slot;
    }
    if (first->at.port != second->at.port) {
        return first->at.port - second->at.port;
    }
    if (first->is_udp != second->is_udp) {
        return first->is_udp - second->is_udp;
    }
    return addr_compare(&first->at.addr, &second->at.addr); /* The slot may have a new VIP. */
}

/* Searches the first `n` entries. */
static struct port_entry *find_entry(const struct port_list *list, size_t n, int slot,
                                     const struct endpoint *at, bool is_udp)
{
    struct port_entry wanted;
    const struct port_entry *key = &wanted;

    if (n == 0) {
        return nullptr;
    }
    wanted.slot = (uint16_t)slot;
    wanted.at = *at;
    wanted.is_udp = is_udp;
    struct port_entry **found = bsearch(&key, list->entries, n, sizeof key, compare_entries);
    return found != nullptr ? *found : nullptr;
}

/* Returns nullptr if there is no memory. The next update then tries again. */
static struct port_entry *append_entry(struct port_list *list, int slot, const struct endpoint *at,
                                       bool is_udp, uint64_t now_ms)
{
    if (!HEAP_GROW(list->entries, list->n)) {
        return nullptr;
    }
    struct port_entry *entry = malloc(sizeof *entry);
    if (entry == nullptr) {
        return nullptr;
    }
    *entry = (struct port_entry){
        .slot = (uint16_t)slot, .at = *at, .is_udp = is_udp, .used_ms = now_ms, .worked_ms = now_ms};
    tracked_port_init(&entry->tracked, at->port, is_udp);
    list->entries[list->n] = entry;
    list->n++;
    return entry;
}

static void sort_entries(struct port_list *list, size_t n_sorted)
{
    if (list->n > n_sorted) {
        qsort(list->entries, list->n, sizeof(struct port_entry *), compare_entries);
    }
}

static void add_learnt_ports(struct port_list *list, const struct table *table, uint64_t now_ms)
{
    size_t n_sorted = list->n;

    FOR_FIRST(learnt, table->learnt_ports.items, table->learnt_ports.n) {
        const struct endpoint at = {.addr = table->vips[learnt->vip].address.addr, .port = learnt->number};
        struct port_entry *entry = find_entry(list, n_sorted, learnt->vip, &at, learnt->is_udp);

        if (entry == nullptr) {
            entry = append_entry(list, learnt->vip, &at, learnt->is_udp, now_ms);
        }
        if (entry != nullptr) {
            entry->learnt = learnt;
        }
    }
    sort_entries(list, n_sorted);
}

/* A scan of UDP ports has clients too, but neither answers nor sockets. */
static bool may_have_server(const struct fence_port *port, const struct listener_list *listeners)
{
    if (port->counts.n_clients == 0) {
        return false;
    }
    return (port->counts.n_replies > 0 && !port->counts.is_outgoing) ||
           listeners_find(listeners, &port->at, port->is_udp) != 0 ||
           listeners_find_wildcard(listeners, &port->at, port->is_udp) != 0;
}

/* Other nodes probe VIPs at the cluster's port, and a service has evidence of its own. */
static bool belongs_to_vipd(const struct table *table, int self, int slot, const struct fence_port *port)
{
    return port->at.port == table->nodes[self].at.port ||
           readiness_is_port_of_service(table, slot, port->is_udp, port->at.port);
}

static void add_counts(struct port_list *list, const struct table *table, int self,
                       const struct port_survey *survey)
{
    size_t n_sorted = list->n;

    FOR_FIRST(port, survey->ports, survey->n_ports) {
        int slot = table_vip_by_addr(table, &port->at.addr);

        if (slot == SLOT_NONE || table->vips[slot].owner != self ||
            table->vips[slot].moved != port->counts.tenure) {
            continue;
        }
        struct port_entry *entry = find_entry(list, n_sorted, slot, &port->at, port->is_udp);
        if (entry == nullptr && may_have_server(port, &survey->listeners) &&
            !belongs_to_vipd(table, self, slot, port)) {
            entry = append_entry(list, slot, &port->at, port->is_udp, survey->began_ms);
        }
        /* A port is in both of the fence's maps if a packet has come while it was learnt. */
        if (entry != nullptr && entry->counts == nullptr) {
            entry->counts = &port->counts;
        }
    }
    sort_entries(list, n_sorted);
}

/* Returns false if there is no memory. */
static bool add_change(struct port_list *list, struct port_entry *entry)
{
    if (!HEAP_GROW(list->changes, list->n_changes)) {
        return false;
    }
    entry->is_learnt = !entry->is_learnt;
    list->n_learnt = entry->is_learnt ? list->n_learnt + 1 : list->n_learnt - 1;
    list->changes[list->n_changes] =
        (struct port_change){.at = entry->at, .is_udp = entry->is_udp, .is_learnt = entry->is_learnt};
    list->n_changes++;
    return true;
}

static void remove_outdated_entries(struct port_list *list)
{
    size_t n_kept = 0;

    FOR_FIRST(place, list->entries, list->n) {
        struct port_entry *entry = *place;
        bool is_forgotten = entry->is_learnt && entry->learnt == nullptr;

        if (entry->is_learnt != (entry->learnt != nullptr)) {
            (void)add_change(list, entry); /* The fence can count the port among its new ones. */
        }
        if (is_forgotten || (entry->learnt == nullptr && entry->counts == nullptr)) {
            free(entry);
            continue;
        }
        list->entries[n_kept] = entry;
        n_kept++;
    }
    list->n = n_kept;
}

void port_list_update(struct port_list *list, const struct table *table, int self,
                      const struct port_survey *survey)
{
    FOR_FIRST(entry, list->entries, list->n) {
        (*entry)->learnt = nullptr;
        (*entry)->counts = nullptr;
    }
    add_learnt_ports(list, table, survey->began_ms);
    add_counts(list, table, self, survey);
    remove_outdated_entries(list);
}

struct port_entry *port_list_find(const struct port_list *list, const struct table *table,
                                  const struct endpoint *at, bool is_udp)
{
    int slot = table_vip_by_addr(table, &at->addr);

    return slot != SLOT_NONE ? find_entry(list, list->n, slot, at, is_udp) : nullptr;
}

size_t port_list_find_end_of_vip(const struct port_list *list, size_t first)
{
    size_t end = first;

    while (end < list->n && list->entries[end]->slot == list->entries[first]->slot) {
        end++;
    }
    return end;
}

void port_list_clear(struct port_list *list)
{
    FOR_FIRST(entry, list->entries, list->n) {
        free(*entry);
    }
    free(list->entries);
    free(list->changes);
    *list = (struct port_list){0};
}
