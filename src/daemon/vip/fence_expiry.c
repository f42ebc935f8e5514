/* Tells the packet fence which VIPs it may give up, and that its daemon runs; see fence_expiry.h. */

#include "daemon/vip/fence_expiry.h"

#include "base/fnv.h"
#include "base/heap.h"
#include "io/fence/ebpf/fence.h"
#include "table/object.h"
#include "table/vip/stateless.h"

#define DAEMON_SILENCE_MS 3000

enum expiry_rule
{
    EXPIRES_NEVER,
    EXPIRES_WITH_ADDRESS,
    EXPIRES_WHEN_ANNOUNCED, /* Its manager may give the address to another program. */
};

static enum expiry_rule get_rule(const struct table *table, int slot)
{
    const struct vip *vip = &table->vips[slot];

    /* The fence knows a link-local VIP by another address. */
    if (addr_zone(&vip->address.addr) != 0) {
        return EXPIRES_NEVER;
    }
    if (stateless_applies_to_vip(table, vip)) {
        return EXPIRES_WITH_ADDRESS;
    }
    return object_is_managed(table, OBJECT_VIP, slot) ? EXPIRES_WHEN_ANNOUNCED : EXPIRES_NEVER;
}

static uint64_t digest_expiring_vips(const struct table *table)
{
    uint64_t digest = 0;

    FOR_USED_VIPS(slot, vip, table) {
        enum expiry_rule rule = get_rule(table, slot);

        if (rule != EXPIRES_NEVER) {
            uint64_t start = fnv64_update(FNV64_OFFSET_BASIS, &rule, sizeof rule);
            digest += fnv64_update(start, &vip->address.addr, sizeof vip->address.addr);
        }
    }
    return digest;
}

/* Returns the number of addresses. */
static size_t list_vips_with_rule(const struct table *table, enum expiry_rule rule, struct addr *ret)
{
    size_t n_addresses = 0;

    FOR_USED_VIPS(slot, vip, table) {
        if (get_rule(table, slot) == rule) {
            ret[n_addresses++] = vip->address.addr;
        }
    }
    return n_addresses;
}

static void write_expiring_vips(const struct context *context, const struct table *table,
                                const struct packet_fence *fence)
{
    AUTO_FREE struct addr *addresses = HEAP_NEW(struct addr, (size_t)table->n_vips);

    if (addresses == NULL) {
        daemon_exit_without_memory();
    }
    size_t n_stateless = list_vips_with_rule(table, EXPIRES_WITH_ADDRESS, addresses);
    size_t n_exclusive = list_vips_with_rule(table, EXPIRES_WHEN_ANNOUNCED, addresses + n_stateless);
    const struct fence_expiring_vips vips = {
        .items = addresses, .n = n_stateless + n_exclusive, .n_stateless = n_stateless};

    if (packet_fence_replace_expiring_vips(fence, &vips) != 0) {
        context_fail(context, fence_error());
    }
}

void fence_expiry_update(struct fence_expiry *expiry, const struct context *context,
                         const struct packet_fence *fence, const struct fence_map *map)
{
    struct fence *ebpf = packet_fence_get_ebpf(fence);
    const struct table *table = context->caught_up ? context->table : fence_map_get_stored_table(map);

    if (!packet_fence_exists(fence) || table == NULL || context_is_stopping(context)) {
        return;
    }
    if (ebpf != NULL) { /* The nftables fence restarts its timer by itself. */
        fence_set_daemon_deadline(ebpf, daemon_now() + DAEMON_SILENCE_MS * MS);
    }
    if (expiry->table == table && expiry->table_changed == table->changed) {
        return;
    }
    expiry->table = table;
    expiry->table_changed = table->changed;

    uint64_t digest = digest_expiring_vips(table);
    if (digest != expiry->digest) {
        expiry->digest = digest;
        write_expiring_vips(context, table, fence);
    }
}
