/* Converts a lease to slices of the wall clock and to a timeout; see nft_lease.h. */

#include "io/fence/nft_lease.h"

#include "base/base.h"

#define NS_PER_MS 1000000u
#define SMALLEST_SLICE_BITS 22
#define BITS_PER_SIZE 4

/* The kernel rounds a timeout down to its ticks, which are up to 10 ms long, and 0 ticks mean "never". */
#define SHORTEST_TIMEOUT_MS 10u

uint64_t nft_get_slice_ns(int size)
{
    return UINT64_C(1) << (SMALLEST_SLICE_BITS + BITS_PER_SIZE * size);
}

int nft_choose_slice_size(uint64_t remaining_ns)
{
    int size = 0;

    while (size < NFT_SLICE_SIZES_N - 1 && remaining_ns > NFT_SLICES_MAX * nft_get_slice_ns(size)) {
        size++;
    }
    return size;
}

struct nft_slices nft_cover_with_slices(int size, uint64_t wall_ns, uint64_t remaining_ns)
{
    uint64_t slice_ns = nft_get_slice_ns(size);
    uint64_t covered_ns = MIN(remaining_ns, NFT_SLICES_MAX * slice_ns);

    return (struct nft_slices){.first = wall_ns / slice_ns, .end = (wall_ns + covered_ns) / slice_ns};
}

uint64_t nft_get_timeout_ms(int number)
{
    /* These are the powers of the eighth root of 2, in thousandths. */
    static const uint64_t FACTORS[] = {1000, 1091, 1189, 1297, 1414, 1542, 1682, 1834};
    size_t index = (size_t)number - 1;
    uint64_t base_ms = (uint64_t)SHORTEST_TIMEOUT_MS << (index / LENGTH(FACTORS));

    return base_ms * FACTORS[index % LENGTH(FACTORS)] / 1000;
}

int nft_choose_timeout(uint64_t remaining_ns)
{
    int number = 0;

    while (number < NFT_TIMEOUTS_N && nft_get_timeout_ms(number + 1) * NS_PER_MS <= remaining_ns) {
        number++;
    }
    return number;
}
