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
#include "table/vip/community.h"

static void test_bird_session_line_gives_state_and_error(void **state)
{
    /* clang-format off */
    static const struct
    {
        const char *line;
        int neighbor; /* the BGP neighbor that the line describes, or -1 */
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
    for (size_t i = 0; i < countof(CASES); i++) {
        struct bird_status status = {.code = 1002};
        bird_parse_reply_line(CASES[i].line, &status);
        const struct bird_session *session = &status.sessions[MAX(CASES[i].neighbor, 0)];
        assert_int_equal(status.session_number, CASES[i].neighbor + 1);
        assert_int_equal(session->up, CASES[i].up);
        assert_string_equal(session->why, CASES[i].why);
    }
}

static void test_bird_replies_give_error_bfd_state_and_session_details(void **state)
{
    static const char *const LINES[] = {
        "0002-Reading configuration from /x/bird.conf",
        "8002 /x/bird.conf:24:25 syntax error",
        "1020-bfd1:",
        " IP address                Interface  State      Since         Interval  Timeout",
        " 10.1.0.1                  eth0       Up         10:18:05.899    0.300    0.900",
        " 10.1.0.2                  eth0       Down       10:18:05.899    1.000    0.000",
        "0000 ",
        "1002-neighbor1  BGP        ---        up     10:18:05.899  Established   ",
        "1006-  BGP state:          Established",
        "     Neighbor AS:      4200000000",
        "     Source address:   10.1.0.11",
        "   Channel ipv4",
        "     State:          UP",
        "     Routes:         0 imported, 3 filtered, 500 exported, 0 preferred",
        "   Channel ipv6",
        "     State:          DOWN",
        " ",
        "1002-neighbor3  BGP        ---        start  10:18:05.899  Idle          Socket: Connection closed",
        "1006-  BGP state:          Idle",
        "     Neighbor graceful restart active",
        "   Channel ipv6",
        "     State:          UP",
        "0000 ",
    };
    struct bird_status status = {.code = 0};
    unsigned n_replies = 0;

    for (size_t i = 0; i < countof(LINES); i++) {
        if (bird_parse_reply_line(LINES[i], &status)) {
            n_replies++;
        }
    }
    assert_int_equal(n_replies, 3);
    assert_false(status.has_accepted_config);
    assert_string_equal(status.config_error, "/x/bird.conf:24:25 syntax error");
    assert_int_equal(status.n_bfd_peers, 1);
    assert_string_equal(ADDR_TEXT(&status.bfd_peers[0].addr), "10.1.0.1");
    assert_int_equal(status.sessions[0].router_as, 4200000000u);
    assert_int_equal(status.sessions[0].n_exported, 500);
    assert_int_equal(status.sessions[0].up_families, LINK_IPV4);
    assert_string_equal(ADDR_TEXT(&status.sessions[0].source), "10.1.0.11");
    assert_true(status.sessions[2].is_router_restarting);
    assert_int_equal(status.sessions[2].up_families, 0);
}

static void test_only_well_formed_communities_are_valid(void **state)
{
    static const char *const VALID[] = {"", "0:0", "65535:65535", "4294967295:1:2",
                                        "1:2,no-export,no-advertise"};
    static const char *const INVALID[] = {
        ",",    "1",    "1:",   ":1",      "65536:1", "1:65536",  "1:2,",
        "1:2:", "1: 2", "-1:2", "1:2:3:4", "1:2);",   "no-expor", "4294967296:1:2"};

    for (size_t i = 0; i < countof(VALID); i++) {
        assert_true(community_list_is_valid(VALID[i]));
    }
    for (size_t i = 0; i < countof(INVALID); i++) {
        assert_false(community_list_is_valid(INVALID[i]));
    }
}

static void fence_node_and_move_vip(struct table *table, int node, int8_t to)
{
    bgp_record_stale_routes(table, node);
    table->nodes[node].status = NODE_FENCED;
    table->vips[0].owner = to;
}

static void admit_node(struct table *table, int node)
{
    table->nodes[node].status = NODE_ADMITTED;
    bgp_forget_stale_routes(table, node);
}

static enum bgp_path get_as_path_length(const struct table *table)
{
    return bgp_compute_route_metric(table, &table->vips[0]) / BGP_METRIC_BAND;
}

static void test_as_path_is_shorter_than_that_of_each_fenced_announcer(void **state)
{
    struct table *table = calloc(1, sizeof *table);

    assert_non_null(table);
    table->format = 6;
    table->vips_end = 1;
    table->vips[0] =
        (struct vip){.used = true, .owner = 0, .prev = 4, .moved = 100, .settings = {.bgp = true}};
    for (int slot = 0; slot < 5; slot++) {
        table->nodes[slot].used = true;
        table->nodes[slot].gen = 5;
        admit_node(table, slot);
    }

    /* Node 4 has released the VIP and shut down, and node 3 never had it. */
    table->nodes[4].leaving = true;
    fence_node_and_move_vip(table, 4, 0);
    fence_node_and_move_vip(table, 3, 0);
    assert_int_equal(get_as_path_length(table), BGP_PATH_LONG);

    fence_node_and_move_vip(table, 0, 1);
    assert_int_equal(get_as_path_length(table), BGP_PATH_MEDIUM);
    fence_node_and_move_vip(table, 1, 2);
    assert_int_equal(get_as_path_length(table), BGP_PATH_SHORT);

    /* The fenced node 1 still announces the VIP with the medium AS path. */
    admit_node(table, 0);
    assert_int_equal(get_as_path_length(table), BGP_PATH_SHORT);
    admit_node(table, 1);
    assert_int_equal(get_as_path_length(table), BGP_PATH_LONG);
    free(table);
}

/*
 * This test uses a data format below 6, which does not record the fenced nodes that may still announce a VIP.
 */
static void test_later_owner_gets_lower_metric(void **state)
{
    struct table *table = calloc(1, sizeof *table);
    struct vip vip = {.moved = 100, .owner = 1};

    (void)state;
    assert_non_null(table);
    table->nodes[0] = (struct node){.used = true, .status = NODE_ADMITTED, .fence = 10, .gen = 5};
    table->nodes[1] = (struct node){.used = true, .status = NODE_ADMITTED, .fence = 10};
    uint32_t before = bgp_compute_route_metric(table, &vip);
    assert_true(before >= BGP_METRIC_BAND);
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
        assert_true(bgp_compute_route_metric(table, &vip) < BGP_METRIC_BAND);

        /* Node 0 was fenced after the move, when it no longer had the VIP. */
        table->nodes[0].fence = 102;
        assert_true(bgp_compute_route_metric(table, &vip) >= BGP_METRIC_BAND);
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
    struct addr owner;

    (void)state;
    assert_non_null(table);
    struct vip *vip = &table->vips[0];
    *vip = (struct vip){.used = true, .moved = 100, .owner = 1, .settings = {.bgp = true}};
    assert_int_equal(prefix_parse("10.9.0.50/32", &vip->address, NULL), 0);
    table->nodes[0] = make_bgp_node("10.1.1.10/24", false);
    table->nodes[1] = make_bgp_node("10.1.1.11/24", false);
    table->nodes[2] = make_bgp_node("10.1.2.12/24", false);
    table->nodes[3] = make_bgp_node("10.1.1.13/24", true);
    assert_int_equal(bgp_get_announcing_nodes(table, vip), 1 << 1);
    vip->settings.every_node = true;
    assert_int_equal(bgp_get_announcing_nodes(table, vip), 1 << 1); /* The VIP has no service yet. */
    TEXT_COPY(table->services[0].name, "shop");
    table->services[0].n_vips = 1;
    table->services_end = 1;
    assert_int_equal(bgp_get_announcing_nodes(table, vip), 1 << 0 | 1 << 1);
    TEXT_COPY(table->nodes[0].faults.services, "services need eBPF");
    TEXT_COPY(table->nodes[1].faults.services, "services need eBPF");
    assert_int_equal(bgp_get_announcing_nodes(table, vip), 1 << 1); /* The owner needs no load balancer. */
    assert_true(bgp_find_owner_address_in_subnet(table, 0, vip, &owner));
    assert_true(addr_equal(&owner, &table->nodes[1].links[0].prefixes[0].addr));

    uint32_t all = bgp_compute_route_metric(table, vip);
    vip->moved = 101;
    /* A move must not change the metric, or the nodes would announce different metrics for a moment. */
    assert_int_equal(bgp_compute_route_metric(table, vip), all);
    table->nodes[0].status = NODE_FENCED;
    table->nodes[0].fence = 110;
    uint32_t first = bgp_compute_route_metric(table, vip);
    assert_true(first < BGP_METRIC_BAND);
    table->nodes[3].status = NODE_FENCED;
    table->nodes[3].fence = 120;
    assert_true(bgp_compute_route_metric(table, vip) < first);
    vip->owner = SLOT_NONE;
    assert_int_equal(bgp_get_announcing_nodes(table, vip), 0);
    free(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bird_session_line_gives_state_and_error),
        cmocka_unit_test(test_bird_replies_give_error_bfd_state_and_session_details),
        cmocka_unit_test(test_only_well_formed_communities_are_valid),
        cmocka_unit_test(test_as_path_is_shorter_than_that_of_each_fenced_announcer),
        cmocka_unit_test(test_later_owner_gets_lower_metric),
        cmocka_unit_test(test_nodes_in_owners_subnet_announce_same_metric),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
