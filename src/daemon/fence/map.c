/* The kernel fence's part of the node: which addresses it knows. (On which interfaces it is: attachment.c.)
 *
 * Happy path: guard_open() takes an earlier run's fence over as it is; once the table is known, its VIPs become the set.
 * Failure modes: an address that is no VIP any more but still in the kernel stays in the set; a set that cannot be written
 * ends the daemon. */

#include "daemon/vip/kernel.h"

#define CHECK_MS 1000
#define KNOWN_MS 100 /* after VIPs came: thousands of them have taken enough of the loop's time by then */
#define GONE_MS 20 /* later when a filter was removed: who works on many interfaces, or is to put his own there, gets that far first */

/* ---------------------------------------------------------------- the interfaces */

static int lacks_earlier(const char *dev, unsigned ifindex, void *ud)
{
    int rv = fence_check_any(dev);
    return rv != 0 && rv != -ENODEV && rv != -EOPNOTSUPP; /* gone, or of a kind on which no fence can stand */
}

bool guard_earlier_everywhere(void)
{
    return fence_each_link(lacks_earlier, NULL) == 0;
}

/* ---------------------------------------------------------------- the set of VIPs that it knows */

static void check(struct daemon *d, int result)
{
    if (result) {
        daemon_fatal(d, fence_error());
    }
}

/* For each slot with a link-local VIP, the interface on which the fence knows that VIP. */
static int fenced_ifindex[VIPS_MAX];

/* A link-local VIP whose interface does not exist gets a zone that matches no packet. */
static uint32_t fence_zone(int ifindex)
{
    return ifindex != 0 ? (uint32_t)ifindex : UINT32_MAX;
}

/* Returns the address of a slot as the fence knows it: the zone of a link-local VIP is the index of its interface there. */
static struct addr fence_address(const struct daemon *d, int slot)
{
    return addr_with_zone(&d->fenced[slot], fence_zone(fenced_ifindex[slot]));
}

static int ifindex_of_zone(const struct daemon *d, const struct addr *addr)
{
    return addr_zone(addr) == 0 ? 0 : netlink_zone_ifindex(d->netlink, addr);
}

/* An address that is no VIP any more stays fenced while the kernel may still have it: its removal was refused, or has yet
 * to be done. Should it become a VIP again, somebody else may hold it. Returns how many of `kept` remain. */
static uint32_t keep_strays(struct daemon *d, uint32_t room)
{
    uint32_t n = 0;
    FOR_FIRST(addr, d->kept, d->n_kept) {
        if (n < room && table_vip_by_addr(d->table, addr) == SLOT_NONE && netlink_has(d->netlink, addr)) {
            d->kept[n++] = *addr;
        }
    }
    FOR_FIRST(addr, d->fenced, d->fenced_end) {
        if (n < room && addr->family && table_vip_by_addr(d->table, addr) == SLOT_NONE && netlink_has(d->netlink, addr)) {
            d->kept[n++] = *addr;
        }
    }
    return n;
}

/* Under its lease the host speaks as those VIPs that the table gives to this node, and as what it has yet to let go of; not as others,
 * whoever may have put their addresses there. Nor as those whose interface is down: Linux would answer for them by another one. */
static enum fence_here may_speak(const struct daemon *d, int self, int slot, bool any_down)
{
    const struct vip *vip = &d->table->vips[slot];
    const struct link *link = any_down ? links_find(d->report.links, d->report.n_links, vip) : NULL;
    bool own = vip->used && self != SLOT_NONE && vip->owner == self;
    bool may = (!link || link->up) && (own || (d->here[slot] > 0 && netlink_has(d->netlink, &d->fenced[slot])));
    return !may ? FENCE_HERE_NOT : vip->settings.vmac ? FENCE_HERE_VMAC : FENCE_HERE;
}

void guard_update_here(struct daemon *d)
{
    int self = own_slot(d);
    bool any_down = false;

    FOR_FIRST(link, d->report.links, d->report.n_links) {
        any_down |= !link->up;
    }
    for (int here = FENCE_HERE_NOT; here <= FENCE_HERE_VMAC; here++) {
        size_t n = 0;
        FOR_USED_VIPS(slot, vip, d->table) {
            if (d->here[slot] != here && (int)may_speak(d, self, slot, any_down) == here) {
                d->told[n++] = fence_address(d, slot);
                d->here[slot] = (int8_t)here;
            }
        }
        check(d, n && d->fence ? fence_vips_here(d->fence, d->told, n, (enum fence_here)here) : 0);
    }
}

static enum fence_kernel kernel_has(const struct daemon *d, const struct addr *addr)
{
    return !netlink_has(d->netlink, addr) ? FENCE_KERNEL_HAS_NOT : netlink_expires(d->netlink, addr) ? FENCE_KERNEL_EXPIRES : FENCE_KERNEL_HAS;
}

static void tell_kernel_has(struct daemon *d, int slot, enum fence_kernel state)
{
    if (d->fence && d->kernel_has[slot] != (int8_t)state && addr_equal(&d->fenced[slot], vip_addr(d, slot))) {
        d->kernel_has[slot] = (int8_t)state;
        const struct addr addr = fence_address(d, slot);
        check(d, fence_vips_kernel(d->fence, &addr, 1, state));
    }
}

void guard_address_comes(struct daemon *d, int slot)
{
    if (ifindex_of_zone(d, &d->fenced[slot]) != fenced_ifindex[slot]) {
        guard_follow_interfaces(d);
    }
    if (d->kernel_has[slot] != FENCE_KERNEL_HAS) {
        tell_kernel_has(d, slot, FENCE_KERNEL_EXPIRES);
    }
}

void guard_address_changed(struct daemon *d, const struct addr *addr)
{
    int slot = table_vip_by_addr(d->table, addr);
    if (slot != SLOT_NONE) {
        tell_kernel_has(d, slot, kernel_has(d, addr));
    }
}

/* Of VIPs that are new: as many at a time as there are. Until then they count as addresses that the kernel has. */
static void look_at_kernel(struct daemon *d)
{
    for (int state = FENCE_KERNEL_HAS; state <= FENCE_KERNEL_EXPIRES && d->fence; state++) {
        size_t n = 0;
        FOR_USED_VIPS(slot, vip, d->table) {
            if (d->kernel_has[slot] == -1 && (int)kernel_has(d, &d->fenced[slot]) == state) {
                d->told[n++] = fence_address(d, slot);
                d->kernel_has[slot] = (int8_t)state;
            }
        }
        check(d, n ? fence_vips_kernel(d->fence, d->told, n, (enum fence_kernel)state) : 0);
    }
}

void guard_address_gone(struct daemon *d, const struct addr *addr)
{
    int slot = table_vip_by_addr(d->table, addr);

    if (slot != SLOT_NONE && d->here[slot] > 0 && !is_own_vip(d, &d->table->vips[slot])) {
        d->here[slot] = 0;
        const struct addr in_fence = fence_address(d, slot);
        check(d, d->fence ? fence_vips_here(d->fence, &in_fence, 1, FENCE_HERE_NOT) : 0);
    }
}

void guard_write_set(struct daemon *d)
{
    size_t n = 0;
    bool adds = d->n_kept == 0; /* what comes was not in the set: the fence has it as an address that is not here */
    for (int i = 0; i < d->fenced_end; i++) {
        adds = adds && (!d->fenced[i].family || (d->table->vips[i].used && addr_equal(&d->fenced[i], vip_addr(d, i))));
    }
    d->n_kept = keep_strays(d, (uint32_t)(VIPS_MAX - d->table->n_vips));
    d->n_vips6 = 0;
    for (int i = 0; i < d->table->vips_end || i < d->fenced_end; i++) { /* not all: what nobody touched takes no memory */
        const struct vip *vip = &d->table->vips[i];
        struct addr none = {0};
        const struct addr *now = vip->used ? &vip->address.addr : &none;
        if (!addr_equal(&d->fenced[i], now)) {
            d->here[i] = adds ? FENCE_HERE_NOT : -1; /* it may have been here as another VIP */
            d->kernel_has[i] = -1;
            d->fenced[i] = *now;
            fenced_ifindex[i] = ifindex_of_zone(d, now);
        }
        if (vip->used) {
            d->n_vips6 += now->family == 6;
            d->told[n++] = fence_address(d, i);
        }
    }
    d->fenced_end = d->table->vips_end;
    FOR_FIRST(stray, d->kept, d->n_kept) {
        d->told[n++] = addr_with_zone(stray, fence_zone(ifindex_of_zone(d, stray)));
    }
    check(d, d->fence ? fence_vips_replace(d->fence, d->told, n) : 0);
}

void guard_follow_interfaces(struct daemon *d)
{
    bool changed = false;

    for (int slot = 0; slot < d->fenced_end; slot++) {
        int ifindex = ifindex_of_zone(d, &d->fenced[slot]);
        if (ifindex != fenced_ifindex[slot]) {
            fenced_ifindex[slot] = ifindex;
            d->here[slot] = -1;
            d->kernel_has[slot] = -1;
            changed = true;
        }
    }
    if (changed) {
        guard_write_set(d);
        guard_update_here(d);
        look_at_kernel(d);
    }
}

bool guard_table_changed(struct daemon *d)
{
    bool gone = false;
    bool added = false;
    for (int i = 0; i < d->table->vips_end || i < d->fenced_end; i++) {
        const struct vip *vip = &d->table->vips[i];
        gone = gone || (!vip->used && d->fenced[i].family);
        added = added || (vip->used && !addr_equal(&d->fenced[i], &vip->address.addr));
    }
    if (gone || added) {
        guard_write_set(d);
    }
    guard_update_here(d);
    if (!d->replica.caught_up) { /* without a lease yet, the host may pass on what is for others */
        look_at_kernel(d);
    } else if (added) {
        timer_start(d, &d->known_timer, look_at_kernel, KNOWN_MS);
    }
    return added;
}

/* ---------------------------------------------------------------- begin and end */

static void on_check(struct daemon *d)
{
    if (d->n_kept) {
        guard_write_set(d); /* the strays may be gone by now */
    }
    attachment_round(d, true);
    host_look(d);
}

void guard_filter_gone(void *d)
{
    timer_within(d, &((struct daemon *)d)->fence_timer, on_check, GONE_MS);
}

/* Takes the lock that keeps a second daemon out of the network namespace. Otherwise the fence has it. */
static int lock_without_fence(struct daemon *d)
{
    int err = fence_lock(&d->fence_lock);

    if (err < 0) {
        log_write(LOG_FATAL, "what=\"%s\"", fence_error());
        return err;
    }
    d->fence_locked = true;
    return 0;
}

/* A member stays, because the others may need its vote: an update of the kernel can reach most nodes in one night. A host
 * that is about to become a member ends, so that the person who sets it up learns of the fault at once. */
static bool stays_without_fence(const struct daemon *d, int err)
{
    return d->founded && (err == -EOPNOTSUPP || err == -EPERM);
}

int guard_open(struct daemon *d)
{
    timer_repeat(d, &d->fence_timer, on_check, CHECK_MS, CHECK_MS);
    if (d->config->fence == CONFIG_FENCE_ADDRESSES) {
        int err = lock_without_fence(d);
        if (err == 0) {
            log_write(LOG_FENCE_WEAK, "node=%s", d->name);
        }
        return err;
    }
    int rv = fence_open(&d->fence);
    if (stays_without_fence(d, rv)) {
        log_write(LOG_FENCE_REFUSED, "why=\"%s\"", fence_error());
        (void)node_fault_set(d->faults.fence, fence_error()); /* The first report has it. */
        return lock_without_fence(d);
    }
    rv = rv ? rv : fence_vips_replace(d->fence, NULL, 0);
    if (rv) {
        log_write(LOG_FATAL, "what=\"the kernel fence: %s\" advice=\"%s\"", fence_error(),
                  rv == -EADDRINUSE ? "stop it first: a host is one node of one cluster"
                                    : "'fence: addresses' in the configuration does without it, and then a stopped daemon can "
                                      "hold a VIP for seconds");
    }
    return rv;
}

void guard_earlier_gone(struct daemon *d)
{
    if (d->fence_locked && fence_remove_left() < 0) { /* such a kernel may have no such hooks: then nothing was left */
        log_write(LOG_NETLINK, "what=\"an earlier run's fence\" error=\"%s\"", fence_error());
    }
}

void guard_close(struct daemon *d)
{
    if (d->fence_locked) {
        (void)close(d->fence_lock);
        d->fence_locked = false;
    }
    if (d->fence && fence_close(d->fence, !d->left_behind)) { /* what could not be removed stays behind the fence */
        log_write(LOG_NETLINK, "what=fence error=\"%s\"", fence_error());
    }
    d->fence = NULL;
}
