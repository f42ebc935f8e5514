/* The node's state in the kernel: interfaces and addresses as netlink tells them, the lease's end, and that all is released at the end.
 *
 * Happy path: ACT_LEASE stores the lease's end for the fence; addresses.c puts addresses on their links, renews and announces
 * them. Failure modes: an address vanishes or appears (reported by netlink); an interface comes back or is new (the fence is attached
 * before the link is reported, and the announcements are sent again). */

#include "daemon/vip/kernel.h"

#include <stdlib.h>

#include "daemon/timer.h"
#include "daemon/vip/fence_expiry.h"
#include "daemon/vip/input_filter.h"
#include "daemon/vip/interim.h"
#include "daemon/vip/sweep.h"
#include "io/net/sockaddr.h"
#include "table/timing.h"

#define BACK_MS 10
#define VIPS_PER_PAUSE_MS 200 /* During a drain, the pause between two runs of on_back() grows by 1 ms for this many VIPs. */
#define PATIENCE 4 /* of a heartbeat's interval */

#define CHECK_MS 1000
#define GONE_MS 20 /* later when a filter was removed: who works on many interfaces, or is to put his own there, gets that far first */

struct kernel
{
    const struct context *context;
    struct kernel_deps deps;
    const struct kernel_ops *ops;
    void *ud;
    struct timer back_timer, fence_timer;
    uint64_t last_back_ms;   /* when on_back() last ran */
    uint64_t fenced_changed; /* table->changed as of the last update */
    bool path_gone;   /* a route or rule of a VIP may have been removed */
    bool taken_away;  /* an address that this node may hold was removed */
    bool left_behind; /* the node ends and leaves addresses in the kernel: they could not be removed, or the next run takes them over */
    bool keeps_earlier_fence; /* The table has caught up, but the earlier run's fence stays until this run has a lease. */
    bool may_fence_stored_vips; /* The node has started with a log, and fence_stored_vips() has not run. */
    uint64_t voters_index_at_catch_up;
    struct timer replace_timer;
    struct intruder intruder;
    struct input_filter *input_filter;
    struct fence_expiry fence_expiry;
};

/* Limits how long the loop waits for one request to the kernel, so that heartbeats and acks are sent in time. */
static void limit_waits_for_kernel(const struct kernel *kernel)
{
    const struct context *context = kernel->context;
    uint32_t interval_ms = context->table->timing.interval_ms;

    if (context_is_stopping(context)) {
        return;
    }
    if (interval_ms == 0) { /* The table is still empty. */
        interval_ms = context->config->timing.interval_ms;
    }
    requester_set_timeout(context->requester, (int)MAX(interval_ms / PATIENCE, 1));
}

/* ---------------------------------------------------------------- replacing the previous process's packet fence */

void kernel_replace_earlier_fence(struct kernel *kernel)
{
    if (!kernel->keeps_earlier_fence) {
        return;
    }
    kernel->keeps_earlier_fence = false;
    timer_stop(&kernel->replace_timer);
    kernel->ops->holdings_changed(kernel->ud); /* The programs of services must know the VIPs before they are attached. */
    packet_fence_attach(kernel->deps.fence);
}

void kernel_fence_attached(struct kernel *kernel)
{
    links_update(kernel->deps.links);
    if (!context_is_stopping(kernel->context)) { /* Adopted addresses could not be renewed or corrected until now. */
        addresses_renew_soon(kernel->deps.addresses);
        vip_routes_schedule_address_repair(kernel->deps.routes);
    }
}

/* A node that has a leader is about to apply its log, and attaches its fence then. */
static bool should_fence_stored_vips(const struct kernel *kernel)
{
    const struct context *context = kernel->context;

    return kernel->may_fence_stored_vips && !context->caught_up && context->phase == PHASE_RUNNING && core_leader(context->core) == 0 &&
           adopt_count_earlier_addresses(kernel->deps.adopt) == 0;
}

/* Attaches the fence before the log is applied, because the host's NAT rules would serve the VIPs while the node waits for a leader. */
static void fence_stored_vips(struct kernel *kernel)
{
    struct table *stored = kernel->ops->build_stored_table(kernel->ud);

    kernel->may_fence_stored_vips = false;
    if (stored == NULL) {
        return;
    }
    kernel->fenced_changed = UINT64_MAX;
    fence_map_use_stored_table(kernel->deps.map, stored);
    fence_expiry_update(&kernel->fence_expiry, kernel->context, kernel->deps.fence, kernel->deps.map);
    if (!context_is_stopping(kernel->context)) {
        packet_fence_attach(kernel->deps.fence);
    }
}

void kernel_abandon_earlier_fence(struct kernel *kernel)
{
    if (kernel->context->caught_up) {
        kernel_replace_earlier_fence(kernel);
    } else if (should_fence_stored_vips(kernel)) {
        fence_stored_vips(kernel);
    } else {
        adopt_remove_earlier_addresses(kernel->deps.adopt); /* This process's fence does not know the VIPs yet. */
    }
}

static void check_earlier_fence_if_used(struct kernel *kernel)
{
    if (kernel->keeps_earlier_fence || adopt_count_earlier_addresses(kernel->deps.adopt) > 0) {
        packet_fence_check_earlier(kernel->deps.fence);
    }
}

static void on_replace_timer(void *ud)
{
    kernel_replace_earlier_fence(ud);
}

void kernel_set_lease(struct kernel *kernel, time_ns end)
{
    limit_waits_for_kernel(kernel); /* The timing may have changed. */
    packet_fence_set_lease(kernel->deps.fence, end);
    kernel_replace_earlier_fence(kernel); /* The fence has its lease before it is attached, so no packet is dropped. */
}

void kernel_update_vips_without_successor(struct kernel *kernel)
{
    if (context_is_stopping(kernel->context)) {
        return;
    }
    fence_map_update_senders(kernel->deps.map);
    addresses_renew_soon(kernel->deps.addresses);
}

void kernel_set_link_deadline(struct kernel *kernel, time_ns deadline, bool have_vips_changed)
{
    packet_fence_set_link_deadline(kernel->deps.fence, deadline);
    if (!have_vips_changed || context_is_stopping(kernel->context)) {
        return;
    }
    fence_map_update_senders(kernel->deps.map);
    kernel->ops->holdings_changed(kernel->ud);
    kernel_replace_earlier_fence(kernel);
}

/* ---------------------------------------------------------------- the node's own address */

bool kernel_has_own_address(const struct kernel *kernel)
{
    const struct addr *own = &kernel->context->config->listen.addr;
    return netlink_has(kernel->context->netlink, own) || sockaddr_is_local(own); /* netlink leaves out what is on a loopback interface */
}

bool kernel_is_own_address_duplicate(const struct kernel *kernel)
{
    const struct mirror_address *at = mirror_find(netlink_mirror(kernel->context->netlink), &kernel->context->config->listen.addr);
    return at && at->duplicate;
}

static void check_own_address(const struct kernel *kernel)
{
    if (kernel_is_own_address_duplicate(kernel) || !kernel_has_own_address(kernel)) {
        log_write(kernel_is_own_address_duplicate(kernel) ? LOG_ADDRESS_TAKEN : LOG_ADDRESS_GONE, "address=%s", ADDR_TEXT(&kernel->context->config->listen.addr));
    }
}

/* ---------------------------------------------------------------- addresses that other programs add */

void kernel_note_intruder(struct kernel *kernel, const struct vip *vip)
{
    struct intruder *intruder = &kernel->intruder;

    TEXT_COPY(intruder->dev, context_find_interface_with_address(kernel->context, &vip->address.addr));
    intruder->family = vip->address.addr.family;
    intruder->at_ms = daemon_wall_ms();
    TEXT_PRINT(intruder->what, "%s, the address of VIP %s, on %s", ADDR_TEXT(&vip->address.addr), vip->name, intruder->dev);
}

const struct intruder *kernel_last_intruder(const struct kernel *kernel)
{
    return &kernel->intruder;
}

/* ---------------------------------------------------------------- what the kernel tells */

static void tell_address(struct kernel *kernel, const struct addr *addr)
{
    const struct event event = interim_make_kernel_event(kernel->context->netlink, addr);
    bool present = event.kernel.present;

    fence_map_address_changed(kernel->deps.map, addr);
    if (!present) {
        fence_map_address_gone(kernel->deps.map, addr);
    }
    /* of one that an earlier run left the core learns when the table has caught up */
    if (!present || (!adopt_has_earlier_address(kernel->deps.adopt, addr) && table_vip_by_addr(kernel->context->table, addr) != SLOT_NONE)) {
        context_post_event(kernel->context, &event);
    }
}

/* Of the VIPs that the kernel has, or of those that it has not. */
static void tell_addresses(struct kernel *kernel, bool present)
{
    FOR_USED_VIPS(slot, vip, kernel->context->table) {
        if (context_host_has_vip(kernel->context, vip) == present) {
            tell_address(kernel, &vip->address.addr);
        }
    }
}

/* A moment after something has gone: what came with it goes, too, and what is wanted is put back. */
static void on_back(void *ud)
{
    struct kernel *kernel = ud;
    bool path_gone = kernel->path_gone, taken_away = kernel->taken_away;

    kernel->path_gone = kernel->taken_away = false;
    kernel->last_back_ms = daemon_now_ms();
    if (path_gone) {
        vip_routes_repair(kernel->deps.routes);
        host_schedule_source_update(kernel->deps.host);
    } else {
        vip_routes_reconcile(kernel->deps.routes);
    }
    if (taken_away) { /* routes and rules go more often: each address is a step of the core */
        tell_addresses(kernel, false);
    }
}

/* Services of the host remove routes and rules that they do not know, too. */
static void on_path_gone(void *ud)
{
    struct kernel *kernel = ud;

    kernel->path_gone = true;
    timer_start_unless_due_sooner(&kernel->back_timer, on_back, BACK_MS);
}

/* Returns after how long on_back() runs for an address that this node has released. Each run visits every VIP, so runs are further apart
 * while thousands of VIPs are drained. */
static uint64_t compute_delay_after_release_ms(const struct kernel *kernel)
{
    uint64_t earliest_ms = kernel->last_back_ms + (uint64_t)kernel->context->table->n_vips / VIPS_PER_PAUSE_MS;
    uint64_t now_ms = daemon_now_ms();

    return MAX(earliest_ms, now_ms + BACK_MS) - now_ms;
}

static void on_address(void *ud, const struct addr *addr, bool present, bool marked)
{
    struct kernel *kernel = ud;
    int slot = table_vip_by_addr(kernel->context->table, addr);

    if (!present) {
        bool is_released = slot != SLOT_NONE && !context_may_hold(kernel->context, slot);
        timer_start_unless_due_sooner(&kernel->back_timer, on_back, is_released ? compute_delay_after_release_ms(kernel) : BACK_MS);
    }
    if (addr_equal(addr, &kernel->context->config->listen.addr)) {
        check_own_address(kernel);
    }
    /* What this node may hold and somebody took away is put back when he is done: `ip addr flush` fails where an address comes back each time. */
    if (!present && context_may_hold(kernel->context, slot)) {
        kernel->taken_away = true;
    } else {
        tell_address(kernel, addr);
    }
    /* The kernel puts a new address of the host after the VIPs, which must then move behind it. */
    bool is_own_address = present && !marked && slot == SLOT_NONE;
    if (is_own_address && addr->family == 4 && own_report_find_link(kernel->deps.own_report, context_find_interface_with_address(kernel->context, addr))) {
        vip_routes_schedule_address_repair(kernel->deps.routes);
    }
    if (addr->family == 6 && !marked) {
        host_schedule_source_update(kernel->deps.host);
    }
}

/* It comes back as others do that somebody took away, and its route with it. */
static void on_deaf(void *ud, const struct addr *addr)
{
    const struct kernel *kernel = ud;
    (void)!netlink_address_del(kernel->context->netlink, addr);
}

static void on_links(void *ud)
{
    struct kernel *kernel = ud;

    fence_map_follow_interfaces(kernel->deps.map);
    kernel_replace_earlier_fence(kernel); /* A new interface has no earlier fence. */
    check_earlier_fence_if_used(kernel);
    links_update(kernel->deps.links);
    attachment_start_round(kernel->deps.attachment, false);
    host_refresh_routes(kernel->deps.host);
}

static void on_hardware(void *ud, const char *dev)
{
    struct kernel *kernel = ud;

    addresses_announce_new_mac(kernel->deps.addresses, dev);
}

static void on_resync(void *ud)
{
    struct kernel *kernel = ud;

    on_path_gone(kernel);
    tell_addresses(kernel, false);
    tell_addresses(kernel, true);
    on_links(kernel);
}

static void on_check(void *ud)
{
    struct kernel *kernel = ud;

    check_earlier_fence_if_used(kernel);
    if (should_fence_stored_vips(kernel)) {
        packet_fence_check_earlier(kernel->deps.fence); /* An earlier fence knows the VIPs, and stays if it is complete. */
    }
    fence_map_prune_strays(kernel->deps.map);
    fence_map_poll_interfaces(kernel->deps.map);
    input_filter_update(kernel->input_filter);
    fence_expiry_update(&kernel->fence_expiry, kernel->context, kernel->deps.fence, kernel->deps.map);
    packet_fence_poll_drops(kernel->deps.fence);
    attachment_start_round(kernel->deps.attachment, true);
    host_refresh_routes(kernel->deps.host);
}

/* Somebody removed a filter from some interface: it may have been the fence, which is put back. */
static void on_filter_gone(void *ud)
{
    struct kernel *kernel = ud;

    timer_start_unless_due_sooner(&kernel->fence_timer, on_check, GONE_MS);
    if (kernel->keeps_earlier_fence) {
        timer_start_unless_due_sooner(&kernel->replace_timer, on_replace_timer, 0);
    }
}

void kernel_retry_after_slow_request(struct kernel *kernel, uint64_t ms)
{
    if (ms >= kernel->context->table->timing.interval_ms) {
        log_write(LOG_NETLINK, "what=\"the kernel was slow to change an address, route or interface, because another program was changing the network configuration\" ms=%ju", ms);
    }
    if (!context_is_stopping(kernel->context)) {
        on_path_gone(kernel);
        links_update(kernel->deps.links);
    }
}

/* ---------------------------------------------------------------- what the table says */

void kernel_table_changed(struct kernel *kernel)
{
    if (kernel->context->table->voters_index != kernel->voters_index_at_catch_up) {
        kernel_replace_earlier_fence(kernel); /* Until then, the node does not report that it has applied the change (N7). */
    }
    if (kernel->fenced_changed == kernel->context->table->changed) {
        return;
    }
    kernel->fenced_changed = kernel->context->table->changed;
    input_filter_update(kernel->input_filter);
    fence_expiry_update(&kernel->fence_expiry, kernel->context, kernel->deps.fence, kernel->deps.map);
    bool added = fence_map_table_changed(kernel->deps.map);
    if (kernel->keeps_earlier_fence && !adopt_table_agrees_with_kernel(kernel->deps.adopt)) {
        kernel_replace_earlier_fence(kernel);
    }
    if (conflict_table_changed(kernel->deps.conflict, fence_map_get_addresses_version(kernel->deps.map))) {
        links_update(kernel->deps.links);
    }
    kernel->ops->holdings_changed(kernel->ud);
    addresses_reschedule_renewal(kernel->deps.addresses);
    host_schedule_source_update(kernel->deps.host);
    bgp_table_changed(kernel->deps.bgp);
    if (added) {
        tell_addresses(kernel, true); /* it may have been there before it was a VIP */
    }
}

/* The attributes of a VIP that decide what the kernel has for it: its interface, its open ports, and the objects of vip/objects.h. */
#define IN_KERNEL (VIP_SET_DEV | VIP_SET_ROUTE | VIP_SET_RULE | VIP_SET_SOURCE | VIP_SET_SOURCE_SUBNET | VIP_SET_VMAC | VIP_SET_BGP | VIP_SET_PORTS)

/* Whether the command changes nothing that the kernel has of VIPs: only how it is decided where they are. */
static bool is_of_decisions(const struct command *command)
{
    return command->type == COMMAND_VIP_SET && !(command->vip_set.set & (IN_KERNEL | VIP_SET_ENABLED | VIP_SET_LEN | VIP_SET_TRACK | VIP_SET_MANAGED_BY | VIP_SET_STATELESS));
}

void kernel_skip_command(struct kernel *kernel, const struct command *command, uint64_t changed_before)
{
    if (kernel->fenced_changed == changed_before && is_of_decisions(command)) {
        kernel->fenced_changed = kernel->context->table->changed;
    }
}

/* VIPs that are there already get another interface, other routes or rules: before a heartbeat says that the entry is applied. */
static void follow_settings(struct kernel *kernel, const struct command *command)
{
    bool changed = command->type == COMMAND_VIP_SET && (command->vip_set.set & IN_KERNEL) != 0;

    if (command->type == COMMAND_APPLY) {
        FOR_FIRST(item, command->apply.vips, command->apply.n_vips) {
            changed |= (item->set & VIP_SET_ALL) != VIP_SET_ALL && (item->set & IN_KERNEL) != 0;
        }
    }
    if (changed && kernel->context->caught_up && !context_is_stopping(kernel->context)) {
        kernel_table_changed(kernel); /* the fence first */
        vip_routes_repair(kernel->deps.routes);
    }
}

void kernel_command_applied(struct kernel *kernel, const struct command *command)
{
    follow_settings(kernel, command);
    links_command_applied(kernel->deps.links, command);
    if (command->type != COMMAND_REACHED) {
        return;
    }
    FOR_FIRST(item, command->reached.items, command->reached.n_items) {
        if (item->silence == 0 && item->vip < VIPS_MAX && context_may_hold(kernel->context, item->vip)) {
            addresses_announce(kernel->deps.addresses, item->vip); /* what was announced before nobody heard, as where a switch's port does not forward at once */
        }
    }
}

void kernel_caught_up(struct kernel *kernel)
{
    /* This run's first lease takes a round trip. Until then its fence would drop the packets of the adopted addresses, which the earlier
     * fence passes under the earlier lease. That lease stays valid whatever this run does (docs/design/fence.md). */
    if (adopt_count_earlier_addresses(kernel->deps.adopt) > 0 && adopt_table_agrees_with_kernel(kernel->deps.adopt)) {
        kernel->keeps_earlier_fence = true;
        kernel->voters_index_at_catch_up = kernel->context->table->voters_index;
        timer_start(&kernel->replace_timer, on_replace_timer, MAX(kernel->context->table->timing.promise_ms, timing_get_restart_ms(kernel->context->table)));
    } else {
        packet_fence_attach(kernel->deps.fence);
    }
    addresses_renew_soon(kernel->deps.addresses); /* The fence must learn the lifetime that the table's size gives to addresses. */
    if (!packet_fence_is_attached(kernel->deps.fence)) {
        links_update(kernel->deps.links); /* Otherwise kernel_fence_attached() has built the first report. */
    }
}

/* ---------------------------------------------------------------- begin and end */

struct kernel *kernel_new(const struct context *context, const struct kernel_deps *deps, const struct kernel_ops *ops, void *ud)
{
    struct kernel *kernel = daemon_alloc(sizeof *kernel);

    kernel->context = context;
    kernel->deps = *deps;
    kernel->ops = ops;
    kernel->ud = ud;
    kernel->fenced_changed = UINT64_MAX;
    timer_init(&kernel->back_timer, context, kernel);
    timer_init(&kernel->fence_timer, context, kernel);
    timer_init(&kernel->replace_timer, context, kernel);
    kernel->input_filter = input_filter_new(context, deps->map);
    return kernel;
}

void kernel_free(struct kernel *kernel)
{
    input_filter_free(kernel->input_filter);
    free(kernel);
}

int kernel_open_netlink(struct kernel *kernel, struct netlink **ret)
{
    static const struct netlink_ops NETLINK = {
        .links = on_links, .hardware = on_hardware, .address = on_address, .filter_gone = on_filter_gone, .path_gone = on_path_gone,
        .deaf = on_deaf, .resync = on_resync};
    const struct netlink_config config = {.interfaces = kernel->context->config->interfaces, .n = kernel->context->config->n_interfaces,
                                          .worker = kernel->context->workers[WORKER_RENEWALS], .requester = kernel->context->requester};

    return log_error(LOG_FATAL, "netlink", netlink_init(ret, kernel->context->loop, &config, &NETLINK, kernel));
}

static int open_routes(struct kernel *kernel)
{
    int err = host_open(kernel->deps.host);
    if (err != 0) {
        return err;
    }
    return bgp_open(kernel->deps.bgp);
}

static int open_packet_sockets(struct kernel *kernel)
{
    int err = addresses_open(kernel->deps.addresses);
    if (err != 0) {
        return err;
    }
    return conflict_open(kernel->deps.conflict);
}

int kernel_open(struct kernel *kernel, bool is_member)
{
    check_own_address(kernel);
    int err = log_error(LOG_FATAL, "routes", open_routes(kernel));
    if (err != 0) {
        return err;
    }
    timer_repeat(&kernel->fence_timer, on_check, CHECK_MS, CHECK_MS);
    err = packet_fence_open(kernel->deps.fence, is_member);
    if (err != 0) {
        return err;
    }
    err = adopt_open(kernel->deps.adopt, is_member);
    if (err != 0) {
        return err;
    }
    sweep_delete_bypasses(); /* They serve the local routes of kept connections, which N4 has just removed. */
    packet_fence_remove_earlier(kernel->deps.fence);
    kernel->may_fence_stored_vips = is_member && !kernel->context->config->witness;
    limit_waits_for_kernel(kernel);
    if (packet_fence_is_unfenced_witness(kernel->deps.fence)) {
        return 0;
    }
    return log_error(LOG_FATAL, "opening packet sockets", open_packet_sockets(kernel));
}

/* A VIP's address without the mark, put there by hand: without the fence it would be answered for. Whether all are gone. */
static bool remove_unmarked(struct kernel *kernel)
{
    uint32_t n_strays;
    const struct addr *strays = fence_map_strays(kernel->deps.map, &n_strays);
    bool gone = true;

    FOR_USED_VIPS(slot, vip, kernel->context->table) {
        if (context_host_has_vip(kernel->context, vip) && netlink_address_del(kernel->context->netlink, &vip->address.addr) != 0) {
            gone = false;
        }
    }
    FOR_FIRST(addr, strays, n_strays) {
        if (netlink_has(kernel->context->netlink, addr) && netlink_address_del(kernel->context->netlink, addr) != 0) {
            gone = false;
        }
    }
    return gone;
}

void kernel_release_all_vips(struct kernel *kernel)
{
    (void)requester_suspend_timeout(kernel->context->requester); /* An addition may be under way. The timeout is never restored. */
    if (kernel->context->is_restart) {
        kernel->left_behind = true; /* all stays as it is, until the lease's end, for the run that comes next */
        return;
    }
    if (!packet_fence_is_locked(kernel->deps.fence)) {
        return; /* it never had the fence here: what there is belongs to another daemon, or is behind an earlier run's */
    }
    kernel->ops->holdings_changed(kernel->ud); /* nothing is sent on any more */
    /* Until the loop is done, the core may go on asking, with a lease that still runs: for what comes next nothing is added and
     * the gate stays shut, or an address would be there when the fence is taken away. */
    packet_fence_seal(kernel->deps.fence);
    netlink_seal(kernel->context->netlink);
    kernel->left_behind = netlink_flush_marked(kernel->context->netlink, NULL, NULL) < 0 || !remove_unmarked(kernel);
    if (kernel->left_behind) {
        log_write(LOG_ADDR_FAILED, "what=\"releasing all VIPs\"");
    }
}

bool kernel_has_remaining_vip_addresses(const struct kernel *kernel)
{
    return kernel->left_behind;
}

void kernel_close(struct kernel *kernel)
{
    addresses_close(kernel->deps.addresses);
    conflict_close(kernel->deps.conflict);
    adopt_forget(kernel->deps.adopt);
    bgp_close(kernel->deps.bgp);
    netlink_cancel_renewal(kernel->context->netlink);
    host_close(kernel->deps.host, kernel->left_behind);
    if (!kernel->left_behind && packet_fence_is_locked(kernel->deps.fence)) { /* Otherwise they may be another daemon's. */
        sweep_delete_all(kernel->context);
    }
    input_filter_close(kernel->input_filter, kernel->left_behind);
}
