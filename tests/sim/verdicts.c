/* The mode --ports: the nodes report random verdicts on two ports of each VIP. These move VIPs, undo moves,
 * and keep VIPs on drained nodes. After the faults, the ports go on failing until every VIP is held. */

#include "placement/plan.h"
#include "sim.h"
#include "wire/command.h"

constexpr unsigned N_PORTS = 2;
constexpr unsigned REPORTS_PER_TURN = 3;

static struct
{
    struct chance chance;
    bool is_healing;
} state;

void verdicts_start_mode(void)
{
    state.chance = (struct chance){world.seed * 263 + 5};
    state.is_healing = false;
    world_at(world.now + 10 * world.unit, TIMER_VERDICTS, -1);
}

/* As in the daemon, the leader submits the command without its core. */
static void submit(struct sim_node *leader, int node, const struct port_update *updates, uint32_t n)
{
    const struct command command = {.type = COMMAND_PORTS,
                                    .format = leader->table->format,
                                    .ports = {(int8_t)node, leader->table->nodes[node].id, n, updates}};
    uint8_t bytes[64 * PORT_UPDATES_MAX];
    size_t len;
    uint64_t index;

    if (command_encode(&command, bytes, sizeof bytes, &len) == 0 &&
        consensus_submit(leader->consensus, bytes, len, clock_own(leader) / MS, &index) == 0) {
        world_note("verdicts", leader->slot, (uint64_t)node, index);
    }
}

static void report_random_verdict(struct sim_node *leader)
{
    const struct table *table = leader->table;
    struct chance *chance = &state.chance;
    uint16_t slot = (uint16_t)chance_below(chance, (uint64_t)table->vips_end);
    bool is_owner = chance_below(chance, 2) == 0;
    int node = is_owner ? table->vips[slot].owner : (int)chance_below(chance, NODES_MAX);
    struct port_update update = {.vip = slot, .moved = table->vips[slot].moved};

    update.number = (uint16_t)(80 + chance_below(chance, N_PORTS));
    update.sign = (enum port_sign)chance_below(chance, PORT_SIGNS_N);
    update.impact = (enum port_impact)chance_below(chance, PORT_IMPACT_OUTAGE + 1);
    update.fails_since_arrival = chance_below(chance, 2) == 0;
    if (vip_is_there(&table->vips[slot]) && node != SLOT_NONE && table->nodes[node].used) {
        submit(leader, node, &update, 1);
    }
}

static void report_recovery(struct sim_node *leader)
{
    const struct table *table = leader->table;
    struct port_update updates[PORT_UPDATES_MAX];
    uint32_t n = 0;

    FOR_FIRST(port, table->learnt_ports.items, MIN(table->learnt_ports.n, PORT_UPDATES_MAX)) {
        updates[n++] = (struct port_update){.vip = port->vip,
                                            .moved = table->vips[port->vip].moved,
                                            .number = port->number,
                                            .sign = PORT_SIGN_PROBE_ANSWERED};
    }
    FOR_NODES(node, table) {
        submit(leader, node, updates, n);
    }
}

static void take_turn(struct sim_node *leader)
{
    if (state.is_healing && plan_has_failing_ports(leader->table)) {
        report_recovery(leader);
    }
    for (unsigned i = 0; !world.calm && leader->table->vips_end > 0 && i < REPORTS_PER_TURN; i++) {
        report_random_verdict(leader);
    }
}

void verdicts_poll(struct sim_node *node)
{
    if (node->has_verdicts_due && node->consensus != nullptr && node_leads(node)) {
        take_turn(node);
    }
    node->has_verdicts_due = false;
}

void verdicts_handle_timer(void)
{
    char why[200];

    state.is_healing |= world.calm && oracle_held(why);
    FOR_FIRST(node, world.nodes, world.n) {
        node->has_verdicts_due = true;
    }
    world_at(world.now + world.unit, TIMER_VERDICTS, -1);
}
