/* The planner: when VIPs go back to where they would rather be. */

#include "plan_bed.h"

/* What a maintenance took away goes back, and nothing else moves. */
static void back_after_a_maintenance(void **state)
{
    cluster(3);
    input.rebalance = false;
    for (int i = 0; i < 6; i++) {
        vip_at(i % 3);
    }
    table.vips[0].home = table.vips[3].home = 1;
    table.vips[0].owner = 1;
    table.vips[3].owner = 2;
    table.nodes[0].draining = true;
    assert_int_equal(plan(), 0);
    table.nodes[0].draining = false;
    assert_int_equal(plan(), 2);
    assert_move(0, 0, 0, REASON_RETURN);
    assert_move(1, 3, 0, REASON_RETURN);
}

/* All nodes begin a check at the same time, and the first result decides nothing for good. */
static void a_new_vip_waits_for_what_it_prefers(void **state)
{
    cluster(3);
    struct vip *vip = vip_at(SLOT_NONE);
    struct check *check = &table.checks[0];

    *check = (struct check){.spec = check_spec_default(), .changed = 1, .passing = 4};
    snprintf(check->spec.name, NAME_SIZE, "web");
    vip->settings.checks = 1;
    vip->settings.n_prefers = 1;
    vip->settings.prefers[0] = (struct prefer){.node = 0, .weight = 100};
    table.checks_index = 1;
    table_index(&table);
    input.patient = true;
    assert_int_equal(plan(), 0);
    assert_true(scratch.awaits);
    input.patient = false;
    assert_int_equal(owner_after(plan(), 0), 2);
    assert_false(scratch.awaits);
    input.patient = true;
    check->failing = 1;
    assert_int_equal(owner_after(plan(), 0), 2);
    check->failing = 0;
    check->passing = 5;
    assert_int_equal(owner_after(plan(), 0), 0);
    vip->owner = 1; /* whose owner is gone does not wait */
    input.excluded = 2;
    check->passing = 4;
    assert_int_equal(owner_after(plan(), 0), 2);
}

/* Of a group one VIP requires a check, and the other one is held already: it loses nothing by waiting. */
static void a_group_waits_for_what_it_prefers(void **state)
{
    cluster(3);
    struct vip *checked = vip_at(SLOT_NONE), *held = vip_at(0);
    struct check *check = &table.checks[0];

    *check = (struct check){.spec = check_spec_default(), .changed = 1, .passing = 4};
    snprintf(check->spec.name, NAME_SIZE, "web");
    snprintf(table.groups[0].name, NAME_SIZE, "web");
    table.groups[0].n_prefers = 1;
    table.groups[0].prefers[0] = (struct prefer){.node = 0, .weight = 100};
    checked->group = held->group = 0;
    checked->settings.checks = 1;
    table.checks_index = 1;
    table_index(&table);
    input.patient = true;
    assert_int_equal(plan(), 0);
    assert_true(scratch.awaits);
    check->passing = 5;
    assert_int_equal(owner_after(plan(), 0), 0);
    check->passing = 4;
    input.excluded = 1; /* who held it is gone, and there is nothing to wait for */
    assert_int_equal(owner_after(plan(), 0), 2);
    assert_int_equal(owner_after(plan(), 1), 2);
    input.excluded = 0;
    input.patient = false;
    assert_int_equal(owner_after(plan(), 1), 2);
}

/* Nobody is moved to make room where another node's first result may do without. */
static void no_room_is_made_before_the_first_results(void **state)
{
    cluster(3);
    struct vip *other = vip_at(1), *vip = vip_at(SLOT_NONE);
    struct check *check = &table.checks[0];

    *check = (struct check){.spec = check_spec_default(), .changed = 1, .passing = 2};
    snprintf(check->spec.name, NAME_SIZE, "web");
    vip->settings.checks = 1;
    other->settings.n_apart = 1;
    other->settings.apart[0] = 1;
    table.checks_index = 1;
    table_index(&table);
    input.patient = true;
    assert_int_equal(plan(), 0);
    assert_true(scratch.awaits);
    input.patient = false;
    assert_int_equal(owner_after(plan(), 1), 1);
    assert_int_not_equal(owner_after(plan(), 0), 1);
    input.patient = true;
    check->failing = 5;
    assert_int_equal(owner_after(plan(), 1), 1);
}

/* Loads follow the capacities. */
static void twice_the_capacity_twice_the_vips(void **state)
{
    uint32_t load[3] = {0};

    cluster(3);
    table.nodes[1].capacity = 200;
    for (int i = 0; i < 400; i++) {
        vip_at(i % 3);
    }
    apply(plan());
    for (int i = 0; i < 400; i++) {
        load[table.vips[i].owner]++;
    }
    assert_true(load[0] == 100 && load[1] == 200 && load[2] == 100);
    assert_int_equal(plan(), 0);
    for (int i = 0; i < 9000; i++) {
        vip_at(SLOT_NONE);
    }
    table.nodes[2].capacity = 997; /* no common multiple to speak of */
    table.nodes[0].capacity = 991;
    table.nodes[1].capacity = 983;
    assert_true(plan() >= 9000);
    apply(plan());
    assert_int_equal(plan(), 0);
}

/* ------------------------------------------------------------------ failback */

static struct vip *preferring(int owner, int node, uint16_t weight)
{
    struct vip *vip = vip_at(owner);

    vip->settings.n_prefers = 1;
    vip->settings.prefers[0] = (struct prefer){.node = (int8_t)node, .weight = weight};
    return vip;
}

static void failback_never(void **state)
{
    cluster(2);
    preferring(1, 0, 100);
    vip_at(0);
    assert_int_equal(plan(), 0);
    assert_true(scratch.ripe_ms == UINT32_MAX);
}

static void failback_at_once(void **state)
{
    cluster(2);
    preferring(1, 0, 100);
    table.settings.failback_ms = 1;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 0, REASON_PREFER);
    apply(1);
    assert_int_equal(plan(), 0);
    table.vips[0].owner = 1;
    table.vips[0].settings.pinned = 1; /* a move by hand is stronger */
    assert_int_equal(plan(), 0);
    table.vips[0].settings.pinned = SLOT_NONE;
    input.usable = 2; /* not while the node is away */
    assert_int_equal(plan(), 0);
}

static void failback_after_a_while(void **state)
{
    struct plan_candidate candidates_of[NODES_MAX];

    cluster(3);
    preferring(1, 0, 100);
    table.vips[0].settings.n_prefers = 2;
    table.vips[0].settings.prefers[1] = (struct prefer){.node = 2, .weight = 50};
    table.settings.failback_ms = 5000;
    input.steady_ms[0] = 1000;
    input.steady_ms[2] = 4000;
    assert_int_equal(plan(), 0);
    assert_int_equal(scratch.ripe_ms, 1000);
    input.steady_ms[0] = 2000;
    input.steady_ms[2] = 5000;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 2, REASON_PREFER); /* better than where it is */
    assert_int_equal(plan_explain(&input, &scratch, 0, candidates_of), 3);
    assert_int_equal(candidates_of[1].step, CONDITION_LESS_PREFERRED);
    apply(1);
    assert_int_equal(plan(), 0);
    assert_int_equal(scratch.ripe_ms, 3000);
    input.steady_ms[0] = 5000;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 0, REASON_PREFER);
}

/* A group as a whole; and not next to what it must be apart from. */
static void failback_of_a_group(void **state)
{
    cluster(2);
    strcpy(table.groups[0].name, "g");
    table.groups[0].n_prefers = 1;
    table.groups[0].prefers[0] = (struct prefer){.node = 0, .weight = 9};
    vip_at(1)->group = 0;
    vip_at(1)->group = 0;
    table.settings.failback_ms = 1;
    assert_int_equal(plan(), 2);
    assert_move(0, 0, 0, REASON_PREFER);
    assert_move(1, 1, 0, REASON_PREFER);
    struct vip *other = vip_at(0);
    other->settings.nodes = 1;
    other->settings.n_apart = 1;
    other->settings.apart[0] = 1;
    assert_int_equal(plan(), 0);
}

/* A VIP's own word comes before the cluster's, its group's before its own; in a group that says nothing, the most cautious
 * of its VIPs' counts. */
static void failback_of_its_own(void **state)
{
    struct plan_candidate candidates_of[NODES_MAX];

    cluster(2);
    preferring(1, 0, 100);
    preferring(1, 0, 100)->settings.failback = own_failback(1);
    vip_at(0)->settings.nodes = 1;
    vip_at(0)->settings.nodes = 1;
    assert_int_equal(plan(), 1);
    assert_move(0, 1, 0, REASON_PREFER);
    assert_int_equal(plan_explain(&input, &scratch, 1, candidates_of), 2);
    assert_true(scratch.failback_ms == 1 && scratch.failback_of == PLAN_FAILBACK_VIP);
    assert_int_equal(plan_explain(&input, &scratch, 0, candidates_of), 2);
    assert_true(scratch.failback_ms == 0 && scratch.failback_of == PLAN_FAILBACK_CLUSTER);
    table.settings.failback_ms = 1;
    table.vips[1].settings.failback = OWN_FAILBACK_NEVER;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 0, REASON_PREFER);
    /* as a group */
    strcpy(table.groups[0].name, "g");
    table.vips[0].group = table.vips[1].group = 0;
    assert_int_equal(plan(), 0);
    assert_true(scratch.ripe_ms == UINT32_MAX);
    table.vips[0].settings.failback = own_failback(5000);
    assert_int_equal(plan(), 0);
    table.vips[1].settings.failback = own_failback(9000);
    input.steady_ms[0] = 6000;
    assert_int_equal(plan(), 0);
    assert_int_equal(scratch.ripe_ms, 3000);
    table.groups[0].failback = own_failback(6000);
    assert_int_equal(plan(), 2);
    assert_int_equal(plan_explain(&input, &scratch, 1, candidates_of), 2);
    assert_true(scratch.failback_ms == 6000 && scratch.failback_of == PLAN_FAILBACK_GROUP);
    table.groups[0].failback = OWN_FAILBACK_NEVER;
    assert_int_equal(plan(), 0);
}

/* ------------------------------------------------------------------ a start of the whole cluster */

/* What was on a node that came late goes back, and only there, however uneven that is; a pin and a preference are stronger. */
static void back_where_they_were(void **state)
{
    static int8_t homes[VIPS_MAX];
    struct plan_candidate candidates_of[NODES_MAX];

    memset(homes, SLOT_NONE, sizeof homes);
    cluster(3);
    for (int i = 0; i < 6; i++) {
        vip_at(i % 2);
        homes[i] = 2;
    }
    input.homes = homes;
    input.usable = 3; /* it has not come yet */
    assert_int_equal(plan(), 0);
    input.usable = 7;
    assert_int_equal(plan_explain(&input, &scratch, 0, candidates_of), 3);
    assert_true(candidates_of[2].step == CONDITION_NONE && candidates_of[0].step == CONDITION_RETURNING_ELSEWHERE);
    assert_int_equal(plan(), 6);
    for (int i = 0; i < 6; i++) {
        assert_move((uint32_t)i, i, 2, REASON_RETURN);
    }
    table.vips[0].settings.pinned = 0;
    assert_int_equal(plan(), 5);
    table.vips[0].settings.pinned = SLOT_NONE;
    table.nodes[2].draining = true;
    assert_int_equal(plan(), 0);
    table.nodes[2].draining = false;
    /* a group as a whole */
    strcpy(table.groups[0].name, "g");
    for (int i = 0; i < 6; i++) {
        table.vips[i].group = 0;
        table.vips[i].owner = 0;
        homes[i] = i == 0 ? SLOT_NONE : 2;
    }
    assert_int_equal(plan(), 6);
    assert_move(5, 5, 2, REASON_RETURN);
    apply(6);
    assert_int_equal(plan(), 0);
    /* not next to what it must be apart from */
    for (int i = 0; i < 6; i++) {
        table.vips[i].owner = 0;
    }
    struct vip *other = vip_at(2);
    other->settings.nodes = 4;
    other->settings.n_apart = 1;
    other->settings.apart[0] = 3;
    assert_int_equal(plan(), 0);
}

/* A VIP that is well goes only where the node is answered; one that nobody has goes there if there is nowhere else. */
static void only_where_somebody_answers(void **state)
{
    uint64_t stranded[VIPS_MAX / 64];
    int who;

    cluster(3);
    input.rebalance = false;
    preferring(1, 0, 100);
    table.settings.failback_ms = 1;
    table.nodes[0].links[0].alone_ms = 5;
    assert_int_equal(plan(), 0); /* not yet: whether others are answered is not known */
    table.nodes[1].links[0].answered = table.nodes[2].links[0].answered = true;
    assert_int_equal(plan(), 0);
    assert_int_equal(plan_barred(&input, &scratch, 0, 0, &who), CONDITION_DEAD_LINK);
    table.vips[0].settings.pinned = 0;
    assert_int_equal(plan(), 0);
    table.vips[0].owner = SLOT_NONE;
    assert_int_not_equal(owner_after(plan(), 0), 0);
    table.vips[0].owner = 1;
    input.excluded = 2;
    assert_int_equal(owner_after(plan(), 0), 2);
    table.vips[0].settings.nodes = 3;
    assert_int_equal(owner_after(plan(), 0), 0);
    assert_int_equal(plan_stranded(&input, moves, 1, stranded), 1);
    table.nodes[0].links[0].alone_ms = 0;
    assert_int_equal(owner_after(plan(), 0), 0);
    assert_int_equal(plan_stranded(&input, moves, 1, stranded), 0);
}

static void a_flapping_interface_is_the_last_choice(void **state)
{
    cluster(2);
    input.rebalance = false;
    vip_at(0)->settings.pinned = 0;
    table.nodes[0].links[0].is_flapping = true;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 1, REASON_HEALTH);
    assert_int_equal(moves[0].cause.kind, CONDITION_LINK_FLAPPING);
    table.nodes[1].links[0].is_flapping = true;
    assert_int_equal(plan(), 0);

    table.nodes[1].links[0].is_flapping = false;
    table.vips[0].owner = 1;
    assert_int_equal(plan(), 0);
    input.excluded = 1u << 1;
    assert_int_equal(owner_after(plan(), 0), 0);
}

/* An interface that has just come up: no VIP goes there before somebody has answered the node, while another one can hold it. */
static void where_it_is_not_known_yet(void **state)
{
    int who;

    cluster(3);
    input.rebalance = false;
    preferring(1, 0, 100);
    table.settings.failback_ms = 1;
    input.steady_ms[0] = 1000;
    table.nodes[1].links[0].answered = table.nodes[2].links[0].answered = true;
    assert_int_equal(plan(), 0);
    table.vips[0].settings.pinned = 0; /* it waits there, too */
    assert_int_equal(plan_barred(&input, &scratch, 0, 0, &who), CONDITION_LINK_UNTESTED);
    assert_int_equal(plan(), 0);
    table.vips[0].settings.pinned = SLOT_NONE;
    table.nodes[1].draining = true;
    assert_int_equal(owner_after(plan(), 0), 2);
    table.vips[0].owner = SLOT_NONE;
    assert_int_equal(owner_after(plan(), 0), 2);
    input.patient = true;
    assert_int_equal(plan(), 0);
    assert_true(scratch.awaits);
    table.nodes[2].draining = true; /* nobody else is left */
    assert_int_equal(owner_after(plan(), 0), 0);
    table.nodes[1].draining = table.nodes[2].draining = false;
    table.vips[0].owner = 1;
    table.nodes[0].links[0].answered = true;
    assert_int_equal(owner_after(plan(), 0), 0);
}

/* Node 0 is drained. The VIP prefers node 1, whose link check has no result yet, to node 2, whose check has passed. */
static void drain_before_the_last_link_check(void)
{
    cluster(3);
    preferring(0, 1, 100);
    table.nodes[0].links[0].answered = table.nodes[2].links[0].answered = true;
    table.nodes[0].draining = true;
    input.patient = true;
}

static void a_drain_waits_for_the_preferred_node(void **state)
{
    drain_before_the_last_link_check();
    assert_int_equal(plan(), 0);
    assert_true(scratch.awaits);
    table.nodes[1].links[0].answered = true;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 1, REASON_DRAIN);

    drain_before_the_last_link_check();
    table.nodes[1].links[0].alone_ms = 5;
    assert_int_equal(owner_after(plan(), 0), 2);

    drain_before_the_last_link_check();
    input.patient = false;
    assert_int_equal(owner_after(plan(), 0), 2);
}

static void a_drain_does_not_wait_if_clients_would_notice(void **state)
{
    drain_before_the_last_link_check();
    table.nodes[0].leaving = true;
    assert_int_equal(owner_after(plan(), 0), 2);

    drain_before_the_last_link_check();
    table.nodes[0].status = NODE_FENCED;
    assert_int_equal(owner_after(plan(), 0), 2);

    drain_before_the_last_link_check();
    input.usable &= ~1ull;
    assert_int_equal(owner_after(plan(), 0), 2);

    drain_before_the_last_link_check();
    table.nodes[0].links[0].up = false;
    assert_int_equal(owner_after(plan(), 0), 2);
}

/* Two new VIPs, and one of three nodes was the first to be answered: it does not get both. */
static void the_first_that_is_answered_does_not_get_all(void **state)
{
    cluster(3);
    vip_at(SLOT_NONE);
    vip_at(SLOT_NONE);
    table.nodes[1].links[0].answered = true;
    input.patient = true;
    assert_int_equal(plan(), 1);
    assert_true(scratch.awaits);
    apply(1);
    table.nodes[2].links[0].answered = true;
    assert_int_equal(plan(), 1);
    assert_int_equal(moves[0].to, 2);
}

/* There may be no other host in the subnet. */
static void where_nobody_is_answered(void **state)
{
    cluster(2);
    preferring(1, 0, 100);
    table.settings.failback_ms = 1;
    table.nodes[0].links[0].alone_ms = table.nodes[1].links[0].alone_ms = 5;
    input.steady_ms[0] = 59000;
    assert_int_equal(plan(), 0);
    assert_int_equal(scratch.ripe_ms, 1000);
    input.steady_ms[0] = 60000;
    assert_int_equal(plan(), 1);
}

static void not_before_its_hold_down(void **state)
{
    static struct fitness fitness[VIPS_MAX][NODES_MAX];

    cluster(2);
    preferring(1, 0, 100);
    table.settings = (struct settings){.failback_ms = 1, .hold_after = 5, .hold_first_ms = 1000, .hold_max_ms = 8000};
    input.fitness = fitness;
    input.now_ms = 100000;
    input.steady_ms[0] = 100000;
    fitness[0][0] = (struct fitness){.since_ms = 99900, .falls = 2};
    assert_int_equal(plan(), 1);
    fitness[0][0].falls = 3;
    assert_int_equal(plan(), 0);
    assert_int_equal(scratch.ripe_ms, 9900);
    fitness[0][0].since_ms = 90000;
    assert_int_equal(plan(), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(back_after_a_maintenance),
        cmocka_unit_test(a_new_vip_waits_for_what_it_prefers),
        cmocka_unit_test(a_group_waits_for_what_it_prefers),
        cmocka_unit_test(no_room_is_made_before_the_first_results),
        cmocka_unit_test(twice_the_capacity_twice_the_vips),
        cmocka_unit_test(failback_never),
        cmocka_unit_test(failback_at_once),
        cmocka_unit_test(failback_after_a_while),
        cmocka_unit_test(failback_of_a_group),
        cmocka_unit_test(failback_of_its_own),
        cmocka_unit_test(back_where_they_were),
        cmocka_unit_test(only_where_somebody_answers),
        cmocka_unit_test(a_flapping_interface_is_the_last_choice),
        cmocka_unit_test(where_it_is_not_known_yet),
        cmocka_unit_test(a_drain_waits_for_the_preferred_node),
        cmocka_unit_test(a_drain_does_not_wait_if_clients_would_notice),
        cmocka_unit_test(the_first_that_is_answered_does_not_get_all),
        cmocka_unit_test(where_nobody_is_answered),
        cmocka_unit_test(not_before_its_hold_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
