/* Adopts the addresses that an earlier process has left behind its packet fence (rule N4, and docs/design/restarts.md).
 *
 * They stay untouched until this process has a table, and then go to the core, which removes those that it may not hold. This file removes
 * them itself if an interface lacks the packet fence, if the node has no data of the cluster, or if no table will let the core hold them. */

#include "daemon/vip/adopt.h"

#include <stdlib.h>
#include <string.h>

#include "table/timing.h"
#include "table/vip/stateless.h"

struct adopt
{
    const struct context *context;
    const struct packet_fence *fence;
    struct fence_map *map;
    struct addr *earlier; /* addresses that the run before this one left, sorted; NULL = none (any more) */
    uint32_t n_earlier;
    uint64_t opened_ms;
};

struct adopt *adopt_new(const struct context *context, const struct packet_fence *fence, struct fence_map *map)
{
    struct adopt *adopt = daemon_alloc(sizeof *adopt);

    adopt->context = context;
    adopt->fence = fence;
    adopt->map = map;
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

static bool is_stateless_address(const struct table *table, const struct addr *addr)
{
    int slot = table_vip_by_addr(table, addr);

    return slot != SLOT_NONE && stateless_applies_to_vip(table, &table->vips[slot]);
}

bool adopt_needs_leader(const struct adopt *adopt, const struct table *stored)
{
    uint32_t lease_ms = MAX(timing_get_longest_promise_ms(stored), timing_get_restart_ms(stored));

    if (daemon_now_ms() >= adopt->opened_ms + lease_ms) {
        return false;
    }
    FOR_FIRST(addr, adopt->earlier, adopt->n_earlier) {
        if (!is_stateless_address(stored, addr)) {
            return true;
        }
    }
    return false;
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
    adopt->opened_ms = daemon_now_ms();
    return 0;
}

bool adopt_table_agrees_with_kernel(const struct adopt *adopt)
{
    const struct context *context = adopt->context;
    const struct table *table = context->table;
    int self = context_own_slot(context);

    if (core_has_stored_table(context->core)) {
        return true; /* Only stateless VIPs are left, which the link decides. */
    }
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

const struct addr *adopt_select_addresses(struct adopt *adopt, bool only_stateless, uint32_t *ret_n)
{
    const struct table *table = adopt->context->table;
    uint32_t n = 0;

    for (uint32_t i = 0; i < adopt->n_earlier; i++) {
        struct addr addr = adopt->earlier[i];
        if (!netlink_has(adopt->context->netlink, &addr)) {
            continue;
        }
        if (only_stateless ? is_stateless_address(table, &addr) : table_vip_by_addr(table, &addr) != SLOT_NONE) {
            adopt->earlier[n++] = addr;
            continue;
        }
        if (remove_address(adopt, &addr) != 0) {
            break;
        }
        say_removed(adopt, &addr, "");
    }
    adopt->n_earlier = n;
    *ret_n = n;
    return adopt->earlier;
}
