/*
 * The mode --survival: checks that the cluster survives the loss of a node whenever the leader predicts that
 * it would.
 *
 * A seed gives its cluster up to three lasting faults that may have no effect by themselves, such as a cut
 * path between two followers. It then asks the leader whether the loss of a certain node would be survived,
 * and cuts that node's power. If the prediction was "survived", every VIP that was held must be held again
 * within a time limit. Without any fault, the prediction must be "survived".
 */

#include <errno.h>
#include <string.h>

#include "ownership/standing/standing.h"
#include "ownership/view/lost_vips.h"
#include "sim.h"

#define VIPS_N 8
#define FREE_VIPS_N 5 /* This many VIPs may run on any node. The others are restricted to two nodes. */
#define FAULTS_N_MAX 3
#define POLL_NS (2 * MS)
#define DETECTION_NS (3000 * MS) /* the time within which every node reports its unreachable peers */
#define RECOVERY_MAX_NS (10000 * MS)
#define FORMING_MAX_NS (60000 * MS)

enum lasting_fault
{
    LASTING_NO_DATAGRAMS = 0, /* No datagram reaches the node. */
    LASTING_NO_CONNECTIONS,   /* The node has no TCP connection. */
    LASTING_DATAGRAM_PATH,    /* Datagrams from one peer do not reach the node. */
    LASTING_STREAM_PATH,      /* The node has no TCP connection with one peer. */
    LASTING_READ_ONLY,
    LASTING_NO_FENCE,
    LASTING_DOWN,
};
#define LASTING_FAULTS_N (LASTING_DOWN + 1)

enum phase
{
    PHASE_FORMING = 0,
    PHASE_DETECTING,
    PHASE_RECOVERING,
};

static struct
{
    struct chance chance;
    enum phase phase;
    uint64_t phase_at;
    uint64_t query_at;
    unsigned n_faults;
    int victim;
    unsigned held_before; /* the set of VIPs that were held before the power was cut */
    uint64_t all_held_since;
} state;

void survival_start_mode(void)
{
    memset(&state, 0, sizeof state);
    state.chance = (struct chance){world.seed * 137 + 11};
    state.phase_at = world.now;
    world_at(world.now + POLL_NS, TIMER_SCRIPT, -1);
}

/* Returns the set of nodes with which `node` has no TCP connection. */
uint64_t survival_get_unconnected_nodes(const struct sim_node *node)
{
    uint64_t unconnected = 0;

    for (int other = 0; other < world.n;
         other++) { /* Members do not change in this mode, so a host's number is its slot. */
        if (!world.nodes[other].alive || world.cut_raft[node->slot][other] > 0 ||
            has_bit(world.apart, other) != has_bit(world.apart, node->slot)) {
            unconnected |= 1ull << other;
        }
    }
    return unconnected;
}

static void enter_phase(enum phase phase)
{
    state.phase = phase;
    state.phase_at = world.now;
}

static int choose_other_host(int host)
{
    return (host + 1 + (int)chance_below(&state.chance, (uint64_t)world.n - 1)) % world.n;
}

static uint64_t choose_two_non_witness_nodes(void)
{
    uint64_t nodes = 0;

    while (__builtin_popcountll(nodes) < 2) {
        int host = (int)chance_below(&state.chance, (uint64_t)world.n);
        if (!world.nodes[host].founder_witness) {
            nodes |= 1ull << host;
        }
    }
    return nodes;
}

static unsigned get_held_vips(void)
{
    unsigned held = 0;

    for (int address = 0; address < VIPS_N; address++) {
        if (script_find_holder(address) >= 0) {
            held |= 1u << address;
        }
    }
    return held;
}

static void cut_power(int host)
{
    if (world.nodes[host].alive) {
        node_crash(&world.nodes[host]);
    }
    kernel_reboot(&world.nodes[host]);
}

static void cut_tcp_connection(int a, int b)
{
    const int ends[] = {a, b};

    for (int i = 0; i < 2; i++) {
        struct sim_node *node = &world.nodes[ends[i]];
        int peer = ends[1 - i];
        net_cut(node->slot, peer, CHANNEL_FRAMES, true);
        if (node->consensus != NULL) {
            node_input(node,
                       &(struct input){.kind = INPUT_LOST, .from = peer, .from_id = world.nodes[peer].id});
        }
    }
}

/* Reboots the host into a kernel that rejects the packet fence. */
static void reboot_without_packet_fence(struct sim_node *node)
{
    cut_power(node->slot);
    node->fence_refused = true;
    faults_restart(node, world.unit);
}

static void inject_random_permanent_fault(void)
{
    enum lasting_fault fault = (enum lasting_fault)chance_below(&state.chance, LASTING_FAULTS_N);
    int host = (int)chance_below(&state.chance, (uint64_t)world.n);
    int other = choose_other_host(host);

    switch (fault) {
    case LASTING_NO_DATAGRAMS:
        world_say(host, "receives no datagrams");
        for (int from = 0; from < world.n; from++) {
            net_cut(from, host, CHANNEL_DATAGRAMS, true);
        }
        break;
    case LASTING_NO_CONNECTIONS:
        world_say(host, "has no connections");
        for (int peer = 0; peer < world.n; peer++) {
            if (peer != host) {
                cut_tcp_connection(host, peer);
            }
        }
        break;
    case LASTING_DATAGRAM_PATH:
        world_say(host, "receives no datagrams from %c", 'a' + other);
        net_cut(other, host, CHANNEL_DATAGRAMS, true);
        break;
    case LASTING_STREAM_PATH:
        world_say(host, "has no connection with %c", 'a' + other);
        cut_tcp_connection(host, other);
        break;
    case LASTING_READ_ONLY:
        world_say(host, "cannot write");
        world.nodes[host].disk_fails = true;
        world.nodes[host].disk_error = EROFS;
        break;
    case LASTING_NO_FENCE:
        world_say(host, "cannot load the fence");
        reboot_without_packet_fence(&world.nodes[host]);
        break;
    case LASTING_DOWN:
        world_say(host, "is down");
        cut_power(host);
        break;
    }
}

static bool all_nodes_have_leases(void)
{
    for (int i = 0; i < world.n; i++) {
        if (!world.nodes[i].alive || !core_is_leased(world.nodes[i].core, clock_own(&world.nodes[i]))) {
            return false;
        }
    }
    return true;
}

static void add_vips_then_inject_faults(const struct sim_node *leader)
{
    if (world.now - state.phase_at > FORMING_MAX_NS) {
        world_violated(VIOLATION_LIVENESS, "the cluster does not form");
    }
    if (leader == NULL || !all_nodes_have_leases()) {
        return;
    }
    int address = (int)leader->table->n_vips;
    if (address < VIPS_N) {
        script_add_vip(leader, address, address < FREE_VIPS_N ? 0 : choose_two_non_witness_nodes(),
                       &state.chance);
        return;
    }
    if (get_held_vips() != (1u << VIPS_N) - 1) {
        return;
    }
    state.n_faults = (unsigned)(world.seed % (FAULTS_N_MAX + 1));
    for (unsigned i = 0; i < state.n_faults; i++) {
        inject_random_permanent_fault();
    }
    state.query_at = world.now + DETECTION_NS + chance_below(&state.chance, DETECTION_NS);
    enter_phase(PHASE_DETECTING);
}

/* Returns whether the leader predicts that the loss of `host` is survived, as `vipctl status` does for
 * each node. */
static bool leader_predicts_survival(const struct sim_node *leader, int host)
{
    static struct plan_scratch scratch;
    static struct move moves[VIPS_MAX];
    uint64_t lost_vips[VIPS_MAX / 64];
    time_ns now = clock_own(leader);

    return standing_find_survivors(leader->core, 1ull << host, now).has_quorum &&
           lost_vips_find(leader->core, host, now, &scratch, moves, lost_vips) == 0;
}

static void cut_power_if_survival_is_predicted(const struct sim_node *leader)
{
    if (world.now < state.query_at) {
        return;
    }
    state.victim = (int)chance_below(&state.chance, (uint64_t)world.n);
    if (leader == NULL || !core_speaks(leader->core, clock_own(leader)) ||
        !leader_predicts_survival(leader, state.victim)) {
        if (state.n_faults == 0) {
            world_violated(VIOLATION_LIVENESS, "a healthy cluster does not claim to survive the loss of %c",
                           'a' + state.victim);
        }
        world_say(state.victim, "its loss would not be survived");
        world.script_done = true;
        return;
    }
    state.held_before = get_held_vips();
    world_say(state.victim, "loses power, which leader %c says is survived", 'a' + leader->slot);
    cut_power(state.victim);
    enter_phase(PHASE_RECOVERING);
}

static void check_vips_are_held_again_in_time(void)
{
    unsigned unheld = state.held_before & ~get_held_vips();

    /*
     * The VIPs must stay held for several lease durations, because a lease may outlast the majority that
     * granted it.
     */
    if (unheld != 0 || state.all_held_since == 0) {
        state.all_held_since = world.now;
    }
    if (world.now - state.all_held_since > 4ull * world.timing.promise_ms * MS) {
        world_say(state.victim, "its loss was survived");
        world.script_done = true;
    } else if (unheld != 0 && world.now - state.phase_at > RECOVERY_MAX_NS) {
        world_violated(VIOLATION_LIVENESS, "10.0.0.%d is unheld, though the loss of %c was to be survived",
                       100 + __builtin_ctz(unheld), 'a' + state.victim);
    }
}

void survival_handle_timer(void)
{
    const struct sim_node *leader = oracle_leader();

    switch (state.phase) {
    case PHASE_FORMING:
        add_vips_then_inject_faults(leader);
        break;
    case PHASE_DETECTING:
        cut_power_if_survival_is_predicted(leader);
        break;
    case PHASE_RECOVERING:
        check_vips_are_held_again_in_time();
        break;
    }
    world_at(world.now + POLL_NS, TIMER_SCRIPT, -1);
}
