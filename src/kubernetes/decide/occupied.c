/* Remembers the addresses of other hosts. See occupied.h. */

#include "kubernetes/decide/occupied.h"

#include "kubernetes/support/memory.h"

static void forget_old_addresses(struct occupied *occupied, uint64_t now_ms)
{
    AUTO_FREE struct occupied_address **entries = map_list_values(&occupied->by_address);
    size_t n_entries = occupied->by_address.n_entries;

    for (size_t i = 0; i < n_entries; i++) {
        if (now_ms >= entries[i]->seen_ms + OCCUPIED_MEMORY_MS) {
            free(map_remove(&occupied->by_address, ADDR_TEXT(&entries[i]->addr)));
        }
    }
}

void occupied_update(struct occupied *occupied, const struct cluster *cluster, uint64_t now_ms)
{
    forget_old_addresses(occupied, now_ms);
    FOR_FIRST(vip, cluster->vips, cluster->n_vips) {
        if (vip->probe == VIP_PROBE_MET_HOST) {
            struct occupied_address *entry = MUST_NEW(struct occupied_address, 1);

            *entry = (struct occupied_address){.addr = vip->addr, .seen_ms = now_ms};
            free(map_put(&occupied->by_address, ADDR_TEXT(&vip->addr), entry));
        } else if (vip->owner != 0) {
            free(map_remove(&occupied->by_address, ADDR_TEXT(&vip->addr)));
        }
    }
}

bool occupied_has_address(const struct occupied *occupied, const struct addr *addr)
{
    return map_get(&occupied->by_address, ADDR_TEXT(addr)) != NULL;
}

void occupied_clear(struct occupied *occupied)
{
    map_clear(&occupied->by_address, free);
}
