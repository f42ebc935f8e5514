#ifndef VIPD_PLACEMENT_SLOT_HASH_H
#define VIPD_PLACEMENT_SLOT_HASH_H

/* This header maps a client of a service to a hash slot. The eBPF program (io/balance/balance.bpf.c) and
 * the daemon share it. It uses only basic types, because the eBPF program is built without libc. */

#define SLOTS_N 16381

/* Returns a hash of x, using the finaliser of SplitMix64: each input bit changes half of the output bits. */
static inline __attribute__((always_inline)) unsigned long long slot_mix_bits(unsigned long long x)
{
    x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9ull;
    x = (x ^ (x >> 27)) * 0x94d049bb133111ebull;
    return x ^ (x >> 31);
}

/* Returns the hash slot of a client, which is below SLOTS_N. `first` and `second` hold the client's
 * address as two little-endian words; an IPv4 address is in the first four bytes. `port` is 0 for services
 * that hash only the address. */
static inline __attribute__((always_inline)) unsigned
slot_hash(unsigned long long first, unsigned long long second, unsigned port, unsigned long long seed)
{
    unsigned long long hash = slot_mix_bits(seed + first);
    hash = slot_mix_bits(hash + second);
    hash = slot_mix_bits(hash + port);
    return (unsigned)((hash >> 32) * SLOTS_N >> 32);
}

#endif
