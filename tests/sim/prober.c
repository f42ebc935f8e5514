/*
 * The mode --reach: simulates the clients' subnet, in which the nodes probe each other's VIPs
 * (ownership/leader/reach.c). The subnet has partitions, isolated hosts, firewalls, and probers that report
 * false results. The mode has its own random generator, so that it does not change the random sequence of
 * other modes.
 *
 * The mode checks that a VIP is never moved off a node as unreachable while clients can reach it there (rule
 * R1 in docs/reference/safety.md).
 */

#include <string.h>

#include "sim.h"

#define PROBE_INTERVAL_NS (500 * MS)
#define ISOLATION_DETECTION_NS (3000 * MS) /* the time that a node needs to find that no host replies */
/* A fault may be recorded in the table this long after it has ended, because the Raft log may have been
 * stalled. */
#define RECORDING_DELAY_MAX_NS (40 * 1000 * MS)
#define HOST_FAULT_PERMILLE 100

static struct
{
    uint64_t change_at;
    uint64_t applied;
    int partition[SIM_NODES]; /* Hosts in the same partition can reach each other. */
    int clients_partition;
    bool drops_probes[SIM_NODES];
    bool port_blocks_vips[SIM_NODES];  /* The host's switch port passes only its own address. */
    bool has_no_gateway[SIM_NODES];    /* The host has no route to clients beyond the subnet. */
    bool reports_falsely[SIM_NODES];   /* The host reports random probe results. */
    uint64_t faulty_at[SIM_NODES];     /* when clients last could not reach a VIP on the host */
    uint64_t link_up_since[SIM_NODES]; /* 0 while the daemon or its interface is down */
    uint64_t unreached[VIPS_MAX];
    struct asked_vip results[SIM_NODES][VIPS_MAX];
} subnet;

void prober_start_mode(void)
{
    memset(&subnet, 0, sizeof subnet);
    if (world.reach) {
        world_at(world.now + PROBE_INTERVAL_NS, TIMER_PROBER, -1);
    }
}

/* Chooses new faults for the subnet. Of ten choices, three have no partition, three split the subnet into
 * two halves, three isolate one host, and one isolates every host. */
static void choose_subnet_faults(void)
{
    struct chance *chance = &world.prober;
    uint64_t dice = chance_below(chance, 10);

    memset(subnet.partition, 0, sizeof subnet.partition);
    subnet.clients_partition = 0;
    for (int i = 0; i < world.n; i++) {
        if (dice >= 3 && dice < 6) {
            subnet.partition[i] = (int)chance_below(chance, 2);
        } else if (dice == 9) {
            subnet.partition[i] = i + 1;
        }
        subnet.drops_probes[i] = chance_permille(chance, HOST_FAULT_PERMILLE);
        subnet.reports_falsely[i] = chance_permille(chance, HOST_FAULT_PERMILLE);
        subnet.has_no_gateway[i] = chance_permille(chance, HOST_FAULT_PERMILLE);
        subnet.port_blocks_vips[i] = chance_permille(chance, HOST_FAULT_PERMILLE);
    }
    if (dice == 6 || dice == 7 || dice == 8) {
        subnet.partition[chance_below(chance, (uint64_t)world.n)] = 1;
    }
    subnet.change_at = world.now + chance_span(chance, 2000 * MS, 25000 * MS);
}

/*
 * Returns whether `host` is in the same partition as the clients, or as any other host apart from `except`.
 */
static bool has_reachable_neighbour(int host, int except)
{
    for (int i = 0; i < world.n; i++) {
        if (i != host && i != except && subnet.partition[i] == subnet.partition[host]) {
            return true;
        }
    }
    return subnet.partition[host] == subnet.clients_partition;
}

static enum reach probe_vip(const struct sim_node *node, int host, int address)
{
    if (subnet.reports_falsely[node->slot]) {
        if (chance_permille(&world.prober, 200)) {
            return REACH_ANSWERED_FAR;
        }
        return (enum reach)chance_below(&world.prober, REACH_FILTERED + 1);
    }
    bool in_same_partition = subnet.partition[node->slot] == subnet.partition[host];
    if (in_same_partition && !subnet.drops_probes[host] && !subnet.port_blocks_vips[host] &&
        kernel_holds(&world.nodes[host], address)) {
        return subnet.has_no_gateway[node->slot] ? REACH_ANSWERED : REACH_ANSWERED_FAR;
    }
    const struct silence silence = {
        .others = has_reachable_neighbour(node->slot, host),
        .own = in_same_partition && !subnet.drops_probes[host] && subnet.port_blocks_vips[host],
        .answered = !subnet.drops_probes[host] || world.now % 2,
        .unfound = !in_same_partition || subnet.port_blocks_vips[host],
    };
    return reach_classify_timeout(&silence);
}

/* Returns what the owner of a VIP reports about its own connection to the clients. */
static enum reach check_own_connectivity(int host)
{
    if (!has_reachable_neighbour(host, host)) {
        return REACH_ALONE;
    }
    return subnet.has_no_gateway[host] ? REACH_NO_GATEWAY : REACH_UNKNOWN;
}

static void probe_all_vips(struct sim_node *node)
{
    struct event event = {.type = EV_ASKED, .asked = {.list = subnet.results[node->slot]}};

    for (int i = 0; i < node->table->vips_end; i++) {
        const struct vip *vip = &node->table->vips[i];
        int host = vip->used && vip->owner != SLOT_NONE ? members_host_at(node->table, vip->owner) : -1;
        if (host < 0 || (world.clients && !net_is_link_open(node->slot, host))) {
            continue;
        }
        enum reach reach;
        if (host == node->slot) {
            reach = check_own_connectivity(host);
        } else {
            reach = probe_vip(node, host, address_index(&vip->address.addr));
        }
        subnet.results[node->slot][event.asked.n++] =
            (struct asked_vip){.moved = vip->moved, .item = {.vip = (uint16_t)i, .reach = (uint8_t)reach}};
    }
    node_event(node, &event);
    node_wake(node, world.now);
}

/*
 * Sets in `link` whether any host replies to the node on that interface, and whether the node is isolated.
 * After the daemon has started or the interface has come up, the node sees a reply at once, but detects
 * isolation only after some seconds.
 */
void prober_update_link_isolation(const struct sim_node *node, struct link *link)
{
    uint64_t *since = &subnet.link_up_since[node->slot];
    uint64_t up_for_ns = world.now - *since;

    link->answered = world.reach && link->up && *since != 0 && up_for_ns > MS &&
                     has_reachable_neighbour(node->slot, node->slot);
    link->alone_ms =
        world.reach && link->up && *since != 0 && up_for_ns > ISOLATION_DETECTION_NS && !link->answered;
    if (!link->up) {
        *since = 0;
    } else if (*since == 0) {
        *since = world.now;
    }
}

static void report_changed_isolation(struct sim_node *node)
{
    struct link now = node->report.links[0];

    prober_update_link_isolation(node, &now);
    if (now.answered != node->report.links[0].answered || now.alone_ms != node->report.links[0].alone_ms) {
        act_links(node);
    }
}

void prober_run_probes(void)
{
    if (world.calm || world.clients) {
        subnet.change_at = UINT64_MAX;
        memset(subnet.partition, 0, sizeof subnet.partition);
        memset(subnet.drops_probes, 0, sizeof subnet.drops_probes);
        memset(subnet.reports_falsely, 0, sizeof subnet.reports_falsely);
        memset(subnet.port_blocks_vips, 0, sizeof subnet.port_blocks_vips);
        memset(subnet.has_no_gateway, 0, sizeof subnet.has_no_gateway);
        subnet.clients_partition = 0;
    } else if (world.now >= subnet.change_at) {
        choose_subnet_faults();
    }
    for (int i = 0; i < world.n; i++) {
        struct sim_node *node = &world.nodes[i];
        if (!has_reachable_neighbour(i, i) || subnet.has_no_gateway[i] || subnet.port_blocks_vips[i]) {
            subnet.faulty_at[i] = world.now;
        }
        if (node->alive && node->phase == STARTED && node->replica.caught_up &&
            world.now >= node->stalled_until) {
            probe_all_vips(node);
            report_changed_isolation(node);
        }
        if (!node->alive) {
            subnet.link_up_since[i] = 0;
        }
    }
    world_at(world.now + PROBE_INTERVAL_NS, TIMER_PROBER, -1);
}

/*
 * Checks that the Raft log entries which the node has just applied mark a VIP as unreachable only on hosts
 * that recently had a fault.
 */
void prober_check_unreachable_vips(const struct sim_node *node)
{
    if (!world.reach || node->table->applied <= subnet.applied) {
        /* The mode is off, or these entries were checked when another node applied them. */
        return;
    }
    subnet.applied = node->table->applied;
    for (int i = 0; i < node->table->vips_end; i++) {
        const struct vip *vip = &node->table->vips[i];
        uint64_t newly_unreached = vip->unreached & ~subnet.unreached[i];
        subnet.unreached[i] = vip->unreached;
        for (int slot = 0; slot < NODES_MAX; slot++) {
            int host = newly_unreached >> slot & 1 ? members_host_at(node->table, slot) : -1;
            if (host < 0) {
                continue;
            }
            world.stats->unreached++;
            if (subnet.faulty_at[host] == 0 || world.now - subnet.faulty_at[host] > RECORDING_DELAY_MAX_NS) {
                world_violated(VIOLATION_SAFETY, "VIP %s leaves %c, where clients reach it", vip->name,
                               'a' + host);
            }
        }
    }
}
