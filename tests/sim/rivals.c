/* What the mode --takeovers checks while hosts of different branches, the rivals, run at the same time.
 *
 * The faults do not spare a host that returns. So this file notes when they break the assumptions about such
 * a host (README.md), and for which addresses. Only those may then have a holder in each branch. */

#include <string.h>

#include "ownership/holder/roll_call.h"
#include "sim.h"

/* An obstacle still counts for this long, because a lost hello is repeated only after half a second. */
#define AFTERMATH_NS (1000 * MS)
/* A node that has had no lease for this long must probe again. The time allows for a slow clock. */
#define LAPSE_NS (1200 * MS)

static struct
{
    uint64_t rivals_until;
    uint64_t out_of_reach_until;
    uint64_t off_link_until;
    uint64_t leased_at[SIM_NODES]; /* when the host was last seen with a lease */
    uint32_t excused;              /* the addresses that may have two holders until the rivals are gone */
    bool has_two_holders;
} state;

void rivals_start_mode(void)
{
    memset(&state, 0, sizeof state);
}

static bool holds_any_vip(const struct sim_node *node)
{
    for (int address = 0; address < ADDRS; address++) {
        if (kernel_holds(node, address)) {
            return true;
        }
    }
    return false;
}

/* Returns false if the host can hold nothing without a new start. */
static bool find_epoch(const struct sim_node *node, uint32_t *ret)
{
    if (node->alive) {
        uint64_t term = node->consensus != NULL ? consensus_term(node->consensus) : node->disk.term;
        *ret = epoch_from_term(term);
        return term != 0;
    }
    *ret = node->kernel.lease_epoch;
    return holds_any_vip(node);
}

static bool are_rivals(const struct sim_node *node, const struct sim_node *other)
{
    uint32_t epoch;
    uint32_t other_epoch;

    return find_epoch(node, &epoch) && find_epoch(other, &other_epoch) && epoch != other_epoch;
}

/* Returns whether the node gets the other one's messages without delay. */
static bool hears(const struct sim_node *node, const struct sim_node *other)
{
    if (!node->alive || world.now < node->stalled_until || world.loss != 0 || world.lag[node->slot] != 0) {
        return false;
    }
    if (node->started_at >= other->started_at && !hello_lists(node->slot, other->slot)) {
        return false; /* The node that returns does not dial the other one. */
    }
    return net_carries_frames(node->slot, other->slot) && world.cut[other->slot][node->slot] == 0 &&
           world.late[other->slot][node->slot] == 0;
}

static void excuse_vips_without_probe(const struct table *table)
{
    FOR_USED_VIPS(slot, vip, table) {
        if (vip_skips_probe(vip)) {
            state.excused |= 1u << address_index(&vip->address.addr);
        }
    }
}

static void check_reach_of_rivals(const struct sim_node *node, const struct sim_node *other)
{
    state.rivals_until = world.now + AFTERMATH_NS;
    if (!hears(node, other)) {
        state.out_of_reach_until = world.now + AFTERMATH_NS;
    }
    if (!net_is_link_open(node->slot, other->slot) || world.loss != 0) {
        state.off_link_until = world.now + AFTERMATH_NS;
    }
    if (rivals_are_out_of_reach()) {
        excuse_vips_without_probe(node->table);
    }
}

void rivals_check_reach(void)
{
    if (world.calm) {
        rivals_start_mode();
        return;
    }
    if (world.now > state.rivals_until) {
        state.excused = 0;
        state.has_two_holders = false;
    }
    FOR_FIRST(node, world.nodes, world.n) {
        if (node->alive && core_is_leased(node->core, clock_own(node))) {
            state.leased_at[node->slot] = world.now;
        }
        FOR_FIRST(other, world.nodes, world.n) {
            if (are_rivals(node, other)) {
                check_reach_of_rivals(node, other);
            }
        }
    }
}

bool rivals_are_out_of_reach(void)
{
    return world.now < state.out_of_reach_until;
}

/* Returns whether a rival is between two holders of the address, or has it behind a closed packet fence. */
static bool may_rival_hold_without_probe(const struct sim_node *node, int address)
{
    FOR_FIRST(other, world.nodes, world.n) {
        if (!are_rivals(node, other) || !other->alive ||
            world.now > state.leased_at[other->slot] + LAPSE_NS) {
            continue;
        }
        if (!roll_call_must_probe(other->core) || other->kernel.addresses[address].present) {
            return true;
        }
    }
    return false;
}

void rivals_record_unanswered_probe(const struct sim_node *node, int address)
{
    if (!world.takeovers) {
        return;
    }
    rivals_check_reach();
    if (rivals_are_out_of_reach() &&
        (world.now < state.off_link_until || may_rival_hold_without_probe(node, address))) {
        world_say(node->slot, "finds 10.0.0.%d neither on the link nor at a node", 100 + address);
        state.excused |= 1u << address;
    }
}

bool rivals_may_both_hold(int host, int other, int address)
{
    if (!world.takeovers || world.nodes[host].kernel.lease_epoch == world.nodes[other].kernel.lease_epoch) {
        return false;
    }
    rivals_check_reach();
    if (!has_bit(state.excused, address)) {
        return false;
    }
    world.stats->excused += !state.has_two_holders;
    state.has_two_holders = true;
    return true;
}

void rivals_check_defeat(const struct sim_node *node, const struct branch *own, const struct branch *other)
{
    bool has_later_change = other->revised_ms > MAX(own->revised_ms, own->taken_over_ms);

    if (own->serves && holds_any_vip(node) && !other->serves && !has_later_change) {
        world_violated(VIOLATION_SAFETY, "%c loses its VIPs to a branch that does not serve",
                       'a' + node->slot);
    }
}
