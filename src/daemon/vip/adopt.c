/* What an earlier run left in the kernel (N4): taken over where that is safe, removed where not.
 *
 * Happy path: the earlier run died, or was told to make way for this one. Its addresses are still there, behind its fence,
 * which ends its lease whatever happens. They are left alone until this run's table has caught up: then this run's fence
 * takes the earlier one's place, the core learns of them in the very step in which it learns that it has caught up, and
 * with the lease of this run the gate opens: nothing was removed and nobody had to learn anything. Failure modes: no fence in force on one of
 * the host's interfaces, or no data of this cluster: removed before the first word; an interface that appears meanwhile: removed then. Not caught up within the longest
 * lease: removed. An address that the table has no VIP for, or that another node owns: removed, by this file or by the core. */

#include "daemon/vip/kernel.h"
#include "table/timing.h"

/* Versions that write older formats gave addresses another form. Changing it deletes an entry of the address, which programs on
 * the host notice, and a rolling upgrade promises that this does not happen. So it waits for a restart after the upgrade. */
#define GLOBAL_SCOPE_FORMAT 6

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct addr));
}

bool adopt_has(const struct daemon *d, const struct addr *addr)
{
    return d->earlier && bsearch(addr, d->earlier, d->n_earlier, sizeof *addr, compare);
}

void adopt_forget(struct daemon *d)
{
    free(d->earlier);
    d->earlier = NULL;
    d->n_earlier = 0;
}

static void say_removed(void *ud, const struct addr *addr, const char *dev)
{
    log_write(LOG_LEFTOVER, "address=%s dev=%s", ADDR_TEXT(addr), dev);
}

/* After a failure the node ends. */
static int check_removed(struct daemon *d, int rv)
{
    if (log_error(LOG_FATAL, "removing what an earlier run left", rv) < 0) {
        daemon_stop(d, 1);
    }
    return MIN(rv, 0);
}

static int remove_all(struct daemon *d)
{
    adopt_forget(d);
    return check_removed(d, netlink_flush_marked(d->netlink, say_removed, d)); /* N4: the lock proves that the earlier process is gone */
}

/* An interface that appears now has no fence: the earlier run is gone, and this one does not know its VIPs yet. */
void adopt_links_changed(struct daemon *d)
{
    if (d->earlier && !guard_earlier_everywhere()) {
        (void)remove_all(d);
    }
}

static void on_adopt_timer(struct daemon *d)
{
    uint32_t longest_ms = d->table->cluster_id ? timing_in_transit(d->table).promise_ms : 0;

    if (!d->replica.caught_up && longest_ms > d->adopt_ms) {
        timer_start(d, &d->adopt_timer, on_adopt_timer, longest_ms - d->adopt_ms);
        d->adopt_ms = longest_ms;
    } else if (!d->replica.caught_up && d->earlier) {
        (void)remove_all(d);
    }
}

int adopt_open(struct daemon *d)
{
    uint32_t n = 0;

    d->earlier = d->fence && d->founded ? calloc(VIPS_MAX, sizeof *d->earlier) : NULL;
    FOR_ADDRESSES(at, netlink_mirror(d->netlink)) { /* on whatever interface: the host answers for it on all of them */
        if (d->earlier && at->marked && n++ < VIPS_MAX) {
            d->earlier[d->n_earlier++] = addr_with_zone(&at->addr, at->zone);
        }
    }
    if (n == 0 || n > VIPS_MAX || !guard_earlier_everywhere()) {
        return remove_all(d);
    }
    /* This run's fence knows them from the start, VIPs of its table or not: it may take the earlier one's place while the table
     * knows none of them, as that of a node which has only just joined, and they are removed a moment later. */
    memcpy(d->kept, d->earlier, n * sizeof *d->earlier);
    d->n_kept = n;
    guard_write_set(d);
    qsort(d->earlier, n, sizeof *d->earlier, compare);
    log_write(LOG_ADOPT, "addresses=%u", n);
    d->adopt_ms = MAX(d->config->timing.promise_ms, TIMING_RESTART_MS); /* The earlier run may have announced its restart. */
    timer_start(d, &d->adopt_timer, on_adopt_timer, d->adopt_ms);
    return 0;
}

void adopt_take(struct daemon *d, struct event *event)
{
    uint32_t n = 0;
    timer_stop(&d->adopt_timer);
    for (uint32_t i = 0; i < d->n_earlier; i++) {
        struct addr addr = d->earlier[i];
        if (!netlink_has(d->netlink, &addr)) {
            continue;
        }
        int slot = table_vip_by_addr(d->table, &addr);
        if (slot != SLOT_NONE) {
            d->keeps_form[slot] = d->table->format < GLOBAL_SCOPE_FORMAT;
            d->earlier[n++] = addr;
            continue;
        }
        if (check_removed(d, netlink_address_del(d->netlink, &addr))) {
            break;
        }
        say_removed(d, &addr, "");
    }
    event->disk.earlier = d->earlier;
    event->disk.n_earlier = n;
}
