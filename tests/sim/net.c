/* The network: datagrams and Raft's frames, lost, late, out of order, twice; cut in one direction or both. */

#include <stdlib.h>
#include <string.h>

#include "sim.h"

void net_cut(int from, int to, unsigned channels, bool on)
{
    uint8_t by = on ? 1 : (uint8_t)-1;

    if (channels & CHANNEL_DATAGRAMS) {
        world.cut[from][to] = (uint8_t)(world.cut[from][to] + by);
    }
    if (channels & CHANNEL_FRAMES) {
        if (on && world.cut_raft[from][to] == 0) {
            world.cut_since[from][to] = world.now;
        }
        world.cut_raft[from][to] = (uint8_t)(world.cut_raft[from][to] + by);
    }
}

/* Frames go over a connection: it breaks when what is sent has not been acknowledged for USER_TIMEOUT (io/peers/stream.c), and there is
 * no new one while either direction is cut. */
#define USER_TIMEOUT (1000 * MS)

static bool is_broken(int from, int to)
{
    return world.cut_raft[to][from] > 0 && world.now - world.cut_since[to][from] > USER_TIMEOUT;
}

static bool is_cut(int from, int to, enum input_kind kind)
{
    unsigned side = kind == INPUT_ARP ? world.off_link : world.apart;

    if (has_bit(side, from) != has_bit(side, to)) {
        return true;
    }
    if (kind == INPUT_ARP && world.clients) {
        return false; /* The heartbeats have a network of their own. */
    }
    return kind == INPUT_DATAGRAM || kind == INPUT_ARP ? world.cut[from][to] > 0
                                                       : world.cut_raft[from][to] > 0 || is_broken(from, to);
}

bool net_carries_frames(int host, int other)
{
    return !is_cut(host, other, INPUT_FRAME) && !is_cut(other, host, INPUT_FRAME);
}

bool net_is_link_open(int host, int other)
{
    return world.nodes[host].kernel.link_up && world.nodes[other].kernel.link_up && !is_cut(host, other, INPUT_ARP) &&
           !is_cut(other, host, INPUT_ARP);
}

/* Mostly well below a millisecond, now and then some, rarely as late as a message can be that a network has kept. */
static uint64_t delay(int from, int to, enum input_kind kind)
{
    uint64_t ns = chance_span(&world.net, 50 * US, 600 * US) + (kind == INPUT_DATAGRAM && !world.calm ? world.lag[to] : 0);

    if (chance_permille(&world.net, 20)) {
        ns += chance_below(&world.net, 8 * MS);
    }
    if (!world.calm && world.late[from][to] > 0 && chance_permille(&world.net, 500)) {
        ns += chance_below(&world.net, world.late[from][to]);
    }
    if (!world.calm && !world.scripted && kind != INPUT_HELLO && chance_permille(&world.net, 2)) {
        world.stats->messages.late++;
        ns += chance_below(&world.net, 8 * world.unit);
    }
    return ns;
}

static struct input *post(int from, int to, enum input_kind kind, const void *data, size_t len, uint64_t after_ns, int address)
{
    struct timer *timer = world_at(world.now + after_ns, TIMER_MESSAGE, to);

    timer->input = (struct input){.kind = kind, .from = from, .to_id = world.nodes[to].id, .address = address, .len = len};
    timer->input.from_id = from >= 0 ? world.nodes[from].id : 0;
    if (from >= 0) {
        timer->input.from_run = world.nodes[from].run;
        timer->input.to_run = hello_get_peer_run(from, to);
    }
    if (len > 0) {
        timer->input.data = malloc(len);
        if (timer->input.data == NULL) {
            abort();
        }
        memcpy(timer->input.data, data, len);
    }
    return &timer->input;
}

/* How much later a message comes again: soon, or when its sender has started anew long ago. */
static uint64_t echo(void)
{
    return chance_below(&world.net, (chance_permille(&world.net, 300) ? 40 : 3) * world.unit);
}

/* ------------------------------------------------------------------ what was sent to earlier runs */

/* Of the datagrams of each pair the first of a run, whose numbers come again in the next one, and some of the later. */
#define KEPT_FIRST 10
#define KEPT 16

struct kept
{
    size_t len;
    uint8_t bytes[DATAGRAM_MAX];
};

static struct
{
    struct kept kept[2 * KEPT]; /* of this run, of the one before */
    struct kept last;           /* net_keep */
    unsigned n;
} pairs[SIM_NODES][SIM_NODES];

void net_open(void)
{
    for (int from = 0; from < SIM_NODES; from++) {
        for (int to = 0; to < SIM_NODES; to++) {
            pairs[from][to].n = 0;
            pairs[from][to].last.len = 0;
            for (int i = 0; i < 2 * KEPT; i++) {
                pairs[from][to].kept[i].len = 0;
            }
        }
    }
}

static void keep(int from, int to, const void *data, size_t len)
{
    unsigned n = pairs[from][to].n++;

    if (n >= KEPT) {
        if (n % 64 != 0) {
            return;
        }
        n = KEPT_FIRST + n / 64 % (KEPT - KEPT_FIRST);
    }
    pairs[from][to].kept[n].len = len;
    memcpy(pairs[from][to].kept[n].bytes, data, len);
}

void net_keep(int from, int to, const void *data, size_t len)
{
    pairs[from][to].last.len = len;
    memcpy(pairs[from][to].last.bytes, data, len);
}

/* With --takeovers, there are sessions, and no process can open the datagrams of an earlier one (hello.c). */
void net_started(int to)
{
    for (int from = 0; from < world.n && !world.takeovers; from++) {
        const struct kept *last = &pairs[from][to].last;
        if (last->len > 0 && !world.calm && chance_permille(&world.net, 300)) {
            post(from, to, INPUT_DATAGRAM, last->bytes, last->len, chance_below(&world.net, world.unit), 0);
        }
        if (pairs[from][to].n > 0) {
            memcpy(&pairs[from][to].kept[KEPT], &pairs[from][to].kept[0], sizeof pairs[from][to].kept / 2);
            pairs[from][to].n = 0;
        }
    }
}

#define HANDSHAKE (2 * MS)

void net_connect(int host)
{
    for (int other = 0; other < world.n; other++) {
        if (other != host && world.nodes[other].alive && world.cut_raft[host][other] == 0 && world.cut_raft[other][host] == 0) {
            post(other, host, INPUT_REACHED, NULL, 0, HANDSHAKE, 0);
            post(host, other, INPUT_REACHED, NULL, 0, HANDSHAKE, 0);
        }
    }
}

void net_replay(int to)
{
    for (int from = 0; from < world.n && !world.takeovers; from++) {
        for (int i = KEPT; i < 2 * KEPT; i++) {
            if (pairs[from][to].kept[i].len > 0 && chance_permille(&world.net, 700)) {
                world.stats->messages.repeated++;
                post(from, to, INPUT_DATAGRAM, pairs[from][to].kept[i].bytes, pairs[from][to].kept[i].len,
                     chance_below(&world.net, 2 * world.unit), 0);
            }
        }
    }
}

/* ------------------------------------------------------------------ now */

/* Where nothing but a share of the packets is lost, connections last. What is lost is sent again when the next message shows the gap
 * (RFC 8985), which is Raft's next heartbeat at the latest, and what follows it waits for it. */
static uint64_t late_in_stream(int from, int to)
{
    uint64_t *until = &world.stream_until[from][to];
    uint64_t at = world.now;

    while (chance_permille(&world.net, world.loss)) {
        at += world.timing.interval_ms * MS + MS;
    }
    *until = at > *until ? at : *until + 1;
    return *until - world.now;
}

void net_send(int from, int to, enum input_kind kind, const void *data, size_t len)
{
    static uint8_t wrong[FAULTY_BYTES];

    if (from == world.faulty && (kind != INPUT_FRAME || faulty_should_grant_vote(data, len))) {
        len = faulty_falsify_message(from, kind, data, len, wrong);
        data = wrong;
    }
    world.stats->messages.sent++;
    if (kind == INPUT_DATAGRAM) {
        keep(from, to, data, len);
    }
    if (world.all_live && kind != INPUT_DATAGRAM) {
        post(from, to, kind, data, len, late_in_stream(from, to) + 100 * US, 0);
        return;
    }
    if (is_cut(from, to, kind) || (!world.calm && chance_permille(&world.net, world.loss))) {
        world.stats->messages.lost++;
        return;
    }
    post(from, to, kind, data, len, delay(from, to, kind), 0);
    if (!world.calm && kind != INPUT_HELLO && chance_permille(&world.net, world.repeat)) {
        world.stats->messages.repeated++;
        post(from, to, kind, data, len, delay(from, to, kind) + echo(), 0);
    }
}

void net_announce(int from, int address)
{
    for (int to = 0; to < world.n; to++) {
        if (to == from || (from >= 0 && is_cut(from, to, INPUT_ARP))) {
            continue;
        }
        post(from, to, INPUT_ARP, NULL, 0, delay(from < 0 ? to : from, to, INPUT_ARP), address);
        if (!world.calm && chance_permille(&world.net, world.repeat)) {
            post(from, to, INPUT_ARP, NULL, 0, chance_below(&world.net, 3 * world.unit), address);
        }
    }
}

void net_probe(int from, int to, int address)
{
    post(from, to, INPUT_PROBE, NULL, 0, delay(to, to, INPUT_ARP), address);
}

void net_claim(int from, int to, int address)
{
    if (world.calm || !chance_permille(&world.net, world.loss)) {
        post(from, to, INPUT_ARP, NULL, 0, delay(to, to, INPUT_ARP), address)->status = 1;
    }
}

void net_beacon(int from, int to, int address, const struct beacon *beacon)
{
    if (world.calm || !chance_permille(&world.net, world.loss)) {
        post(from, to, INPUT_BEACON, beacon, sizeof *beacon, delay(to, to, INPUT_ARP), address);
    }
}

uint64_t net_time_round_trip(int from, int to)
{
    /* The packet fence of `to` replies ahead of its firewall. */
    bool is_open = world.nodes[to].has_closed_firewall || (!is_cut(from, to, INPUT_DATAGRAM) && !is_cut(to, from, INPUT_DATAGRAM));

    if (!is_open || world.nodes[from].has_closed_firewall || (!world.calm && chance_permille(&world.net, 2 * world.loss))) {
        return 0;
    }
    uint64_t there_ns = delay(from, to, INPUT_DATAGRAM);
    return world.now + there_ns + delay(to, from, INPUT_DATAGRAM);
}

void net_echo_reply(int to, int address)
{
    if (world.calm || !chance_permille(&world.net, world.loss)) {
        post(to, to, INPUT_ECHO, NULL, 0, delay(to, to, INPUT_ARP), address);
    }
}
