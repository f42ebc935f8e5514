/* The planner against brute force, in small clusters at random; and with as many VIPs as there may be. */

#include "plan_bed.h"

/* ------------------------------------------------------------------ a cluster to plan for */

static uint64_t seed;

static uint32_t below(uint32_t n)
{
    seed ^= seed << 13;
    seed ^= seed >> 7;
    seed ^= seed << 17;
    return (uint32_t)(seed >> 11) % n;
}

/* What plan_explain() calls chosen is where plan_moves() leads. */
static void assert_explained(uint32_t n)
{
    struct plan_candidate ret[NODES_MAX];
    static struct plan_scratch other;

    for (int slot = 0; slot < table.vips_end; slot++) {
        int owner = owner_after(n, slot);
        int count = plan_explain(&input, &other, slot, ret);

        for (int i = 0; i < count; i++) {
            if (ret[i].step == CONDITION_NONE) {
                assert_int_equal(ret[i].node, owner);
            } else if (ret[i].node == owner) {
                assert_int_equal(owner, table.vips[slot].owner); /* unable, and nowhere to go */
            }
        }
    }
}

/* ------------------------------------------------------------------ random clusters */

static void random_nodes(int n)
{
    cluster(n);
    for (int i = 0; i < n; i++) {
        struct node *node = &table.nodes[i];

        switch (below(12)) {
        case 0:
            node->status = below(2) ? NODE_FENCED : NODE_CLEARED;
            break;
        case 1:
            node->draining = true;
            break;
        case 2:
            node->links[0].up = false;
            break;
        case 3:
            input.usable &= ~(1ull << i);
            break;
        case 4:
            input.excluded |= 1ull << i;
            break;
        case 5:
            node->witness = below(2);
            break;
        default:
            break;
        }
    }
}

static void random_vips(int n_nodes, int n_vips)
{
    for (int i = 0; i < n_vips; i++) {
        struct vip *vip = vip_at((int)below((uint32_t)n_nodes + 1) - 1);

        if (below(3) == 0) {
            vip->settings.nodes = below(1u << n_nodes);
        }
        vip->settings.enabled = below(12) != 0;
        if (below(8) == 0) {
            unsettled[0] |= 1ull << i;
            input.unsettled = unsettled;
        }
    }
}

/* What a VIP weighs on the node; the capacities in use divide it. */
static uint32_t weight_of(int node)
{
    return 600u / (table.nodes[node].capacity != 0 ? table.nodes[node].capacity : CAPACITY_DEFAULT);
}

static bool is_unsettled(int slot)
{
    return input.unsettled != NULL && (unsettled[slot / 64] >> slot % 64 & 1) != 0;
}

static bool is_in_apart_rule(int slot)
{
    bool in = table.vips[slot].settings.n_apart > 0;

    for (int i = 0; i < table.vips_end; i++) {
        for (int k = 0; k < table.vips[i].settings.n_apart; k++) {
            in |= table.vips[i].settings.apart[k] == slot;
        }
    }
    return in;
}

/* Each move goes where it may, says what it replaces, and none is empty or double. */
static void assert_valid(uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        const struct vip *vip = &table.vips[moves[i].vip];

        assert_true(vip->used && !vip->deleted);
        assert_true(moves[i].moved == vip->moved);
        assert_false(is_unsettled(moves[i].vip));
        assert_int_not_equal(moves[i].to, vip->owner);
        assert_true(i == 0 || moves[i - 1].vip < moves[i].vip);
        if (vip->settings.enabled) {
            assert_true(moves[i].to >= 0 && (candidates(moves[i].vip) >> moves[i].to & 1) != 0);
        } else {
            assert_int_equal(moves[i].to, SLOT_NONE);
        }
    }
    for (int slot = 0; slot < table.vips_end; slot++) {
        int owner = owner_after(n, slot);

        if (table.vips[slot].settings.enabled && !is_unsettled(slot) && table.vips[slot].group == SLOT_NONE &&
            !is_in_apart_rule(slot)) {
            assert_true(able(slot, owner) || candidates(slot) == 0);
        }
    }
}

struct score
{
    uint32_t squares, moves;
};

static struct score best_score;

static int32_t own_weight(int slot, int node)
{
    const struct vip *vip = &table.vips[slot];
    int32_t weight = 0;

    for (int i = 0; i < vip->settings.n_prefers; i++) {
        weight = vip->settings.prefers[i].node == node ? vip->settings.prefers[i].weight : weight;
    }
    for (uint64_t left = table_checks_of(&table, vip); left != 0; left &= left - 1) {
        const struct check *check = &table.checks[__builtin_ctzll(left)];

        weight -= (check->failing >> node & 1) != 0 ? check->spec.weight : 0;
    }
    return weight;
}

/* Where it may be: not on a node that it prefers less than the one where it is; a new one on the most preferred ones only. */
static uint64_t preferred(int slot)
{
    int owner = table.vips[slot].owner;
    uint64_t nodes = candidates(slot), among = nodes;
    int32_t least = INT32_MIN;

    if (able(slot, owner)) {
        least = own_weight(slot, owner);
    } else {
        for (uint64_t left = nodes; left != 0; left &= left - 1) {
            int32_t weight = own_weight(slot, __builtin_ctzll(left));

            least = weight > least ? weight : least;
        }
    }
    for (uint64_t left = nodes; left != 0; left &= left - 1) {
        int node = __builtin_ctzll(left);

        among &= own_weight(slot, node) < least ? ~(1ull << node) : UINT64_MAX;
    }
    return among;
}

static void search(int slot, uint32_t *load, uint32_t n_moves)
{
    const struct vip *vip = &table.vips[slot];
    uint64_t nodes;

    if (slot == table.vips_end) {
        uint32_t squares = 0;

        for (int node = 0; node < NODES_MAX; node++) {
            squares += open_node(node) ? load[node] * load[node] * weight_of(node) : 0;
        }
        if (squares < best_score.squares || (squares == best_score.squares && n_moves < best_score.moves)) {
            best_score = (struct score){squares, n_moves};
        }
        return;
    }
    if (!vip->settings.enabled || is_unsettled(slot) || candidates(slot) == 0 ||
        (able(slot, vip->owner) && !open_node(vip->owner))) {
        uint32_t *there = vip->settings.enabled && vip->owner >= 0 ? &load[vip->owner] : NULL;

        if (there != NULL) {
            ++*there;
        }
        search(slot + 1, load, n_moves + (!vip->settings.enabled && !is_unsettled(slot) && vip->owner >= 0));
        if (there != NULL) {
            --*there;
        }
        return;
    }
    for (nodes = preferred(slot); nodes != 0; nodes &= nodes - 1) {
        int node = __builtin_ctzll(nodes);

        load[node]++;
        search(slot + 1, load, n_moves + (node != vip->owner));
        load[node]--;
    }
}

static struct score score_of(uint32_t n)
{
    uint32_t load[NODES_MAX] = {0};
    struct score score = {.moves = n};

    for (int slot = 0; slot < table.vips_end; slot++) {
        int owner = owner_after(n, slot);

        if (table.vips[slot].settings.enabled && owner >= 0) {
            load[owner]++;
        }
    }
    for (int node = 0; node < NODES_MAX; node++) {
        score.squares += open_node(node) ? load[node] * load[node] * weight_of(node) : 0;
    }
    return score;
}

static void assert_fixpoint(void)
{
    for (int round = 0; round < 4; round++) {
        uint32_t n = plan();

        if (n == 0) {
            return;
        }
        assert_valid(n);
        apply(n);
    }
    assert_int_equal(plan(), 0);
}

/* Checks that nodes pass, fail and do not know yet, required by some of the VIPs; or with a weight. */
static void random_checks(int n_nodes, int n_vips)
{
    for (int i = 0; i < 2; i++) {
        struct check *check = &table.checks[i];

        *check = (struct check){.spec = check_spec_default(), .changed = 1};
        snprintf(check->spec.name, NAME_SIZE, "c%d", i);
        check->spec.weight = (uint16_t)(below(3) == 0 ? 5 + 5 * below(2) : 0);
        check->passing = below(1u << n_nodes);
        check->failing = ~check->passing & below(1u << n_nodes);
    }
    table.checks_index = 1;
    table_index(&table);
    for (int k = 0; k < n_vips; k++) {
        table.vips[k].settings.checks = below(2) ? 0 : below(4);
    }
}

static void random_preferences(int n_nodes, int n_vips)
{
    for (int k = 0; k < n_vips; k++) {
        struct vip *vip = &table.vips[k];

        for (int node = 0; node < n_nodes && below(2) == 0; node++) {
            vip->settings.prefers[vip->settings.n_prefers++] = (struct prefer){.node = (int8_t)node, .weight = (uint16_t)(10 * (1 + below(2)))};
        }
    }
}

struct worth
{
    int moved, detours;
};

static void brute_force_of(int i, struct worth *worth)
{
    uint32_t load[NODES_MAX] = {0};
    struct score got;
    int n_nodes;
    uint32_t n;

    seed = 0x9e3779b97f4a7c15ull * ((uint64_t)i + 1);
    n_nodes = 2 + (int)below(3);
    random_nodes(n_nodes);
    for (int node = 0; node < n_nodes && i % 2 == 0; node++) {
        static const uint16_t capacities[] = {0, 50, 200, 300};

        table.nodes[node].capacity = capacities[below(4)];
    }
    random_vips(n_nodes, 1 + (int)below(n_nodes == 4 ? 6 : 8));
    if (i % 3 == 0) {
        random_preferences(n_nodes, table.vips_end);
    }
    if (i % 4 == 0) {
        random_checks(n_nodes, table.vips_end);
    }
    if (i % 12 == 0) { /* what prefers another node because a check fails moves for that, even or not */
        table.checks[0].spec.weight = table.checks[1].spec.weight = 0;
        table_index(&table);
    }
    n = plan();
    assert_valid(n);
    assert_explained(n);
    best_score = (struct score){UINT32_MAX, UINT32_MAX};
    search(0, load, 0);
    n = plan();
    got = score_of(n);
    if (got.squares != best_score.squares || got.moves != best_score.moves) {
        fail_msg("case %d: squares %u moves %u, best is %u and %u", i, got.squares, got.moves, best_score.squares,
                 best_score.moves);
    }
    worth->moved += n > 0;
    worth->detours += n > 3;
    apply(n);
    assert_int_equal(plan(), 0);
}

/* Nothing is as even with fewer moves: with sets of nodes, capacities, preferences, and checks, required and weighted. */
static void brute_force(void **state)
{
    struct worth worth = {0};

    for (int i = 0; i < 8000; i++) {
        brute_force_of(i, &worth);
    }
    brute_force_of(29040, &worth); /* on its way it came to where it is preferred more, and had to find back */
    assert_in_range(worth.moved, 4000, 8000); /* the cases are worth something */
    assert_in_range(worth.detours, 130, 8000);
}

/* ------------------------------------------------------------------ held at all: groups and apart-from rules */

static int most_held;

/* Where group 0 shall be in this search: on a node, ... */
enum
{
    EACH_BY_ITSELF = -2,  /* no node can have all of it */
    EACH_AT_ITS_OWNER = -1,
};
static int group_at;

/* Nodes that can have all of group 0. */
static uint64_t together(void)
{
    uint64_t nodes = UINT64_MAX;

    for (int slot = 0; slot < table.vips_end; slot++) {
        int owner = table.vips[slot].owner;

        if (table.vips[slot].group == 0) {
            nodes &= candidates(slot) | (able(slot, owner) ? 1ull << owner : 0);
        }
    }
    return nodes;
}

static uint64_t places(int slot)
{
    int owner = table.vips[slot].owner;
    uint64_t there = owner != SLOT_NONE ? 1ull << owner : 0;

    if (table.vips[slot].group == SLOT_NONE || group_at == EACH_BY_ITSELF) {
        return candidates(slot) | there;
    }
    return group_at == EACH_AT_ITS_OWNER ? there : 1ull << group_at;
}

static bool side_by_side(int a, int b)
{
    for (int k = 0; k < table.vips[a].settings.n_apart; k++) {
        if (table.vips[a].settings.apart[k] == b) {
            return true;
        }
    }
    return false;
}

/* Every placement that keeps to the rules, but that two that are side by side already may stay so. What is held nowhere
 * else is still its owner's, and the others keep away from it. */
static void search_held(int slot, int *at, int held)
{
    if (slot == table.vips_end) {
        most_held = held > most_held ? held : most_held;
        return;
    }
    if (held + table.vips_end - slot <= most_held) {
        return;
    }
    int owner = table.vips[slot].owner;
    for (uint64_t nodes = places(slot); nodes != 0; nodes &= nodes - 1) {
        int node = __builtin_ctzll(nodes);
        bool fits = true;

        for (int other = 0; other < slot && fits; other++) {
            bool both_stay = node == owner && at[other] == table.vips[other].owner;

            both_stay |= table.vips[slot].group == 0 && table.vips[other].group == 0; /* one unit */
            fits = at[other] != node || both_stay || !(side_by_side(slot, other) || side_by_side(other, slot));
        }
        if (fits) {
            at[slot] = node;
            search_held(slot + 1, at, held + able(slot, node));
        }
    }
    at[slot] = SLOT_NONE;
    if (owner == SLOT_NONE) {
        search_held(slot + 1, at, held);
    }
}

static void search_all_held(int *at)
{
    uint64_t nodes = together();

    group_at = nodes == 0 || nodes == UINT64_MAX ? EACH_BY_ITSELF : EACH_AT_ITS_OWNER;
    search_held(0, at, 0);
    for (; nodes != 0 && group_at != EACH_BY_ITSELF; nodes &= nodes - 1) {
        group_at = __builtin_ctzll(nodes);
        search_held(0, at, 0);
    }
}

static int held_after(uint32_t n)
{
    int held = 0;

    for (int slot = 0; slot < table.vips_end; slot++) {
        held += able(slot, owner_after(n, slot));
    }
    return held;
}

/* As many VIPs are held as can be, though what is held already moves only to make room. Finding that is as hard as colouring a
 * map: what the planner's search misses is counted, one in eighty; without making room it is one in nine. */
static void brute_force_of_rules(void **state)
{
    int missed = 0, tight = 0;

    for (int i = 0; i < 6000; i++) {
        int at[16], n_nodes, n_vips;
        uint32_t n;

        seed = 0xd6e8feb86659fd93ull * ((uint64_t)i + 1);
        n_nodes = 2 + (int)below(3);
        n_vips = 2 + (int)below(5);
        cluster(n_nodes);
        for (int k = 0; k < n_vips; k++) {
            struct vip *vip = vip_at((int)below((uint32_t)n_nodes + 1) - 1);

            vip->settings.nodes = below(3) == 0 ? 1 + below((1u << n_nodes) - 1) : 0;
            if (k > 0 && below(3) > 0) {
                apart(k, (int)below((uint32_t)k));
            }
        }
        if (i % 2 == 0) {
            random_checks(n_nodes, n_vips);
        }
        if (i % 3 == 0) {
            table.nodes[below((uint32_t)n_nodes)].status = NODE_FENCED;
        }
        if (i % 5 == 0) {
            strcpy(table.groups[0].name, "g");
            table.vips[below((uint32_t)n_vips)].group = table.vips[below((uint32_t)n_vips)].group = 0;
        }
        most_held = 0;
        search_all_held(at);
        n = plan();
        assert_valid(n);
        int held = held_after(n);
        assert_true(held <= most_held);
        missed += held < most_held;
        tight += most_held < n_vips;
        apply(n);
        assert_fixpoint();
    }
    assert_in_range(missed, 0, 75); /* of those that are held, another choice would have been better for more */
    assert_in_range(tight, 1000, 6000);
}

/* Where every VIP may go everywhere, even is within one. */
static void within_one(void **state)
{
    for (int i = 0; i < 300; i++) {
        int n_nodes, n_vips;
        uint32_t least = UINT32_MAX, most = 0;

        seed = 0xd1342543de82ef95ull * ((uint64_t)i + 1);
        n_nodes = 2 + (int)below(62);
        n_vips = (int)below(700);
        cluster(n_nodes);
        for (int k = 0; k < n_vips; k++) {
            vip_at((int)below((uint32_t)n_nodes / (1 + below(3)) + 1) - 1);
        }
        apply(plan());
        for (int node = 0; node < n_nodes; node++) {
            uint32_t load = 0;

            for (int k = 0; k < n_vips; k++) {
                load += table.vips[k].owner == node;
            }
            least = load < least ? load : least;
            most = load > most ? load : most;
        }
        assert_in_range(most - least, 0, 1);
        assert_int_equal(plan(), 0);
    }
}

/* All rules at once: valid, agreed on by explain, at rest after a few plans; and no VIP of its own is moved next to one
 * that it must be apart from, unless that one is stuck where it must not be. */
static void random_rules(void **state)
{
    for (int i = 0; i < 4000; i++) {
        int n_nodes, n_vips;
        uint32_t n;

        seed = 0xa0761d6478bd642full * ((uint64_t)i + 1);
        n_nodes = 2 + (int)below(5);
        n_vips = 1 + (int)below(12);
        random_nodes(n_nodes);
        random_vips(n_nodes, n_vips);
        for (int k = 0; k < n_vips; k++) {
            struct vip *vip = &table.vips[k];

            if (below(4) == 0) {
                vip->settings.n_prefers = 1;
                vip->settings.prefers[0] = (struct prefer){.node = (int8_t)below((uint32_t)n_nodes), .weight = 10};
            }
            if (below(8) == 0) {
                vip->settings.pinned = (int8_t)below((uint32_t)n_nodes);
            }
            if (below(4) == 0 && k > 0) {
                apart(k, (int)below((uint32_t)k));
            }
            if (below(3) == 0) {
                int g = (int)below(2);

                snprintf(table.groups[g].name, NAME_SIZE, "g%d", g);
                vip->group = (int16_t)g;
            }
        }
        n = plan();
        assert_valid(n);
        assert_explained(n);
        n = plan();
        for (int k = 0; k < n_vips; k++) {
            for (int m = 0; m < table.vips[k].settings.n_apart; m++) {
                int other = table.vips[k].settings.apart[m];
                bool alone = table.vips[k].group == SLOT_NONE && table.vips[other].group == SLOT_NONE;
                int a = owner_after(n, k), b = owner_after(n, other);

                if (a == b && alone && able(k, a) && able(other, b) && table.vips[k].settings.enabled &&
                    table.vips[other].settings.enabled) {
                    /* Only where both have been before. */
                    assert_true(table.vips[k].owner == a && table.vips[other].owner == b);
                }
            }
        }
        apply(n);
        assert_fixpoint();
    }
}

/* How many VIPs are where a rule does not want them: beside one that they must be apart from, or away from their group. */
static int misplaced(void)
{
    int n = 0, at[GROUPS_MAX];

    memset(at, 0xff, sizeof at);
    for (int slot = 0; slot < table.vips_end; slot++) {
        const struct vip *vip = &table.vips[slot];

        for (int i = 0; i < vip->settings.n_apart; i++) {
            n += vip->owner == table.vips[vip->settings.apart[i]].owner;
        }
        if (vip->group != SLOT_NONE) {
            at[vip->group] = at[vip->group] == SLOT_NONE ? vip->owner : at[vip->group];
            n += at[vip->group] != vip->owner;
        }
    }
    return n;
}

/* Where a plan leads from one good placement to another, each of its portions does. */
static void random_portions(void **state)
{
    int parted = 0;

    for (int i = 0; i < 60; i++) {
        int n_nodes, n_vips, drained;

        seed = 0x9e3779b97f4a7c15ull * ((uint64_t)i + 1);
        n_nodes = 3 + (int)below(4);
        n_vips = 3 * PORTION + (int)below(3 * PORTION);
        drained = (int)below((uint32_t)n_nodes);
        cluster(n_nodes);
        for (int k = 0; k < n_vips; k++) {
            struct vip *vip = vip_at(SLOT_NONE);

            if (below(3) == 0 && k > 0) {
                apart(k, (int)below((uint32_t)k));
            } else if (below(4) == 0) {
                vip->group = (int16_t)below(40);
                snprintf(table.groups[vip->group].name, NAME_SIZE, "g%d", vip->group);
            }
        }
        apply(plan());
        apply(plan());
        table.nodes[drained].draining = true;
        struct vip *before = malloc((size_t)n_vips * sizeof *before);
        memcpy(before, table.vips, (size_t)n_vips * sizeof *before);
        int good = misplaced();
        n_left = plan();
        apply(n_left);
        good += misplaced();
        memcpy(table.vips, before, (size_t)n_vips * sizeof *before);
        free(before);
        while (good == 0 && portion() > 0) {
            assert_int_equal(misplaced(), 0);
            parted += n_left > 0;
        }
    }
    assert_in_range(parted, 20, 10000);
}

/* ------------------------------------------------------------------ as many as there may be */

/* Nothing is left over, and nothing moves twice; the time that it takes tests/bench measures. */
static void ten_thousand_on_fifty(void **state)
{
    uint32_t n;

    cluster(50);
    for (int i = 0; i < 10000; i++) {
        vip_at(SLOT_NONE);
    }
    n = plan();
    assert_int_equal(n, 10000);
    apply(n);
    assert_int_equal(plan(), 0);
    table.nodes[7].status = NODE_FENCED;
    n = plan();
    assert_int_equal(n, 200);
    apply(n);
    table.nodes[7].status = NODE_ADMITTED;
    n = plan();
    assert_int_equal(n, 200);
    apply(n);
    assert_int_equal(plan(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(brute_force),
        cmocka_unit_test(brute_force_of_rules),
        cmocka_unit_test(within_one),
        cmocka_unit_test(random_rules),
        cmocka_unit_test(random_portions),
        cmocka_unit_test(ten_thousand_on_fifty),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
