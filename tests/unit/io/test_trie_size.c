/* Tests the size of the packet fence's tries on kernels before Linux 5.11. tests/vm/old-kernel boots one. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "io/fence/ebpf/kept_map.h"
#include "io/fence/ebpf/ports_map.h"
#include "io/fence/ebpf/trie_size.h"
#include "table/limits.h"

#define MIB (UINT64_C(1) << 20)
#define PORTS_ENTRY_SIZE (sizeof(struct fence_ports_key) + sizeof(uint64_t))
#define KEPT_ENTRY_SIZE (sizeof(struct fence_kept_key) + sizeof(struct fence_kept))
#define BLOCKS_PER_RANGE_MAX 30
#define FIXED_RULES_PER_VIP 2

static void test_a_trie_fits_the_limit_on_locked_memory(void **state)
{
    static const struct
    {
        uint32_t n_wanted;
        uint32_t n_expected;
        size_t entry_size;
        uint64_t limit;
    } CASES[] = {
        {FENCE_PORT_RULES_MAX, 1 << 20, PORTS_ENTRY_SIZE, UINT64_MAX},
        {FENCE_PORT_RULES_MAX, 1 << 20, PORTS_ENTRY_SIZE, 768 * MIB},
        {FENCE_PORT_RULES_MAX, 87381, PORTS_ENTRY_SIZE, 64 * MIB},
        {FENCE_PORT_RULES_MAX, 1, PORTS_ENTRY_SIZE, 0},
        {FENCE_KEPT_MAX, FENCE_KEPT_MAX, KEPT_ENTRY_SIZE, UINT64_MAX},
        {FENCE_KEPT_MAX, 61680, KEPT_ENTRY_SIZE, 64 * MIB},
    };

    FOR_ALL(row, CASES) {
        assert_int_equal(trie_choose_charged_entries(row->n_wanted, row->entry_size, row->limit),
                         row->n_expected);
    }
}

static void test_without_a_limit_all_ports_that_vips_may_list_fit(void **state)
{
    const uint32_t n_rules = OPEN_PORTS_TOTAL_MAX * BLOCKS_PER_RANGE_MAX + VIPS_MAX * FIXED_RULES_PER_VIP;

    assert_true(trie_choose_charged_entries(FENCE_PORT_RULES_MAX, PORTS_ENTRY_SIZE, UINT64_MAX) >= n_rules);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_trie_fits_the_limit_on_locked_memory),
        cmocka_unit_test(test_without_a_limit_all_ports_that_vips_may_list_fit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
