/* Tests where the planner puts a stateless VIP that no fit node can hold (plan_last_resort.c). */

#include "plan_bed.h"

#define NODE_A 0 /* This node owns the VIP at first. */
#define NODE_B 1
#define NODE_C 2
#define A (1u << NODE_A)
#define B (1u << NODE_B)
#define C (1u << NODE_C)
#define ALL (A | B | C)

/* The sets of nodes that are not healthy, and how the VIP differs from a plain stateless one. */
struct situation
{
    uint64_t dead;
    uint64_t drained;
    uint64_t failing;
    uint64_t unchecked;
    uint64_t link_down;
    uint64_t allowed;
    bool is_exclusive;
    bool does_check_release;
};

static struct vip *add_vip(const struct situation *situation)
{
    struct vip *vip = vip_at(NODE_A);

    vip->settings.stateless = !situation->is_exclusive;
    vip->settings.checks = 1;
    vip->settings.nodes = situation->allowed;
    return vip;
}

static void arrange(const struct situation *situation)
{
    cluster(3);
    add_vip(situation);
    strcpy(table.checks[0].spec.name, "ready");
    table.checks[0].spec.release = situation->does_check_release;
    table.checks[0].failing = situation->failing;
    table.checks[0].passing = ALL & ~situation->failing & ~situation->unchecked;
    table.checks_index = 1;
    table.required = 1;
    input.excluded = situation->dead;
    for (int node = NODE_A; node <= NODE_C; node++) {
        table.nodes[node].draining = has_bit(situation->drained, node);
        table.nodes[node].links[0].up = !has_bit(situation->link_down, node);
    }
}

static void test_the_best_running_node_gets_the_vip(void **state)
{
    static const struct
    {
        const char *name;
        int owner;
        struct situation situation;
    } ROWS[] = {
        {"a fit node goes first", NODE_C, {.dead = A, .drained = B}},
        {"only drained nodes remain", NODE_B, {.dead = A, .drained = B | C}},
        {"only failing nodes remain", NODE_B, {.dead = A, .failing = ALL}},
        {"drained goes before failing", NODE_C, {.dead = A, .failing = B, .drained = C}},
        {"failing goes before both", NODE_C, {.dead = A, .failing = B | C, .drained = B}},
        {"the check fails everywhere", NODE_A, {.failing = ALL}},
        {"the owner fails, and a drained node passes", NODE_C, {.failing = A | B, .drained = C}},
        {"a drained owner passes alone", NODE_A, {.failing = B | C, .drained = A}},
        {"the owner's interface is down", NODE_B, {.link_down = A, .failing = ALL}},
        {"an interface is down", NODE_C, {.dead = A, .failing = ALL, .link_down = B}},
        {"a node is not allowed", NODE_C, {.dead = A, .failing = ALL, .allowed = A | C}},
        {"a first result is missing", NODE_A, {.dead = A, .failing = B, .unchecked = C}},
        {"all nodes are drained", NODE_A, {.dead = A, .drained = ALL}},
        {"all allowed nodes are drained", NODE_A, {.dead = A, .drained = A | B, .allowed = A | B}},
        {"the check releases", NODE_A, {.dead = A, .failing = ALL, .does_check_release = true}},
        {"it releases a drained owner",
         SLOT_NONE,
         {.drained = A, .failing = ALL, .does_check_release = true}},
        {"an exclusive VIP", NODE_A, {.dead = A, .failing = B, .drained = C, .is_exclusive = true}},
    };

    FOR_ALL(row, ROWS) {
        arrange(&row->situation);
        apply(plan());
        if (table.vips[0].owner != row->owner) {
            fail_msg("%s: the owner is %d instead of %d", row->name, table.vips[0].owner, row->owner);
        }
        if (plan() != 0) {
            fail_msg("%s: a second plan moves the VIP again", row->name);
        }
    }
}

static void test_the_vip_leaves_a_last_resort_for_a_fit_node(void **state)
{
    arrange(&(struct situation){.dead = A, .drained = B | C});
    apply(plan());
    input.excluded = 0;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, NODE_A, REASON_DRAIN);
}

static void test_a_group_stays_together(void **state)
{
    const struct situation situation = {.dead = A, .failing = ALL};

    arrange(&situation);
    add_vip(&situation);
    group("front", 2, 0, 1);
    assert_int_equal(plan(), 2);
    assert_int_equal(moves[0].to, moves[1].to);
}

static void test_a_last_resort_permits_no_drain(void **state)
{
    uint64_t stranded[VIPS_MAX / 64];

    arrange(&(struct situation){.failing = ALL});
    input.drained = A;
    assert_int_equal(plan_stranded(&input, moves, plan(), stranded), 1);
}

static void test_only_a_healthy_last_resort_counts_as_redundancy(void **state)
{
    uint64_t stranded[VIPS_MAX / 64];

    arrange(&(struct situation){.dead = A, .failing = B | C});
    assert_int_equal(plan_stranded(&input, moves, plan(), stranded), 1);
    arrange(&(struct situation){.dead = A, .drained = B | C});
    assert_int_equal(plan_stranded(&input, moves, plan(), stranded), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_best_running_node_gets_the_vip),
        cmocka_unit_test(test_the_vip_leaves_a_last_resort_for_a_fit_node),
        cmocka_unit_test(test_a_group_stays_together),
        cmocka_unit_test(test_a_last_resort_permits_no_drain),
        cmocka_unit_test(test_only_a_healthy_last_resort_counts_as_redundancy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
