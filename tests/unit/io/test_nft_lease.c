/* Tests the two forms in which the nftables packet fence stores a lease: slices of the wall clock, and a
 * timeout. Neither may outlast the lease, or end much earlier. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "io/fence/nft/nft_lease.h"

#define MS UINT64_C(1000000)
#define WALL_NS (UINT64_C(1800000000) * 1000 * MS)
#define SHORTEST_NS (10 * MS)
#define LONGEST_NS (270000 * MS)

static uint64_t get_next_lease_length_ns(uint64_t length_ns)
{
    return length_ns + length_ns / 1000;
}

static void test_time_slices_cover_the_present_and_end_within_the_lease(void **state)
{
    for (uint64_t lease_ns = SHORTEST_NS; lease_ns < LONGEST_NS;
         lease_ns = get_next_lease_length_ns(lease_ns)) {
        /* This varies where in a slice of the wall clock the lease begins. */
        uint64_t wall_ns = WALL_NS + lease_ns * 7;
        int size = nft_choose_time_slice_size(lease_ns);
        uint64_t slice_ns = nft_get_time_slice_length_ns(size);
        struct nft_slices slices = nft_convert_lease_to_time_slices(size, wall_ns, lease_ns);

        assert_in_range(wall_ns, slices.first * slice_ns, (slices.first + 1) * slice_ns - 1);
        assert_in_range(slices.end * slice_ns, wall_ns + lease_ns - slice_ns, wall_ns + lease_ns);
        assert_in_range(slices.end - slices.first, 1, NFT_SLICES_MAX);
        assert_true(slice_ns < 5 * MS || slice_ns <= lease_ns / 11);
    }
}

static void test_timeout_is_at_most_a_tenth_shorter_than_the_lease(void **state)
{
    for (uint64_t lease_ns = SHORTEST_NS; lease_ns < LONGEST_NS;
         lease_ns = get_next_lease_length_ns(lease_ns)) {
        int number = nft_choose_lease_timeout(lease_ns);

        assert_in_range(number, 1, NFT_TIMEOUTS_N);
        assert_in_range(nft_get_timeout_ms(number) * MS, lease_ns * 9 / 10 - MS, lease_ns);
    }
}

static void test_lease_shorter_than_a_tick_has_no_timeout(void **state)
{
    assert_int_equal(nft_choose_lease_timeout(0), 0);
    assert_int_equal(nft_choose_lease_timeout(SHORTEST_NS - 1), 0);
}

static void test_endless_lease_is_limited_to_maximum_length(void **state)
{
    int size = nft_choose_time_slice_size(UINT64_MAX);
    struct nft_slices slices = nft_convert_lease_to_time_slices(size, WALL_NS, UINT64_MAX);

    assert_int_equal(slices.end - slices.first, NFT_SLICES_MAX);
    assert_int_equal(nft_choose_lease_timeout(UINT64_MAX), NFT_TIMEOUTS_N);
}

static void test_silence_is_rounded_up(void **state)
{
    assert_int_equal(nft_get_silence_ms(nft_choose_silence(0)), 8000);
    assert_int_equal(nft_get_silence_ms(nft_choose_silence(8000)), 8000);
    assert_int_equal(nft_get_silence_ms(nft_choose_silence(8001)), 16000);
    assert_int_equal(nft_choose_silence(UINT64_MAX), NFT_SILENCES_N - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_time_slices_cover_the_present_and_end_within_the_lease),
        cmocka_unit_test(test_timeout_is_at_most_a_tenth_shorter_than_the_lease),
        cmocka_unit_test(test_lease_shorter_than_a_tick_has_no_timeout),
        cmocka_unit_test(test_endless_lease_is_limited_to_maximum_length),
        cmocka_unit_test(test_silence_is_rounded_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
