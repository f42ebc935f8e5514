/* Converts the virtual_routes and virtual_rules of a failover unit to the routes and rules of its VIPs. A VIP
 * has the same ones on all nodes, so those of the first node's file count. */

#include <string.h>

#include "base/buffer.h"
#include "import/keepalived/keepalived_unit.h"
#include "table/vip/route.h"

/* The routes, or the rules, of one failover unit. */
struct route_conversion
{
    const struct failover_unit *unit;
    bool is_rule;
    const char *keyword;
    struct draft_vip *vips;
    size_t n_vips;
    size_t last_used[2]; /* index of the VIP that got the last route or rule, for IPv4 and for IPv6 */
    struct name_index nodes_by_text; /* the converted lines of each node; the scope is the node's name */
};

/* Converts a line of virtual_routes or virtual_rules to vipd's syntax. Both programs use the words of ip(8),
 * so this only replaces "gw" by "via", and removes the options protocol and no_track, each with a note. */
static const char *convert_route_syntax(struct import *import, const struct ka_statement *line)
{
    struct text text = {.arena = &import->arena};

    for (int i = 0; i < line->n_words; i++) {
        const char *word = line->words[i];

        if (word_list_contains("protocol proto", word)) {
            i++; /* The option's argument is skipped too. */
            import_add_note(
                import, IMPORT_LOST, line->at, word,
                "vipd marks its routes and rules with its own protocol number. Update any routing "
                "daemon filter or script that selects them by protocol");
        } else if (streq(word, "no_track")) {
            import_add_note(import, IMPORT_LOST, line->at, word, "%s",
                            keyword_find(BLOCK_ADDRESS, word)->instead);
        } else {
            text_append_format(&text, "%s%s", i == 0 ? "" : " ", streq(word, "gw") ? "via" : word);
        }
    }
    return text_get_string(&text);
}

static bool is_valid_for_family(const struct route_conversion *conversion, const char *list, uint8_t family)
{
    if (strlen(list) >= (conversion->is_rule ? RULES_SIZE : ROUTES_SIZE)) {
        return false;
    }
    if (conversion->is_rule) {
        return vip_rule_list_is_valid(list, family);
    }
    return vip_route_list_is_valid(list, family);
}

/* Adds a route or rule to a VIP for which it is valid and fits, filling the VIPs in their order. If there is
 * none, adds a note. */
static void assign_route_or_rule_to_vip(struct route_conversion *conversion, const char *text,
                                        struct place at)
{
    struct import *import = conversion->unit->import;
    bool is_valid_for_ipv4 = is_valid_for_family(conversion, text, 4);
    bool is_valid_for_ipv6 = is_valid_for_family(conversion, text, 6);
    bool has_suitable_vip = false;
    size_t *last_used = &conversion->last_used[is_valid_for_ipv4 ? 0 : 1];
    size_t end = is_valid_for_ipv4 || is_valid_for_ipv6 ? conversion->n_vips : 0;

    for (size_t i = *last_used; i < end; i++) {
        struct draft_vip *vip = &conversion->vips[i];
        struct draft_route_list *list = conversion->is_rule ? &vip->rules : &vip->routes;
        uint8_t family = vip->address.addr.family;
        char joined[MAX(RULES_SIZE, ROUTES_SIZE) + 1];
        struct buffer buffer = buffer_from_array(joined, sizeof joined);

        if (!(family == 4 ? is_valid_for_ipv4 : is_valid_for_ipv6)) {
            continue;
        }
        has_suitable_vip = true;
        FOR_FIRST(earlier, list->of, list->n) {
            buffer_print(&buffer, "%s,", *earlier);
        }
        buffer_print(&buffer, "%s", text);
        if (is_valid_for_family(conversion, joined, family)) {
            APPEND(import, list->of, list->n, text);
            *last_used = i;
            return;
        }
    }
    if (has_suitable_vip) {
        import_add_note(import, IMPORT_LOST, at, conversion->keyword,
                        "'%s' does not fit: the %s of a VIP are limited to %d bytes together", text,
                        conversion->is_rule ? "rules" : "routes",
                        (conversion->is_rule ? RULES_SIZE : ROUTES_SIZE) - 1);
        return;
    }
    import_add_note(
        import, IMPORT_LOST, at, conversion->keyword,
        "'%s' is not a route or rule that vipd supports. For the syntax, see `vipctl vip set --help`", text);
}

static void convert_route_or_rule_line(struct route_conversion *conversion, const struct unit_member *member,
                                       const struct ka_statement *line)
{
    const struct failover_unit *unit = conversion->unit;
    struct import *import = unit->import;
    const char *text = convert_route_syntax(import, line);
    const char *first_node = import->draft.nodes[unit->first->config->node].name;

    if (!name_index_add(&import->arena, &conversion->nodes_by_text,
                        import->draft.nodes[member->config->node].name, text, 0)) {
        return;
    }
    if (member->config == unit->first->config) {
        assign_route_or_rule_to_vip(conversion, text, line->at);
    } else if (name_index_find(&conversion->nodes_by_text, first_node, text) == NAME_INDEX_NONE) {
        import_add_note(import, IMPORT_LOST, line->at, conversion->keyword,
                        "'%s': a VIP has the same routes and rules on all nodes, so the import uses those "
                        "from the first file",
                        text);
    }
}

/* Reports each node that gets a route or rule of `vip` although its file does not have it. */
static void report_added_routes(const struct route_conversion *conversion, const struct draft_vip *vip)
{
    struct import *import = conversion->unit->import;
    const struct draft_route_list *list = conversion->is_rule ? &vip->rules : &vip->routes;

    FOR_FIRST(text, list->of, list->n) {
        FOR_BITS(node, conversion->unit->nodes) {
            const char *name = import->draft.nodes[node].name;

            if (name_index_find(&conversion->nodes_by_text, name, *text) == NAME_INDEX_NONE) {
                import_add_note(
                    import, IMPORT_WARNING, vip->at, conversion->keyword,
                    "node %s does not have '%s' in keepalived, but vipd adds it there together with the VIP",
                    name, *text);
            }
        }
    }
}

static void convert_routes_or_rules(struct route_conversion *conversion)
{
    FOR_MEMBERS(conversion->unit, member) {
        FOR_STATEMENTS(block, member->instance->block, conversion->keyword) {
            FOR_LINES(line, block) {
                convert_route_or_rule_line(conversion, member, line);
            }
        }
    }
    FOR_FIRST(vip, conversion->vips, conversion->n_vips) {
        report_added_routes(conversion, vip);
    }
}

void failover_unit_convert_routes_and_rules(const struct failover_unit *unit, struct draft_vip *vips,
                                            size_t n_vips)
{
    struct route_conversion routes = {
        .unit = unit, .keyword = "virtual_routes", .vips = vips, .n_vips = n_vips};
    struct route_conversion rules = {
        .unit = unit, .is_rule = true, .keyword = "virtual_rules", .vips = vips, .n_vips = n_vips};

    convert_routes_or_rules(&routes);
    convert_routes_or_rules(&rules);
}
