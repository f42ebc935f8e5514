/*
 * The mode --units: each exclusive VIP has a unit, which is suspended when the lease ends. No unit may
 * continue after another node has run it (rule U1).
 *
 * The core's real decisions drive a model of daemon/programs/units.c and of vipd-units. That model is bolder
 * than the product: a suspension has no time limit, and no release waits for a unit. The table does not list
 * the units, so the mode does not change the course of a seed.
 */

#include "ownership/holder/unit_tenure.h"
#include "sim.h"

enum unit_stage
{
    UNIT_STOPPED = 0,
    UNIT_RUNNING,
    UNIT_SUSPENDED,
};

struct unit
{
    enum unit_stage stage;
    uint64_t deadline; /* the end of the last lease that the daemon has sent, by the host's clock */
    struct unit_tenure tenure;
    char overtaken_by; /* the name of a host that has run the unit since this one's last order to run, or 0 */
};

static struct unit units[SIM_NODES][ADDRS];

void units_start_mode(void)
{
    memset(units, 0, sizeof units);
}

static void halt_unit(struct unit *unit)
{
    if (!unit->tenure.is_open) {
        unit->stage = UNIT_STOPPED;
    } else if (unit->stage == UNIT_RUNNING) {
        unit->stage = UNIT_SUSPENDED;
        world.stats->suspended++;
    }
}

void units_handle_daemon_exit(const struct sim_node *node)
{
    /* A unit that still runs may be adopted by the next daemon, until its deadline. */
    FOR_ALL(unit, units[node->slot]) {
        unit->tenure = (struct unit_tenure){0};
        if (unit->stage == UNIT_SUSPENDED) {
            halt_unit(unit);
        }
    }
}

void units_handle_power_loss(const struct sim_node *node)
{
    memset(units[node->slot], 0, sizeof units[node->slot]);
}

/* Returns whether `node` is in another branch, and of the kind that U1 assumes to stay off. */
static bool is_unknown_rival(const struct sim_node *node, const struct sim_node *suspended)
{
    const struct table *table = suspended->table;

    if (node->table->epoch.number == table->epoch.number) {
        return false;
    }
    int slot = table_node_by_id(table, node->id);
    int own_slot = table_node_by_id(table, suspended->id);
    if (slot == SLOT_NONE || own_slot == SLOT_NONE) {
        return true;
    }
    return !has_bit(table->voters, slot) && !has_bit(table->voters, own_slot);
}

static void overtake_other_hosts(const struct sim_node *node, int address)
{
    FOR_FIRST(other, world.nodes, world.n) {
        struct unit *unit = &units[other->slot][address];
        if (other != node && unit->stage != UNIT_STOPPED && !is_unknown_rival(node, other)) {
            unit->overtaken_by = node->name[0];
        }
    }
}

static void run_unit(const struct sim_node *node, int address, uint64_t lease_end)
{
    struct unit *unit = &units[node->slot][address];

    if (unit->stage == UNIT_SUSPENDED) {
        world_say(node->slot, "continues the unit of 10.0.0.%d", 100 + address);
        world.stats->continued++;
        if (unit->overtaken_by != 0) {
            world_violated(VIOLATION_SAFETY, "%s continues the unit of 10.0.0.%d, which %c has run meanwhile",
                           node->name, 100 + address, unit->overtaken_by);
        }
    }
    unit->stage = UNIT_RUNNING;
    unit->deadline = lease_end;
    unit->overtaken_by = 0;
    overtake_other_hosts(node, address);
}

static void poll_unit(const struct sim_node *node, int address, uint64_t now)
{
    struct unit *unit = &units[node->slot][address];
    const struct addr addr = address_of(address);
    int vip = table_vip_by_addr(node->table, &addr);

    if (unit->stage == UNIT_RUNNING && now >= unit->deadline) {
        halt_unit(unit); /* vipd-units has done this while the daemon was paused or dead. */
    }
    if (vip == SLOT_NONE || node->table->vips[vip].settings.stateless) {
        *unit = (struct unit){0};
        return;
    }
    unit_tenure_update(&unit->tenure, node->core, vip, now);
    bool should_run = core_may_run_units(node->core, vip, now);
    if (!should_run || unit->stage == UNIT_SUSPENDED) {
        halt_unit(unit);
    }
    if (should_run) {
        run_unit(node, address, core_get_lease_end(node->core, now));
    }
}

void units_poll(const struct sim_node *node)
{
    if (!world.units || !core_caught_up(node->core)) {
        return;
    }
    uint64_t now = clock_own(node);
    for (int address = 0; address < ADDRS; address++) {
        poll_unit(node, address, now);
    }
}
