/*
 * Clients are hashed to slots, and each slot is assigned to a backend (placement/slots.c). These tests cover
 * the share of slots that each backend gets, and which clients move when the backends change.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/fnv.h"
#include "placement/slots.h"

static void make_backends(struct slots_backend *ret, unsigned n, uint16_t weight)
{
    for (unsigned i = 0; i < n; i++) {
        ret[i] = (struct slots_backend){
            .at = {.addr = {.family = 4, .bytes = {10, 0, 0, (uint8_t)(i + 11)}}, .port = 8080},
            .weight = weight,
            .place = (uint8_t)i};
    }
}

static void count_slots_per_backend(const uint8_t *slots, unsigned *ret, unsigned n)
{
    memset(ret, 0, n * sizeof *ret);
    for (unsigned i = 0; i < SLOTS_N; i++) {
        assert_true(slots[i] < n);
        ret[slots[i]]++;
    }
}

/* Returns the percentage by which the backend with the most slots exceeds an equal share. */
static double measure_max_overload_percent(const struct slots_backend *backends, unsigned n)
{
    uint8_t slots[SLOTS_N];
    unsigned counts[SLOTS_BACKENDS_MAX];
    unsigned max_count = 0;
    slots_assign_all(backends, n, slots);
    count_slots_per_backend(slots, counts, n);
    for (unsigned i = 0; i < n; i++) {
        max_count = MAX(max_count, counts[i]);
    }
    return 100.0 * max_count * n / SLOTS_N - 100;
}

static void test_backends_get_even_shares(void **state)
{
    struct slots_backend backends[SLOTS_BACKENDS_MAX];
    make_backends(backends, SLOTS_BACKENDS_MAX, 100);
    for (unsigned n = 1; n <= SLOTS_BACKENDS_MAX; n++) {
        assert_true(measure_max_overload_percent(backends, n) < (n <= 10 ? 0.6 : 3));
    }
}

/*
 * The first loop removes each single backend and each pair from a pool of ten. The second loop keeps only
 * ten backends of a full pool: every third one, starting at each position in turn.
 */
static void test_shares_stay_even_when_backends_are_removed(void **state)
{
    struct slots_backend all[SLOTS_BACKENDS_MAX], left[10];
    make_backends(all, SLOTS_BACKENDS_MAX, 100);
    for (unsigned gone = 0; gone < 10; gone++) {
        for (unsigned other = 0; other < 10; other++) {
            unsigned n = 0;
            for (unsigned i = 0; i < 10; i++) {
                if (i != gone && i != other) {
                    left[n++] = all[i];
                }
            }
            assert_true(measure_max_overload_percent(left, n) < 3);
        }
    }
    for (unsigned first = 0; first < SLOTS_BACKENDS_MAX; first++) {
        for (unsigned i = 0; i < 10; i++) {
            left[i] = all[(first + 3 * i) % SLOTS_BACKENDS_MAX];
        }
        assert_true(measure_max_overload_percent(left, 10) < 6);
    }
}

static void test_shares_are_proportional_to_weights(void **state)
{
    struct slots_backend backends[3];
    uint8_t slots[SLOTS_N];
    unsigned counts[3];
    make_backends(backends, 3, 100);
    backends[1].weight = 50;
    backends[2].weight = 1000;
    slots_assign_all(backends, 3, slots);
    count_slots_per_backend(slots, counts, 3);
    for (int i = 0; i < 3; i++) {
        double share = (double)counts[i] / SLOTS_N;
        double wanted = backends[i].weight / 1150.0;
        assert_true(share > wanted * 0.95 && share < wanted * 1.05);
    }
}

/* Each backend is removed in turn. The weights are uneven, and the remaining backends are passed in
 * reverse order. */
static void test_only_clients_of_removed_backend_move(void **state)
{
    struct slots_backend backends[10], rest[10];
    uint8_t before[SLOTS_N], after[SLOTS_N];
    make_backends(backends, 10, 100);
    backends[3].weight = 7;
    backends[4].weight = 1000;
    slots_assign_all(backends, 10, before);
    for (unsigned gone = 0; gone < 10; gone++) {
        unsigned n = 0;
        for (int i = 9; i >= 0; i--) {
            if (i != (int)gone) {
                rest[n++] = backends[i];
            }
        }
        slots_assign_all(rest, n, after);
        for (unsigned slot = 0; slot < SLOTS_N; slot++) {
            if (before[slot] != gone) {
                assert_memory_equal(&rest[after[slot]].at, &backends[before[slot]].at,
                                    sizeof(struct endpoint));
            }
        }
    }
}

static void test_raising_a_weight_moves_clients_only_to_that_backend(void **state)
{
    struct slots_backend backends[5];
    uint8_t before[SLOTS_N], after[SLOTS_N];
    make_backends(backends, 5, 100);
    slots_assign_all(backends, 5, before);
    backends[2].weight = 150;
    slots_assign_all(backends, 5, after);
    for (unsigned slot = 0; slot < SLOTS_N; slot++) {
        assert_true(after[slot] == before[slot] || after[slot] == 2);
    }
}

static void test_single_slot_lookup_matches_full_table(void **state)
{
    struct slots_backend backends[7];
    uint8_t slots[SLOTS_N];
    make_backends(backends, 7, 3);
    slots_assign_all(backends, 7, slots);
    for (unsigned slot = 0; slot < SLOTS_N; slot += 31) {
        assert_int_equal(slots_find_backend(backends, 7, slot), slots[slot]);
    }
}

/*
 * A few clients with many source ports must be hashed to every slot. The exact slots are asserted too,
 * because nodes of other versions must compute the same ones.
 */
static void test_clients_are_spread_over_all_slots(void **state)
{
    static unsigned hits[SLOTS_N];
    struct addr client = {.family = 4, .bytes = {192, 0, 2, 7}};
    for (int i = 4 * 65536 - 1; i >= 0; i--) {
        client.bytes[3] = (uint8_t)(7 + i / 65536);
        unsigned slot = slots_hash_client(&client, (uint16_t)i, 7);
        assert_true(slot < SLOTS_N);
        hits[slot]++;
    }
    for (unsigned i = 0; i < SLOTS_N; i++) {
        assert_in_range(hits[i], 1, 45); /* The average is 16 hits for each slot. */
    }
    assert_int_equal(slots_hash_client(&client, 50000, 7), 0x144d);
    assert_int_equal(slots_hash_client(&client, 0, 7), 0x15c0);
    assert_int_equal(
        slots_hash_client(&(struct addr){.family = 6, .bytes = {0x20, 1, 0xd, 0xb8, [15] = 9}}, 443, 1),
        0x4d1);
}

/* The checksum comes from an early release. Nodes of different versions must assign slots identically. */
static void test_slot_assignment_is_stable_across_versions(void **state)
{
    struct slots_backend backends[4];
    uint8_t slots[SLOTS_N];
    make_backends(backends, 4, 100);
    backends[1].weight = 50;
    slots_assign_all(backends, 4, slots);
    assert_int_equal(fnv32_hash(slots, sizeof slots), 0x4bd1d07a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_backends_get_even_shares),
        cmocka_unit_test(test_shares_stay_even_when_backends_are_removed),
        cmocka_unit_test(test_shares_are_proportional_to_weights),
        cmocka_unit_test(test_only_clients_of_removed_backend_move),
        cmocka_unit_test(test_raising_a_weight_moves_clients_only_to_that_backend),
        cmocka_unit_test(test_single_slot_lookup_matches_full_table),
        cmocka_unit_test(test_clients_are_spread_over_all_slots),
        cmocka_unit_test(test_slot_assignment_is_stable_across_versions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
