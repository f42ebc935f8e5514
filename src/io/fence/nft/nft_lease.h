#ifndef VIPD_IO_FENCE_NFT_NFT_LEASE_H
#define VIPD_IO_FENCE_NFT_NFT_LEASE_H

/* Expresses a lease in the two forms that nftables can test: as slices of the wall clock, and as one of a
 * fixed series of timeouts. Both are rounded down. These functions are pure. See docs/design/nftables.md. */

#include <stdint.h>

/* A lease consists of at most NFT_SLICES_MAX slices of one size. The sizes are 8 ms, 4 ms, 67 ms and 1.1 s.
 * The most common size is the first, because the rules try the sizes in this order. */
#define NFT_SLICE_SIZES_N 4
#define NFT_SLICES_MAX 512

/* The lease timer uses one of this many fixed timeouts, which are numbered from 1. Each is 9 % longer than
 * the one before. */
#define NFT_TIMEOUTS_N 120

/* The daemon's timer uses one of this many timeouts, which are numbered from 0. Each is twice the one before.
 */
#define NFT_SILENCES_N 13

/* The slices with the numbers from `first` to `end` - 1. Slice n begins n slices after the Unix epoch. */
struct nft_slices
{
    uint64_t first;
    uint64_t end;
};

/* Returns the length of a slice, which is a power of two. */
uint64_t nft_get_time_slice_length_ns(int size);

/* Returns the size for a lease that ends after `remaining_ns`. */
int nft_choose_time_slice_size(uint64_t remaining_ns);

/* Returns the slices from the one that contains `wall_ns` to the last that ends within `remaining_ns`, but at
 * most NFT_SLICES_MAX. */
struct nft_slices nft_convert_lease_to_time_slices(int size, uint64_t wall_ns, uint64_t remaining_ns);

/* Returns the duration of the timeout with a number from 1 to NFT_TIMEOUTS_N. */
uint64_t nft_get_timeout_ms(int number);

/* Returns the number of the longest timeout that does not exceed `remaining_ns`, or 0 if there is none. */
int nft_choose_lease_timeout(uint64_t remaining_ns);

/* Returns the duration of a timeout of the daemon's timer. */
uint64_t nft_get_silence_ms(int number);

/* Returns the number of the shortest such timeout that lasts `duration_ms`, or else that of the longest. */
int nft_choose_silence(uint64_t duration_ms);

#endif
