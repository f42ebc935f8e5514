/* Backends that see the client, on real interfaces: on nodes, on the owner, in mode direct; fragments, and narrow links on the way. Needs root. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <net/if.h>

#include "balance_scene.h"

static struct fence *other_fence; /* of FIRST, which is a node, too */
static struct balance *other;

/* More than fits into a few packets. */
static bool all_arrives(int from, int to)
{
    static char block[65536];
    size_t sent = 0, got = 0;
    uint64_t deadline = bed_now() + BED_PATIENCE_NS;
    while (got < 400000 && bed_now() < deadline) {
        ssize_t n = sent < 400000 ? send(from, block, sent + sizeof block < 400000 ? sizeof block : 400000 - sent, MSG_NOSIGNAL) : 0;
        sent += n > 0 ? (size_t)n : 0;
        n = bed_readable(to, 1) ? recv(to, block, sizeof block, 0) : 0;
        got += n > 0 ? (size_t)n : 0;
    }
    return got >= 400000;
}

static void tell_nodes(struct balance *to)
{
    static const uint8_t node[][MAC_SIZE] = {{2, 0, 0, 0, 0, 2}}, first[][MAC_SIZE] = {{2, 0, 0, 0, 0, 3}};
    const struct addr of_node[] = {address("10.9.0.2"), address("fd09::2")}, of_first[] = {address("10.9.0.3"), address("fd09::3")};
    const struct balance_node nodes[] = {{.addrs = of_node, .n_addrs = 2, .macs = node, .n_macs = 1},
                                         {.addrs = of_first, .n_addrs = 2, .macs = first, .n_macs = 1}};
    assert_balanced(balance_nodes(to, nodes, 2));
}

/* FIRST becomes the second node of the cluster: the first one has the VIPs. */
static void make_first_a_node(void)
{
    const struct addr all[] = {vips[0].addr, vips[1].addr};
    backends[0].node = backends[2].node = true;
    bed_enter(bed_hosts[FIRST]);
    assert_done(fence_open(&other_fence));
    assert_done(fence_vips_replace(other_fence, all, 2));
    assert_done(fence_attach(other_fence, "eth0"));
    fence_set_lease(other_fence, UINT64_MAX);
    assert_balanced(balance_open(&other, other_fence, NULL));
    tell_nodes(other);
    vips[0].owner = vips[1].owner = 0;
    vips[0].state = vips[1].state = BALANCE_ELSEWHERE;
    assert_balanced(balance_set(other, services, COUNT(services)));
    assert_balanced(balance_attach(other, "eth0"));
    vips[0].owner = vips[1].owner = -1;
    vips[0].state = vips[1].state = BALANCE_HERE;
    bed_enter(bed_hosts[NODE]);
    tell_nodes(balance);
    set();
}

static void unmake_node(void)
{
    bed_enter(bed_hosts[FIRST]);
    (void)balance_close(other, true);
    (void)fence_close(other_fence, true);
    other = NULL;
    other_fence = NULL;
}

/* The backends answer by themselves, as the VIP. */
static void assert_client_is_seen(int host, const char *const vip[2], const char *const client[2], uint16_t from)
{
    for (unsigned family = 0; family < 2; family++) {
        int fd = bed_connect(CLIENT, "::", from, vip[family], 80);
        struct bed_peer peer = bed_reached(false, PATIENCE_MS);
        char seen[64];
        (void)snprintf(seen, sizeof seen, "%s %u", client[family], from);
        assert_int_equal(peer.host, host);
        assert_string_equal(peer.sees, seen);
        assert_true(all_arrives(peer.fd, fd));
        assert_true(all_arrives(fd, peer.fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

static const char *const CLIENTS[] = {"10.9.0.1", "fd09::1"};

static void a_backend_on_another_node_sees_the_client(void **state)
{
    backends[1].takes = backends[3].takes = false;
    make_first_a_node();
    assert_client_is_seen(FIRST, VIPS, CLIENTS, 20000);
    /* a client that talks to it without the VIP gets its own address back */
    int fd = bed_connect(CLIENT, "::", 20000, "10.9.0.3", 8080);
    struct bed_peer peer = bed_reached(false, PATIENCE_MS);
    assert_int_equal(peer.host, FIRST);
    assert_true(bed_passes(peer.fd, fd));
    (void)close(peer.fd);
    (void)close(fd);
    /* from the node itself, whose own address would not be taken from outside: the VIP is what it sees */
    fd = bed_connect(FIRST, "::", 20001, VIP4, 80);
    peer = bed_reached(false, PATIENCE_MS);
    assert_int_equal(peer.host, FIRST);
    assert_string_equal(peer.sees, VIP4 " 20001");
    assert_true(bed_passes(peer.fd, fd));
    (void)close(peer.fd);
    (void)close(fd);
    unmake_node();
}

/* A client that believes a backend's node to have the VIP, by an old ARP entry. */
static void a_node_serves_as_backend_for_the_owner_alone(void **state)
{
    backends[1].takes = backends[3].takes = false;
    make_first_a_node();
    bed_enter(bed_hosts[CLIENT]);
    assert_int_equal(bed_run("ip neigh replace " VIP4 " lladdr 02:00:00:00:00:03 dev eth0 &&"
                             "ip neigh replace " VIP6 " lladdr 02:00:00:00:00:03 dev eth0"), 0);
    assert_nobody_answers(VIP4, 20001);
    assert_nobody_answers(VIP6, 20001);
    bed_enter(bed_hosts[CLIENT]);
    assert_int_equal(bed_run("ip neigh del " VIP4 " dev eth0; ip neigh del " VIP6 " dev eth0"), 0);
    assert_answered(VIP4, 20002);
    fence_set_lease(other_fence, bed_now()); /* and without a lease for nobody */
    assert_nobody_answers(VIP4, 20003);
    unmake_node();
}

/* A planned move: FIRST has been given the VIPs, and waits for their owner, which still sends on what comes. */
static void the_next_owner_is_a_backend_until_it_has_the_vip(void **state)
{
    backends[1].takes = backends[3].takes = false;
    make_first_a_node();
    bed_enter(bed_hosts[FIRST]);
    for (unsigned i = 0; i < COUNT(vips); i++) {
        assert_balanced(balance_hold(other, &vips[i].addr, BALANCE_BETWEEN)); /* as the daemon does first */
    }
    assert_client_is_seen(FIRST, VIPS, CLIENTS, 20000);
    bed_enter(bed_hosts[FIRST]);
    vips[0].before = vips[1].before = 0;
    vips[0].state = vips[1].state = BALANCE_BETWEEN;
    assert_balanced(balance_set(other, services, COUNT(services)));
    assert_client_is_seen(FIRST, VIPS, CLIENTS, 20001);
    bed_enter(bed_hosts[CLIENT]); /* for the owner alone */
    assert_int_equal(bed_run("ip neigh replace " VIP4 " lladdr 02:00:00:00:00:03 dev eth0"), 0);
    assert_nobody_answers(VIP4, 20002);
    unmake_node();
}

/* The next owner routes the packets of its containers to the last one until it knows of the move. CLIENT stands for it. */
static void a_node_does_not_take_the_connection_of_another_backend(void **state)
{
    static const uint8_t mac[][MAC_SIZE] = {{2, 0, 0, 0, 0, CLIENT + 1}};
    static struct heard news;
    make_first_a_node();
    assert_balanced(balance_nodes(other, &(struct balance_node){.macs = mac, .n_macs = 1}, 1));
    backends[0].takes = backends[2].takes = false;
    set();
    for (unsigned family = 0; family < 2; family++) {
        int fd;
        struct bed_peer peer = open_tcp(VIPS[family], 20000, &fd);
        assert_int_equal(peer.host, SECOND);
        news.n = 0;
        assert_balanced(balance_news(balance, hear, &news, 1000000));
        assert_balanced(balance_learn(other, news.flows, news.n));
        bed_enter(bed_hosts[CLIENT]);
        assert_int_equal(bed_run("ip neigh replace %s lladdr 02:00:00:00:00:03 dev eth0", VIPS[family]), 0);
        assert_int_equal(send(fd, "x", 1, MSG_NOSIGNAL), 1);
        assert_false(bed_readable(fd, SILENCE_MS)); /* no RST */
        assert_int_equal(bed_run("ip neigh del %s dev eth0", VIPS[family]), 0);
        assert_true(bed_readable(peer.fd, PATIENCE_MS));
        (void)close(fd);
        (void)close(peer.fd);
    }
    unmake_node();
}

static void a_backend_on_the_owner_sees_the_client(void **state)
{
    bed_serve(NODE, 8080);
    backends[0].at.addr = address("10.9.0.2");
    backends[2].at.addr = address("fd09::2");
    backends[1].takes = backends[3].takes = false;
    set();
    assert_client_is_seen(NODE, VIPS, CLIENTS, 20000);
}

static void a_direct_backend_sees_the_client(void **state)
{
    make_direct(SECOND);
    assert_client_is_seen(FIRST, VIPS, CLIENTS, 20000);
    backends[0].takes = backends[2].takes = false;
    backends[1].takes = backends[3].takes = true;
    set();
    assert_client_is_seen(SECOND, VIPS, CLIENTS, 20001);
}

/* A container on the owner, to whose address nobody else has a way. */
static void make_container(void)
{
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip link add in0 type veth peer name eth0 netns /proc/%d/fd/%d && ip link set in0 up &&"
                             "ip addr add 10.8.0.1/24 dev in0 && ip addr add fd08::1/64 dev in0 nodad", getpid(), bed_hosts[BEHIND]), 0);
    assert_done(fence_attach(fence, "in0"));
    assert_balanced(balance_attach(balance, "in0"));
    bed_enter(bed_hosts[BEHIND]);
    assert_int_equal(bed_run("ip link set lo up; ip link set eth0 up && ip addr add 10.8.0.2/24 dev eth0 &&"
                             "ip addr add fd08::2/64 dev eth0 nodad && ip route add default via 10.8.0.1 && ip route add default via fd08::1"), 0);
    bed_enter(bed_hosts[NODE]);
    vips[0].ifindex = vips[1].ifindex = if_nametoindex("eth0");
}

static void assert_container_reaches(int host, const char *const seen[2])
{
    for (unsigned family = 0; family < 2; family++) {
        int fd = bed_connect(BEHIND, "::", 20000, VIPS[family], 80);
        struct bed_peer peer = bed_reached(false, PATIENCE_MS);
        assert_int_equal(peer.host, host);
        assert_memory_equal(peer.sees, seen[family], strlen(seen[family]));
        assert_true(all_arrives(peer.fd, fd));
        assert_true(all_arrives(fd, peer.fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

static void a_container_on_the_owner_reaches_direct_backends(void **state)
{
    static const char *const own[] = {"10.9.0.2 ", "fd09::2 "};
    make_container();
    make_direct(FIRST);
    assert_container_reaches(FIRST, own);
}

static void a_container_on_the_owner_reaches_backends_on_nodes(void **state)
{
    static const char *const vip[] = {VIP4 " ", VIP6 " "};
    make_container();
    backends[1].takes = backends[3].takes = false;
    make_first_a_node();
    assert_container_reaches(FIRST, vip);
    unmake_node();
}

/* HEIR stands for the last owner, which has passed a packet of the container back. Answers still go to where the container is. */
static void what_is_passed_on_does_not_tell_where_a_container_is(void **state)
{
    static const char *const behind[] = {"10.8.0.2", "fd08::2"};
    static const uint8_t mac[][MAC_SIZE] = {{2, 0, 0, 0, 0, HEIR + 1}};
    char byte;
    make_container();
    const struct subnet subnets[] = {{.address = {address("10.8.0.1"), 24}, .ifindex = if_nametoindex("in0")},
                                     {.address = {address("fd08::1"), 64}, .ifindex = if_nametoindex("in0")}};
    assert_balanced(balance_subnets(balance, subnets, COUNT(subnets)));
    assert_balanced(balance_nodes(balance, &(struct balance_node){.macs = mac, .n_macs = 1}, 1));
    set();
    bed_enter(bed_hosts[HEIR]);
    assert_int_equal(bed_run("ip addr add 10.8.0.2/32 dev lo && ip addr add fd08::2/128 dev lo nodad &&"
                             "ip neigh replace " VIP4 " lladdr 02:00:00:00:00:02 dev eth0 &&"
                             "ip neigh replace " VIP6 " lladdr 02:00:00:00:00:02 dev eth0"), 0);
    for (unsigned family = 0; family < 2; family++) {
        const struct sockaddr_in6 vip = bed_address(VIPS[family], 443);
        const int fds[] = {bed_socket(BEHIND, SOCK_DGRAM, behind[family], 21000), bed_socket(HEIR, SOCK_DGRAM, behind[family], 21000)};
        struct bed_peer peer;
        for (unsigned i = 0; i < COUNT(fds); i++) {
            assert_int_equal(sendto(fds[i], "q", 1, 0, (const struct sockaddr *)&vip, sizeof vip), 1);
            peer = bed_reached(true, PATIENCE_MS);
            assert_true(peer.host >= 0);
        }
        assert_int_equal(sendto(peer.fd, "a", 1, 0, (const struct sockaddr *)&peer.client, sizeof peer.client), 1);
        assert_true(bed_readable(fds[0], PATIENCE_MS));
        assert_int_equal(recv(fds[0], &byte, 1, 0), 1);
        (void)close(fds[0]);
        (void)close(fds[1]);
    }
}

/* ---------------------------------------------------------------- fragments */

#define PART 1400 /* of a datagram, in each of its fragments */
#define PARTS_N 3
#define IPV6_FRAGMENT_HEADER 8

/* RFC 1071, of whole words. */
static uint16_t checksum(const uint8_t *data, size_t n, uint32_t sum)
{
    for (size_t i = 0; i < n; i += 2) {
        sum += (uint32_t)data[i] << 8 | data[i + 1];
    }
    sum = (sum >> 16) + (sum & 0xffff);
    return htons((uint16_t) ~((sum >> 16) + sum));
}

/* Fragments of a datagram from `host`, in an order like 312. */
static void send_parts(int host, const char *from, uint16_t from_port, const char *to, uint16_t port, uint16_t number, const char *order)
{
    static uint8_t datagram[PARTS_N * PART], packet[100 + PART];
    const struct addr source = address(from), target = address(to);
    const bool ipv6 = source.family == 6;
    const size_t size = ipv6 ? 16 : 4, header = ipv6 ? 40 + IPV6_FRAGMENT_HEADER : 20;
    const uint16_t udp[] = {htons(from_port), htons(port), htons(sizeof datagram), 0};
    for (size_t i = 0; i < sizeof datagram; i++) {
        datagram[i] = (uint8_t)(i / 7 + number);
    }
    memcpy(datagram, udp, sizeof udp);
    uint32_t addresses = IPPROTO_UDP + sizeof datagram;
    for (size_t i = 0; i < size; i += 2) {
        addresses += ((uint32_t)source.bytes[i] << 8 | source.bytes[i + 1]) + ((uint32_t)target.bytes[i] << 8 | target.bytes[i + 1]);
    }
    memcpy(datagram + 6, &(uint16_t){checksum(datagram, sizeof datagram, addresses)}, 2);
    bed_enter(bed_hosts[host]);
    int fd = socket(ipv6 ? AF_INET6 : AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    assert_true(fd >= 0);
    for (; *order; order++) {
        const unsigned part = (unsigned)(*order - '1'), more = part + 1 < PARTS_N, at = part * PART;
        memset(packet, 0, header);
        packet[0] = ipv6 ? 0x60 : 0x45;
        const uint16_t length = htons(ipv6 ? IPV6_FRAGMENT_HEADER + PART : (uint16_t)(header + PART));
        memcpy(packet + (ipv6 ? 4 : 2), &length, 2);
        const uint16_t place = htons((uint16_t)(ipv6 ? at | more : at / 8 | more << 13));
        if (ipv6) {
            packet[6] = IPPROTO_FRAGMENT;
            packet[7] = 64;
            packet[40] = IPPROTO_UDP;
            memcpy(packet + 42, &place, 2);
            memcpy(packet + 46, &number, 2);
        } else {
            memcpy(packet + 4, &number, 2);
            memcpy(packet + 6, &place, 2);
            packet[8] = 64;
            packet[9] = IPPROTO_UDP;
        }
        memcpy(packet + (ipv6 ? 8 : 12), source.bytes, size);
        memcpy(packet + (ipv6 ? 24 : 16), target.bytes, size);
        memcpy(packet + header, datagram + at, PART);
        struct sockaddr_in6 there6 = bed_address(to, 0);
        struct sockaddr_in there = {.sin_family = AF_INET};
        memcpy(&there.sin_addr, target.bytes, 4);
        assert_int_equal(sendto(fd, packet, header + PART, 0, ipv6 ? (const struct sockaddr *)&there6 : (const struct sockaddr *)&there,
                                ipv6 ? sizeof there6 : sizeof there), header + PART);
    }
    (void)close(fd);
}

/* As bonds that distribute by packet deliver them, and senders that begin with the last: of a client, and of its backend. */
static void assert_any_order(int host, const char *const client[2], bool direct)
{
    static const char *const orders[] = {"123", "321", "132", "213", "231", "312"}, *const at[] = {"10.9.0.3", "10.9.0.4", "fd09::3", "fd09::4"};
    static uint16_t number;
    for (unsigned i = 0; i < 2 * COUNT(orders); i++) {
        const char *order = orders[i / 2], *vip = VIPS[i % 2];
        char seen[INET6_ADDRSTRLEN];
        int fd = bed_socket(host, SOCK_DGRAM, client[i % 2], (uint16_t)(21000 + i));
        send_parts(host, client[i % 2], (uint16_t)(21000 + i), vip, 443, ++number, order);
        const struct bed_peer peer = bed_reached(true, PATIENCE_MS);
        if (peer.host < 0) {
            fail_msg("%s: a datagram whose fragments come as %s reaches nobody", vip, order);
        }
        (void)sscanf(peer.sees, "%45s", seen);
        const char *backend = at[i % 2 * 2 + (unsigned)(peer.host - FIRST)];
        send_parts(peer.host, direct ? vip : backend, direct ? 443 : 8080, seen, ntohs(peer.client.sin6_port), ++number, order);
        if (!bed_readable(fd, PATIENCE_MS)) {
            fail_msg("%s: an answer whose fragments come as %s is lost", vip, order);
        }
        (void)close(fd);
    }
}

static void fragments_come_in_any_order(void **state)
{
    assert_any_order(CLIENT, CLIENTS, false);
    /* while somebody else sends many whose first one never comes */
    int fd = bed_socket(CLIENT, SOCK_DGRAM, "::", 22000);
    send_parts(CLIENT, CLIENTS[0], 22000, VIP4, 443, 1000, "32");
    for (uint16_t i = 0; i < 1000; i++) {
        send_parts(HEIR, "10.9.0.5", 22000, VIP4, 443, i, "32");
    }
    assert_int_equal(bed_reached(true, 0).host, -1);
    send_parts(CLIENT, CLIENTS[0], 22000, VIP4, 443, 1000, "1");
    assert_true(bed_reached(true, PATIENCE_MS).host >= 0);
    (void)close(fd);
}

static void direct_backends_get_fragments_in_any_order(void **state)
{
    static const char *const behind[] = {"10.8.0.2", "fd08::2"};
    make_container();
    make_direct(SECOND);
    bed_serve(FIRST, 443);
    bed_serve(SECOND, 443);
    services[1].direct = true;
    set();
    assert_any_order(CLIENT, CLIENTS, true);
    assert_any_order(BEHIND, behind, true);
}

/* From the node to the backend at its own address, which is made one to the VIP; whom it reaches. */
static int probe(unsigned family, int host, uint16_t from)
{
    static const char *const own[] = {"10.9.0.2", "fd09::2"}, *const at[] = {"10.9.0.3", "10.9.0.4", "fd09::3", "fd09::4"};
    const char *to = at[family * 2 + (unsigned)(host - FIRST)];
    const struct endpoint me = {.addr = address(own[family]), .port = from}, backend = {.addr = address(to), .port = 80},
                          vip = {.addr = vips[family].addr, .port = 80};
    struct sockaddr_in6 seen;
    socklen_t len = sizeof seen;
    char text[INET6_ADDRSTRLEN];
    assert_balanced(balance_probe(balance, &me, &backend, &vip));
    int fd = bed_connect(NODE, own[family], from, to, 80);
    struct bed_peer peer = bed_reached(false, 400);
    if (peer.host >= 0) {
        assert_int_equal(getsockname(peer.fd, (struct sockaddr *)&seen, &len), 0);
        (void)inet_ntop(AF_INET6, &seen.sin6_addr, text, sizeof text);
        assert_string_equal(family ? text : text + 7, VIPS[family]);
        assert_true(bed_passes(fd, peer.fd));
        assert_true(bed_passes(peer.fd, fd));
        (void)close(peer.fd);
    }
    (void)close(fd);
    return peer.host;
}

static void a_probe_finds_whether_a_backend_has_the_vip(void **state)
{
    make_direct(FIRST); /* SECOND serves the port as well, and lacks the VIP */
    for (unsigned family = 0; family < 2; family++) {
        assert_int_equal(probe(family, FIRST, 20000), FIRST);
        assert_int_equal(probe(family, SECOND, 20001), -1);
        assert_int_equal(probe(family, FIRST, 20001), FIRST);
    }
    /* likewise from a node that has not got it, and without a lease */
    remove_vips();
    set_vip_states(BALANCE_ELSEWHERE, -1);
    fence_set_lease(fence, 0);
    assert_int_equal(probe(0, FIRST, 20002), FIRST);
    assert_int_equal(probe(1, SECOND, 20002), -1);
}

/* ---------------------------------------------------------------- connections that the backend ends */

/* The backend answers and closes; what the client says after that is refused, so it says nothing more, not even that it closes. */
static void refuse_last_word(unsigned family, int host)
{
    int fd = bed_connect(CLIENT, "::", 20000, VIPS[family], 80);
    struct bed_peer peer = bed_reached(false, PATIENCE_MS);
    struct pollfd refused = {.fd = fd};
    char byte;
    assert_int_equal(peer.host, host);
    assert_true(bed_passes(fd, peer.fd));
    assert_int_equal(counted(family * 2).open, 1);
    (void)close(peer.fd);
    assert_true(bed_readable(fd, PATIENCE_MS));
    assert_int_equal(recv(fd, &byte, 1, 0), 0);
    assert_int_equal(send(fd, "end", 3, MSG_NOSIGNAL), 3);
    assert_int_equal(poll(&refused, 1, PATIENCE_MS), 1);
    (void)close(fd);
}

static void a_refused_last_word_ends_a_connection(void **state)
{
    backends[1].takes = backends[3].takes = false;
    set();
    for (unsigned family = 0; family < 2; family++) {
        refuse_last_word(family, FIRST);
        assert_int_equal(counted(family * 2).open, 0);
    }
    bed_serve(NODE, 8080);
    backends[0].at.addr = address("10.9.0.2");
    backends[2].at.addr = address("fd09::2");
    set();
    for (unsigned family = 0; family < 2; family++) {
        refuse_last_word(family, NODE);
        assert_int_equal(counted(family * 2).open, 0);
    }
}

/* The owner does not see its answers. */
static void a_backends_node_tells_what_it_refused(void **state)
{
    static struct heard news, open;
    backends[1].takes = backends[3].takes = false;
    make_first_a_node();
    for (unsigned family = 0; family < 2; family++) {
        news.n = open.n = 0;
        refuse_last_word(family, FIRST);
        assert_balanced(balance_news(other, hear, &news, 1000000));
        assert_int_equal(news.n, 1);
        assert_true(news.flows[0].ended);
        assert_balanced(balance_end(balance, news.flows, &news.n));
        assert_int_equal(news.n, 1);
        assert_int_equal(counted(family * 2).open, 0);
        /* the client's port begins anew, on both nodes */
        int fd = bed_connect(CLIENT, "::", 20000, VIPS[family], 80);
        struct bed_peer peer = bed_reached(false, PATIENCE_MS);
        assert_true(bed_passes(fd, peer.fd));
        assert_int_equal(counted(family * 2).open, 1);
        assert_balanced(balance_each(other, hear, &open));
        assert_int_equal(open.n, 1);
        /* what comes late is about the one before: this one speaks on */
        assert_balanced(balance_end(balance, news.flows, &news.n));
        assert_balanced(balance_end(balance, news.flows, &news.n));
        assert_int_equal(news.n, 0); /* it was known */
        for (uint64_t begun = bed_now(); bed_now() < begun + 1000000000;) { /* flows are looked at once a second */
        }
        assert_true(bed_passes(fd, peer.fd));
        assert_int_equal(counted(family * 2).open, 1);
        (void)close(fd);
        (void)close(peer.fd);
    }
    unmake_node();
}

/* ---------------------------------------------------------------- narrow links */

/* A host behind FIRST, which takes 1300 bytes at most for it, though the link itself takes more: who sends too much hears of it by ICMP, which
 * comes to the VIP. */
static void make_narrow_link(void)
{
    bed_enter(bed_hosts[FIRST]);
    assert_int_equal(bed_run("ip link add in0 address 02:00:00:00:01:01 type veth peer name eth0 address 02:00:00:00:01:02 "
                             "netns /proc/%d/fd/%d", getpid(), bed_hosts[BEHIND]), 0);
    assert_int_equal(bed_run("sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1; ip link set in0 up &&"
                             "ip addr add 10.8.0.1/24 dev in0 && ip addr add fd08::1/64 dev in0 nodad &&"
                             "ip route add 10.8.0.2 dev in0 mtu lock 1300 && ip route add fd08::2 dev in0 mtu lock 1300"), 0);
    bed_enter(bed_hosts[BEHIND]);
    assert_int_equal(bed_run("ip link set lo up; ip link set eth0 up && ip addr add 10.8.0.2/24 dev eth0 &&"
                             "ip addr add fd08::2/64 dev eth0 nodad && ip route add default via 10.8.0.1 && ip route add default via fd08::1"), 0);
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip route add 10.8.0.0/24 via 10.9.0.3 && ip route add fd08::/64 via fd09::3"), 0);
}

static void a_client_hears_of_a_narrow_link_to_its_backend(void **state)
{
    static const char *const vip[] = {VIP4, VIP6};
    make_narrow_link();
    bed_serve(BEHIND, 8080);
    backends[0].at.addr = address("10.8.0.2");
    backends[2].at.addr = address("fd08::2");
    backends[1].takes = backends[3].takes = false;
    set();
    for (unsigned family = 0; family < 2; family++) {
        int fd;
        struct bed_peer peer = open_tcp(vip[family], 20000, &fd);
        assert_int_equal(peer.host, BEHIND);
        assert_true(all_arrives(fd, peer.fd));
        assert_true(all_arrives(peer.fd, fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

/* The owner's own interface is the narrow one: nobody is there to send an ICMP error. The backend believes that it takes more. */
static void an_interface_of_the_owner_may_be_narrow(void **state)
{
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip link add in0 mtu 1300 type veth peer name eth0 mtu 1300 netns /proc/%d/fd/%d && ip link set in0 up &&"
                             "ip addr add 10.8.0.1/24 dev in0 && ip addr add fd08::1/64 dev in0 nodad", getpid(), bed_hosts[BEHIND]), 0);
    bed_enter(bed_hosts[BEHIND]);
    assert_int_equal(bed_run("ip link set lo up; ip link set eth0 up && ip addr add 10.8.0.2/24 dev eth0 && ip addr add fd08::2/64 dev eth0 nodad &&"
                             "ip route add default via 10.8.0.1 advmss 1460 && ip route add default via fd08::1 advmss 1440"), 0);
    bed_enter(bed_hosts[CLIENT]);
    assert_int_equal(bed_run("ip link set eth0 gso_max_segs 1"), 0); /* else the link gets more than it takes, and takes it */
    bed_serve(BEHIND, 8080);
    backends[0].at.addr = address("10.8.0.2");
    backends[2].at.addr = address("fd08::2");
    backends[1].takes = backends[3].takes = false;
    set();
    assert_done(fence_attach(fence, "in0"));
    assert_balanced(balance_attach(balance, "in0"));
    for (unsigned family = 0; family < 2; family++) {
        int fd;
        struct bed_peer peer = open_tcp(VIPS[family], 20000, &fd);
        assert_int_equal(peer.host, BEHIND);
        assert_true(all_arrives(fd, peer.fd));
        assert_true(all_arrives(peer.fd, fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

/* The first datagram is lost, and its sender told why; the others come in fragments. */
static void assert_datagrams_pass(int client, unsigned family)
{
    static char block[4000];
    const struct sockaddr_in6 to = bed_address(VIPS[family], 443);
    int fd = bed_socket(client, SOCK_DGRAM, "::", 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&to, sizeof to), 0);
    for (uint64_t deadline = bed_now() + BED_PATIENCE_NS; bed_reached(true, 10).host != BEHIND; go_round()) {
        if (bed_now() >= deadline) {
            fail_msg("client %d, IPv%d: no datagram arrives", client, family ? 6 : 4);
        }
        (void)!send(fd, block, sizeof block, 0);
    }
    while (bed_reached(true, SILENCE_MS).host >= 0) { /* others on their way */
    }
    (void)close(fd);
}

static void senders_hear_that_a_datagram_is_too_large(void **state)
{
    make_container();
    assert_int_equal(bed_run("ip link set in0 mtu 1300"), 0);
    const struct subnet subnets[] = {{.ifindex = if_nametoindex("eth0"), .address = {.addr = address("10.9.0.2"), .len = 24}},
                                     {.ifindex = if_nametoindex("eth0"), .address = {.addr = address("fd09::2"), .len = 64}},
                                     {.ifindex = if_nametoindex("in0"), .address = {.addr = address("10.8.0.1"), .len = 24}},
                                     {.ifindex = if_nametoindex("in0"), .address = {.addr = address("fd08::1"), .len = 64}}};
    assert_balanced(balance_subnets(balance, subnets, 4));
    bed_serve(BEHIND, 8080);
    backends[0].at.addr = address("10.8.0.2");
    backends[2].at.addr = address("fd08::2");
    backends[1].takes = backends[3].takes = false;
    set();
    for (unsigned family = 0; family < 2; family++) {
        assert_datagrams_pass(CLIENT, family);
        assert_datagrams_pass(NODE, family);
    }
}

static void a_backend_hears_of_a_narrow_link_to_its_client(void **state)
{
    static const char *const vip[] = {VIP4, VIP6};
    make_narrow_link();
    backends[0].takes = backends[2].takes = false;
    set();
    for (unsigned family = 0; family < 2; family++) {
        int fd = bed_connect(BEHIND, "::", 20000, vip[family], 80);
        struct bed_peer peer = bed_reached(false, PATIENCE_MS);
        assert_int_equal(peer.host, SECOND);
        assert_true(all_arrives(peer.fd, fd));
        assert_true(all_arrives(fd, peer.fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WIRE_TEST(a_backend_on_another_node_sees_the_client),
        WIRE_TEST(a_node_serves_as_backend_for_the_owner_alone),
        WIRE_TEST(the_next_owner_is_a_backend_until_it_has_the_vip),
        WIRE_TEST(a_node_does_not_take_the_connection_of_another_backend),
        WIRE_TEST(a_backend_on_the_owner_sees_the_client),
        WIRE_TEST(a_direct_backend_sees_the_client),
        WIRE_TEST(a_container_on_the_owner_reaches_direct_backends),
        WIRE_TEST(a_container_on_the_owner_reaches_backends_on_nodes),
        WIRE_TEST(what_is_passed_on_does_not_tell_where_a_container_is),
        WIRE_TEST(fragments_come_in_any_order),
        WIRE_TEST(direct_backends_get_fragments_in_any_order),
        WIRE_TEST(a_probe_finds_whether_a_backend_has_the_vip),
        WIRE_TEST(a_refused_last_word_ends_a_connection),
        WIRE_TEST(a_backends_node_tells_what_it_refused),
        WIRE_TEST(a_client_hears_of_a_narrow_link_to_its_backend),
        WIRE_TEST(an_interface_of_the_owner_may_be_narrow),
        WIRE_TEST(a_backend_hears_of_a_narrow_link_to_its_client),
        WIRE_TEST(senders_hear_that_a_datagram_is_too_large),
    };
    return run_balance_tests(tests);
}
