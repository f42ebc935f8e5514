/* Decides whether the packet fence keeps dropping misdirected packets. See drop_watch.h. */

#include "daemon/fence/drop_watch.h"

#include "io/fence/ebpf/fence.h"

/* Packets for a VIP that is disabled, or has no owner, would be lost at any node. */
static const struct vip *find_vip_of_other_node(const struct table *table, int self, uint64_t digest)
{
    FOR_VIPS(slot, vip, table) {
        bool is_elsewhere = vip->settings.enabled && vip->owner != SLOT_NONE && vip->owner != self;

        if (is_elsewhere && fence_digest_address(&vip->address.addr) == digest) {
            return vip;
        }
    }
    return NULL;
}

static bool is_series_over(const struct drop_watch *watch, uint64_t now_ms)
{
    return watch->last_ms == 0 || now_ms - watch->last_ms >= DROP_WATCH_GAP_MS;
}

void drop_watch_record(struct drop_watch *watch, const struct table *table, int self, uint64_t digest,
                       uint64_t now_ms)
{
    struct addr address = {0};

    if (digest != 0) {
        const struct vip *vip = find_vip_of_other_node(table, self, digest);
        if (vip == NULL) {
            return;
        }
        address = vip->address.addr;
    }
    /* Every move misdirects a few packets, so a series of moves must not look like a lasting fault. */
    bool may_follow_move = !watch->is_lasting && table->changed != watch->table_changed;
    if (is_series_over(watch, now_ms) || may_follow_move) {
        *watch = (struct drop_watch){.first_ms = now_ms, .table_changed = table->changed};
    }
    watch->last_ms = now_ms;
    watch->vip = address;
    watch->is_lasting = now_ms - watch->first_ms >= DROP_WATCH_LASTING_MS;
}

bool drop_watch_is_lasting(const struct drop_watch *watch, uint64_t now_ms)
{
    return watch->is_lasting && !is_series_over(watch, now_ms);
}
