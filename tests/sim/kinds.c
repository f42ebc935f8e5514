/* The mode --kinds: clients make VIPs stateless and exclusive, while hosts are cut off from both the cluster
 * and the VIPs' link. An address must have one holder from the moment at which the cluster calls it
 * exclusive. */

#include "sim.h"

#define ISLAND_MIN_NS (2500 * MS) /* A node needs this long to start alone and to take a VIP. */
#define ISLAND_UNITS_MAX 30
#define PAUSE_UNITS_MAX 8

static struct
{
    struct chance chance;
    uint32_t shared; /* the addresses that two hosts may hold */
    int island;      /* the host that is cut off, or SLOT_NONE */
    uint64_t island_until;
    bool will_reboot;
} state;

void kinds_start_mode(void)
{
    state.chance = (struct chance){world.seed * 257 + 3};
    state.shared = 0;
    state.island = SLOT_NONE;
    world_at(world.now + 10 * world.unit, TIMER_KINDS, -1);
}

bool kinds_is_address_shared(int address)
{
    return world.kinds ? has_bit(state.shared, address) : stateless_has_address(address);
}

void kinds_handle_new_entry(const struct table *table)
{
    if (!world.kinds) {
        return;
    }
    FOR_VIPS(slot, vip, table) {
        int address = address_index(&vip->address.addr);

        if (vip->settings.stateless) {
            state.shared |= 1u << address;
        } else if (has_bit(state.shared, address) && !kind_change_is_pending(table, vip)) {
            state.shared &= ~(1u << address);
            world_say(-1, "%s is exclusive", vip->name);
            oracle_holders(address);
        }
    }
}

/* A leader that is cut off has entries that are never committed. */
static int choose_island(void)
{
    const struct sim_node *leader = oracle_leader();

    if (leader != NULL && chance_permille(&state.chance, 500)) {
        return leader->slot;
    }
    return (int)chance_below(&state.chance, (uint64_t)world.n);
}

static void begin_island(void)
{
    state.island = choose_island();
    state.island_until =
        world.now + ISLAND_MIN_NS + chance_below(&state.chance, ISLAND_UNITS_MAX * world.unit);
    state.will_reboot = chance_permille(&state.chance, 500);
    world.apart = world.off_link = 1u << state.island;
    world_say(state.island, "is cut off");
}

static void end_island(void)
{
    world_say(state.island, "is connected again");
    state.island = SLOT_NONE;
    world.apart = world.off_link = 0;
}

static void reboot_island(void)
{
    struct sim_node *node = &world.nodes[state.island];

    state.will_reboot = false;
    if (node->alive) {
        node_crash(node);
        kernel_reboot(node);
        faults_restart(node, world.unit / 4);
    }
}

void kinds_handle_timer(void)
{
    uint64_t delay_ns = world.unit;

    if (state.island == SLOT_NONE) {
        if (world.calm) {
            return;
        }
        begin_island();
    } else if (world.calm || world.now >= state.island_until) {
        end_island();
        delay_ns = chance_span(&state.chance, world.unit, PAUSE_UNITS_MAX * world.unit);
    } else if (state.will_reboot) {
        reboot_island();
    }
    world_at(world.now + delay_ns, TIMER_KINDS, -1);
}
