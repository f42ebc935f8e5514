/* The VIPs' link with --clients: a switch that may limit ARP, and clients that send to the host in their ARP
 * cache. While hosts are cut off from the link, the second client is in their room. */

#include <string.h>

#include "sim.h"

#define SECOND (1000 * MS)
#define FRAME_NS (SECOND / SWITCH_FRAMES_PER_S)
#define CACHE_LIFETIME_NS (20 * SECOND) /* Linux keeps an entry that gets no answers for 15 to 50 s. */
#define REQUEST_INTERVAL_NS SECOND

struct port
{
    uint64_t full_at;                      /* The port's token bucket is full from this time on. */
    uint64_t sent_at[SWITCH_FRAMES_PER_S]; /* a ring with the times of the daemon's last frames */
    unsigned n_sent;
};

struct cache_entry
{
    int host;            /* SLOT_NONE if the address is not resolved */
    uint64_t request_at; /* when the client asks for the address again */
};

static struct
{
    bool is_limited;
    bool caches_arp;
    bool drops_pings;
    bool filters_ports;
    struct port ports[SIM_NODES];
    struct cache_entry caches[CLIENTS_N][ADDRS_MAX];
} segment;

void segment_open(void)
{
    memset(&segment, 0, sizeof segment);
    for (int client = 0; client < CLIENTS_N; client++) {
        FOR_ALL(entry, segment.caches[client]) {
            entry->host = SLOT_NONE;
        }
    }
}

void segment_limit_arp(void)
{
    segment.is_limited = true;
}

void segment_cache_arp(void)
{
    segment.caches_arp = true;
}

void segment_drop_pings(void)
{
    segment.drops_pings = true;
}

void segment_filter_ports(void)
{
    segment.filters_ports = true;
}

void segment_repair(void)
{
    segment.filters_ports = false;
    segment.caches_arp = false;
    segment.drops_pings = false;
}

bool segment_passes_pings(void)
{
    return !segment.drops_pings;
}

bool segment_connects(int client, int host)
{
    bool is_client_cut_off = client > 0 && world.off_link != 0;

    return world.nodes[host].kernel.link_up && has_bit(world.off_link, host) == is_client_cut_off;
}

/* ---------------------------------------------------------------- The switch */

static bool passes_port(int host, int address)
{
    struct port *port = &segment.ports[host];
    uint64_t full_at = MAX(port->full_at, world.now) + FRAME_NS;

    if (!segment.is_limited) {
        return true;
    }
    if (full_at > world.now + SECOND) {
        world_say(host, "the switch drops a frame about v%d", address);
        return false;
    }
    port->full_at = full_at;
    return true;
}

/* Some switches shut a port down above their limit. `announce.rate` exists to prevent that. */
static void count_daemon_frame(int host)
{
    struct port *port = &segment.ports[host];
    uint64_t *oldest = &port->sent_at[port->n_sent++ % SWITCH_FRAMES_PER_S];
    unsigned rate = stateless_get_vip_table(&world.nodes[host])->settings.announce_rate;

    if (segment.is_limited && rate != 0 && *oldest != 0 && world.now - *oldest < SECOND) {
        world_violated(VIOLATION_LIVENESS,
                       "%s: %c sends more than %d ARP frames in a second with announce.rate=%u",
                       clients_describe_phase(), 'a' + host, SWITCH_FRAMES_PER_S, rate);
    }
    *oldest = world.now;
}

static void store_entry(int client, int address, int host)
{
    struct cache_entry *entry = &segment.caches[client][address];

    if (entry->host != host) {
        world_say(host, "client %d sends v%d here", client, address);
    }
    *entry = (struct cache_entry){.host = host, .request_at = world.now + CACHE_LIFETIME_NS};
}

void segment_send_announcement(int host, int address)
{
    world_say(host, "announces v%d", address);
    count_daemon_frame(host);
    if (!passes_port(host, address)) {
        return;
    }
    net_announce(host, address);
    for (int client = 0; client < CLIENTS_N; client++) {
        if (segment_connects(client, host)) {
            store_entry(client, address, host);
        }
    }
}

void segment_send_probe(int host, int address, const struct beacon *beacon)
{
    int cached = segment.caches[0][address].host; /* The switch has seen what the first client has. */

    world_say(host, "%s v%d", beacon != NULL ? "sends a beacon for" : "probes", address);
    count_daemon_frame(host);
    if (!passes_port(host, address)) {
        return;
    }
    if (segment.caches_arp && cached != SLOT_NONE && cached != host) {
        net_claim(cached, host, address);
    }
    for (int other = 0; other < world.n; other++) {
        if (other == host || !net_is_link_open(host, other)) {
            continue;
        }
        if (beacon != NULL) {
            net_beacon(host, other, address, beacon);
        } else if (!segment.filters_ports) {
            net_probe(host, other,
                      address); /* A filter passes only the request from the node's own address. */
        }
        if (kernel_holds(&world.nodes[other], address) && passes_port(other, address)) {
            net_claim(other, host, address);
        }
    }
}

/* ---------------------------------------------------------------- The clients */

static bool is_answered_by(int client, int address, int host)
{
    return host != SLOT_NONE && segment_connects(client, host) && kernel_holds(&world.nodes[host], address);
}

static void resolve_address(int client, int address)
{
    int first = (int)chance_below(&world.client, (uint64_t)world.n);

    segment.caches[client][address] =
        (struct cache_entry){.host = SLOT_NONE, .request_at = world.now + REQUEST_INTERVAL_NS};
    for (int i = 0; i < world.n; i++) {
        int host = (first + i) % world.n;

        if (is_answered_by(client, address, host) && passes_port(host, address)) {
            store_entry(client, address, host);
        }
    }
}

int segment_send_to_vip(int client, int address)
{
    struct cache_entry *entry = &segment.caches[client][address];

    if (world.now >= entry->request_at) {
        resolve_address(client, address);
    }
    if (!is_answered_by(client, address, entry->host) || world.nodes[entry->host].has_closed_firewall) {
        return SLOT_NONE;
    }
    entry->request_at = world.now + CACHE_LIFETIME_NS; /* The answer confirms the entry, as in TCP. */
    return entry->host;
}
