#ifndef VIPD_PLACEMENT_SLOTS_H
#define VIPD_PLACEMENT_SLOTS_H

/* Which backend a client of a service is sent to. A client belongs to a slot, and each slot to a backend: every node finds the same without
 * communication. If a backend is removed, only its own clients move; if one is added, only as many clients as are its share. Integers only.
 *
 * Each place in a pool has a fixed number for each slot, and of the present backends, the one with the highest number has the slot. The numbers are
 * not random, but distributed so that the shares are even. */

#include "base/addr.h"
#include "placement/slot_hash.h" /* SLOTS_N */

#define SLOTS_BACKENDS_MAX 32

struct slots_backend
{
    struct endpoint at;
    uint16_t weight; /* its share beside others', 1.. */
    uint8_t place;   /* below SLOTS_BACKENDS_MAX, its own as long as it is in the pool */
};

/* The client's slot, below SLOTS_N; port 0 where the service looks at the address alone (`sticky: client`). */
unsigned slot_of(const struct addr *client, uint16_t port, uint64_t seed);

/* The backend of each slot, as its index in `backends`: those that take new flows, of one address family, 1..SLOTS_BACKENDS_MAX. Their order
 * does not matter. Not for two threads at a time, like slots_find(). */
void slots_fill(const struct slots_backend *backends, unsigned n, uint8_t ret[SLOTS_N]);

/* Of one slot. */
unsigned slots_find(const struct slots_backend *backends, unsigned n, unsigned slot);

/* A backend's number, the same on every node and as long as the service lives. */
uint64_t slots_backend_id(const struct endpoint *at, uint64_t seed);

#endif
