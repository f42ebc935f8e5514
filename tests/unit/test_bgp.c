/*
 * Tests VIPs that are announced by BGP: the parser of BIRD's session lines, the generated configuration file
 * for BIRD, and the route metric that makes routers prefer a VIP's new owner to its previous one.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "io/bgp/bird.h"
#include "table/bgp.h"

static void test_session_line_gives_state_and_error(void **state)
{
    /* clang-format off */
    static const struct
    {
        const char *line;
        int neighbor;
        bool up;
        const char *why;
    } CASES[] = {
        {"1002-neighbor1  BGP        ---        up     10:18:05.899  Established   ", 0, true, ""},
        {" neighbor2  BGP        ---        start  10:18:05.899  Active        Socket: Connection refused", 1, false, "Socket: Connection refused"},
        {" neighbor4  BGP        ---        start  10:18:05.899  Connect       ", 3, false, ""},
        {"1002-neighbor1  BGP        ---        down   10:18:05.899  Error: Invalid next hop", 0, false, "Error: Invalid next hop"},
        {" neighbor3  BGP        ---        start  2026-12-22  Idle          BGP Error: Bad peer AS", 2, false, "BGP Error: Bad peer AS"},
        {"1002-neighbor0  BGP        ---        up     10:18:05.899  Established   ", -1, false, ""},
        {"1002-neighbor5  BGP        ---        up     10:18:05.899  Established   ", -1, false, ""},
        {"2002-Name       Proto      Table      State  Since         Info", -1, false, ""},
        {"0001 BIRD 2.0.12 ready.", -1, false, ""},
        {"0000 ", -1, false, ""},
        {"", -1, false, ""},
        {" ", -1, false, ""},
        {"1002-neighbor1", 0, false, ""},
    };
    /* clang-format on */

    (void)state;
    for (size_t i = 0; i < LENGTH(CASES); i++) {
        struct bird_session session = {.up = false};
        assert_int_equal(bird_parse_session_line(CASES[i].line, &session), CASES[i].neighbor);
        assert_int_equal(session.up, CASES[i].up);
        assert_string_equal(session.why, CASES[i].why);
    }
}

static void test_longest_configuration_fits_the_buffer(void **state)
{
    struct bird_config config = {.as = UINT32_MAX,
                                 .router_id = UINT32_MAX,
                                 .hold_s = 65535,
                                 .table = UINT32_MAX,
                                 .bfd = true,
                                 .n = NEIGHBORS_MAX};
    char password[81] = "";
    char text[BIRD_CONFIG_SIZE];

    (void)state;
    memset(password, 'p', sizeof password - 1);
    config.password = password;
    for (int i = 0; i < NEIGHBORS_MAX; i++) {
        assert_int_equal(
            endpoint_parse("[fe80:1111:2222:3333:4444:5555:6666:7777]:65535", &config.neighbors[i].at), 0);
        memset(config.neighbors[i].dev, 'x', DEV_SIZE - 1);
    }
    size_t length = bird_format_config(&config, text);
    assert_int_equal(length, strlen(text));
    assert_true(length < BIRD_CONFIG_SIZE - 1 && strcmp(text + length - 2, "}\n") == 0);
    assert_non_null(strstr(
        text, "neighbor fe80:1111:2222:3333:4444:5555:6666:7777%xxxxxxxxxxxxxxx port 65535 external;"));
}

static void test_later_owner_gets_lower_metric(void **state)
{
    struct table *table = calloc(1, sizeof *table);
    struct vip vip = {.moved = 100, .owner = 1};

    (void)state;
    assert_non_null(table);
    table->nodes[0] = (struct node){.used = true, .status = NODE_ADMITTED, .fence = 10, .gen = 5};
    table->nodes[1] = (struct node){.used = true, .status = NODE_ADMITTED, .fence = 10};
    uint32_t before = bgp_compute_route_metric(table, &vip);
    assert_true(before >= BGP_METRIC_URGENT);
    vip.moved = 101;
    assert_true(bgp_compute_route_metric(table, &vip) < before);
    for (enum node_status status = NODE_CLEARED; status <= NODE_FENCED; status++) {
        if (status == NODE_ADMITTED) {
            continue;
        }
        /*
         * Node 0 was fenced in the same log entry that moved the VIP. It may keep announcing its route for
         * as long as its BIRD runs.
         */
        table->nodes[0].status = status;
        table->nodes[0].fence = 101;
        assert_true(bgp_compute_route_metric(table, &vip) < BGP_METRIC_URGENT);

        /* Node 0 was fenced after the move, when it no longer had the VIP. */
        table->nodes[0].fence = 102;
        assert_true(bgp_compute_route_metric(table, &vip) >= BGP_METRIC_URGENT);
    }
    free(table);
}

static struct node make_bgp_node(const char *address, bool draining)
{
    struct node node = {.used = true, .status = NODE_ADMITTED, .gen = 5, .draining = draining, .n_links = 1};

    node.links[0] = (struct link){.name = "eth0", .up = true, .bgp = LINK_IPV4, .n_prefixes = 1};
    assert_int_equal(prefix_parse(address, &node.links[0].prefixes[0], NULL), 0);
    return node;
}

/*
 * Only eligible nodes in the owner's subnet announce the VIP. Some packets can be handled only by the owner,
 * and an announcing node must be able to forward those to it.
 */
static void test_nodes_in_owners_subnet_announce_same_metric(void **state)
{
    struct table *table = calloc(1, sizeof *table);
    struct vip vip = {.used = true, .moved = 100, .owner = 1, .settings = {.bgp = true}};
    struct addr owner;

    (void)state;
    assert_non_null(table);
    assert_int_equal(prefix_parse("10.9.0.50/32", &vip.address, NULL), 0);
    table->nodes[0] = make_bgp_node("10.1.1.10/24", false);
    table->nodes[1] = make_bgp_node("10.1.1.11/24", false);
    table->nodes[2] = make_bgp_node("10.1.2.12/24", false);
    table->nodes[3] = make_bgp_node("10.1.1.13/24", true);
    assert_int_equal(bgp_get_announcing_nodes(table, &vip), 1 << 1);
    vip.settings.every_node = true;
    assert_int_equal(bgp_get_announcing_nodes(table, &vip), 1 << 0 | 1 << 1);
    assert_true(bgp_find_owner_address_in_subnet(table, 0, &vip, &owner));
    assert_true(addr_equal(&owner, &table->nodes[1].links[0].prefixes[0].addr));

    uint32_t all = bgp_compute_route_metric(table, &vip);
    vip.moved = 101;
    /* A move must not change the metric, or the nodes would announce different metrics for a moment. */
    assert_int_equal(bgp_compute_route_metric(table, &vip), all);
    table->nodes[0].status = NODE_FENCED;
    table->nodes[0].fence = 110;
    uint32_t first = bgp_compute_route_metric(table, &vip);
    assert_true(first < BGP_METRIC_URGENT);
    table->nodes[3].status = NODE_FENCED;
    table->nodes[3].fence = 120;
    assert_true(bgp_compute_route_metric(table, &vip) < first);
    vip.owner = SLOT_NONE;
    assert_int_equal(bgp_get_announcing_nodes(table, &vip), 0);
    free(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_session_line_gives_state_and_error),
        cmocka_unit_test(test_longest_configuration_fits_the_buffer),
        cmocka_unit_test(test_later_owner_gets_lower_metric),
        cmocka_unit_test(test_nodes_in_owners_subnet_announce_same_metric),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
