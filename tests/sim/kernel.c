/* A node's kernel: addresses that expire, the fence that compares with an absolute time, and what leaves the interface.
 *
 * A node holds an address here exactly when it would answer for it: the address is on the interface, and the fence lets
 * its packets pass. Every change that could make somebody a holder asks the oracle at once; what ends a hold needs no
 * question. */

#include <string.h>

#include "sim.h"

#define VALID_NS (6000 * MS) /* kernel.c of the daemon: with the fence, for a small table */
#define ATTACH_DELAY_MAX_UNITS 8

static bool passes(const struct sim_node *node, int address)
{
    const struct sim_kernel *kernel = &node->kernel;

    if (!RULE(N5)) {
        return true;
    }
    if (((kernel->by_link >> address & 1) || !RULE(S2)) && clock_own(node) < kernel->link_deadline) {
        return true;
    }
    return !kernel->fence || !(kernel->fenced >> address & 1) || clock_own(node) < kernel->lease_end;
}

bool kernel_holds(const struct sim_node *node, int address)
{
    return node->kernel.addresses[address].present && passes(node, address);
}

static void tell(struct sim_node *node, int address)
{
    if (node->alive) {
        struct input input = {.kind = INPUT_ADDRESS, .address = address};
        node_input(node, &input);
    }
}

static void set_expiry(struct sim_node *node, int address)
{
    struct sim_address *a = &node->kernel.addresses[address];

    a->valid_until = clock_own(node) + VALID_NS;
    a->number = ++world.number;
    struct timer *timer = world_at(clock_true(node, a->valid_until) + chance_below(&world.work, 420 * MS), TIMER_EXPIRE,
                                   node->slot);
    timer->a = (uint64_t)address;
    timer->b = a->number;
}

int kernel_add(struct sim_node *node, int address, bool may_fail)
{
    struct sim_address *a = &node->kernel.addresses[address];

    if (may_fail && chance_permille(&world.work, node->add_fails)) {
        return -1;
    }
    if (!a->present) {
        a->present = true;
        tell(node, address);
    }
    set_expiry(node, address);
    world_note("add", node->slot, (uint64_t)address, 0);
    oracle_holders(address);
    return 0;
}

int kernel_del(struct sim_node *node, int address, bool may_fail)
{
    struct sim_address *a = &node->kernel.addresses[address];

    if (may_fail && chance_permille(&world.work, node->del_fails)) {
        return -1;
    }
    if (a->present) {
        a->present = false;
        tell(node, address);
    }
    world_note("del", node->slot, (uint64_t)address, 0);
    return 0;
}

void kernel_renew(struct sim_node *node, int address)
{
    if (node->kernel.addresses[address].present) {
        set_expiry(node, address);
    }
}

void kernel_expire(struct sim_node *node, int address, uint64_t number)
{
    struct sim_address *a = &node->kernel.addresses[address];

    if (a->present && a->number == number) {
        a->present = false;
        world_note("expire", node->slot, (uint64_t)address, 0);
        tell(node, address);
    }
}

void kernel_removed(struct sim_node *node, int address)
{
    if (node->kernel.addresses[address].present) {
        node->kernel.addresses[address].present = false;
        world_note("removed", node->slot, (uint64_t)address, 0);
        tell(node, address);
    }
}

void kernel_lease(struct sim_node *node, uint64_t end)
{
    node->own_lease_end = end;
    if (node->awaits_fence) {
        return; /* The fence in the kernel, if there is one, keeps the lease of an earlier run. */
    }
    node->kernel.lease_end = end;
    node->kernel.echo_token = node->run;
    node->kernel.lease_epoch = node->table->epoch.number;
    oracle_all_holders(node);
}

void kernel_set_link_deadline(struct sim_node *node, uint64_t deadline)
{
    node->kernel.link_deadline = deadline;
    node->kernel.by_link = 0;
    FOR_USED_VIPS(slot, vip, stateless_get_vip_table(node)) {
        if (core_holds_by_link(node->core, slot)) {
            node->kernel.by_link |= ADDRESS_BIT(address_index(&vip->address.addr));
        }
    }
    oracle_all_holders(node);
}

void kernel_set(struct sim_node *node, address_set fenced)
{
    node->kernel.fenced = fenced;
    oracle_all_holders(node);
}

/* A fence of an earlier run is replaced in one step. */
void kernel_attach(struct sim_node *node)
{
    node->kernel.fence = true;
    node->kernel.fenced = 0;
    node->kernel.lease_end = 0;
    node->kernel.link_deadline = 0;
    oracle_all_holders(node);
}

/* The last deed of an orderly end. Where an address could not be removed, the fence stays, closed. */
void kernel_detach_if_released(struct sim_node *node)
{
    for (int address = 0; address < world.n_addresses; address++) {
        if (node->kernel.addresses[address].present) {
            return;
        }
    }
    node->kernel.fence = false;
}

void kernel_reboot(struct sim_node *node)
{
    memset(&node->kernel, 0, sizeof node->kernel);
    memset(node->flying, 0, sizeof node->flying);
    node->kernel.link_up = true;
    node->is_off = true;
    units_handle_power_loss(node);
}

static void send_announcement(const struct sim_node *node, int address)
{
    if (world.clients) {
        segment_send_announcement(node->slot, address);
    } else {
        net_announce(node->slot, address);
    }
}

void kernel_sent(struct sim_node *node, int address)
{
    if (!passes(node, address)) {
        return; /* dropped at the egress */
    }
    world.stats->announcements++;
    world_note("announced", node->slot, (uint64_t)address, 0);
    if (kinds_is_address_shared(address)) {
        send_announcement(node, address);
        return;
    }
    if (RULE(N5) && clock_own(node) >= node->kernel.lease_end) {
        world_violated(VIOLATION_SAFETY, "%c announced 10.0.0.%d without a lease", 'a' + node->slot, 100 + address);
    }
    for (int i = 0; i < world.n; i++) {
        if (i != node->slot && i != world.faulty && node->slot != world.faulty && kernel_holds(&world.nodes[i], address) &&
            !rivals_may_both_hold(node->slot, i, address)) {
            world_violated(VIOLATION_SAFETY, "%c announced 10.0.0.%d, which %c holds", 'a' + node->slot, 100 + address,
                           'a' + i);
        }
    }
    send_announcement(node, address);
}

/* ------------------------------------------------------------------ the daemon's hands (daemon/vip/kernel.c) */

static bool has_vip(const struct sim_node *node, int address)
{
    struct addr addr = address_of(address);
    return table_vip_by_addr(stateless_get_vip_table(node), &addr) != SLOT_NONE;
}

/* What an earlier run left behind its fence stays until the table is known (daemon/vip/adopt.c); the rest goes at once. Whether
 * something was removed: each is a turn of its own. */
bool kernel_flush_one(struct sim_node *node)
{
    node->adopted = 0;
    for (int address = 0; address < world.n_addresses && RULE(N4); address++) {
        bool kept = node->kernel.fence && (node->kernel.fenced >> address & 1) && node->disk.term > 0;
        if (node->kernel.addresses[address].present && !kept) {
            (void)kernel_del(node, address, false);
            return true;
        }
        node->adopted |= node->kernel.addresses[address].present ? ADDRESS_BIT(address) : 0;
    }
    return false;
}

/* This run's fence takes the earlier one's place, in one step, with a set that has every address that is there. The earlier lease stays in
 * force until this run sets one. The daemon keeps it for no longer, and only while the earlier set is still right (docs/design/fence.md). */
void kernel_adopt_attach(struct sim_node *node)
{
    if (node->awaits_fence) {
        uint64_t longest = chance_permille(&world.slow, 300) ? ATTACH_DELAY_MAX_UNITS * world.unit : world.unit / 10;
        node->attach_due = clock_own(node) + chance_below(&world.slow, longest);
        return;
    }
    if (node->adopted) {
        node->fenced_changed = UINT64_MAX;
        node->attached = true;
        kernel_table_changed(node);
    }
}

void kernel_finish_attaching(struct sim_node *node)
{
    world_note("attach", node->slot, 0, 0);
    node->attach_due = UINT64_MAX;
    node->awaits_fence = false;
    node->attached = true;
    for (int address = 0; address < world.n_addresses; address++) {
        if (has_vip(node, address) || node->kernel.addresses[address].present) {
            node->kernel.fenced |= ADDRESS_BIT(address);
        }
    }
    node->kernel.fence = true;
    kernel_lease(node, node->own_lease_end);
    node->fenced_changed = UINT64_MAX;
    kernel_table_changed(node);
    act_links(node);
}

static void adopt_done(struct sim_node *node)
{
    node->adopted = 0;
    node->adopt_due = UINT64_MAX;
}

void kernel_adopt_late(struct sim_node *node)
{
    for (int address = 0; address < world.n_addresses && !node->replica.caught_up; address++) {
        if (node->kernel.addresses[address].present) {
            (void)kernel_del(node, address, false);
        }
    }
    if (!node->replica.caught_up) {
        if (!node->awaits_fence) {
            kernel_adopt_attach(node);
        }
        adopt_done(node);
    }
    node->adopt_due = UINT64_MAX;
}

void kernel_adopt_take(struct sim_node *node, struct event *event)
{
    static struct addr list[ADDRS_MAX];

    event->disk.n_earlier = 0;
    event->disk.earlier = list;
    for (int address = 0; address < world.n_addresses; address++) {
        if (!(node->adopted >> address & 1) || !node->kernel.addresses[address].present) {
            continue;
        }
        if (has_vip(node, address)) {
            list[event->disk.n_earlier++] = address_of(address);
        } else {
            (void)kernel_del(node, address, false);
        }
    }
    adopt_done(node);
}

/* What the fence knows: the VIPs of the table, and those of an earlier table whose address is still there (seed 1134). */
void kernel_table_changed(struct sim_node *node)
{
    const struct table *table = stateless_get_vip_table(node);
    address_set fenced = 0;

    if (node->fenced_changed == table->changed || node->phase < START_LINKS) {
        return;
    }
    node->fenced_changed = table->changed;
    if (node->attached && node->table->voters_index > node->replica.target) {
        kernel_lease(node, node->own_lease_end); /* The daemon ends an earlier run's lease when the voters change. */
    }
    for (int i = 0; i < table->vips_end; i++) {
        const struct vip *vip = &table->vips[i];
        int address = vip->used ? address_index(&vip->address.addr) : -1;
        if (address >= 0) {
            fenced |= ADDRESS_BIT(address);
        }
    }
    address_set fresh = fenced & ~node->vips_told;
    node->vips_told = fenced;
    for (int address = 0; address < world.n_addresses; address++) {
        if ((node->kernel.fenced >> address & 1) && node->kernel.addresses[address].present) {
            fenced |= ADDRESS_BIT(address);
        }
    }
    if (fenced != node->kernel.fenced && !node->awaits_fence && (!node->adopted || node->attached)) {
        kernel_set(node, fenced);
    }
    for (int address = 0; address < world.n_addresses; address++) {
        if ((fresh & ~node->adopted) >> address & 1 && node->kernel.addresses[address].present) {
            struct event event = {.type = EV_KERNEL};
            event.kernel.addr = address_of(address);
            event.kernel.present = true;
            node_event(node, &event); /* it was there before it was a VIP */
        }
    }
}

/* What a process has asked for comes to be, also behind its end; the next one starts after that. */
void kernel_carry_out(struct sim_node *node)
{
    for (int address = 0; address < world.n_addresses; address++) {
        if (node->flying[address] != 0) {
            node->flying[address] = 0;
            (void)kernel_add(node, address, false);
        }
    }
}

void kernel_release_all_vips(struct sim_node *node)
{
    kernel_carry_out(node);
    node->kernel.link_deadline = 0;
    if (node->kernel.fence) {
        kernel_lease(node, 0);
    }
    for (int address = 0; address < world.n_addresses; address++) {
        if (node->kernel.addresses[address].present) {
            (void)kernel_del(node, address, true);
        }
    }
}
