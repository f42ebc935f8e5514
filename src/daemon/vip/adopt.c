/* What an earlier run left in the kernel (N4): taken over where that is safe, removed where not.
 *
 * Happy path: the earlier run died, or was told to make way for this one. Its addresses are still there, behind its fence,
 * which ends its lease whatever happens. They are left alone until this run's table has caught up. The core
 * learns of them in the very step in which it learns that it has caught up, and with this run's first lease its fence
 * takes the earlier one's place: nothing was removed and nobody had to learn anything. Failure modes: no fence in force on one of
 * the host's interfaces, or no data of this cluster: removed before the first word; an interface that appears meanwhile: removed then. Not caught up within the longest
 * lease: removed. An address that the table has no VIP for, or that another node owns: removed, by this file or by the core. */

#include "daemon/vip/adopt.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/timer.h"
#include "table/timing.h"

struct adopt
{
    const struct context *context;
    const struct packet_fence *fence;
    struct fence_map *map;
    struct addr *earlier; /* addresses that the run before this one left, sorted; NULL = none (any more) */
    uint32_t n_earlier;
    uint32_t adopt_ms; /* waited for the table: the longest lease that this node's file knows of, and then the table */
    struct timer adopt_timer;
};

struct adopt *adopt_new(const struct context *context, const struct packet_fence *fence, struct fence_map *map)
{
    struct adopt *adopt = daemon_alloc(sizeof *adopt);

    adopt->context = context;
    adopt->fence = fence;
    adopt->map = map;
    timer_init(&adopt->adopt_timer, context, adopt);
    return adopt;
}

void adopt_free(struct adopt *adopt)
{
    free(adopt->earlier);
    free(adopt);
}

uint32_t adopt_count_earlier_addresses(const struct adopt *adopt)
{
    return adopt->n_earlier;
}

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct addr));
}

bool adopt_has_earlier_address(const struct adopt *adopt, const struct addr *addr)
{
    return adopt->earlier && bsearch(addr, adopt->earlier, adopt->n_earlier, sizeof *addr, compare);
}

void adopt_forget(struct adopt *adopt)
{
    free(adopt->earlier);
    adopt->earlier = NULL;
    adopt->n_earlier = 0;
}

static void say_removed(void *ud, const struct addr *addr, const char *dev)
{
    log_write(LOG_LEFTOVER, "address=%s dev=%s", ADDR_TEXT(addr), dev);
}

/* After a failure the node ends. */
static int check_removed(struct adopt *adopt, int rv)
{
    if (log_error(LOG_FATAL, "removing the VIPs of the previous vipd process", rv) < 0) {
        context_stop(adopt->context, 1);
    }
    return MIN(rv, 0);
}

static int remove_all(struct adopt *adopt)
{
    struct requester *requester = adopt->context->requester;
    int timeout_ms = requester_suspend_timeout(requester); /* N4: the node must not continue while the addresses exist. */

    adopt_forget(adopt);
    int err = netlink_flush_marked(adopt->context->netlink, say_removed, adopt); /* N4: the lock proves that the earlier process is gone */
    requester_set_timeout(requester, timeout_ms);
    return check_removed(adopt, err);
}

static int remove_address(struct adopt *adopt, const struct addr *addr)
{
    struct requester *requester = adopt->context->requester;
    int timeout_ms = requester_suspend_timeout(requester); /* N4: the node must not continue while the address exists. */

    int err = netlink_address_del(adopt->context->netlink, addr);
    requester_set_timeout(requester, timeout_ms);
    return check_removed(adopt, err);
}

void adopt_remove_earlier_addresses(struct adopt *adopt)
{
    if (adopt->earlier) {
        (void)remove_all(adopt);
    }
}

static void on_adopt_timer(void *ud)
{
    struct adopt *adopt = ud;
    uint32_t longest_ms = adopt->context->table->cluster_id ? timing_get_longest_promise_ms(adopt->context->table) : 0;

    if (!adopt->context->caught_up && longest_ms > adopt->adopt_ms) {
        timer_start(&adopt->adopt_timer, on_adopt_timer, longest_ms - adopt->adopt_ms);
        adopt->adopt_ms = longest_ms;
    } else if (!adopt->context->caught_up) {
        adopt_remove_earlier_addresses(adopt);
    }
}

int adopt_open(struct adopt *adopt, bool is_member)
{
    uint32_t n = 0;

    if (packet_fence_exists(adopt->fence) && is_member) {
        adopt->earlier = calloc(VIPS_MAX, sizeof *adopt->earlier);
    }
    FOR_ADDRESSES(at, netlink_mirror(adopt->context->netlink)) { /* on whatever interface: the host answers for it on all of them */
        if (!adopt->earlier || !at->marked) {
            continue;
        }
        if (n < VIPS_MAX) {
            adopt->earlier[adopt->n_earlier++] = addr_with_zone(&at->addr, at->zone);
        }
        n++;
    }
    if (n == 0 || n > VIPS_MAX || !packet_fence_has_earlier(adopt->fence)) {
        return remove_all(adopt);
    }
    int err = check_removed(adopt, netlink_flush_interim_routes(adopt->context->netlink)); /* Only addresses are adopted. */
    if (err < 0) {
        return err;
    }
    /* This run's fence knows them from the start, VIPs of its table or not: it may take the earlier one's place while the table
     * knows none of them, as that of a node which has only just joined, and they are removed a moment later. */
    fence_map_add_adopted(adopt->map, adopt->earlier, n);
    qsort(adopt->earlier, n, sizeof *adopt->earlier, compare);
    log_write(LOG_ADOPT, "addresses=%u", n);
    adopt->adopt_ms = MAX(adopt->context->config->timing.promise_ms, TIMING_RESTART_MS); /* The earlier run may have announced its restart. */
    timer_start(&adopt->adopt_timer, on_adopt_timer, adopt->adopt_ms);
    return 0;
}

bool adopt_table_agrees_with_kernel(const struct adopt *adopt)
{
    const struct context *context = adopt->context;
    const struct table *table = context->table;
    int self = context_own_slot(context);

    if (self == SLOT_NONE || table->nodes[self].status != NODE_ADMITTED) {
        return false;
    }
    FOR_ADDRESSES(at, netlink_mirror(context->netlink)) {
        if (!at->marked) {
            continue;
        }
        const struct addr addr = addr_with_zone(&at->addr, at->zone);
        int slot = table_vip_by_addr(table, &addr);
        if (slot == SLOT_NONE || table->vips[slot].owner != self) {
            return false;
        }
    }
    /* The earlier programs of services forward for a VIP even if somebody has removed its address. */
    FOR_USED_VIPS(slot, vip, table) {
        if (vip->prev == self && vip->owner != self && table_service_of_vip(table, slot) != NULL) {
            return false;
        }
    }
    return true;
}

void adopt_fill_event(struct adopt *adopt, struct event *event)
{
    uint32_t n = 0;
    timer_stop(&adopt->adopt_timer);
    for (uint32_t i = 0; i < adopt->n_earlier; i++) {
        struct addr addr = adopt->earlier[i];
        if (!netlink_has(adopt->context->netlink, &addr)) {
            continue;
        }
        int slot = table_vip_by_addr(adopt->context->table, &addr);
        if (slot != SLOT_NONE) {
            adopt->earlier[n++] = addr;
            continue;
        }
        if (remove_address(adopt, &addr) != 0) {
            break;
        }
        say_removed(adopt, &addr, "");
    }
    event->disk.earlier = adopt->earlier;
    event->disk.n_earlier = n;
}
