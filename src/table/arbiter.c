#include "table/arbiter.h"

#include "table/lookup.h"
#include "table/vip/stateless.h"

bool arbiter_is_unset(const struct settings *settings)
{
    return streq(settings->arbiter, ARBITER_UNSET_STORED);
}

bool arbiter_is_named(const struct settings *settings)
{
    return settings->arbiter[0] != '\0' && !arbiter_is_unset(settings);
}

bool arbiter_awaits_choice(const struct table *table, const struct settings *settings)
{
    int n_nodes = 0;

    if (!arbiter_is_unset(settings)) {
        return false;
    }
    FOR_EACH_NODE(slot, node, table) {
        if (node->removing) {
            continue;
        }
        if (node->witness) {
            return false;
        }
        n_nodes++;
    }
    return n_nodes == 2;
}

bool arbiter_is_needed_by_vip(const struct table *table, const struct vip *vip)
{
    return vip_is_there(vip) && !stateless_applies_to_vip(table, vip) && !vip->settings.every_node;
}

bool arbiter_is_missing(const struct table *table)
{
    if (!arbiter_awaits_choice(table, &table->settings)) {
        return false;
    }
    FOR_VIPS(slot, vip, table) {
        if (vip->settings.enabled && arbiter_is_needed_by_vip(table, vip)) {
            return true;
        }
    }
    return false;
}

static bool links_share_subnet(const struct link *a, const struct link *b)
{
    FOR_FIRST(own, a->prefixes, a->n_prefixes) {
        FOR_FIRST(other, b->prefixes, b->n_prefixes) {
            if (prefix_is_subnet(own) && prefix_contains(own, &other->addr)) {
                return true;
            }
        }
    }
    return false;
}

/* Returns whether `node` has `gateway` on an interface in the same subnet as `link` of the other node. */
static bool has_gateway_in_subnet(const struct node *node, const struct link *link,
                                  const struct addr *gateway)
{
    FOR_FIRST(candidate, node->links, node->n_links) {
        FOR_FIRST(hop, candidate->hops, candidate->n_hops) {
            if (addr_equal(hop, gateway) && links_share_subnet(candidate, link)) {
                return true;
            }
        }
    }
    return false;
}

struct addr arbiter_choose_gateway(const struct table *table)
{
    const struct node *first = &table->nodes[__builtin_ctzll(table->voters)];
    const struct node *second = &table->nodes[63 - __builtin_clzll(table->voters)];
    struct addr chosen = {0};

    FOR_FIRST(link, first->links, first->n_links) {
        FOR_FIRST(hop, link->hops, link->n_hops) {
            if (!has_gateway_in_subnet(second, link, hop) || table_vip_by_addr(table, hop) != SLOT_NONE) {
                continue;
            }
            if (link->out != 0) {
                return *hop;
            }
            if (chosen.family == 0) {
                chosen = *hop;
            }
        }
    }
    return chosen;
}
