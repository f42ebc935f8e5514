/* The replicated table as a value: empty, copied, advanced by one entry. What a command does to it is in apply*.c,
 * who is found where in lookup.c. */

#include "table/table.h"

#include <stdlib.h>
#include <string.h>

#include "table/format.h"
#include "table/lookup.h"
#include "table/object.h"
#include "table/service/service_pool.h"
#include "table/service/service_text.h"
#include "table/timing.h"
#include "table/vip/vip_texts.h"

void table_init(struct table *table)
{
    memset(table, 0, sizeof *table);
    table->format = FORMAT_FIRST;
}

/* Parts of the table that lie beside each other: from one field up to another one. */
#define COPY(first, next)                                                                                                  \
    memcpy((char *)to + offsetof(struct table, first), (const char *)from + offsetof(struct table, first),                 \
        offsetof(struct table, next) - offsetof(struct table, first))

void node_clear(struct node *node)
{
    links_assign(node->links, &node->n_links, NULL, 0);
    memset(node, 0, offsetof(struct node, n_links));
}

static void copy_node(struct node *to, const struct node *from)
{
    memcpy(to, from, offsetof(struct node, n_links));
    links_assign(to->links, &to->n_links, from->links, from->n_links);
}

static void copy_maintenance(struct maintenance *to, const struct maintenance *from)
{
    memcpy(to, from, offsetof(struct maintenance, before.n_links));
    links_assign(to->before.links, &to->before.n_links, from->before.links, from->before.n_links);
}

void table_copy(struct table *to, const struct table *from)
{
    COPY(cluster, nodes);
    for (int slot = 0; slot < NODES_MAX; slot++) {
        copy_node(&to->nodes[slot], &from->nodes[slot]);
    }
    COPY(n_vips, vips);
    memcpy(to->vips, from->vips, (size_t)from->vips_end * sizeof from->vips[0]);
    for (int slot = 0; slot < from->vips_end; slot++) {
        table_set_vip_hooks(to, slot, table_vip_hooks(from, slot));
    }
    table_copy_vip_strings(to, from);
    COPY(groups, history);
    COPY(n_dedup, kept);
    copy_maintenance(&to->maintenance, &from->maintenance);
    sessions_clear(&to->sessions); /* Otherwise a request that was tried on an earlier copy would count as done. */
    FOR_PLAIN_KINDS(kind) {
        const struct object_type *type = object_get_type(kind);

        memcpy((char *)to + type->first_name_offset, object_get_name(from, kind, 0), (size_t)object_get_slots_end(from, kind) * type->object_size);
    }
    memcpy(&to->alerts, &from->alerts, offsetof(struct alerts, items) + from->alerts.n * sizeof from->alerts.items[0]);
    memcpy(&to->learnt_ports, &from->learnt_ports, offsetof(struct learnt_ports, items) + from->learnt_ports.n * sizeof from->learnt_ports.items[0]);
    memcpy(to->by_name, from->by_name, sizeof to->by_name);
    memcpy(to->by_addr, from->by_addr, sizeof to->by_addr);
    to->required = from->required;
    to->everywhere = from->everywhere;
    to->owner_checks = from->owner_checks;
    to->unit_checks = from->unit_checks;
    to->roles = from->roles;
}

void table_skip(struct table *table, uint64_t index)
{
    if (index <= table->applied) {
        abort(); /* a bug: the log is applied in order, each entry once */
    }
    table->applied = index;
}

const char *table_history_was(const struct table *table, uint64_t at)
{
    return history_has_was(&table->history[at]) ? table->history_was[at] : "";
}
