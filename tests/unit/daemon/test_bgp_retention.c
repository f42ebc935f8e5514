/* Tests when a node that has lost its BGP session gives up its routed VIPs. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "daemon/bgp/bgp_retention.h"
#include "table/bgp.h"

#define SELF 0
#define PEER 1
#define POLL_MS 500
#define LONG_MS 60000

/* This node owns a routed VIP. It and its peer have a session with the same router. */
struct fixture
{
    struct table table;
    struct neighbor own;
    struct neighbor *peers;
    struct bgp_retention retention;
    struct bgp_retention_input input;
};

/* Polls until the VIPs are given up. Returns how long that took, or `max_ms` if they are still kept then. */
static uint64_t poll_until_vips_are_released(struct fixture *f, uint64_t max_ms)
{
    for (uint64_t passed_ms = 0; passed_ms < max_ms; passed_ms += POLL_MS) {
        f->input.now_ms += POLL_MS;
        bgp_retention_update(&f->retention, &f->input);
        if (!f->own.up && bgp_retention_get_dev(&f->retention)[0] == '\0') {
            return passed_ms;
        }
    }
    return max_ms;
}

static int create_fixture(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    f->own = (struct neighbor){.dev = "eth0", .up = true};
    assert_int_equal(addr_parse("10.1.0.1", &f->own.at.addr), 0);
    struct node *peer = &f->table.nodes[PEER];
    peer->used = true;
    peer->status = NODE_ADMITTED;
    peer->n_neighbors = 1;
    peer->neighbors[0] = f->own;
    f->peers = &peer->neighbors[0];
    f->table.vips[0] = (struct vip){
        .used = true, .owner = SELF, .address = {.addr = {.family = 4}}, .settings = {.bgp = true}};
    f->table.vips_end = 1;
    f->input = (struct bgp_retention_input){.table = &f->table,
                                            .self = SELF,
                                            .family = LINK_IPV4,
                                            .neighbors = &f->own,
                                            .n_neighbors = 1,
                                            .bird_runs = true,
                                            .hold_ms = 9000};
    poll_until_vips_are_released(f, LONG_MS);
    f->own.up = false;
    *state = f;
    return 0;
}

static int free_fixture(void **state)
{
    free(*state);
    return 0;
}

static void test_release_waits_for_peer_with_same_router_to_notice_failure(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(poll_until_vips_are_released(f, LONG_MS), 2000);
}

static void test_peer_gets_one_more_keepalive_interval_after_the_hold_timer(void **state)
{
    struct fixture *f = *state;

    f->own.details.error = (uint8_t)neighbor_parse_bird_error("BGP Error: Hold timer expired");
    assert_int_equal(poll_until_vips_are_released(f, LONG_MS), 5000);
}

static void test_vips_go_at_once_to_a_peer_with_another_router(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(addr_parse("10.2.0.1", &f->peers->at.addr), 0);
    assert_int_equal(poll_until_vips_are_released(f, LONG_MS), 0);
}

static void test_vips_go_at_once_if_bird_has_ended(void **state)
{
    struct fixture *f = *state;

    f->input.bird_runs = false;
    assert_int_equal(poll_until_vips_are_released(f, LONG_MS), 0);
}

static void test_vips_stay_until_the_router_has_been_back_for_a_while(void **state)
{
    struct fixture *f = *state;

    f->peers->up = false;
    assert_int_equal(poll_until_vips_are_released(f, LONG_MS), LONG_MS);
    f->peers->up = true;
    assert_int_equal(poll_until_vips_are_released(f, LONG_MS), 7000);
}

static void test_session_reset_by_reconfiguration_gets_time_to_return(void **state)
{
    struct fixture *f = *state;

    f->input.reconfigured_ms = f->input.now_ms;
    assert_int_equal(poll_until_vips_are_released(f, LONG_MS), 7000);
}

static void test_vips_stay_if_the_only_peer_is_drained(void **state)
{
    struct fixture *f = *state;

    f->table.nodes[PEER].draining = true;
    assert_int_equal(poll_until_vips_are_released(f, LONG_MS), LONG_MS);
}

static void test_node_without_vips_retains_nothing(void **state)
{
    struct fixture *f = *state;

    f->table.vips[0].owner = PEER;
    assert_int_equal(poll_until_vips_are_released(f, LONG_MS), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_release_waits_for_peer_with_same_router_to_notice_failure,
                                        create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(test_peer_gets_one_more_keepalive_interval_after_the_hold_timer,
                                        create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(test_vips_go_at_once_to_a_peer_with_another_router, create_fixture,
                                        free_fixture),
        cmocka_unit_test_setup_teardown(test_vips_go_at_once_if_bird_has_ended, create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(test_vips_stay_until_the_router_has_been_back_for_a_while,
                                        create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(test_session_reset_by_reconfiguration_gets_time_to_return,
                                        create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(test_vips_stay_if_the_only_peer_is_drained, create_fixture,
                                        free_fixture),
        cmocka_unit_test_setup_teardown(test_node_without_vips_retains_nothing, create_fixture, free_fixture),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
