/* Tests three nodes that ping one gateway, of which the first holds a stateless VIP (gateway_watch.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/base.h"
#include "daemon/reach/gateway_watch.h"

constexpr int N_NODES = 3;
constexpr int SECOND = 5; /* in ticks */
constexpr int MINUTE = 60 * SECOND;
constexpr int BURST = 5;
constexpr int N_PHASES = 3 * SECOND;

struct node_state
{
    struct gateway_watch watch;
    enum gateway_contact recorded;
    bool is_unanswered;
    bool has_lost_uplink;
    int n_pings;
};

struct site
{
    struct node_state nodes[N_NODES];
    bool is_holder_parted;
    bool has_limit;      /* The gateway answers one ping a second, after a burst. */
    int credit_ticks;    /* A reply costs a second of this. */
    int outsider_period; /* Another host pings once in so many ticks, unless this is 0. */
    int tick;
};

static bool is_ping_answered(struct site *site)
{
    if (!site->has_limit) {
        return true;
    }
    if (site->credit_ticks < SECOND) {
        return false;
    }
    site->credit_ticks -= SECOND;
    return true;
}

static void step_node(struct site *site, int slot)
{
    struct node_state *node = &site->nodes[slot];
    struct gateway_facts facts = {
        .n_gateways = 1,
        .is_holder = slot == 0,
        .has_lost_uplink = node->has_lost_uplink,
        .has_quorum = slot != 0 || !site->is_holder_parted,
        .is_parted = site->is_holder_parted,
        .is_doubt_recorded = node->recorded != GATEWAY_CONTACT_GOOD,
        .owners_in_doubt = slot != 0 && site->nodes[0].recorded != GATEWAY_CONTACT_GOOD ? 1 : 0,
    };

    FOR_ALL(other, site->nodes) {
        facts.is_other_in_doubt |= other != node && other->recorded != GATEWAY_CONTACT_GOOD;
    }
    bool is_sent = gateway_watch_step(&node->watch, &facts);
    if (facts.has_quorum) {
        node->recorded = gateway_watch_get_contact(&node->watch);
    }
    node->n_pings += is_sent;
    if (is_sent && !node->is_unanswered && is_ping_answered(site)) {
        gateway_watch_record_reply(&node->watch);
    }
}

/* This is the planner's rule in a whole cluster, and the ranking in a parted one. */
static bool does_vip_move(const struct site *site)
{
    const struct node_state *holder = &site->nodes[0];

    for (int slot = 1; slot < N_NODES; slot++) {
        const struct node_state *node = &site->nodes[slot];

        if (holder->recorded == GATEWAY_CONTACT_LOST && node->recorded == GATEWAY_CONTACT_GOOD) {
            return true;
        }
        if (gateway_watch_is_isolated(&holder->watch) && !gateway_watch_is_isolated(&node->watch)) {
            return true;
        }
    }
    return false;
}

/* Runs for that time, or until the VIP moves. Returns whether it has moved. */
static bool moves_within(struct site *site, int n_ticks)
{
    for (int i = 0; i < n_ticks && !does_vip_move(site); i++) {
        site->tick++;
        site->credit_ticks = MIN(site->credit_ticks + 1, BURST * SECOND);
        if (site->outsider_period != 0 && site->tick % site->outsider_period == 0) {
            (void)is_ping_answered(site);
        }
        for (int slot = N_NODES - 1; slot >= 0; slot--) {
            step_node(site, slot);
        }
    }
    return does_vip_move(site);
}

/* Different phases put the next fault at different times between two requests. */
static struct site open_site(int phase, bool has_limit)
{
    struct site site = {.has_limit = has_limit, .credit_ticks = BURST * SECOND};

    assert_false(moves_within(&site, MINUTE + phase));
    return site;
}

static void silence_gateway(struct site *site, bool is_silent)
{
    FOR_ALL(node, site->nodes) {
        node->is_unanswered = is_silent;
    }
}

static void test_at_rest_only_the_holder_asks(void **state)
{
    struct site site = open_site(0, false);

    assert_in_range(site.nodes[0].n_pings, 20, 30);
    assert_int_equal(site.nodes[1].n_pings, 1);
}

static void test_a_vip_leaves_a_holder_that_alone_has_lost_its_gateway(void **state)
{
    for (int phase = 0; phase < N_PHASES; phase++) {
        for (int has_limit = 0; has_limit <= 1; has_limit++) {
            struct site site = open_site(phase, has_limit);

            site.nodes[0].is_unanswered = true;
            assert_true(moves_within(&site, 5 * SECOND - 2));
        }
    }
}

static void test_a_holder_behind_a_firewall_is_isolated_within_a_second(void **state)
{
    for (int phase = 0; phase < N_PHASES; phase++) {
        struct site site = open_site(phase, true);

        site.nodes[0].is_unanswered = true;
        site.is_holder_parted = true;
        assert_true(moves_within(&site, SECOND - 1));
    }
}

static void test_a_gateway_that_fails_for_all_moves_nothing(void **state)
{
    for (int phase = 0; phase < N_PHASES; phase++) {
        for (int n_ticks = 0; n_ticks < 10 * SECOND; n_ticks++) {
            struct site site = open_site(phase, false);

            silence_gateway(&site, true);
            assert_false(moves_within(&site, n_ticks));
            silence_gateway(&site, false);
            assert_false(moves_within(&site, MINUTE));
            FOR_ALL(node, site.nodes) {
                assert_int_equal(node->recorded, GATEWAY_CONTACT_GOOD);
            }
        }
    }
}

static void test_a_limit_that_another_host_uses_up_moves_nothing(void **state)
{
    for (int phase = 0; phase < N_PHASES; phase++) {
        for (int period = 1; period <= 2 * SECOND; period++) {
            struct site site = open_site(phase, true);

            site.outsider_period = period;
            assert_false(moves_within(&site, 10 * MINUTE));
        }
    }
}

static void test_a_limit_that_passes_some_pings_is_no_fault_and_is_left_to_others(void **state)
{
    for (int phase = 0; phase < N_PHASES; phase++) {
        for (int period = 2; period < SECOND; period++) {
            struct site site = open_site(phase, true);

            site.outsider_period = period;
            assert_false(moves_within(&site, MINUTE));
            site.nodes[0].n_pings = 0;
            for (int i = 0; i < MINUTE; i++) {
                assert_false(moves_within(&site, 1));
                assert_int_equal(site.nodes[0].recorded, GATEWAY_CONTACT_GOOD);
            }
            assert_in_range(site.nodes[0].n_pings, 1, 40);
        }
    }
}

static void test_a_partition_after_a_silence_for_all_isolates_nobody(void **state)
{
    struct site site = open_site(0, false);

    silence_gateway(&site, true);
    assert_false(moves_within(&site, 10 * SECOND));
    site.is_holder_parted = true;
    assert_false(moves_within(&site, MINUTE));
    assert_false(gateway_watch_is_isolated(&site.nodes[0].watch));
}

static void test_a_lost_uplink_counts_without_pings_unless_all_have_lost_it(void **state)
{
    struct site site = {0};

    silence_gateway(&site, true);
    assert_false(moves_within(&site, MINUTE));
    FOR_ALL(node, site.nodes) {
        node->has_lost_uplink = true;
    }
    assert_false(moves_within(&site, MINUTE));
    site.nodes[1].has_lost_uplink = false;
    assert_true(moves_within(&site, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_at_rest_only_the_holder_asks),
        cmocka_unit_test(test_a_vip_leaves_a_holder_that_alone_has_lost_its_gateway),
        cmocka_unit_test(test_a_holder_behind_a_firewall_is_isolated_within_a_second),
        cmocka_unit_test(test_a_gateway_that_fails_for_all_moves_nothing),
        cmocka_unit_test(test_a_limit_that_another_host_uses_up_moves_nothing),
        cmocka_unit_test(test_a_limit_that_passes_some_pings_is_no_fault_and_is_left_to_others),
        cmocka_unit_test(test_a_partition_after_a_silence_for_all_isolates_nobody),
        cmocka_unit_test(test_a_lost_uplink_counts_without_pings_unless_all_have_lost_it),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
