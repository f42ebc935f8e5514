/* Tells the packet fence which VIPs are stateless, and that its daemon runs; see fence_expiry.h. */

#include "daemon/vip/fence_expiry.h"

#include "base/fnv.h"
#include "base/heap.h"
#include "io/fence/fence.h"
#include "table/stateless.h"

#define DAEMON_SILENCE_MS 3000

/* The fence knows a link-local VIP by another address, so such a VIP stays filtered. */
static bool is_listed(const struct table *table, const struct vip *vip)
{
    return stateless_applies_to_vip(table, vip) && addr_zone(&vip->address.addr) == 0;
}

static uint64_t digest_listed_vips(const struct table *table)
{
    uint64_t digest = 0;

    FOR_USED_VIPS(slot, vip, table) {
        if (is_listed(table, vip)) {
            digest += fnv64_update(FNV64_OFFSET_BASIS, &vip->address.addr, sizeof vip->address.addr);
        }
    }
    return digest;
}

static void write_listed_vips(const struct context *context, const struct packet_fence *fence)
{
    AUTO_FREE struct addr *addresses = HEAP_NEW(struct addr, (size_t)context->table->n_vips);
    size_t n_addresses = 0;

    if (addresses == NULL) {
        daemon_exit_without_memory();
    }
    FOR_USED_VIPS(slot, vip, context->table) {
        if (is_listed(context->table, vip)) {
            addresses[n_addresses++] = vip->address.addr;
        }
    }
    if (packet_fence_replace_stateless_vips(fence, addresses, n_addresses) != 0) {
        context_fail(context, fence_error());
    }
}

void fence_expiry_update(struct fence_expiry *expiry, const struct context *context,
                         const struct packet_fence *fence)
{
    struct fence *ebpf = packet_fence_get_ebpf(fence);

    if (!packet_fence_exists(fence) || !context->caught_up || context_is_stopping(context)) {
        return;
    }
    if (ebpf != NULL) { /* The nftables fence restarts its timer by itself. */
        fence_set_daemon_deadline(ebpf, daemon_now() + DAEMON_SILENCE_MS * MS);
    }
    if (expiry->table_changed == context->table->changed) {
        return;
    }
    expiry->table_changed = context->table->changed;

    uint64_t digest = digest_listed_vips(context->table);
    if (digest != expiry->digest) {
        expiry->digest = digest;
        write_listed_vips(context, fence);
    }
}
