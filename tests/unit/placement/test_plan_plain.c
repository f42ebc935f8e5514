/*
 * The planner has a fast path for VIPs that have no constraints and can stay where they are. This test
 * disables the fast path by giving every VIP a constraint that has no effect: it must not share a node with
 * a VIP that is disabled. The planned moves must be the same as with the fast path.
 */

#include "plan_bed.h"

static uint64_t seed;
static int8_t homes[VIPS_MAX];
static struct move fast_path_moves[VIPS_MAX];

/* Returns a pseudo-random number from 0 to n - 1, using the xorshift64 generator. */
static uint32_t draw_random_below(uint32_t n)
{
    seed ^= seed << 13;
    seed ^= seed >> 7;
    seed ^= seed << 17;
    return (uint32_t)(seed >> 11) % n;
}

/* Returns true with a probability of 1/n. */
static bool draw_one_in_n_chance(uint32_t n)
{
    return draw_random_below(n) == 0;
}

/* Returns a random number below `limit` with a probability of 1/rarity, and otherwise 0. */
static uint32_t draw_number_or_zero(uint32_t rarity, uint32_t limit)
{
    if (!draw_one_in_n_chance(rarity)) {
        return 0;
    }
    return draw_random_below(limit);
}

/* Returns the slot of a random node with a probability of 1/rarity, and otherwise SLOT_NONE. */
static int8_t draw_node_or_none(uint32_t rarity, uint32_t n_nodes)
{
    if (!draw_one_in_n_chance(rarity)) {
        return SLOT_NONE;
    }
    return (int8_t)draw_random_below(n_nodes);
}

static void create_random_nodes(int n)
{
    cluster(n);
    input.rebalance = draw_one_in_n_chance(3);
    input.patient = draw_one_in_n_chance(2);
    table.settings.failback_ms = draw_random_below(3) * 10000;
    for (int i = 0; i < n; i++) {
        struct node *node = &table.nodes[i];

        bool is_fenced = draw_one_in_n_chance(20);
        node->status = is_fenced ? NODE_FENCED : NODE_ADMITTED;
        node->draining = draw_one_in_n_chance(20);
        node->links[0].up = !draw_one_in_n_chance(20);
        if (draw_one_in_n_chance(20)) {
            input.usable &= ~(1ull << i);
        }
        if (draw_one_in_n_chance(20)) {
            input.excluded |= 1ull << i;
        }
        input.steady_ms[i] = draw_random_below(30000);
    }
}

static void create_random_health_checks(void)
{
    for (int i = 0; i < 2; i++) {
        struct check *check = &table.checks[i];

        *check = (struct check){.spec = check_spec_default(), .changed = 1, .passing = draw_random_below(64)};
        snprintf(check->spec.name, NAME_SIZE, "c%d", i);
        check->spec.weight = (uint16_t)(i * 10);
        check->failing = ~check->passing;
    }
    table.checks_index = 1;
    table_index(&table);
}

/* Adds a VIP with a random owner. Each of its special properties is set with a probability of 1/rarity. */
static void add_random_vip(int slot, uint32_t n_nodes, uint32_t rarity)
{
    int owner = SLOT_NONE;

    if (!draw_one_in_n_chance(rarity)) {
        owner = (int)draw_random_below(n_nodes);
    }
    struct vip *vip = vip_at(owner);

    vip->settings.enabled = !draw_one_in_n_chance(rarity);
    vip->settings.nodes = draw_number_or_zero(rarity, 1u << n_nodes);
    vip->settings.checks = draw_number_or_zero(rarity, 4);
    vip->settings.pinned = draw_node_or_none(rarity, n_nodes);
    vip->settings.failback = 0;
    if (draw_one_in_n_chance(rarity)) {
        vip->settings.failback = OWN_FAILBACK_NEVER;
    }
    vip->refused = draw_number_or_zero(rarity, 1u << n_nodes);
    vip->home = (uint8_t)draw_number_or_zero(rarity, n_nodes + 1);
    homes[slot] = draw_node_or_none(rarity, n_nodes);
    if (draw_one_in_n_chance(rarity)) {
        bitset_assign(unsettled, slot, true);
    }

    if (draw_one_in_n_chance(rarity)) {
        vip->settings.prefers[vip->settings.n_prefers++] =
            (struct prefer){.node = (int8_t)draw_random_below(n_nodes), .weight = 10};
    }
    if (slot > 0 && draw_one_in_n_chance(rarity)) {
        apart(slot, (int)draw_random_below((uint32_t)slot));
    }
    if (draw_one_in_n_chance(rarity)) {
        vip->group = 0;
        strcpy(table.groups[0].name, "g");
    }
}

static void add_anti_affinity_rules_without_effect(void)
{
    int disabled = table.vips_end;

    vip_at(SLOT_NONE)->settings.enabled = false;
    for (int slot = 0; slot < disabled; slot++) {
        apart(slot, disabled);
    }
}

static void test_fast_path_plans_same_moves_as_full_planner(void **state)
{
    unsigned n_mixed_cases = 0;

    for (int i = 0; i < 3000; i++) {
        seed = 0x9e3779b97f4a7c15ull * ((uint64_t)i + 1);
        int n_nodes = 2 + (int)draw_random_below(5);
        int n_vips = 1 + (int)draw_random_below(70);
        uint32_t rarity = 5 + draw_random_below(60);

        create_random_nodes(n_nodes);
        for (int slot = 0; slot < n_vips; slot++) {
            add_random_vip(slot, (uint32_t)n_nodes, rarity);
        }
        create_random_health_checks();
        input.unsettled = unsettled;
        bool has_homes = draw_one_in_n_chance(2);
        input.homes = has_homes ? homes : NULL;

        uint32_t n = plan();
        uint32_t ripe_ms = scratch.ripe_ms;
        bool awaits = scratch.awaits;
        memcpy(fast_path_moves, moves, n * sizeof *moves);
        add_anti_affinity_rules_without_effect();
        assert_int_equal(plan(), n);
        for (uint32_t k = 0; k < n; k++) {
            assert_move(k, fast_path_moves[k].vip, fast_path_moves[k].to, fast_path_moves[k].reason);
        }
        assert_int_equal(scratch.ripe_ms, ripe_ms);
        assert_int_equal(scratch.awaits, awaits);
        if (n > 0 && n < (uint32_t)n_vips / 2) {
            n_mixed_cases++;
        }
    }
    /* The test is meaningful only if many cases move some VIPs and leave most in place. */
    assert_in_range(n_mixed_cases, 1000, 3000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fast_path_plans_same_moves_as_full_planner),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
