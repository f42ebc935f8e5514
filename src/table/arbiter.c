#include "table/arbiter.h"

#include "table/lookup.h"

bool arbiter_is_auto(const struct settings *settings)
{
    return streq(settings->arbiter, ARBITER_AUTO_STORED);
}

bool arbiter_is_named(const struct settings *settings)
{
    return settings->arbiter[0] != '\0' && !arbiter_is_auto(settings);
}

bool arbiter_is_strict(const struct table *table)
{
    return arbiter_is_auto(&table->settings) && table->format >= ARBITER_STRICT_FORMAT &&
           !table->keeps_unsuitable_gateway;
}

void arbiter_switch_format(struct table *table, uint32_t format)
{
    int n_nodes = 0;

    if (table->format >= ARBITER_STRICT_FORMAT || format < ARBITER_STRICT_FORMAT) {
        return;
    }
    FOR_EACH_NODE(slot, node, table) {
        n_nodes++;
    }
    /* The upgrade may have stopped a node, which leaves a pair with one voter and without terms. */
    bool is_pair = n_nodes >= 2 && __builtin_popcountll(table->voters) <= 2;
    table->keeps_unsuitable_gateway = is_pair && arbiter_is_auto(&table->settings);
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

bool arbiter_awaits_gateway(const struct table *table)
{
    return table->pair.number != 0 && table->pair.arbiter[0] == '\0' && arbiter_is_auto(&table->settings) &&
           __builtin_popcountll(table->voters) == 2;
}

struct addr arbiter_find_gateway_to_try(const struct table *table)
{
    return arbiter_awaits_gateway(table) ? arbiter_choose_gateway(table) : table->pair.gateway;
}
