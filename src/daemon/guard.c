/* The kernel fence's part of the node: which addresses it knows. (On which interfaces it is: attachment.c.)
 *
 * Happy path: guard_open() takes an earlier run's fence over as it is; once the table is known, its VIPs become the set.
 * Failure modes: an address that is no VIP any more but still in the kernel stays in the set; a set that cannot be written
 * ends the daemon. */

#include "daemon/guard.h"

#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "daemon/attachment.h"
#include "daemon/routes.h"

#define CHECK_MS 1000
#define KNOWN_MS 100 /* after VIPs came: thousands of them have taken enough of the loop's time by then */
#define GONE_MS 20 /* later when a filter was removed: who works on many interfaces, or is to put his own there, gets that far first */

/* ---------------------------------------------------------------- the interfaces */

bool guard_earlier_everywhere(void)
{
    struct if_nameindex *all = if_nameindex();
    bool everywhere = all != NULL;
    for (struct if_nameindex *i = all; everywhere && i->if_name; i++) {
        int rv = strcmp(i->if_name, "lo") != 0 ? fence_check_any(i->if_name) : 0;
        everywhere = rv == 0 || rv == -ENODEV || rv == -EOPNOTSUPP; /* gone, or of a kind on which no fence can stand */
    }
    if (all) {
        if_freenameindex(all);
    }
    return everywhere;
}

/* ---------------------------------------------------------------- the set of VIPs that it knows */

/* An address that is no VIP any more stays fenced while the kernel may still have it: its removal was refused, or has yet
 * to be done. Should it become a VIP again, somebody else may hold it. Returns how many of `kept` remain. */
static uint32_t keep_strays(struct daemon *d, uint32_t room)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < d->n_kept; i++) {
        if (n < room && table_vip_by_addr(d->table, &d->kept[i]) == SLOT_NONE && netlink_has(d->netlink, &d->kept[i])) {
            d->kept[n++] = d->kept[i];
        }
    }
    for (int i = 0; i < d->fenced_end && n < room; i++) {
        const struct addr *addr = &d->fenced[i];
        if (addr->family && table_vip_by_addr(d->table, addr) == SLOT_NONE && netlink_has(d->netlink, addr)) {
            d->kept[n++] = *addr;
        }
    }
    return n;
}

static bool any_link_is_down(const struct report *report)
{
    bool down = false;
    for (unsigned i = 0; i < report->n_links; i++) {
        down = down || !report->links[i].up;
    }
    return down;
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
    bool any_down = any_link_is_down(&d->report);
    struct addr *changed = NULL;
    int rv = 0;
    for (int here = FENCE_HERE_NOT; here <= FENCE_HERE_VMAC; here++) {
        size_t n = 0;
        for (int i = 0; i < d->table->vips_end; i++) {
            if (!d->table->vips[i].used || d->here[i] == here || (int)may_speak(d, self, i, any_down) != here) {
                continue;
            }
            changed = changed ? changed : calloc(VIPS_MAX, sizeof *changed);
            if (!changed) {
                daemon_fatal(d, "no memory");
                return;
            }
            changed[n++] = d->fenced[i];
            d->here[i] = (int8_t)here;
        }
        rv = rv || !n || !d->fence ? rv : fence_vips_here(d->fence, changed, n, (enum fence_here)here);
    }
    free(changed);
    if (rv) {
        daemon_fatal(d, fence_error());
    }
}

static enum fence_kernel kernel_has(const struct daemon *d, const struct addr *addr)
{
    return !netlink_has(d->netlink, addr) ? FENCE_KERNEL_HAS_NOT : netlink_expires(d->netlink, addr) ? FENCE_KERNEL_EXPIRES : FENCE_KERNEL_HAS;
}

static void tell_kernel_has(struct daemon *d, int slot, enum fence_kernel state)
{
    if (d->fence && d->kernel_has[slot] != (int8_t)state && addr_equal(&d->fenced[slot], &d->table->vips[slot].address.addr)) {
        d->kernel_has[slot] = (int8_t)state;
        if (fence_vips_kernel(d->fence, &d->fenced[slot], 1, state)) {
            daemon_fatal(d, fence_error());
        }
    }
}

void guard_address_comes(struct daemon *d, int slot)
{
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
    struct addr *changed = NULL;
    int rv = 0;
    for (int state = FENCE_KERNEL_HAS; state <= FENCE_KERNEL_EXPIRES && d->fence; state++) {
        size_t n = 0;
        for (int i = 0; i < d->table->vips_end; i++) {
            if (d->table->vips[i].used && d->kernel_has[i] == -1 && (int)kernel_has(d, &d->fenced[i]) == state) {
                changed = changed ? changed : calloc(VIPS_MAX, sizeof *changed);
                if (!changed) {
                    daemon_fatal(d, "no memory");
                    return;
                }
                changed[n++] = d->fenced[i];
                d->kernel_has[i] = (int8_t)state;
            }
        }
        rv = rv || !n ? rv : fence_vips_kernel(d->fence, changed, n, (enum fence_kernel)state);
    }
    free(changed);
    if (rv) {
        daemon_fatal(d, fence_error());
    }
}

static void on_known(uv_timer_t *timer)
{
    look_at_kernel(timer->data);
}

void guard_address_gone(struct daemon *d, const struct addr *addr)
{
    int slot = table_vip_by_addr(d->table, addr);
    int owner = slot == SLOT_NONE ? SLOT_NONE : d->table->vips[slot].owner;
    if (slot != SLOT_NONE && d->here[slot] > 0 && (owner == SLOT_NONE || d->table->nodes[owner].id != d->self)) {
        d->here[slot] = 0;
        if (d->fence && fence_vips_here(d->fence, addr, 1, FENCE_HERE_NOT)) {
            daemon_fatal(d, fence_error());
        }
    }
}

void guard_write_set(struct daemon *d)
{
    size_t n = 0;
    struct addr *all = calloc(VIPS_MAX, sizeof *all);
    if (!all) {
        daemon_fatal(d, "no memory");
        return;
    }
    bool adds = d->n_kept == 0; /* what comes was not in the set: the fence has it as an address that is not here */
    for (int i = 0; i < d->fenced_end; i++) {
        adds = adds && (!d->fenced[i].family || (d->table->vips[i].used && addr_equal(&d->fenced[i], &d->table->vips[i].address.addr)));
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
        }
        if (vip->used) {
            d->n_vips6 += now->family == 6;
            all[n++] = *now;
        }
    }
    d->fenced_end = d->table->vips_end;
    memcpy(&all[n], d->kept, d->n_kept * sizeof *all);
    int rv = d->fence ? fence_vips_replace(d->fence, all, n + d->n_kept) : 0;
    free(all);
    if (rv) {
        daemon_fatal(d, fence_error());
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
        uv_timer_start(&d->known_timer, on_known, KNOWN_MS, 0);
    }
    return added;
}

/* ---------------------------------------------------------------- begin and end */

static void on_check(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    if (d->n_kept) {
        guard_write_set(d); /* the strays may be gone by now */
    }
    attachment_round(d, true);
    routes_look(d);
}

void guard_filter_gone(struct daemon *d)
{
    if (uv_timer_get_due_in(&d->fence_timer) > GONE_MS) {
        uv_timer_start(&d->fence_timer, on_check, GONE_MS, CHECK_MS);
    }
}

int guard_open(struct daemon *d)
{
    timer_open(d, &d->fence_timer, d);
    timer_open(d, &d->known_timer, d);
    uv_timer_start(&d->fence_timer, on_check, CHECK_MS, CHECK_MS);
    if (d->config->fence == CONFIG_FENCE_ADDRESSES) {
        int locked = fence_lock(&d->fence_lock);
        if (locked) {
            log_write(LOG_FATAL, "what=\"%s\"", fence_error());
            return locked;
        }
        d->fence_locked = true;
        log_write(LOG_FENCE_WEAK, "node=%s", d->config->node);
        return 0;
    }
    int rv = fence_open(&d->fence);
    if (!rv) {
        rv = fence_vips_replace(d->fence, NULL, 0);
    }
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
