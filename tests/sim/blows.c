/* The blows of the mode --clients, and how long each may interrupt a stateless VIP. clients.c strikes them.
 */

#include "blows.h"

#include <string.h>

#define STALL_NS (300 * MS)
#define EARLIER_STALL_NS (200 * MS)

/* ---------------------------------------------------------------- Faults */

static void cut_power(int host)
{
    node_crash(&world.nodes[host]);
    kernel_reboot(&world.nodes[host]);
}

static void kill_daemon(int host)
{
    node_crash(&world.nodes[host]);
}

static void hang_daemon(int host)
{
    world.nodes[host].stalled_until = UINT64_MAX / 2;
}

static void stall_daemon(int host)
{
    world.nodes[host].stalled_until = world.now + STALL_NS;
}

static void stall_daemon_briefly(int host)
{
    world.nodes[host].stalled_until = world.now + EARLIER_STALL_NS;
}

static void cut_heartbeat_cable(int host)
{
    world.apart = 1u << host;
}

static void cut_off_room(int host)
{
    world.apart = world.off_link = 1u << host;
}

static void close_firewall(int host)
{
    cut_heartbeat_cable(host);
    world.nodes[host].has_closed_firewall = true;
}

static void cache_arp(int host)
{
    segment_cache_arp();
}

static void filter_ports_and_pings(int host)
{
    segment_filter_ports();
    segment_drop_pings();
}

static int choose_other_host(int host)
{
    return (host + 1 + (int)chance_below(&world.client, (uint64_t)world.n - 1)) % world.n;
}

static void cut_power_of_majority(int host)
{
    cut_power(host);
    for (int n_off = 1; n_off <= world.n / 2 && n_off < world.n - 1;) {
        int other = choose_other_host(host);

        if (world.nodes[other].alive) {
            cut_power(other);
            n_off++;
        }
    }
}

static void boot_alone_after_blackout(int host)
{
    for (int other = 0; other < world.n; other++) {
        cut_power(other);
    }
    node_start(&world.nodes[host]);
}

static void fail_server(int host)
{
    world.nodes[host].has_failed_server = true;
}

static void cut_messages_to_host(int host)
{
    unsigned channels = CHANNEL_DATAGRAMS | (chance_permille(&world.client, 700) ? CHANNEL_FRAMES : 0);

    for (int other = 0; other < world.n; other++) {
        net_cut(other, host, channels, true);
    }
}

static void fail_server_behind_firewall(int host)
{
    fail_server(host);
    for (int other = 0; other < world.n; other++) {
        net_cut(other, host, CHANNEL_FRAMES, true);
        net_cut(host, other, CHANNEL_FRAMES, true);
    }
}

static void fail_server_and_cable(int host)
{
    fail_server(host);
    cut_heartbeat_cable(host);
}

static void drain_other_nodes(int host)
{
    for (int other = 0; other < world.n; other++) {
        world.nodes[other].should_drain = other != host && !world.nodes[other].founder_witness;
    }
}

void blows_repair_all(void)
{
    world.apart = world.off_link = 0;
    segment_repair();
    memset(world.cut, 0, sizeof world.cut);
    memset(world.cut_raft, 0, sizeof world.cut_raft);
    FOR_FIRST(node, world.nodes, world.n) {
        node->has_failed_server = false;
        node->has_closed_firewall = false;
        node->should_drain = false;
        node->stalled_until = 0;
        if (node->alive) {
            node_wake(node, world.now);
        } else {
            node_start(node);
        }
    }
}

/* ---------------------------------------------------------------- The table */

const struct blow BLOWS[] = {
    {"power", VICTIM_HOLDER, cut_power, HARM_TAKEOVER, HARM_FAILOVER, NULL, false},
    {"stall-then-power", VICTIM_HOLDER, cut_power, HARM_TAKEOVER, HARM_FAILOVER, stall_daemon_briefly, false},
    {"drain-then-power", VICTIM_HOLDER, cut_power, HARM_TAKEOVER, HARM_TAKEOVER, drain_other_nodes, false},
    {"majority", VICTIM_HOLDER, cut_power_of_majority, HARM_TAKEOVER, HARM_TAKEOVER, NULL, false},
    {"blackout", VICTIM_ANY, boot_alone_after_blackout, HARM_TAKEOVER, HARM_TAKEOVER, NULL, false},
    {"kill", VICTIM_HOLDER, kill_daemon, HARM_TAKEOVER, HARM_TAKEOVER, NULL, false},
    {"hang", VICTIM_HOLDER, hang_daemon, HARM_TAKEOVER, HARM_TAKEOVER, NULL, false},
    {"stall", VICTIM_HOLDER, stall_daemon, HARM_TAKEOVER, HARM_NONE, NULL, false},
    {"cable", VICTIM_HOLDER, cut_heartbeat_cable, HARM_TAKEOVER, HARM_NONE, NULL, false},
    {"idle-cable", VICTIM_IDLE, cut_heartbeat_cable, HARM_NONE, HARM_NONE, NULL, false},
    {"room", VICTIM_ANY, cut_off_room, HARM_TAKEOVER, HARM_TAKEOVER, NULL, false},
    {"firewall", VICTIM_HOLDER, close_firewall, HARM_TAKEOVER, HARM_TAKEOVER, NULL, false},
    {"cache-then-power", VICTIM_HOLDER, cut_power, HARM_TAKEOVER, HARM_FAILOVER, cache_arp, false},
    {"cable-filters", VICTIM_HOLDER, cut_heartbeat_cable, HARM_TAKEOVER, HARM_NONE, filter_ports_and_pings,
     false},
    {"server", VICTIM_HOLDER, fail_server, HARM_TAKEOVER, HARM_TAKEOVER, NULL, true},
    {"server-deaf", VICTIM_HOLDER, fail_server, HARM_TAKEOVER, HARM_TAKEOVER, cut_messages_to_host, true},
    {"server-firewall", VICTIM_HOLDER, fail_server_behind_firewall, HARM_TAKEOVER, HARM_TAKEOVER, NULL, true},
    {"server-cable", VICTIM_HOLDER, fail_server_and_cable, HARM_TAKEOVER, HARM_TAKEOVER, NULL, true},
};
static_assert(countof(BLOWS) == BLOWS_N, "BLOWS_N counts the blows");

bool blows_parse_names(char *names, unsigned *ret)
{
    for (const char *name = strtok(names, ","); name != NULL; name = strtok(NULL, ",")) {
        unsigned index = 0;

        while (index < BLOWS_N && !streq(BLOWS[index].name, name)) {
            index++;
        }
        if (index == BLOWS_N) {
            fprintf(stderr, "sim: no such blow: %s\n", name);
            return false;
        }
        *ret |= 1u << index;
    }
    return true;
}
