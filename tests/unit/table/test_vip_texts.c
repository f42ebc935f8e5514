/* These tests cover the packed store of the VIPs' string attributes. Changing the strings of one VIP must
 * never affect those of another. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "table/vip/vip_texts.h"

static struct table *table;

static int allocate_table(void **state)
{
    table = calloc(1, sizeof *table);
    assert_non_null(table);
    return 0;
}

static int free_table(void **state)
{
    free(table);
    return 0;
}

static const char *get_vip_string(const struct table *source, int slot, uint32_t bit)
{
    return table_get_vip_string(source, &source->vips[slot], bit);
}

static void test_each_string_attribute_is_set_independently(void **state)
{
    const struct vip_texts first = {.route = "default via 10.0.0.1", .track = "eth1"};
    const struct vip_texts rule = {.rule = "from 10.0.0.50 table 100"};
    const struct vip_texts none = {.route = ""};
    const struct vip elsewhere = {.used = true};

    assert_string_equal(get_vip_string(table, 7, VIP_SET_ROUTE), "");
    assert_string_equal(table_get_vip_string(table, &elsewhere, VIP_SET_ROUTE), "");
    assert_false(table_set_vip_strings(table, 7, &none, UINT32_MAX));
    assert_false(table_has_vip_strings(table));
    assert_true(table_set_vip_strings(table, 7, &first, VIP_SET_ROUTE | VIP_SET_TRACK));
    assert_false(table_set_vip_strings(table, 7, &first, UINT32_MAX));
    assert_true(table_set_vip_strings(table, 7, &rule, VIP_SET_RULE));
    assert_string_equal(get_vip_string(table, 7, VIP_SET_ROUTE), "default via 10.0.0.1");
    assert_string_equal(get_vip_string(table, 7, VIP_SET_RULE), "from 10.0.0.50 table 100");
    assert_string_equal(get_vip_string(table, 7, VIP_SET_TRACK), "eth1");
    assert_string_equal(get_vip_string(table, 8, VIP_SET_TRACK), "");
    assert_true(table_set_vip_strings(table, 7, &none, VIP_SET_ROUTE));
    struct vip_texts left = table_get_vip_strings(table, 7);
    assert_true(left.route[0] == '\0' && strcmp(left.rule, rule.rule) == 0 &&
                strcmp(left.track, "eth1") == 0);
    assert_true(table_has_vip_strings(table));
    assert_true(table_set_vip_strings(table, 7, &none, UINT32_MAX));
    assert_int_equal(table->texts.at[7], 0);
    assert_false(table_has_vip_strings(table));
}

/* Returns strings of the maximum length, whose letters depend on the slot and the round. */
static struct vip_texts make_longest_strings(int slot, int round)
{
    struct vip_texts ret;

    memset(&ret, 0, sizeof ret);
    memset(ret.route, 'a' + (slot + round) % 26, sizeof ret.route - 1);
    memset(ret.rule, 'a' + (slot + round + 1) % 26, sizeof ret.rule - 1);
    memset(ret.track, 'a' + (slot + round + 2) % 26, sizeof ret.track - 1);
    return ret;
}

/* The store must hold strings of the maximum length for the maximum number of VIPs, even while they are
 * replaced. */
static void test_store_fits_longest_strings_of_all_vips(void **state)
{
    for (int round = 0; round < 3; round++) {
        for (int slot = 0; slot < VIPS_MAX; slot++) {
            const struct vip_texts texts = make_longest_strings(slot, round);

            assert_true(table_set_vip_strings(table, slot, &texts, UINT32_MAX));
        }
        assert_true(table->texts.end <= sizeof table->texts.bytes);
    }
    for (int slot = 0; slot < VIPS_MAX; slot++) {
        const struct vip_texts wanted = make_longest_strings(slot, 2);
        const struct vip_texts got = table_get_vip_strings(table, slot);

        assert_memory_equal(&wanted, &got, sizeof got);
    }
}

/* Replaced records must not accumulate: the store's size depends only on the live records. */
static void test_replaced_strings_are_reclaimed(void **state)
{
    struct vip_texts texts = {.track = "eth0"};

    assert_true(table_set_vip_strings(table, 1, &texts, VIP_SET_TRACK));
    for (int i = 0; i < 100000; i++) {
        snprintf(texts.route, sizeof texts.route, "default via 10.0.0.%d", i % 250);
        assert_true(table_set_vip_strings(table, 2, &texts, VIP_SET_ROUTE));
    }
    assert_true(table->texts.end < 16384);
    assert_string_equal(get_vip_string(table, 1, VIP_SET_TRACK), "eth0");
    assert_string_equal(get_vip_string(table, 2, VIP_SET_ROUTE), texts.route);
}

static void test_table_copy_has_independent_strings(void **state)
{
    const struct vip_texts texts = {.track = "eth0"};
    const struct vip_texts other = {.track = "eth1,eth2"};
    struct table *copy = calloc(1, sizeof *copy);

    assert_non_null(copy);
    table->vips_end = 4;
    assert_true(table_set_vip_strings(table, 3, &texts, UINT32_MAX));
    table_copy(copy, table);
    assert_true(table_set_vip_strings(table, 3, &other, UINT32_MAX));
    assert_string_equal(get_vip_string(copy, 3, VIP_SET_TRACK), "eth0");
    assert_true(table_set_vip_strings(table, 3, &(struct vip_texts){.route = ""}, UINT32_MAX));
    /* The copy overwrites older contents, as happens when a plan is computed again. */
    table_copy_vip_strings(copy, table);
    assert_string_equal(get_vip_string(copy, 3, VIP_SET_TRACK), "");
    free(copy);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_each_string_attribute_is_set_independently, allocate_table,
                                        free_table),
        cmocka_unit_test_setup_teardown(test_store_fits_longest_strings_of_all_vips, allocate_table,
                                        free_table),
        cmocka_unit_test_setup_teardown(test_replaced_strings_are_reclaimed, allocate_table, free_table),
        cmocka_unit_test_setup_teardown(test_table_copy_has_independent_strings, allocate_table, free_table),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
