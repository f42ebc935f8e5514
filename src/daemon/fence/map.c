/* The kernel fence's part of the node: which addresses it knows. (On which interfaces it is: attachment.c.)
 *
 * Happy path: fence_map_open() takes an earlier run's fence over as it is; once the table is known, its VIPs become the set.
 * Failure modes: an address that is no VIP any more but still in the kernel stays in the set; a set that cannot be written
 * ends the daemon. */

#include "daemon/fence/map.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/fence/vip_links.h"
#include "daemon/timer.h"
#include "io/balance/balance.h"
#include "io/process/pages.h"
#include "io/process/privilege.h"

#define KNOWN_MS 100 /* after VIPs came: thousands of them have taken enough of the loop's time by then */

/* The worker job that closes the eBPF fence. That takes the kernel's rtnl lock, even if the fence stays attached. */
struct close_job
{
    struct job job;
    struct fence *fence;
    bool detaches;
};

struct fence_map
{
    const struct context *context;
    struct own_report *own_report;
    struct fence *fence; /* NULL if this node has no eBPF fence */
    struct nftables *nftables;
    struct vip_links *vip_links; /* NULL on a witness, and without a fence */
    char ebpf_error[NODE_FAULT_TEXT_SIZE]; /* why the kernel has refused the eBPF fence, or "" */
    int fence_lock;      /* the descriptor of the namespace's lock, which a node without the eBPF fence takes itself */
    bool fence_locked;
    struct close_job close;
    struct timer known_timer;
    uint32_t n_vips6;
    uint32_t n_kept;
    uint64_t addresses_version; /* grows whenever `fenced` changes */
    int fenced_end; /* one past the highest slot that is used in the next four arrays */

    /* These arrays mirror the fence's map, by VIP slot. */
    struct addr fenced[VIPS_MAX];
    int fenced_ifindex[VIPS_MAX]; /* the interface of a link-local VIP */
    int8_t here[VIPS_MAX];        /* enum fence_here, or -1 if unknown */
    int8_t kernel_has[VIPS_MAX];  /* enum fence_kernel, or -1 if unknown */

    struct addr kept[VIPS_MAX]; /* addresses that are no VIPs any more, but that the kernel still has */
    struct addr told[VIPS_MAX]; /* the argument of one call of the fence */
};

/* ---------------------------------------------------------------- the interfaces */

bool fence_map_is_earlier_fence_on_all_links(const struct fence_map *map)
{
    if (fence_map_nftables(map)) {
        return nft_fence_has_earlier(nftables_fence(map->nftables));
    }
    return fence_is_attached_everywhere();
}

/* ---------------------------------------------------------------- the set of VIPs that it knows */

static void check(struct fence_map *map, int result)
{
    if (result) {
        context_fail(map->context, fence_error());
    }
}

static void write_here(struct fence_map *map, const struct addr *addrs, size_t n, enum fence_here here)
{
    if (map->fence) {
        check(map, fence_vips_here(map->fence, addrs, n, here));
    } else if (fence_map_nftables(map)) {
        check(map, nft_fence_set_here(nftables_fence(map->nftables), addrs, n, here));
    }
}

/* A link-local VIP whose interface does not exist gets a zone that matches no packet. */
static uint32_t fence_zone(int ifindex)
{
    return ifindex != 0 ? (uint32_t)ifindex : UINT32_MAX;
}

/* Returns the address of a slot as the fence knows it: the zone of a link-local VIP is the index of its interface there. */
static struct addr fence_address(const struct fence_map *map, int slot)
{
    return addr_with_zone(&map->fenced[slot], fence_zone(map->fenced_ifindex[slot]));
}

static int ifindex_of_zone(const struct fence_map *map, const struct addr *addr)
{
    return addr_zone(addr) == 0 ? 0 : netlink_zone_ifindex(map->context->netlink, addr);
}

/* An address that is no VIP any more stays fenced while the kernel may still have it: its removal was refused, or has yet
 * to be done. Should it become a VIP again, somebody else may hold it. Returns how many of `kept` remain. */
static uint32_t keep_strays(struct fence_map *map, uint32_t room)
{
    uint32_t n = 0;
    FOR_FIRST(addr, map->kept, map->n_kept) {
        if (n < room && table_vip_by_addr(map->context->table, addr) == SLOT_NONE && netlink_has(map->context->netlink, addr)) {
            map->kept[n++] = *addr;
        }
    }
    FOR_FIRST(addr, map->fenced, map->fenced_end) {
        if (n < room && addr->family && table_vip_by_addr(map->context->table, addr) == SLOT_NONE && netlink_has(map->context->netlink, addr)) {
            map->kept[n++] = *addr;
        }
    }
    return n;
}

/* Returns the memory that the first `n` elements of `told` took, after the fence has read them. */
static void give_back_told(struct fence_map *map, size_t n)
{
    pages_give_back(map->told, n * sizeof map->told[0]);
}

/* Under its lease the host speaks as those VIPs that the table gives to this node, and as what it has yet to let go of; not as others,
 * whoever may have put their addresses there. Nor as those whose interface is down: Linux would answer for them by another one. */
static enum fence_here may_speak(const struct fence_map *map, int self, int slot, bool any_down)
{
    const struct vip *vip = &map->context->table->vips[slot];
    const struct report *report = own_report_get(map->own_report);
    const struct link *link = any_down ? links_find(report->links, report->n_links, vip) : NULL;
    bool own = vip->used && self != SLOT_NONE && vip->owner == self;
    bool may = (!link || link->up) && (own || (map->here[slot] > 0 && netlink_has(map->context->netlink, &map->fenced[slot])));

    if (!may) {
        return FENCE_HERE_NOT;
    }
    return vip->settings.vmac ? FENCE_HERE_VMAC : FENCE_HERE;
}

static void update_vip_links(struct fence_map *map)
{
    if (map->vip_links) {
        check(map, vip_links_update(map->vip_links, map->fenced, map->addresses_version));
    }
}

void fence_map_poll_interfaces(struct fence_map *map)
{
    update_vip_links(map);
    if (map->vip_links) {
        check(map, vip_links_poll_interfaces(map->vip_links));
    }
}

void fence_map_update_senders(struct fence_map *map)
{
    int self = context_own_slot(map->context);
    const struct report *report = own_report_get(map->own_report);
    bool any_down = false;

    FOR_FIRST(link, report->links, report->n_links) {
        any_down |= !link->up;
    }
    for (int here = FENCE_HERE_NOT; here <= FENCE_HERE_VMAC; here++) {
        size_t n = 0;
        FOR_USED_VIPS(slot, vip, map->context->table) {
            if (map->here[slot] != here && (int)may_speak(map, self, slot, any_down) == here) {
                map->told[n++] = fence_address(map, slot);
                map->here[slot] = (int8_t)here;
            }
        }
        if (n > 0) {
            write_here(map, map->told, n, (enum fence_here)here);
            give_back_told(map, n);
        }
    }
    update_vip_links(map);
}

static enum fence_kernel kernel_has(const struct fence_map *map, const struct addr *addr)
{
    if (!netlink_has(map->context->netlink, addr)) {
        return FENCE_KERNEL_HAS_NOT;
    }
    return netlink_expires(map->context->netlink, addr) ? FENCE_KERNEL_EXPIRES : FENCE_KERNEL_HAS;
}

static void tell_kernel_has(struct fence_map *map, int slot, enum fence_kernel state)
{
    if (map->fence && map->kernel_has[slot] != (int8_t)state && addr_equal(&map->fenced[slot], context_vip_addr(map->context, slot))) {
        map->kernel_has[slot] = (int8_t)state;
        const struct addr addr = fence_address(map, slot);
        check(map, fence_vips_kernel(map->fence, &addr, 1, state));
    }
}

void fence_map_prepare_address(struct fence_map *map, int slot)
{
    if (ifindex_of_zone(map, &map->fenced[slot]) != map->fenced_ifindex[slot]) {
        fence_map_follow_interfaces(map);
    }
    if (map->kernel_has[slot] != FENCE_KERNEL_HAS) {
        tell_kernel_has(map, slot, FENCE_KERNEL_EXPIRES);
    }
}

void fence_map_address_changed(struct fence_map *map, const struct addr *addr)
{
    int slot = table_vip_by_addr(map->context->table, addr);
    if (slot != SLOT_NONE) {
        tell_kernel_has(map, slot, kernel_has(map, addr));
    }
}

/* Of VIPs that are new: as many at a time as there are. Until then they count as addresses that the kernel has. */
static void look_at_kernel(struct fence_map *map)
{
    if (!map->fence) {
        return;
    }
    for (int state = FENCE_KERNEL_HAS; state <= FENCE_KERNEL_EXPIRES; state++) {
        size_t n = 0;
        FOR_USED_VIPS(slot, vip, map->context->table) {
            if (map->kernel_has[slot] == -1 && (int)kernel_has(map, &map->fenced[slot]) == state) {
                map->told[n++] = fence_address(map, slot);
                map->kernel_has[slot] = (int8_t)state;
            }
        }
        if (n > 0) {
            check(map, fence_vips_kernel(map->fence, map->told, n, (enum fence_kernel)state));
            give_back_told(map, n);
        }
    }
}

static void on_known_timer(void *ud)
{
    look_at_kernel(ud);
}

void fence_map_address_gone(struct fence_map *map, const struct addr *addr)
{
    int slot = table_vip_by_addr(map->context->table, addr);

    if (slot != SLOT_NONE && map->here[slot] > 0 && !context_owns_vip(map->context, &map->context->table->vips[slot])) {
        map->here[slot] = 0;
        const struct addr in_fence = fence_address(map, slot);
        write_here(map, &in_fence, 1, FENCE_HERE_NOT);
    }
}

static void write_set(struct fence_map *map)
{
    size_t n = 0;
    bool adds = map->n_kept == 0; /* what comes was not in the set: the fence has it as an address that is not here */
    for (int i = 0; i < map->fenced_end; i++) {
        adds = adds && (!map->fenced[i].family || (map->context->table->vips[i].used && addr_equal(&map->fenced[i], context_vip_addr(map->context, i))));
    }
    map->n_kept = keep_strays(map, (uint32_t)(VIPS_MAX - map->context->table->n_vips));
    map->n_vips6 = 0;
    for (int i = 0; i < map->context->table->vips_end || i < map->fenced_end; i++) { /* not all: what nobody touched takes no memory */
        const struct vip *vip = &map->context->table->vips[i];
        struct addr none = {0};
        const struct addr *now = vip->used ? &vip->address.addr : &none;
        if (!addr_equal(&map->fenced[i], now)) {
            map->here[i] = adds ? FENCE_HERE_NOT : -1; /* it may have been here as another VIP */
            map->kernel_has[i] = -1;
            map->fenced[i] = *now;
            map->fenced_ifindex[i] = ifindex_of_zone(map, now);
            map->addresses_version++;
        }
        if (vip->used) {
            map->n_vips6 += now->family == 6;
            map->told[n++] = fence_address(map, i);
        }
    }
    map->fenced_end = map->context->table->vips_end;
    FOR_FIRST(stray, map->kept, map->n_kept) {
        map->told[n++] = addr_with_zone(stray, fence_zone(ifindex_of_zone(map, stray)));
    }
    if (map->fence) {
        check(map, fence_vips_replace(map->fence, map->told, n));
    } else if (fence_map_nftables(map)) {
        check(map, nft_fence_replace_vips(nftables_fence(map->nftables), map->told, n));
    }
    give_back_told(map, n);
}

void fence_map_add_adopted(struct fence_map *map, const struct addr *addrs, uint32_t n)
{
    memcpy(map->kept, addrs, n * sizeof *addrs);
    map->n_kept = n;
    write_set(map);
}

const struct addr *fence_map_strays(const struct fence_map *map, uint32_t *ret_n)
{
    *ret_n = map->n_kept;
    return map->kept;
}

void fence_map_prune_strays(struct fence_map *map)
{
    if (map->n_kept > 0) {
        write_set(map);
    }
}

uint64_t fence_map_get_addresses_version(const struct fence_map *map)
{
    return map->addresses_version;
}

uint32_t fence_map_count_ipv6(const struct fence_map *map)
{
    return map->n_vips6;
}

void fence_map_follow_interfaces(struct fence_map *map)
{
    bool changed = false;

    for (int slot = 0; slot < map->fenced_end; slot++) {
        int ifindex = ifindex_of_zone(map, &map->fenced[slot]);
        if (ifindex != map->fenced_ifindex[slot]) {
            map->fenced_ifindex[slot] = ifindex;
            map->here[slot] = -1;
            map->kernel_has[slot] = -1;
            changed = true;
        }
    }
    if (changed) {
        write_set(map);
        fence_map_update_senders(map);
        look_at_kernel(map);
    }
}

bool fence_map_table_changed(struct fence_map *map)
{
    bool gone = false;
    bool added = false;
    for (int i = 0; i < map->context->table->vips_end || i < map->fenced_end; i++) {
        const struct vip *vip = &map->context->table->vips[i];
        gone = gone || (!vip->used && map->fenced[i].family);
        added = added || (vip->used && !addr_equal(&map->fenced[i], &vip->address.addr));
    }
    if (gone || added) {
        write_set(map);
    }
    fence_map_update_senders(map);
    if (!map->context->caught_up) { /* without a lease yet, the host may pass on what is for others */
        look_at_kernel(map);
    } else if (added) {
        timer_start(&map->known_timer, on_known_timer, KNOWN_MS);
    }
    return added;
}

/* ---------------------------------------------------------------- the lease */

void fence_map_set_lease(struct fence_map *map, time_ns end)
{
    if (map->fence) {
        fence_set_lease(map->fence, end);
    } else if (fence_map_nftables(map)) {
        nftables_set_lease(map->nftables, end);
    }
}

void fence_map_seal(struct fence_map *map)
{
    if (map->fence) {
        fence_seal(map->fence);
    } else if (fence_map_nftables(map) && nft_fence_seal(nftables_fence(map->nftables)) < 0) {
        log_write(LOG_NETLINK, "what=fence error=\"%s\"", fence_error()); /* The gate still closes with the lease. */
    }
}

/* ---------------------------------------------------------------- begin and end */

struct fence_map *fence_map_new(const struct context *context, struct own_report *own_report)
{
    struct fence_map *map = daemon_alloc(sizeof *map);

    map->context = context;
    map->own_report = own_report;
    map->nftables = nftables_new(context);
    timer_init(&map->known_timer, context, map);
    return map;
}

void fence_map_free(struct fence_map *map)
{
    vip_links_free(map->vip_links);
    nftables_free(map->nftables);
    free(map);
}

struct fence *fence_map_fence(const struct fence_map *map)
{
    return map->fence;
}

struct nftables *fence_map_nftables(const struct fence_map *map)
{
    return nftables_fence(map->nftables) ? map->nftables : NULL;
}

bool fence_map_has_fence(const struct fence_map *map)
{
    return map->fence || fence_map_nftables(map);
}

const char *fence_map_explain_nftables(const struct fence_map *map)
{
    return map->ebpf_error[0] != '\0' ? map->ebpf_error : "the node configuration file sets 'fence: nftables'";
}

bool fence_map_is_unfenced_witness(const struct fence_map *map)
{
    return map->context->config->witness && node_faults_include_packet_fence(&own_report_get(map->own_report)->faults);
}

bool fence_map_is_locked(const struct fence_map *map)
{
    return map->fence || map->fence_locked;
}

/* Returns whether an error means that this host cannot have a fence, so that another start would fail, too. */
static bool is_refusal(int err)
{
    return err == -EOPNOTSUPP || err == -EPERM;
}

/* Takes the lock that keeps a second daemon out of the network namespace. Otherwise the eBPF fence has it. */
static int lock_without_ebpf(struct fence_map *map)
{
    if (map->fence_locked) {
        return 0;
    }
    int err = fence_lock(&map->fence_lock);
    if (err < 0) {
        return err;
    }
    map->fence_locked = true;
    return 0;
}

static int open_ebpf(struct fence_map *map)
{
    int err = fence_open(&map->fence);

    if (err < 0) {
        TEXT_COPY(map->ebpf_error, fence_error());
        return err;
    }
    return fence_vips_replace(map->fence, NULL, 0);
}

static int open_nftables(struct fence_map *map)
{
    int err = lock_without_ebpf(map);

    if (err < 0) {
        return err;
    }
    err = nftables_open(map->nftables);
    if (err < 0) {
        return err;
    }
    log_write(LOG_FENCE_NFTABLES, "why=\"%s\"", fence_map_explain_nftables(map));
    return 0;
}

/* Opens the fence that the node's file asks for. Returns 0, or a negative errno that fence_error() describes. */
static int open_configured_fence(struct fence_map *map)
{
    const struct config *config = map->context->config;
    int err = 0;

    switch (config->fence) {
    case CONFIG_FENCE_AUTO:
        err = open_ebpf(map);
        if (is_refusal(err) && !config->witness) { /* A witness has no reason to change the host's firewall. */
            err = open_nftables(map);
        }
        break;
    case CONFIG_FENCE_KERNEL:
        err = open_ebpf(map);
        break;
    case CONFIG_FENCE_NFTABLES:
        err = open_nftables(map);
        break;
    case CONFIG_FENCE_ADDRESSES:
        err = lock_without_ebpf(map);
        if (err == 0) {
            log_write(LOG_FENCE_WEAK, "node=%s", map->context->name);
        }
        break;
    }
    return err;
}

static const char *advise_on_error(const struct fence_map *map, int err)
{
    if (err == -EADDRINUSE) {
        return "Stop that vipd first: a host can be only one node of one cluster";
    }
    if (!is_refusal(err)) {
        return "Start vipd again when the host has enough memory and file descriptors";
    }
    if (map->context->config->fence == CONFIG_FENCE_KERNEL) {
        return "Remove 'fence: kernel' from the node configuration file, so that vipd can fall back to nftables";
    }
    return "To run without a packet fence, set 'fence: addresses' in the node configuration file; a vipd that hangs can then keep a VIP for several seconds";
}

static int log_fatal_error(const struct fence_map *map, int err, const char *why)
{
    /* The advice is a part of `what`, because `vipctl init` and `vipctl join` show only that field. */
    log_write(LOG_FATAL, "what=\"%s. %s\"", why, advise_on_error(map, err));
    return is_refusal(err) ? -EOPNOTSUPP : err;
}

/* The fault makes the node report every interface as down, so that it never adds an address. */
static int continue_without_fence(struct fence_map *map, const char *why)
{
    log_write(map->context->config->witness ? LOG_FENCE_WITNESS : LOG_FENCE_REFUSED, "why=\"%s\"", why);
    own_report_set_fence_fault(map->own_report, why);

    int err = lock_without_ebpf(map);
    if (err < 0) {
        return log_fatal_error(map, err, fence_error());
    }
    return 0;
}

int fence_map_open(struct fence_map *map, bool is_member)
{
    bool is_witness = map->context->config->witness;
    char why[2 * NODE_FAULT_TEXT_SIZE];

    if (is_witness && !privilege_has_network_capabilities()) {
        return continue_without_fence(map, "vipd runs without CAP_NET_ADMIN or CAP_NET_RAW");
    }
    int err = open_configured_fence(map);
    if (err == 0) {
        if (fence_map_has_fence(map) && !is_witness) {
            map->vip_links = vip_links_new(map->context, map->own_report, map->fence, nftables_fence(map->nftables));
        }
        return 0;
    }
    if (map->ebpf_error[0] != '\0' && map->fence_locked) { /* Both fences have failed. */
        TEXT_PRINT(why, "%s; %s", map->ebpf_error, fence_error());
    } else {
        TEXT_COPY(why, fence_error());
    }
    /* A member stays, because the others may need its vote: an update of the kernel can reach most nodes in one night. A host
     * that is about to become a member ends, so that the person who sets it up learns of the fault at once. */
    if (is_refusal(err) && (is_member || is_witness)) {
        return continue_without_fence(map, why);
    }
    return log_fatal_error(map, err, why);
}

void fence_map_remove_earlier_fence(struct fence_map *map)
{
    if (!privilege_has_network_capabilities()) {
        return;
    }
    if (!fence_map_nftables(map)) {
        nftables_delete_leftovers();
    }
    if (!map->fence && (balance_detach_all() < 0 || fence_remove_left() < 0)) {
        log_write(LOG_NETLINK, "what=\"removing the packet fence of the previous vipd process\" error=\"%s\"", fence_error());
    }
}

static void run_close_job(void *data)
{
    const struct close_job *job = data;

    if (fence_close(job->fence, job->detaches) != 0) {
        log_write(LOG_NETLINK, "what=fence error=\"%s\"", fence_error());
    }
}

void fence_map_close(struct fence_map *map, bool has_addresses_left)
{
    vip_links_free(map->vip_links);
    map->vip_links = NULL;
    nftables_close(map->nftables, has_addresses_left);
    if (map->fence_locked) {
        (void)close(map->fence_lock);
        map->fence_locked = false;
    }
    if (map->fence) {
        map->close = (struct close_job){.job = {.work = run_close_job, .data = &map->close}, .fence = map->fence, .detaches = !has_addresses_left};
        worker_queue(map->context->workers[WORKER_FENCE], &map->close.job);
    }
    map->fence = NULL;
}
