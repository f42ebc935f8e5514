#ifndef VIPD_KUBERNETES_DECIDE_OCCUPIED_H
#define VIPD_KUBERNETES_DECIDE_OCCUPIED_H

/* Remembers the addresses for which other hosts have answered, because their VIPs are deleted. */

#include "kubernetes/decide/cluster.h"
#include "kubernetes/support/map.h"

/* After this time, an address is tried again. */
#define OCCUPIED_MEMORY_MS 600000

struct occupied_address
{
    struct addr addr;
    uint64_t seen_ms;
};

/* A zeroed one is empty. */
struct occupied
{
    struct map by_address; /* Its values are struct occupied_address. */
};

/* Records the conflicts of the cluster's VIPs, and forgets those that are old or have ended. */
void occupied_update(struct occupied *occupied, const struct cluster *cluster, uint64_t now_ms);

bool occupied_has_address(const struct occupied *occupied, const struct addr *addr);

void occupied_clear(struct occupied *occupied);

#endif
