/*
 * Tests io/balance on real interfaces with backends that see the client's address: backends on other nodes,
 * on the VIP's owner, and in mode direct. Also tests fragments and links with a small MTU. Needs root.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <net/if.h>

#include "balance_scene.h"
#include "placement/slots.h"

static struct fence *other_fence; /* the packet fence of FIRST_BACKEND when that host is a node too */
static struct balance *other;

#define BULK_SIZE 400000 /* bytes: enough to need many full-sized packets */

/* Sends BULK_SIZE bytes on the socket `from`, and returns whether all of them arrive at the socket `to`. */
static bool transfer_bulk_data(int from, int to)
{
    static char block[65536];
    size_t sent = 0;
    size_t got = 0;
    uint64_t deadline = bed_now() + BED_PATIENCE_NS;
    while (got < BULK_SIZE && bed_now() < deadline) {
        if (sent < BULK_SIZE) {
            ssize_t n = send(from, block, MIN(sizeof block, BULK_SIZE - sent), MSG_NOSIGNAL);
            sent += n > 0 ? (size_t)n : 0;
        }
        if (bed_wait_readable(to, 1)) {
            ssize_t n = recv(to, block, sizeof block, 0);
            got += n > 0 ? (size_t)n : 0;
        }
    }
    return got >= BULK_SIZE;
}

static void configure_two_nodes(struct balance *to)
{
    static const uint8_t node[][MAC_SIZE] = {{2, 0, 0, 0, 0, 2}};
    static const uint8_t first[][MAC_SIZE] = {{2, 0, 0, 0, 0, 3}};
    const struct addr of_node[] = {parse_test_address("10.9.0.2"), parse_test_address("fd09::2")};
    const struct addr of_first[] = {parse_test_address("10.9.0.3"), parse_test_address("fd09::3")};
    const struct balance_node nodes[] = {{.addrs = of_node, .n_addrs = 2, .macs = node, .n_macs = 1},
                                         {.addrs = of_first, .n_addrs = 2, .macs = first, .n_macs = 1}};
    ASSERT_BALANCE_OK(balance_set_nodes(to, nodes, 2));
}

/* Makes FIRST_BACKEND the second node of the cluster. NODE keeps the VIPs. */
static void make_first_backend_a_node(void)
{
    const struct addr all[] = {vips[0].addr, vips[1].addr};
    backends[0].node = backends[2].node = true;
    bed_enter(bed_hosts[FIRST_BACKEND]);
    assert_done(fence_open(&other_fence));
    assert_done(fence_vips_replace(other_fence, all, 2));
    assert_done(fence_attach(other_fence, "eth0"));
    fence_set_lease(other_fence, UINT64_MAX);
    ASSERT_BALANCE_OK(balance_open(&other, other_fence, NULL));
    configure_two_nodes(other);
    vips[0].owner = vips[1].owner = 0;
    vips[0].state = vips[1].state = BALANCE_ELSEWHERE;
    ASSERT_BALANCE_OK(balance_set_services(other, services, COUNT(services)));
    ASSERT_BALANCE_OK(balance_attach(other, "eth0"));
    vips[0].owner = vips[1].owner = -1;
    vips[0].state = vips[1].state = BALANCE_HERE;
    bed_enter(bed_hosts[NODE]);
    configure_two_nodes(balance);
    apply_services();
}

static void close_second_node(void)
{
    bed_enter(bed_hosts[FIRST_BACKEND]);
    (void)balance_close(other, true);
    (void)fence_close(other_fence, true);
    other = NULL;
    other_fence = NULL;
}

/* Asserts that connections to the VIPs reach `host` with the client's own address and port, and carry data
 * both ways. */
static void assert_backend_sees_client(int host, const char *const vip[2], const char *const client[2],
                                       uint16_t from)
{
    for (unsigned family = 0; family < 2; family++) {
        int fd = bed_start_connection(CLIENT, "::", from, vip[family], 80);
        struct bed_peer peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
        char seen[64];
        (void)snprintf(seen, sizeof seen, "%s %u", client[family], from);
        assert_int_equal(peer.host, host);
        assert_string_equal(peer.sees, seen);
        assert_true(transfer_bulk_data(peer.fd, fd));
        assert_true(transfer_bulk_data(fd, peer.fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

static const char *const CLIENTS[] = {"10.9.0.1", "fd09::1"};

static void test_backend_on_another_node_sees_client_address(void **state)
{
    backends[1].takes = backends[3].takes = false;
    make_first_backend_a_node();
    assert_backend_sees_client(FIRST_BACKEND, VIPS, CLIENTS, 20000);
    /* A client that connects to the backend without the VIP gets replies from the backend's own address. */
    int fd = bed_start_connection(CLIENT, "::", 20000, "10.9.0.3", 8080);
    struct bed_peer peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
    assert_int_equal(peer.host, FIRST_BACKEND);
    assert_true(bed_transfer_byte(peer.fd, fd));
    (void)close(peer.fd);
    (void)close(fd);
    /*
     * For a client on the backend's own node, the backend sees the VIP as the source address. The client's
     * real address cannot be kept, because a node drops incoming packets that have its own address as their
     * source.
     */
    fd = bed_start_connection(FIRST_BACKEND, "::", 20001, VIP4, 80);
    peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
    assert_int_equal(peer.host, FIRST_BACKEND);
    assert_string_equal(peer.sees, VIP4 " 20001");
    assert_true(bed_transfer_byte(peer.fd, fd));
    (void)close(peer.fd);
    (void)close(fd);
    close_second_node();
}

/* A stale neighbour entry makes the client send the VIP's packets directly to the backend's node. */
static void test_backend_node_accepts_packets_only_from_owner(void **state)
{
    backends[1].takes = backends[3].takes = false;
    make_first_backend_a_node();
    bed_enter(bed_hosts[CLIENT]);
    assert_int_equal(bed_run("ip neigh replace " VIP4 " lladdr 02:00:00:00:00:03 dev eth0 &&"
                             "ip neigh replace " VIP6 " lladdr 02:00:00:00:00:03 dev eth0"),
                     0);
    assert_connection_gets_no_reply(VIP4, 20001);
    assert_connection_gets_no_reply(VIP6, 20001);
    bed_enter(bed_hosts[CLIENT]);
    assert_int_equal(bed_run("ip neigh del " VIP4 " dev eth0; ip neigh del " VIP6 " dev eth0"), 0);
    assert_connection_works(VIP4, 20002);
    fence_set_lease(other_fence, bed_now()); /* Without a lease, the node does not serve the owner either. */
    assert_connection_gets_no_reply(VIP4, 20003);
    close_second_node();
}

/* In a planned move, FIRST_BACKEND has been assigned the VIPs and waits for the old owner, which still
 * forwards packets. */
static void test_next_owner_stays_backend_until_it_holds_vip(void **state)
{
    backends[1].takes = backends[3].takes = false;
    make_first_backend_a_node();
    bed_enter(bed_hosts[FIRST_BACKEND]);
    for (unsigned i = 0; i < COUNT(vips); i++) {
        /* The daemon sets this state before it updates the services. */
        ASSERT_BALANCE_OK(balance_set_vip_state(other, &vips[i].addr, BALANCE_IN_TRANSITION));
    }
    assert_backend_sees_client(FIRST_BACKEND, VIPS, CLIENTS, 20000);
    bed_enter(bed_hosts[FIRST_BACKEND]);
    vips[0].before = vips[1].before = 0;
    vips[0].state = vips[1].state = BALANCE_IN_TRANSITION;
    ASSERT_BALANCE_OK(balance_set_services(other, services, COUNT(services)));
    assert_backend_sees_client(FIRST_BACKEND, VIPS, CLIENTS, 20001);
    bed_enter(bed_hosts[CLIENT]); /* Packets that do not come from the old owner are not served. */
    assert_int_equal(bed_run("ip neigh replace " VIP4 " lladdr 02:00:00:00:00:03 dev eth0"), 0);
    assert_connection_gets_no_reply(VIP4, 20002);
    close_second_node();
}

/*
 * During a move, the next owner still routes its containers' packets to the previous owner until it learns
 * of the move. The node that receives such a packet must not reset the connection. CLIENT plays the next
 * owner.
 */
static void test_node_does_not_reset_connection_of_another_backend(void **state)
{
    static const uint8_t mac[][MAC_SIZE] = {{2, 0, 0, 0, 0, CLIENT + 1}};
    static struct flow_list news;
    make_first_backend_a_node();
    ASSERT_BALANCE_OK(balance_set_nodes(other, &(struct balance_node){.macs = mac, .n_macs = 1}, 1));
    backends[0].takes = backends[2].takes = false;
    apply_services();
    for (unsigned family = 0; family < 2; family++) {
        int fd;
        struct bed_peer peer = connect_client_to_vip(VIPS[family], 20000, &fd);
        assert_int_equal(peer.host, SECOND_BACKEND);
        news.n = 0;
        ASSERT_BALANCE_OK(balance_poll_flow_events(balance, collect_flow, &news, 1000000));
        ASSERT_BALANCE_OK(balance_import_flows(other, news.flows, news.n));
        bed_enter(bed_hosts[CLIENT]);
        assert_int_equal(bed_run("ip neigh replace %s lladdr 02:00:00:00:00:03 dev eth0", VIPS[family]), 0);
        assert_int_equal(send(fd, "x", 1, MSG_NOSIGNAL), 1);
        assert_false(bed_wait_readable(fd, SILENCE_MS)); /* The client gets no RST. */
        assert_int_equal(bed_run("ip neigh del %s dev eth0", VIPS[family]), 0);
        assert_true(bed_wait_readable(peer.fd, WAIT_TIMEOUT_MS));
        (void)close(fd);
        (void)close(peer.fd);
    }
    close_second_node();
}

static void test_backend_on_owner_sees_client_address(void **state)
{
    bed_start_server(NODE, 8080);
    backends[0].at.addr = parse_test_address("10.9.0.2");
    backends[2].at.addr = parse_test_address("fd09::2");
    backends[1].takes = backends[3].takes = false;
    apply_services();
    assert_backend_sees_client(NODE, VIPS, CLIENTS, 20000);
}

static void test_direct_backend_sees_client_address(void **state)
{
    switch_to_direct_mode(SECOND_BACKEND);
    assert_backend_sees_client(FIRST_BACKEND, VIPS, CLIENTS, 20000);
    backends[0].takes = backends[2].takes = false;
    backends[1].takes = backends[3].takes = true;
    apply_services();
    assert_backend_sees_client(SECOND_BACKEND, VIPS, CLIENTS, 20001);
}

/* Creates a container on the VIPs' owner. No other host has a route to its address. */
static void create_container(void)
{
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(
        bed_run("ip link add in0 type veth peer name eth0 netns /proc/%d/fd/%d && ip link set in0 up &&"
                "ip addr add 10.8.0.1/24 dev in0 && ip addr add fd08::1/64 dev in0 nodad",
                getpid(), bed_hosts[INNER_HOST]),
        0);
    assert_done(fence_attach(fence, "in0"));
    ASSERT_BALANCE_OK(balance_attach(balance, "in0"));
    bed_enter(bed_hosts[INNER_HOST]);
    assert_int_equal(bed_run("ip link set lo up; ip link set eth0 up && ip addr add 10.8.0.2/24 dev eth0 &&"
                             "ip addr add fd08::2/64 dev eth0 nodad && ip route add default via 10.8.0.1 && "
                             "ip route add default via fd08::1"),
                     0);
    bed_enter(bed_hosts[NODE]);
    vips[0].ifindex = vips[1].ifindex = if_nametoindex("eth0");
}

static void assert_container_reaches_backend(int host, const char *const seen[2])
{
    for (unsigned family = 0; family < 2; family++) {
        int fd = bed_start_connection(INNER_HOST, "::", 20000, VIPS[family], 80);
        struct bed_peer peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
        assert_int_equal(peer.host, host);
        assert_memory_equal(peer.sees, seen[family], strlen(seen[family]));
        assert_true(transfer_bulk_data(peer.fd, fd));
        assert_true(transfer_bulk_data(fd, peer.fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

static void test_container_on_owner_reaches_direct_backends(void **state)
{
    static const char *const own[] = {"10.9.0.2 ", "fd09::2 "};
    create_container();
    switch_to_direct_mode(FIRST_BACKEND);
    assert_container_reaches_backend(FIRST_BACKEND, own);
}

static void test_container_on_owner_reaches_backends_on_nodes(void **state)
{
    static const char *const vip[] = {VIP4 " ", VIP6 " "};
    create_container();
    backends[1].takes = backends[3].takes = false;
    make_first_backend_a_node();
    assert_container_reaches_backend(FIRST_BACKEND, vip);
    close_second_node();
}

/* The owner reports a flow at its first SYN, and not again if the client has to repeat that. */
static void test_repeated_syn_of_container_keeps_the_copy_of_its_flow(void **state)
{
    static struct flow_list known;
    const struct flow_copy flow = {.client = {.addr = parse_test_address("10.8.0.2"), .port = 20000},
                                   .vip = {.addr = parse_test_address(VIP4), .port = 80},
                                   .port = 20000,
                                   .backend = slots_compute_backend_id(&backends[0].at, services[0].seed)};
    create_container();
    remove_vips_from_node();
    set_vip_states(BALANCE_ELSEWHERE, 1);
    /* The node's ICMP error shows that the SYN has passed the program. */
    assert_int_equal(bed_run("sysctl -qw net.ipv4.ip_forward=1 && ip route add prohibit " VIP4), 0);
    ASSERT_BALANCE_OK(balance_import_flows(balance, &flow, 1));

    int fd = bed_start_connection(INNER_HOST, "::", 20000, VIP4, 80);
    assert_true(bed_wait_readable(fd, WAIT_TIMEOUT_MS));
    (void)close(fd);

    ASSERT_BALANCE_OK(balance_export_open_flows(balance, collect_flow, &known));
    assert_int_equal(known.n, 1);
}

/*
 * After a move, the previous owner of the VIP may forward a container's packet back to the container's own
 * node. Replies must still go to the container's interface. NEXT_OWNER plays the previous owner.
 */
static void test_passed_back_packet_does_not_redirect_container_replies(void **state)
{
    static const char *const behind[] = {"10.8.0.2", "fd08::2"};
    static const uint8_t mac[][MAC_SIZE] = {{2, 0, 0, 0, 0, NEXT_OWNER + 1}};
    char byte;
    create_container();
    const struct subnet subnets[] = {
        {.address = {parse_test_address("10.8.0.1"), 24}, .ifindex = if_nametoindex("in0")},
        {.address = {parse_test_address("fd08::1"), 64}, .ifindex = if_nametoindex("in0")}};
    ASSERT_BALANCE_OK(balance_set_subnets(balance, subnets, COUNT(subnets)));
    ASSERT_BALANCE_OK(balance_set_nodes(balance, &(struct balance_node){.macs = mac, .n_macs = 1}, 1));
    apply_services();
    bed_enter(bed_hosts[NEXT_OWNER]);
    assert_int_equal(bed_run("ip addr add 10.8.0.2/32 dev lo && ip addr add fd08::2/128 dev lo nodad &&"
                             "ip neigh replace " VIP4 " lladdr 02:00:00:00:00:02 dev eth0 &&"
                             "ip neigh replace " VIP6 " lladdr 02:00:00:00:00:02 dev eth0"),
                     0);
    for (unsigned family = 0; family < 2; family++) {
        const struct sockaddr_in6 vip = bed_make_sockaddr(VIPS[family], 443);
        const int fds[] = {bed_open_socket(INNER_HOST, SOCK_DGRAM, behind[family], 21000),
                           bed_open_socket(NEXT_OWNER, SOCK_DGRAM, behind[family], 21000)};
        struct bed_peer peer;
        for (unsigned i = 0; i < COUNT(fds); i++) {
            assert_int_equal(sendto(fds[i], "q", 1, 0, (const struct sockaddr *)&vip, sizeof vip), 1);
            peer = bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS);
            assert_true(peer.host >= 0);
        }
        assert_int_equal(
            sendto(peer.fd, "a", 1, 0, (const struct sockaddr *)&peer.client, sizeof peer.client), 1);
        assert_true(bed_wait_readable(fds[0], WAIT_TIMEOUT_MS));
        assert_int_equal(recv(fds[0], &byte, 1, 0), 1);
        (void)close(fds[0]);
        (void)close(fds[1]);
    }
}

#define FRAGMENT_SIZE 1400 /* bytes of the datagram in each fragment */
#define FRAGMENTS_N 3
#define IPV6_FRAGMENT_HEADER 8

/* Computes the Internet checksum (RFC 1071) of an even number of bytes, starting from `sum`. */
static uint16_t compute_checksum(const uint8_t *data, size_t n, uint32_t sum)
{
    for (size_t i = 0; i < n; i += 2) {
        sum += (uint32_t)data[i] << 8 | data[i + 1];
    }
    sum = (sum >> 16) + (sum & 0xffff);
    return htons((uint16_t) ~((sum >> 16) + sum));
}

/* Sends fragments of a UDP datagram from `host`. `order` lists their numbers, for example "312". */
static void send_fragments(int host, const char *from, uint16_t from_port, const char *to, uint16_t port,
                           uint16_t number, const char *order)
{
    static uint8_t datagram[FRAGMENTS_N * FRAGMENT_SIZE], packet[100 + FRAGMENT_SIZE];
    const struct addr source = parse_test_address(from);
    const struct addr target = parse_test_address(to);
    const bool ipv6 = source.family == 6;
    const size_t size = ipv6 ? 16 : 4;
    const size_t header = ipv6 ? 40 + IPV6_FRAGMENT_HEADER : 20;
    const uint16_t udp[] = {htons(from_port), htons(port), htons(sizeof datagram), 0};
    for (size_t i = 0; i < sizeof datagram; i++) {
        datagram[i] = (uint8_t)(i / 7 + number);
    }
    memcpy(datagram, udp, sizeof udp);
    uint32_t addresses = IPPROTO_UDP + sizeof datagram;
    for (size_t i = 0; i < size; i += 2) {
        addresses += ((uint32_t)source.bytes[i] << 8 | source.bytes[i + 1]) +
                     ((uint32_t)target.bytes[i] << 8 | target.bytes[i + 1]);
    }
    memcpy(datagram + 6, &(uint16_t){compute_checksum(datagram, sizeof datagram, addresses)}, 2);
    bed_enter(bed_hosts[host]);
    int fd = socket(ipv6 ? AF_INET6 : AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    assert_true(fd >= 0);
    for (; *order; order++) {
        const unsigned part = (unsigned)(*order - '1');
        const unsigned more = part + 1 < FRAGMENTS_N;
        const unsigned at = part * FRAGMENT_SIZE;
        memset(packet, 0, header);
        packet[0] = ipv6 ? 0x60 : 0x45;
        const uint16_t length =
            htons(ipv6 ? IPV6_FRAGMENT_HEADER + FRAGMENT_SIZE : (uint16_t)(header + FRAGMENT_SIZE));
        memcpy(packet + (ipv6 ? 4 : 2), &length, 2);
        const uint16_t offset_field = htons((uint16_t)(ipv6 ? at | more : at / 8 | more << 13));
        if (ipv6) {
            packet[6] = IPPROTO_FRAGMENT;
            packet[7] = 64;
            packet[40] = IPPROTO_UDP;
            memcpy(packet + 42, &offset_field, 2);
            memcpy(packet + 46, &number, 2);
        } else {
            memcpy(packet + 4, &number, 2);
            memcpy(packet + 6, &offset_field, 2);
            packet[8] = 64;
            packet[9] = IPPROTO_UDP;
        }
        memcpy(packet + (ipv6 ? 8 : 12), source.bytes, size);
        memcpy(packet + (ipv6 ? 24 : 16), target.bytes, size);
        memcpy(packet + header, datagram + at, FRAGMENT_SIZE);
        struct sockaddr_in6 there6 = bed_make_sockaddr(to, 0);
        struct sockaddr_in there = {.sin_family = AF_INET};
        memcpy(&there.sin_addr, target.bytes, 4);
        assert_int_equal(sendto(fd, packet, header + FRAGMENT_SIZE, 0,
                                ipv6 ? (const struct sockaddr *)&there6 : (const struct sockaddr *)&there,
                                ipv6 ? sizeof there6 : sizeof there),
                         header + FRAGMENT_SIZE);
    }
    (void)close(fd);
}

/*
 * Asserts that fragmented requests and replies arrive, whatever the order of their fragments. Bonds that
 * balance per packet reorder fragments, and some senders begin with the last one.
 */
static void assert_all_fragment_orders_pass(int host, const char *const client[2], bool direct)
{
    static const char *const orders[] = {"123", "321", "132", "213", "231", "312"};
    static const char *const at[] = {"10.9.0.3", "10.9.0.4", "fd09::3", "fd09::4"};
    static uint16_t number;
    for (unsigned i = 0; i < 2 * COUNT(orders); i++) {
        const char *order = orders[i / 2];
        const char *vip = VIPS[i % 2];
        char seen[INET6_ADDRSTRLEN];
        int fd = bed_open_socket(host, SOCK_DGRAM, client[i % 2], (uint16_t)(21000 + i));
        number++;
        send_fragments(host, client[i % 2], (uint16_t)(21000 + i), vip, 443, number, order);
        const struct bed_peer peer = bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS);
        if (peer.host < 0) {
            fail_msg("%s: a datagram whose fragments come as %s reaches nobody", vip, order);
        }
        (void)sscanf(peer.sees, "%45s", seen);
        const char *backend = at[i % 2 * 2 + (unsigned)(peer.host - FIRST_BACKEND)];
        number++;
        send_fragments(peer.host, direct ? vip : backend, direct ? 443 : 8080, seen,
                       ntohs(peer.client.sin6_port), number, order);
        if (!bed_wait_readable(fd, WAIT_TIMEOUT_MS)) {
            fail_msg("%s: an answer whose fragments come as %s is lost", vip, order);
        }
        (void)close(fd);
    }
}

/*
 * Sends the later fragments of the client's datagram, and then those of many datagrams from another host.
 * Fragments wait only for a second, so both are repeated if the machine has taken half of that.
 */
static void send_later_fragments_and_flood(void)
{
    const uint64_t deadline = bed_now() + 120000 * BED_MS;

    for (uint64_t began = bed_now(); began < deadline; began = bed_now()) {
        send_fragments(CLIENT, CLIENTS[0], 22000, VIP4, 443, 1000, "32");
        for (uint16_t i = 0; i < 1000; i++) {
            send_fragments(NEXT_OWNER, "10.9.0.5", 22000, VIP4, 443, i, "32");
        }
        if (bed_now() - began < 500 * BED_MS) {
            return;
        }
    }
    fail_msg("this machine cannot send the flood before a waiting fragment expires");
}

static void test_fragments_pass_in_any_order(void **state)
{
    assert_all_fragment_orders_pass(CLIENT, CLIENTS, false);
    /*
     * Fragments that wait for their first fragment are kept, even while another host sends many fragments
     * whose first one never arrives.
     */
    int fd = bed_open_socket(CLIENT, SOCK_DGRAM, "::", 22000);
    send_later_fragments_and_flood();
    assert_int_equal(bed_wait_until_server_receives_client(true, 0).host, -1);
    send_fragments(CLIENT, CLIENTS[0], 22000, VIP4, 443, 1000, "1");
    assert_true(bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS).host >= 0);
    (void)close(fd);
}

static void test_direct_backends_get_fragments_in_any_order(void **state)
{
    static const char *const behind[] = {"10.8.0.2", "fd08::2"};
    create_container();
    switch_to_direct_mode(SECOND_BACKEND);
    bed_start_server(FIRST_BACKEND, 443);
    bed_start_server(SECOND_BACKEND, 443);
    services[1].direct = true;
    apply_services();
    assert_all_fragment_orders_pass(CLIENT, CLIENTS, true);
    assert_all_fragment_orders_pass(INNER_HOST, behind, true);
}

/* Connects from the node to a backend's own address, with balance_redirect_health_check() rewriting the
 * destination to the VIP. Returns the host that accepts, or -1. */
static int connect_as_health_check(unsigned family, int host, uint16_t from)
{
    static const char *const own[] = {"10.9.0.2", "fd09::2"};
    static const char *const at[] = {"10.9.0.3", "10.9.0.4", "fd09::3", "fd09::4"};
    const char *to = at[family * 2 + (unsigned)(host - FIRST_BACKEND)];
    const struct endpoint me = {.addr = parse_test_address(own[family]), .port = from};
    const struct endpoint backend = {.addr = parse_test_address(to), .port = 80};
    const struct endpoint vip = {.addr = vips[family].addr, .port = 80};
    struct sockaddr_in6 seen;
    socklen_t len = sizeof seen;
    char text[INET6_ADDRSTRLEN];
    ASSERT_BALANCE_OK(balance_redirect_health_check(balance, &me, &backend, &vip));
    int fd = bed_start_connection(NODE, own[family], from, to, 80);
    struct bed_peer peer = bed_wait_until_server_receives_client(false, 400);
    if (peer.host >= 0) {
        assert_int_equal(getsockname(peer.fd, (struct sockaddr *)&seen, &len), 0);
        (void)inet_ntop(AF_INET6, &seen.sin6_addr, text, sizeof text);
        assert_string_equal(family ? text : text + 7, VIPS[family]);
        assert_true(bed_transfer_byte(fd, peer.fd));
        assert_true(bed_transfer_byte(peer.fd, fd));
        (void)close(peer.fd);
    }
    (void)close(fd);
    return peer.host;
}

static void test_health_check_detects_whether_backend_has_vip(void **state)
{
    switch_to_direct_mode(FIRST_BACKEND); /* SECOND_BACKEND also listens on the port, but lacks the VIP. */
    for (unsigned family = 0; family < 2; family++) {
        assert_int_equal(connect_as_health_check(family, FIRST_BACKEND, 20000), FIRST_BACKEND);
        assert_int_equal(connect_as_health_check(family, SECOND_BACKEND, 20001), -1);
        assert_int_equal(connect_as_health_check(family, FIRST_BACKEND, 20001), FIRST_BACKEND);
    }
    /* Health checks also work from a node that has neither the VIP nor a lease. */
    remove_vips_from_node();
    set_vip_states(BALANCE_ELSEWHERE, -1);
    fence_set_lease(fence, 0);
    assert_int_equal(connect_as_health_check(0, FIRST_BACKEND, 20002), FIRST_BACKEND);
    assert_int_equal(connect_as_health_check(1, SECOND_BACKEND, 20002), -1);
}

/*
 * Makes the backend close the connection, and answer the client's next data with a RST. The client therefore
 * never sends a FIN.
 */
static void provoke_reset_by_backend(unsigned family, int host)
{
    int fd = bed_start_connection(CLIENT, "::", 20000, VIPS[family], 80);
    struct bed_peer peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
    struct pollfd refused = {.fd = fd};
    char byte;
    assert_int_equal(peer.host, host);
    assert_true(bed_transfer_byte(fd, peer.fd));
    assert_int_equal(read_backend_counts(family * 2).open, 1);
    (void)close(peer.fd);
    assert_true(bed_wait_readable(fd, WAIT_TIMEOUT_MS));
    assert_int_equal(recv(fd, &byte, 1, 0), 0);
    assert_int_equal(send(fd, "end", 3, MSG_NOSIGNAL), 3);
    assert_int_equal(poll(&refused, 1, WAIT_TIMEOUT_MS), 1);
    (void)close(fd);
}

static void test_reset_by_backend_closes_flow(void **state)
{
    backends[1].takes = backends[3].takes = false;
    apply_services();
    for (unsigned family = 0; family < 2; family++) {
        provoke_reset_by_backend(family, FIRST_BACKEND);
        assert_int_equal(read_backend_counts(family * 2).open, 0);
    }
    bed_start_server(NODE, 8080);
    backends[0].at.addr = parse_test_address("10.9.0.2");
    backends[2].at.addr = parse_test_address("fd09::2");
    apply_services();
    for (unsigned family = 0; family < 2; family++) {
        provoke_reset_by_backend(family, NODE);
        assert_int_equal(read_backend_counts(family * 2).open, 0);
    }
}

/*
 * The VIP's owner does not see the replies of a backend on another node, so that node must report the
 * backend's RST to the owner.
 */
static void test_backend_node_reports_reset_to_owner(void **state)
{
    static struct flow_list news, open;
    backends[1].takes = backends[3].takes = false;
    make_first_backend_a_node();
    for (unsigned family = 0; family < 2; family++) {
        news.n = open.n = 0;
        provoke_reset_by_backend(family, FIRST_BACKEND);
        ASSERT_BALANCE_OK(balance_poll_flow_events(other, collect_flow, &news, 1000000));
        assert_int_equal(news.n, 1);
        assert_true(news.flows[0].ended);
        ASSERT_BALANCE_OK(balance_end_flows(balance, news.flows, &news.n));
        assert_int_equal(news.n, 1);
        assert_int_equal(read_backend_counts(family * 2).open, 0);
        /* A new connection from the same port starts a new flow on both nodes. */
        int fd = bed_start_connection(CLIENT, "::", 20000, VIPS[family], 80);
        struct bed_peer peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
        assert_true(bed_transfer_byte(fd, peer.fd));
        assert_int_equal(read_backend_counts(family * 2).open, 1);
        ASSERT_BALANCE_OK(balance_export_open_flows(other, collect_flow, &open));
        assert_int_equal(open.n, 1);
        /*
         * A delayed report that the previous connection was reset must not end the new one, which stays in
         * use.
         */
        ASSERT_BALANCE_OK(balance_end_flows(balance, news.flows, &news.n));
        ASSERT_BALANCE_OK(balance_end_flows(balance, news.flows, &news.n));
        assert_int_equal(news.n, 0); /* The flow was already marked as ended. */
        for (uint64_t begun = bed_now();
             bed_now() < begun + 1000000000;) { /* A flow is updated only once a second. */
        }
        assert_true(bed_transfer_byte(fd, peer.fd));
        assert_int_equal(read_backend_counts(family * 2).open, 1);
        (void)close(fd);
        (void)close(peer.fd);
    }
    close_second_node();
}

/*
 * Creates a host that is reached through FIRST_BACKEND as a router. The router's route to that host has an
 * MTU of 1300, which is less than the link's. The ICMP errors for larger packets are addressed to the VIP.
 */
static void create_small_mtu_route(void)
{
    bed_enter(bed_hosts[FIRST_BACKEND]);
    assert_int_equal(
        bed_run(
            "ip link add in0 address 02:00:00:00:01:01 type veth peer name eth0 address 02:00:00:00:01:02 "
            "netns /proc/%d/fd/%d",
            getpid(), bed_hosts[INNER_HOST]),
        0);
    assert_int_equal(
        bed_run("sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1; ip link set in0 up &&"
                "ip addr add 10.8.0.1/24 dev in0 && ip addr add fd08::1/64 dev in0 nodad &&"
                "ip route add 10.8.0.2 dev in0 mtu lock 1300 && ip route add fd08::2 dev in0 mtu lock 1300"),
        0);
    bed_enter(bed_hosts[INNER_HOST]);
    assert_int_equal(bed_run("ip link set lo up; ip link set eth0 up && ip addr add 10.8.0.2/24 dev eth0 &&"
                             "ip addr add fd08::2/64 dev eth0 nodad && ip route add default via 10.8.0.1 && "
                             "ip route add default via fd08::1"),
                     0);
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip route add 10.8.0.0/24 via 10.9.0.3 && ip route add fd08::/64 via fd09::3"),
                     0);
}

static void test_client_learns_path_mtu_to_backend(void **state)
{
    static const char *const vip[] = {VIP4, VIP6};
    create_small_mtu_route();
    bed_start_server(INNER_HOST, 8080);
    backends[0].at.addr = parse_test_address("10.8.0.2");
    backends[2].at.addr = parse_test_address("fd08::2");
    backends[1].takes = backends[3].takes = false;
    apply_services();
    for (unsigned family = 0; family < 2; family++) {
        int fd;
        struct bed_peer peer = connect_client_to_vip(vip[family], 20000, &fd);
        assert_int_equal(peer.host, INNER_HOST);
        assert_true(transfer_bulk_data(fd, peer.fd));
        assert_true(transfer_bulk_data(peer.fd, fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

/* The owner's own interface has the small MTU, so no router sends an ICMP error. The backend advertises a
 * larger MSS. */
static void test_mss_is_clamped_to_mtu_of_owner(void **state)
{
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip link add in0 mtu 1300 type veth peer name eth0 mtu 1300 netns "
                             "/proc/%d/fd/%d && ip link set in0 up &&"
                             "ip addr add 10.8.0.1/24 dev in0 && ip addr add fd08::1/64 dev in0 nodad",
                             getpid(), bed_hosts[INNER_HOST]),
                     0);
    bed_enter(bed_hosts[INNER_HOST]);
    assert_int_equal(
        bed_run(
            "ip link set lo up; ip link set eth0 up && ip addr add 10.8.0.2/24 dev eth0 && ip addr add "
            "fd08::2/64 dev eth0 nodad &&"
            "ip route add default via 10.8.0.1 advmss 1460 && ip route add default via fd08::1 advmss 1440"),
        0);
    bed_enter(bed_hosts[CLIENT]);
    /* With GSO, the veth link would accept packets above its MTU. */
    assert_int_equal(bed_run("ip link set eth0 gso_max_segs 1"), 0);
    bed_start_server(INNER_HOST, 8080);
    backends[0].at.addr = parse_test_address("10.8.0.2");
    backends[2].at.addr = parse_test_address("fd08::2");
    backends[1].takes = backends[3].takes = false;
    apply_services();
    assert_done(fence_attach(fence, "in0"));
    ASSERT_BALANCE_OK(balance_attach(balance, "in0"));
    for (unsigned family = 0; family < 2; family++) {
        int fd;
        struct bed_peer peer = connect_client_to_vip(VIPS[family], 20000, &fd);
        assert_int_equal(peer.host, INNER_HOST);
        assert_true(transfer_bulk_data(fd, peer.fd));
        assert_true(transfer_bulk_data(peer.fd, fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

/* Asserts that a large datagram eventually arrives. Either the daemon fragments it, or the first one is
 * dropped with an ICMP error and the sender fragments the later ones. */
static void assert_large_datagram_arrives(int client, unsigned family, size_t size)
{
    static char block[4000];
    const struct sockaddr_in6 to = bed_make_sockaddr(VIPS[family], 443);
    int fd = bed_open_socket(client, SOCK_DGRAM, "::", 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&to, sizeof to), 0);
    for (uint64_t deadline = bed_now() + BED_PATIENCE_NS;
         bed_wait_until_server_receives_client(true, 10).host != INNER_HOST;
         run_periodic_flow_maintenance()) {
        if (bed_now() >= deadline) {
            fail_msg("client %d, IPv%d: no datagram arrives", client, family ? 6 : 4);
        }
        (void)!send(fd, block, size, 0);
        balance_fragment_oversized_packets(balance, 1000000);
    }
    /* This discards the datagrams that are still in flight. */
    while (bed_wait_until_server_receives_client(true, SILENCE_MS).host >= 0) {
    }
    (void)close(fd);
}

static void test_sender_of_oversized_datagram_gets_icmp_error(void **state)
{
    create_container();
    assert_int_equal(bed_run("ip link set in0 mtu 1300"), 0);
    const struct subnet subnets[] = {
        {.ifindex = if_nametoindex("eth0"), .address = {.addr = parse_test_address("10.9.0.2"), .len = 24}},
        {.ifindex = if_nametoindex("eth0"), .address = {.addr = parse_test_address("fd09::2"), .len = 64}},
        {.ifindex = if_nametoindex("in0"), .address = {.addr = parse_test_address("10.8.0.1"), .len = 24}},
        {.ifindex = if_nametoindex("in0"), .address = {.addr = parse_test_address("fd08::1"), .len = 64}}};
    ASSERT_BALANCE_OK(balance_set_subnets(balance, subnets, 4));
    bed_start_server(INNER_HOST, 8080);
    backends[0].at.addr = parse_test_address("10.8.0.2");
    backends[2].at.addr = parse_test_address("fd08::2");
    backends[1].takes = backends[3].takes = false;
    apply_services();
    assert_true(balance_open_oversized_packets(balance) >= 0);
    for (unsigned family = 0; family < 2; family++) {
        assert_large_datagram_arrives(CLIENT, family,
                                      1400); /* It leaves the client whole, with the DF bit. */
        assert_large_datagram_arrives(CLIENT, family, 4000);
        assert_large_datagram_arrives(NODE, family, 4000);
    }
}

static void test_backend_learns_path_mtu_to_client(void **state)
{
    static const char *const vip[] = {VIP4, VIP6};
    create_small_mtu_route();
    backends[0].takes = backends[2].takes = false;
    apply_services();
    for (unsigned family = 0; family < 2; family++) {
        int fd = bed_start_connection(INNER_HOST, "::", 20000, vip[family], 80);
        struct bed_peer peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
        assert_int_equal(peer.host, SECOND_BACKEND);
        assert_true(transfer_bulk_data(peer.fd, fd));
        assert_true(transfer_bulk_data(fd, peer.fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WIRE_TEST(test_backend_on_another_node_sees_client_address),
        WIRE_TEST(test_backend_node_accepts_packets_only_from_owner),
        WIRE_TEST(test_next_owner_stays_backend_until_it_holds_vip),
        WIRE_TEST(test_node_does_not_reset_connection_of_another_backend),
        WIRE_TEST(test_backend_on_owner_sees_client_address),
        WIRE_TEST(test_direct_backend_sees_client_address),
        WIRE_TEST(test_container_on_owner_reaches_direct_backends),
        WIRE_TEST(test_container_on_owner_reaches_backends_on_nodes),
        WIRE_TEST(test_repeated_syn_of_container_keeps_the_copy_of_its_flow),
        WIRE_TEST(test_passed_back_packet_does_not_redirect_container_replies),
        WIRE_TEST(test_fragments_pass_in_any_order),
        WIRE_TEST(test_direct_backends_get_fragments_in_any_order),
        WIRE_TEST(test_health_check_detects_whether_backend_has_vip),
        WIRE_TEST(test_reset_by_backend_closes_flow),
        WIRE_TEST(test_backend_node_reports_reset_to_owner),
        WIRE_TEST(test_client_learns_path_mtu_to_backend),
        WIRE_TEST(test_mss_is_clamped_to_mtu_of_owner),
        WIRE_TEST(test_backend_learns_path_mtu_to_client),
        WIRE_TEST(test_sender_of_oversized_datagram_gets_icmp_error),
    };
    return RUN_BALANCE_TESTS(tests);
}
