#ifndef VIPD_PLACEMENT_SLOTS_H
#define VIPD_PLACEMENT_SLOTS_H

/* This module chooses the backend for a client of a service, by weighted rendezvous hashing.
 *
 * A client hashes to a slot, and each slot is assigned to a backend. Every node computes the same assignment
 * without communication, using only integers. If a backend is removed, only its own clients move. If one is
 * added, only its share of the clients moves.
 *
 * Each backend has a position in its pool (`place`), and each position has a fixed ticket number for each
 * slot. The backend with the highest ticket, adjusted by its weight, gets the slot. The tickets are not
 * random: they are distributed so that the shares are even. */

#include "base/addr.h"
#include "placement/slot_hash.h"

#define SLOTS_BACKENDS_MAX 32

struct slots_backend
{
    struct endpoint at;
    uint16_t weight; /* the backend's relative share of the clients, at least 1 */
    /* The backend's position in the pool is unique, below SLOTS_BACKENDS_MAX, and never changes. */
    uint8_t place;
};

/* Returns the hash slot of a client, which is below SLOTS_N. Pass port 0 for a service that hashes only the
 * address (`sticky: client`). */
unsigned slots_hash_client(const struct addr *client, uint16_t port, uint64_t seed);

/* Assigns every slot to a backend, and stores that backend's index within `backends` in ret[slot].
 *
 * `backends` lists, in any order, the 1 to SLOTS_BACKENDS_MAX backends of one address family that accept new
 * flows. Only one thread at a time may call slots_assign_all() or slots_find_backend(). */
void slots_assign_all(const struct slots_backend *backends, unsigned n, uint8_t ret[SLOTS_N]);

/* Returns the index within `backends` of the backend that slots_assign_all() would assign to one slot. */
unsigned slots_find_backend(const struct slots_backend *backends, unsigned n, unsigned slot);

/* Returns an id for a backend. The id is the same on every node, and for the whole life of the service. */
uint64_t slots_compute_backend_id(const struct endpoint *at, uint64_t seed);

#endif
