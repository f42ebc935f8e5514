/* What is: the lists of VIPs and nodes, single ones, history; and the dispatch of reading operations. */

#include "api/dispatch/read.h"

#include "api/cluster/rows.h"
#include "api/events/history.h"
#include "api/problems/keeping_report.h"
#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/stateless_holder.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "api/vip/readiness_rows.h"
#include "ownership/core.h"
#include "table/lookup.h"
#include "wire/value.h"

#define SHOWN_HISTORY 10 /* entries that `vip.show` has */

/* ------------------------------------------------------------------------------------------------------------ lists */

/* What a list of VIPs is limited to. */
struct vip_filter
{
    uint64_t nodes; /* by slot */
    bool nobody;    /* those that no node has */
    const char *state, *group; /* NULL: any; a group "": none */
};

/* A word of a filter: NULL for what is not given and for `all`, "" for `none`. `known`: something has it for a name. */
static const char *filter_word(const char *word, bool known)
{
    if (word == NULL || known) {
        return word;
    }
    if (strcasecmp(word, "all") == 0) {
        return NULL;
    }
    return strcasecmp(word, "none") == 0 ? "" : word;
}

static bool is_vip_state_name(const char *name)
{
    for (int state = 0; state < VIP_STATES_N; state++) {
        if (streq(api_vip_state_to_string((enum vip_state)state), name)) {
            return true;
        }
    }
    return false;
}

static bool vip_filter(const struct api_call *call, struct vip_filter *ret)
{
    const char *node = api_get_string_arg(call, "node"), *group = api_get_string_arg(call, "group"), *state = api_get_string_arg(call, "state");

    node = filter_word(node, node != NULL && table_node_by_name(call->table, node) != SLOT_NONE);
    state = state != NULL && strcasecmp(state, "all") == 0 ? NULL : state;
    group = filter_word(group, group != NULL && table_group_by_name(call->table, group) != SLOT_NONE);

    *ret = (struct vip_filter){ .nobody = node == NULL || node[0] == '\0', .state = state, .group = group };
    if (node == NULL) {
        ret->nodes = UINT64_MAX;
    } else if (node[0] != '\0') {
        int slot = api_resolve_node(call, node);
        if (slot == SLOT_NONE) {
            return false;
        }
        ret->nodes = 1ull << slot;
    }
    if (state != NULL && !is_vip_state_name(state)) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "use held, moving, attaching, unheld, disabled or unknown", "there is no state \"%.100s\"", state);
        return false;
    }
    return true;
}

static bool vip_passes(const struct api_call *call, int slot, const struct vip_filter *filter)
{
    const struct vip *vip = &call->table->vips[slot];
    char why[192];

    int holder = api_get_link_holder(call->view, slot);
    int node = holder != SLOT_NONE ? holder : vip->owner;

    if (!vip_is_there(vip) || !(node == SLOT_NONE ? filter->nobody : has_bit(filter->nodes, node))) {
        return false;
    }
    if (filter->group != NULL && !streq(vip->group == SLOT_NONE ? "" : call->table->groups[vip->group].name, filter->group)) {
        return false;
    }
    return filter->state == NULL || streq(api_vip_state_to_string(api_get_shown_vip_state(call->view, slot, &node, why)), filter->state);
}

/* {rows, next?: {after}} */
struct value *api_list_vips(const struct api_call *call)
{
    struct value *result = value_map(call->arena), *rows = value_array(call->arena);
    int64_t after = value_as_int(api_get_arg(call, "after"), SLOT_NONE);
    uint32_t n = 0, max = api_get_row_limit(call);
    int slot = after >= 0 && after < VIPS_MAX ? (int)after + 1 : 0;
    struct vip_filter filter;

    if (!vip_filter(call, &filter)) {
        return NULL;
    }
    for (; slot < call->table->vips_end && n < max; slot++) {
        if (vip_passes(call, slot, &filter)) {
            value_push(call->arena, rows, api_make_vip_row(call, slot));
            n++;
        }
    }
    value_fill(call->arena, result, "rows %p", rows);
    if (slot < call->table->vips_end) {
        value_fill(call->arena, result, "next %p", value_row(call->arena, "after %u", slot - 1));
    }
    return result;
}

/* ----------------------------------------------------------------------------------------------------- single things */

struct value *api_show_vip(const struct api_call *call)
{
    int slot = api_resolve_vip(call, api_get_string_arg(call, "name"));

    if (slot == SLOT_NONE) {
        return NULL;
    }
    struct value *row = api_make_vip_row(call, slot);
    api_put_vip_keeping(call, &call->table->vips[slot], row);
    api_put_readiness(call, row, slot);
    return value_fill(call->arena, row, "history %p", api_list_vip_history(call, call->table->vips[slot].name, SHOWN_HISTORY));
}

/* Returns whether the node is still finding out if other hosts reply on the link. A node tests one link in each VIP's subnet. */
static bool is_link_untested(const struct table *table, const struct node *node, const struct link *link)
{
    if (node->witness || !link->up || link->answered || link->alone_ms != 0) {
        return false;
    }
    FOR_VIPS(slot, vip, table) {
        if (!link_carries(link, &vip->address.addr)) {
            continue;
        }
        int tested = reach_find_probe_interface(table, (int)(node - table->nodes), &vip->address.addr);
        if (tested != SLOT_NONE && streq(node->links[tested].name, link->name)) {
            return true;
        }
    }
    return false;
}

/* This node asks its own kernel: when it is cut off, it cannot change the table. */
static struct value *links_of(const struct api_call *call, const struct node *node)
{
    const struct report *own = node->id == call->daemon->id && !api_has_quorum(call->view) ? core_report(call->core) : NULL;
    const struct link *first = own != NULL ? own->links : node->links;
    unsigned n_links = own != NULL ? own->n_links : node->n_links;
    struct value *links = value_array(call->arena);

    FOR_FIRST(link, first, n_links) {
        struct value *prefixes = value_array(call->arena), *gateways = value_array(call->arena);
        FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
            value_say(call->arena, prefixes, "%s", PREFIX_TEXT(prefix));
        }
        FOR_FIRST(hop, link->hops, link->n_hops) {
            value_say(call->arena, gateways, "%s", ADDR_TEXT(hop));
        }
        value_push(call->arena, links,
                   value_row(call->arena, "name %s, up %d, ipv6 %d, alone_since_ms %jd?, untested %d?, addresses %p, gateways %p",
                             link->name, link->up, !link->no_ipv6, link->alone_ms, is_link_untested(call->table, node, link),
                             prefixes, gateways));
    }
    return links;
}

struct value *api_show_node(const struct api_call *call)
{
    int slot = api_resolve_node(call, api_get_string_arg(call, "name"));

    if (slot == SLOT_NONE) {
        return NULL;
    }
    const struct node *node = &call->table->nodes[slot];
    struct value *row = api_make_node_row(call, slot);
    value_fill(call->arena, row, "membership %s, gen %ju, draining %d, leaving %d, links %p", node_status_text(node->status), node->gen,
               node->draining, node->leaving, links_of(call, node));
    return row;
}

struct value *api_list_nodes(const struct api_call *call)
{
    return value_row(call->arena, "rows %p", api_make_node_rows(call));
}
