/* Tests of table/keeping: when the table lets a former owner keep a VIP's connections. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "table/vip/keeping.h"
#include "table/lookup.h"
#include "table/vip/vip_texts.h"

#define NODE 0
#define GROUP 0

struct vip_text
{
    const char *address;
    const char *route;
    const char *rule;
};

static struct prefix parse_prefix(const char *string)
{
    struct prefix prefix;

    assert_int_equal(prefix_parse(string, &prefix, NULL), 0);
    return prefix;
}

/* Returns a table with one node, which has 10.0.0.1/24 and its default gateway 10.0.0.254 on eth0. */
static struct table *create_table(void)
{
    struct table *table = calloc(1, sizeof *table);

    assert_non_null(table);
    table_init(table);
    table->settings.drain_timeout_ms = 1000;
    table->nodes[NODE].used = true;
    table->nodes[NODE].n_links = 1;
    table->nodes[NODE].links[0] = (struct link){.name = "eth0",
                                                .up = true,
                                                .out = LINK_IPV4,
                                                .mac = {2},
                                                .n_prefixes = 1,
                                                .prefixes = {parse_prefix("10.0.0.1/24")},
                                                .n_hops = 1,
                                                .hops = {parse_prefix("10.0.0.254/32").addr}};
    return table;
}

static struct vip *add_vip(struct table *table, const struct vip_text *text)
{
    int slot = table->vips_end++;
    struct vip_texts texts = {0};

    table->vips[slot] = (struct vip){.used = true,
                                     .owner = SLOT_NONE,
                                     .prev = NODE,
                                     .group = GROUP,
                                     .address = parse_prefix(text->address),
                                     .settings = {.dev = "eth0", .enabled = true, .stateless = true}};
    TEXT_COPY(texts.route, text->route != NULL ? text->route : "");
    TEXT_COPY(texts.rule, text->rule != NULL ? text->rule : "");
    (void)table_set_vip_strings(table, slot, &texts, VIP_SET_ROUTE | VIP_SET_RULE);
    return &table->vips[slot];
}

static void test_whatever_leaves_with_the_vip_or_its_group_is_a_limit(void **state)
{
    static const struct
    {
        struct vip_text vip;
        struct vip_text other; /* a further VIP of the group */
        enum keeping_limit limit;
    } CASES[] = {
        {{.address = "10.0.0.50/24"}, {0}, KEEPING_POSSIBLE},
        {{.address = "192.0.2.50/24"}, {0}, KEEPING_POSSIBLE},
        {{.address = "10.0.0.50/24", .route = "default via 10.0.0.254"}, {0}, KEEPING_POSSIBLE},
        {{.address = "10.0.0.50/24", .route = "default via 10.0.0.253"}, {0}, KEEPING_TAKES_ROUTES},
        {{.address = "10.0.0.50/24", .route = "default via 10.0.0.254 table 10"}, {0}, KEEPING_TAKES_ROUTES},
        {{.address = "10.0.0.50/24", .route = "default via 10.0.0.254,192.0.2.0/24 via 10.0.0.9"},
         {0},
         KEEPING_TAKES_ROUTES},
        {{.address = "10.0.0.50/24", .rule = "from 10.0.0.50 table 10"}, {0}, KEEPING_TAKES_ROUTES},
        {{.address = "2001:db8::50/64"}, {0}, KEEPING_NO_OWN_ADDRESS},
        {{.address = "10.0.0.50/24"}, {.address = "10.0.0.51/24"}, KEEPING_POSSIBLE},
        {{.address = "10.0.0.50/24"},
         {.address = "10.0.0.51/24", .route = "default via 10.0.0.253"},
         KEEPING_GROUP_TAKES_ROUTES},
        {{.address = "10.0.0.50/24"}, {.address = "2001:db8::51/64"}, KEEPING_GROUP_TAKES_ROUTES},
    };

    FOR_ALL(row, CASES) {
        struct table *table = create_table();
        const struct vip *vip = add_vip(table, &row->vip);
        struct keeping_survey survey;

        if (row->other.address != NULL) {
            (void)add_vip(table, &row->other);
        }
        keeping_survey_groups(table, NODE, &survey);
        enum keeping_limit limit = keeping_find_limit(table, &survey, vip);
        const char *obstacle = keeping_find_obstacle(table, &survey, vip);
        free(table);
        if (limit != row->limit || (obstacle == NULL) != (limit == KEEPING_POSSIBLE)) {
            fail_msg("case %d has the limit %d", (int)(row - CASES), limit);
        }
    }
}

static void record_departure(struct table *table, const struct vip *vip, int64_t at_ms)
{
    struct history *entry = &table->history[table->n_history++];

    *entry =
        (struct history){.number = table->n_events++, .at_ms = at_ms, .kind = HISTORY_MOVE, .from = NODE};
    TEXT_COPY(entry->subject, vip->name);
}

static void test_a_loss_of_routes_counts_for_30_seconds(void **state)
{
    const int64_t moved_ms = 1000000;
    struct table *table = create_table();
    struct vip *vip = add_vip(table, &(struct vip_text){.address = "10.0.0.50/24"});
    struct vip *gateway = add_vip(table, &(struct vip_text){.address = "2001:db8::51/64"});

    TEXT_COPY(vip->name, "web");
    TEXT_COPY(gateway->name, "gateway");
    lookup_add_name(table, 0);
    lookup_add_name(table, 1);
    record_departure(table, vip, moved_ms);
    assert_int_equal(keeping_find_nodes_with_lost_routes(table, moved_ms), 0);

    record_departure(table, gateway, moved_ms);
    uint64_t nodes = keeping_find_nodes_with_lost_routes(table, moved_ms + KEEPING_LOST_ROUTES_MS - 1);
    assert_int_equal(keeping_find_temporary_limit(table, nodes, NODE, vip), KEEPING_LOST_ROUTES);
    assert_int_equal(keeping_find_nodes_with_lost_routes(table, moved_ms + KEEPING_LOST_ROUTES_MS), 0);
    free(table);
}

static void test_only_an_early_move_is_for_health_without_a_fault(void **state)
{
    static const struct
    {
        enum reason reason;
        struct stored_cause cause;
        bool is_fault;
    } CASES[] = {
        {REASON_MANUAL, {CONDITION_NONE, 0}, false},
        {REASON_HEALTH, {CONDITION_CLIENTS_REFUSED, 1}, false},
        {REASON_HEALTH, {CONDITION_CHECK_FAILS, 1}, true},
        {REASON_HEALTH, {CONDITION_INTERFACE_DOWN, 0}, true},
        {REASON_HEALTH, {CONDITION_NONE, 0}, true},
    };

    FOR_ALL(row, CASES) {
        const struct vip vip = {.reason = row->reason, .cause = row->cause};

        if (keeping_has_moved_for_fault(&vip) != row->is_fault) {
            fail_msg("case %d is judged wrongly", (int)(row - CASES));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_whatever_leaves_with_the_vip_or_its_group_is_a_limit),
        cmocka_unit_test(test_a_loss_of_routes_counts_for_30_seconds),
        cmocka_unit_test(test_only_an_early_move_is_for_health_without_a_fault),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
