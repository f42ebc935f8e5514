/* Converts a lease to slices of the wall clock and to a timeout; see nft_lease.h. */

#include "io/fence/nft/nft_lease.h"

#include "base/base.h"

#define NS_PER_MS 1000000u

/* The kernel rounds a timeout down to its ticks, which are up to 10 ms long, and 0 ticks mean "never". */
#define SHORTEST_TIMEOUT_MS 10u

#define SHORTEST_SILENCE_MS 8000u

#define SLICE_4MS_NS (UINT64_C(1) << 22)
#define SLICE_8MS_NS (UINT64_C(1) << 23)
#define SLICE_67MS_NS (UINT64_C(1) << 26)
#define SLICE_1S_NS (UINT64_C(1) << 30)

struct slice_size
{
    uint64_t slice_ns;
    uint64_t shortest_lease_ns; /* A lease uses the longest slices for which it is long enough. */
};

/* The kernel allocates an element for each slice, so longer slices make a renewal cheaper. But a lease loses
 * up to one slice at its end, and that must not be more than the 9 % that it loses to the timeouts. */
static const struct slice_size SLICE_SIZES[] = {
    {SLICE_8MS_NS, 11 * SLICE_8MS_NS},
    {SLICE_4MS_NS, 0},
    {SLICE_67MS_NS, 32 * SLICE_67MS_NS},
    {SLICE_1S_NS, 32 * SLICE_1S_NS},
};
static_assert(countof(SLICE_SIZES) == NFT_SLICE_SIZES_N, "every size has a definition");

uint64_t nft_get_time_slice_length_ns(int size)
{
    return SLICE_SIZES[size].slice_ns;
}

int nft_choose_time_slice_size(uint64_t remaining_ns)
{
    int chosen = 0;
    uint64_t longest_ns = 0;

    for (int size = 0; size < NFT_SLICE_SIZES_N; size++) {
        if (remaining_ns >= SLICE_SIZES[size].shortest_lease_ns && SLICE_SIZES[size].slice_ns > longest_ns) {
            chosen = size;
            longest_ns = SLICE_SIZES[size].slice_ns;
        }
    }
    return chosen;
}

struct nft_slices nft_convert_lease_to_time_slices(int size, uint64_t wall_ns, uint64_t remaining_ns)
{
    uint64_t slice_ns = nft_get_time_slice_length_ns(size);
    uint64_t covered_ns = MIN(remaining_ns, NFT_SLICES_MAX * slice_ns);

    return (struct nft_slices){.first = wall_ns / slice_ns, .end = (wall_ns + covered_ns) / slice_ns};
}

uint64_t nft_get_timeout_ms(int number)
{
    /* These are the powers of the eighth root of 2, in thousandths. */
    static const uint64_t FACTORS[] = {1000, 1091, 1189, 1297, 1414, 1542, 1682, 1834};
    size_t index = (size_t)number - 1;
    uint64_t base_ms = (uint64_t)SHORTEST_TIMEOUT_MS << (index / countof(FACTORS));

    return base_ms * FACTORS[index % countof(FACTORS)] / 1000;
}

int nft_choose_lease_timeout(uint64_t remaining_ns)
{
    int number = 0;

    while (number < NFT_TIMEOUTS_N && nft_get_timeout_ms(number + 1) * NS_PER_MS <= remaining_ns) {
        number++;
    }
    return number;
}

uint64_t nft_get_silence_ms(int number)
{
    return (uint64_t)SHORTEST_SILENCE_MS << number;
}

int nft_choose_silence(uint64_t duration_ms)
{
    int number = 0;

    while (number < NFT_SILENCES_N - 1 && nft_get_silence_ms(number) < duration_ms) {
        number++;
    }
    return number;
}
