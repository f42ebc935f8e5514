/* A managed VIP with one allowed node is exempt from that node's drain (table/managed.h). */

#include "plan_bed.h"
#include "table/managed.h"
#include "table/vip/vip_texts.h"

#define B 1

static struct vip *add_vip_for_b(int owner, const char *manager)
{
    struct vip *vip = vip_at(owner);
    struct vip_texts texts = {0};

    TEXT_COPY(texts.managed_by, manager);
    (void)table_set_vip_strings(&table, (int)(vip - table.vips), &texts, VIP_SET_MANAGED_BY);
    table.managed_index = 1;
    vip->settings.nodes = 1u << B;
    return vip;
}

static void test_a_drain_strands_only_the_other_vips(void **state)
{
    uint64_t stranded[VIPS_MAX / 64];

    cluster(3);
    add_vip_for_b(B, "robot");
    add_vip_for_b(B, "");
    input.drained = 1u << B;
    assert_int_equal(plan(), 0);
    assert_int_equal(plan_stranded(&input, moves, 0, stranded), 1);
    assert_true(bitset_test(stranded, 1));

    input.drained = 0;
    input.excluded = 1u << B;
    assert_int_equal(plan_stranded(&input, moves, plan(), stranded), 2);
}

static void test_a_drained_node_gets_only_its_bound_vips(void **state)
{
    cluster(3);
    table.nodes[B].draining = true;
    add_vip_for_b(SLOT_NONE, "robot");
    add_vip_for_b(0, "robot");
    add_vip_for_b(SLOT_NONE, "");
    add_vip_for_b(B, "robot")->settings.nodes |= 1u << 2;
    assert_int_equal(plan(), 3);
    assert_move(0, 0, B, REASON_NEW);
    assert_move(1, 1, B, REASON_PREFER);
    assert_move(2, 3, 2, REASON_DRAIN);
    assert_true(table_may_own(&table, B, &table.vips[0]));
    assert_false(table_may_own(&table, B, &table.vips[2]));
}

static void test_nothing_but_the_drain_is_excused(void **state)
{
    struct node *node = &table.nodes[B];

    for (int fault = 0; fault < 5; fault++) {
        cluster(3);
        add_vip_for_b(SLOT_NONE, "robot");
        node->draining = true;
        node->leaving = fault == 0;
        node->removing = fault == 1;
        node->links[0].up = fault != 2;
        node->status = fault == 3 ? NODE_FENCED : NODE_ADMITTED;
        input.usable = fault == 4 ? 1 : input.usable;
        assert_int_equal(plan(), 0);
    }
}

static void test_only_an_existing_vip_with_a_manager_counts_as_managed(void **state)
{
    cluster(3);
    add_vip_for_b(B, "");
    assert_false(managed_has_vips(&table));
    struct vip *managed = add_vip_for_b(B, "robot");
    assert_true(managed_has_vips(&table));
    managed->deleted = true;
    assert_false(managed_has_vips(&table));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_drain_strands_only_the_other_vips),
        cmocka_unit_test(test_a_drained_node_gets_only_its_bound_vips),
        cmocka_unit_test(test_nothing_but_the_drain_is_excused),
        cmocka_unit_test(test_only_an_existing_vip_with_a_manager_counts_as_managed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
