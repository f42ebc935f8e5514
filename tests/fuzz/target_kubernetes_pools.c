/* Fuzzes the reader of the chart's pools (kubernetes/read/pools.h). Each line of the input is one update. */

#include "fuzz.h"
#include "kubernetes/read/pools.h"
#include "kubernetes/support/memory.h"

static void check_pools_are_disjoint(const struct pools *pools)
{
    FOR_FIRST(pool, pools->items, pools->n_items) {
        FUZZ_CHECK(pool->n_ranges > 0);
        FOR_FIRST(range, pool->ranges, pool->n_ranges) {
            FUZZ_CHECK(addr_is_unicast(&range->first) && addr_is_unicast(&range->last));
            FUZZ_CHECK(pools_find_by_address(pools, &range->first) == pool);
            FUZZ_CHECK(pools_find_by_address(pools, &range->last) == pool);
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_FREE char *text = MUST_NEW(char, size + 1);
    CLEANUP(pools_clear) struct pools pools = {0};

    if (size > 0) {
        memcpy(text, data, size);
    }
    for (char *rest = text; rest != NULL;) {
        pools_update(&pools, strsep(&rest, "\n"), NULL, NULL);
        check_pools_are_disjoint(&pools);
    }
    return 0;
}
