/* Tests io/balance with real interfaces and sockets: a client, the VIP's node and backends on one link. Needs
 * root. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <bpf/bpf.h>
#include <net/if.h>
#include <sys/wait.h>

#include <linux/if_packet.h>

#include "balance_scene.h"
#include "io/fence/ebpf/tcx.h"
#include "io/process/privilege.h"

static void test_tcp_reaches_all_backends_and_gets_replies(void **state)
{
    static const char *const to[] = {VIP4, VIP6};
    for (unsigned family = 0; family < 2; family++) {
        int hits[HOSTS_N] = {0};
        for (uint16_t i = 0; i < 24; i++) {
            int fd;
            char seen[64];
            struct bed_peer peer = connect_client_to_vip(to[family], (uint16_t)(20000 + i), &fd);
            (void)snprintf(seen, sizeof seen, "%s %u", to[family], 20000 + i);
            assert_string_equal(peer.sees, seen); /* The backend sees the VIP with the client's own port. */
            assert_true(bed_transfer_byte(fd, peer.fd));
            assert_true(bed_transfer_byte(peer.fd, fd));
            hits[peer.host]++;
            (void)close(fd);
            (void)close(peer.fd);
        }
        assert_true(hits[FIRST_BACKEND] > 4);
        assert_true(hits[SECOND_BACKEND] > 4);
    }
}

static void test_udp_reaches_all_backends_and_gets_replies(void **state)
{
    static const char *const to[] = {VIP4, VIP6};
    for (unsigned family = 0; family < 2; family++) {
        int hits[HOSTS_N] = {0};
        for (uint16_t i = 0; i < 24; i++) {
            char byte = 'q';
            char answer[64] = "";
            struct sockaddr_in6 vip = bed_make_sockaddr(to[family], 443);
            int fd = bed_open_socket(CLIENT, SOCK_DGRAM, "::", (uint16_t)(21000 + i));
            assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), 0);
            assert_int_equal(send(fd, &byte, 1, 0), 1);
            struct bed_peer peer = bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS);
            assert_true(peer.host >= 0);
            assert_int_equal(
                sendto(peer.fd, "hello", 5, 0, (const struct sockaddr *)&peer.client, sizeof peer.client), 5);
            assert_true(bed_wait_readable(fd, WAIT_TIMEOUT_MS));
            assert_int_equal(recv(fd, answer, sizeof answer, 0), 5);
            hits[peer.host]++;
            (void)close(fd);
        }
        assert_true(hits[FIRST_BACKEND] > 4);
        assert_true(hits[SECOND_BACKEND] > 4);
    }
}

/*
 * Clients of NTP, SIP and IKE use the service's port as their source port. The backend's replies are then
 * addressed to a port of the VIP that has a service, and must still be recognised as replies. The same
 * happens if NAT assigns such a port to a flow.
 */
static void test_client_may_use_service_port_as_source(void **state)
{
    for (unsigned family = 0; family < 2; family++) {
        for (unsigned i = 0; i < COUNT(ports); i++) {
            int fd;
            struct bed_peer peer = connect_client_to_vip(VIPS[family], ports[i].first, &fd);
            assert_true(bed_transfer_byte(fd, peer.fd));
            assert_true(bed_transfer_byte(peer.fd, fd));
            /* Closing with a RST frees the port at once. */
            (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1},
                             sizeof(struct linger));
            (void)close(fd);
            (void)close(peer.fd);

            struct sockaddr_in6 vip = bed_make_sockaddr(VIPS[family], 443);
            fd = bed_open_socket(CLIENT, SOCK_DGRAM, "::", ports[i].first);
            assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), 0);
            assert_int_equal(send(fd, "q", 1, 0), 1);
            peer = bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS);
            assert_true(peer.host >= 0);
            assert_int_equal(
                sendto(peer.fd, "hello", 5, 0, (const struct sockaddr *)&peer.client, sizeof peer.client), 5);
            assert_true(bed_wait_readable(fd, WAIT_TIMEOUT_MS));
            (void)close(fd);
        }
    }
}

/* The kernel must choose the backend that `vipctl explain service --client` computes. */
static void test_kernel_and_daemon_choose_same_backend(void **state)
{
    static const char *const to[] = {VIP4, VIP6};
    static const char *const from[] = {"10.9.0.1", "fd09::1"};
    for (unsigned family = 0; family < 2; family++) {
        struct slots_backend both[2] = {{.weight = 100, .place = 0}, {.weight = 100, .place = 1}};
        struct addr client = parse_test_address(from[family]);
        for (uint16_t port = 30000; port < 30020; port++) {
            int fd;
            struct bed_peer peer = connect_client_to_vip(to[family], port, &fd);
            unsigned slot = slots_hash_client(&client, port, services[0].seed);
            assert_int_equal(peer.host, FIRST_BACKEND + slots_find_backend(both, 2, slot));
            (void)close(fd);
            (void)close(peer.fd);
        }
    }
}

static void test_sticky_client_stays_with_one_backend(void **state)
{
    struct addr client = parse_test_address("10.9.0.1");
    struct slots_backend both[2] = {{.weight = 100, .place = 0}, {.weight = 100, .place = 1}};
    services[0].sticky = true;
    apply_services();
    for (uint16_t port = 30000; port < 30010; port++) {
        int fd;
        struct bed_peer peer = connect_client_to_vip(VIP4, port, &fd);
        assert_int_equal(peer.host,
                         FIRST_BACKEND +
                             slots_find_backend(both, 2, slots_hash_client(&client, 0, services[0].seed)));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

/* While a backend drains, its connections stay and new ones go elsewhere. When it then fails, its connections
 * are reset at once. */
static void test_drain_keeps_connections_and_failure_resets_them(void **state)
{
    int fds[8], late;
    struct bed_peer peers[8];
    unsigned on_first = 0;
    for (uint16_t i = 0; i < 8; i++) {
        peers[i] = connect_client_to_vip(VIP4, (uint16_t)(20000 + i), &fds[i]);
        assert_true(bed_transfer_byte(fds[i], peers[i].fd));
        if (peers[i].host == FIRST_BACKEND) {
            on_first++;
        }
    }
    assert_in_range(on_first, 1, 7);
    assert_int_equal(read_backend_counts(0).open, on_first);
    assert_int_equal(read_backend_counts(0).total, on_first);
    /* two packets of the handshake, and one with data */
    assert_true(read_backend_counts(0).packets >= 3 * on_first);
    assert_true(read_backend_counts(0).bytes >= 54 * read_backend_counts(0).packets);
    set_backend_flags(0, false, true);
    for (uint16_t i = 0; i < 8; i++) {
        assert_true(bed_transfer_byte(fds[i], peers[i].fd));
        struct bed_peer peer = connect_client_to_vip(VIP4, (uint16_t)(22000 + i), &late);
        assert_int_equal(peer.host, SECOND_BACKEND);
        (void)close(late);
        (void)close(peer.fd);
    }
    assert_int_equal(read_backend_counts(0).open, on_first);
    set_backend_flags(0, false, false);
    for (uint16_t i = 0; i < 8; i++) {
        if (peers[i].host == SECOND_BACKEND) {
            assert_true(bed_transfer_byte(fds[i], peers[i].fd));
            continue;
        }
        for (uint64_t deadline = bed_now() + BED_PATIENCE_NS; !is_socket_reset(fds[i]);
             run_periodic_flow_maintenance()) {
            assert_true(bed_now() < deadline);
        }
    }
    assert_int_equal(read_backend_counts(0).open, 0);
    set_backend_flags(1, false, false); /* No backend is left. */
    assert_connection_gets_no_reply(VIP4, 23000);
    for (unsigned i = 0; i < 8; i++) {
        (void)close(fds[i]);
        (void)close(peers[i].fd);
    }
}

static void test_only_allowed_clients_can_connect(void **state)
{
    struct prefix allow[] = {{.addr = parse_test_address("10.9.0.99"), .len = 25},
                             {.addr = parse_test_address("fd09::"), .len = 127}};
    services[0].allow = allow;
    services[0].n_allow = 2;
    apply_services();
    assert_connection_works(VIP4, 20000);
    assert_connection_works(VIP6, 20000);
    allow[0].addr = parse_test_address("10.9.0.128");
    allow[1].len = 128;
    apply_services();
    assert_connection_gets_no_reply(VIP4, 20001);
    assert_connection_gets_no_reply(VIP6, 20001);
}

static void test_process_on_owner_connects_to_vip(void **state)
{
    for (unsigned family = 0; family < 2; family++) {
        int hits[HOSTS_N] = {0};
        struct sockaddr_in6 to = bed_make_sockaddr(VIPS[family], 80);
        struct sockaddr_in6 shown = to;
        for (int i = 0; i < 24; i++) {
            socklen_t len = sizeof shown;
            int fd = bed_start_connection(NODE, "::", 0, VIPS[family], 80);
            assert_true(fd >= 0);
            struct bed_peer peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
            assert_true(peer.host >= 0);
            hits[peer.host]++;
            assert_true(bed_transfer_byte(fd, peer.fd));
            assert_true(bed_transfer_byte(peer.fd, fd));
            assert_int_equal(getpeername(fd, (struct sockaddr *)&shown, &len), 0);
            assert_memory_equal(&shown.sin6_addr, &to.sin6_addr, sizeof to.sin6_addr);
            assert_int_equal(shown.sin6_port, to.sin6_port);
            (void)close(fd);
            (void)close(peer.fd);
        }
        assert_in_range(hits[FIRST_BACKEND], 2, 22);
        assert_int_equal(hits[FIRST_BACKEND] + hits[SECOND_BACKEND], 24);
    }
    /* A port without a service belongs to the host's own stack. */
    int error = 0;
    int fd = bed_start_connection(NODE, "::", 0, VIP4, 81);
    socklen_t len = sizeof error;
    if (fd >= 0) {
        assert_true(bed_wait_readable(fd, WAIT_TIMEOUT_MS));
        assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len), 0);
        (void)close(fd);
    }
    assert_int_equal(fd >= 0 ? -error : fd, -ECONNREFUSED);
}

static void test_process_on_owner_sends_datagrams_to_vip(void **state)
{
    for (unsigned family = 0; family < 2; family++) {
        struct sockaddr_in6 to = bed_make_sockaddr(VIPS[family], 443);
        struct sockaddr_in6 from = {0};
        socklen_t len = sizeof from;
        char byte;
        int fd = bed_open_socket(NODE, SOCK_DGRAM, "::", 0);
        assert_int_equal(sendto(fd, "x", 1, 0, (const struct sockaddr *)&to, sizeof to), 1);
        struct bed_peer peer = bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS);
        assert_true(peer.host >= 0);
        assert_int_equal(
            sendto(peer.fd, "y", 1, 0, (const struct sockaddr *)&peer.client, sizeof peer.client), 1);
        assert_true(bed_wait_readable(fd, WAIT_TIMEOUT_MS));
        assert_int_equal(recvfrom(fd, &byte, 1, 0, (struct sockaddr *)&from, &len), 1);
        /* The reply comes from the VIP and port to which the client has sent. */
        assert_memory_equal(&from.sin6_addr, &to.sin6_addr, sizeof to.sin6_addr);
        assert_int_equal(from.sin6_port, to.sin6_port);
        (void)close(fd);
    }
}

/* IPv6 option headers lie between the addresses and the ports. */
static void test_ipv6_option_headers_are_skipped(void **state)
{
    static const uint8_t padding[] = {0, 0, 1, 4, 0, 0, 0, 0}; /* RFC 8200, 4.2: PadN */
    struct sockaddr_in6 vip = bed_make_sockaddr(VIP6, 80);
    for (uint16_t i = 0; i < 2; i++) {
        int fd = bed_open_socket(CLIENT, SOCK_STREAM, "::", (uint16_t)(20000 + i));
        assert_int_equal(setsockopt(fd, IPPROTO_IPV6, IPV6_DSTOPTS, padding, sizeof padding), 0);
        if (i == 1) {
            assert_int_equal(setsockopt(fd, IPPROTO_IPV6, IPV6_HOPOPTS, padding, sizeof padding), 0);
        }
        assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), -1);
        struct bed_peer peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
        assert_true(peer.host >= 0);
        assert_true(bed_transfer_byte(fd, peer.fd));
        assert_true(bed_transfer_byte(peer.fd, fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

static int set_up_balancer_without_tcx(void **state)
{
    assert_int_equal(bed_hide_tcx(), 0);
    return set_up_balancer(state);
}

/* This tc filter matches every packet, so that no filter after it runs. */
#define FOREIGN_FILTER_COMMAND                                                                               \
    "tc filter add dev eth0 %s prio %d bpf bytecode '1,6 0 0 4294967295' flowid 1:1"

static void test_foreign_tc_filters_cannot_intercept_service_packets(void **state)
{
    static const int PRIORITIES[] = {100, 2, 1};
    /* The egress program must rewrite the replies of this local backend. */
    backends[0].at.addr = parse_test_address("10.9.0.2");
    bed_start_server(NODE, 8080);
    apply_services();
    for (unsigned i = 0; i < COUNT(PRIORITIES); i++) {
        bed_enter(bed_hosts[NODE]);
        assert_int_equal(bed_run(FOREIGN_FILTER_COMMAND, "ingress", PRIORITIES[i]), 0);
        assert_int_equal(bed_run(FOREIGN_FILTER_COMMAND, "egress", PRIORITIES[i]), 0);
        assert_done(fence_attach(fence, "eth0"));
        assert_int_equal(balance_check_attached(balance, "eth0"), i ? FENCE_BEHIND : 0);
        ASSERT_BALANCE_OK(balance_attach(balance, "eth0"));
        assert_done(fence_attach(fence, "eth0"));
        ASSERT_BALANCE_OK(balance_check_attached(balance, "eth0"));
        assert_done(fence_check(fence, "eth0"));
        for (uint16_t port = 0; port < 8; port++) {
            assert_connection_works(VIP4, (uint16_t)(20000 + 100 * i + port));
        }
    }
}

#define TCX_ATTACH_TYPE(side) ((enum bpf_attach_type)(46 + (side)))
#define TCX_FLAG_BEFORE (1u << 3)

/*
 * Container networks attach tcx programs that accept every packet. No tc filter sees a packet that such a
 * program has accepted.
 */
static void test_foreign_tcx_programs_cannot_intercept_service_packets(void **state)
{
    static const struct bpf_insn accepts[] = {{.code = BPF_ALU64 | BPF_MOV | BPF_K},
                                              {.code = BPF_JMP | BPF_EXIT}};
    struct hook_list list;
    if (tcx_list_programs(1, FENCE_IN, &list) != 0) {
        print_message("the kernel has no tcx hook (Linux 6.6)\n");
        skip();
    }
    backends[0].at.addr = parse_test_address("10.9.0.2");
    bed_start_server(NODE, 8080);
    apply_services();
    /*
     * In the first iteration the foreign tcx programs are attached after vipd's. In the second they are
     * attached before vipd's, and vipd must detect that.
     */
    for (unsigned i = 0; i < 2; i++) {
        bed_enter(bed_hosts[NODE]);
        for (unsigned side = 0; side < FENCE_SIDES_N; side++) {
            int program = bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, "accepts", "unspecified", accepts,
                                        COUNT(accepts), NULL);
            assert_int_equal(bpf_prog_attach(program, (int)if_nametoindex("eth0"), TCX_ATTACH_TYPE(side),
                                             i ? TCX_FLAG_BEFORE : 0),
                             0);
            (void)close(program);
        }
        assert_int_equal(fence_check(fence, "eth0"), i ? FENCE_BEHIND : 0);
        assert_done(fence_attach(fence, "eth0"));
        assert_int_equal(balance_check_attached(balance, "eth0"), i ? FENCE_BEHIND : 0);
        ASSERT_BALANCE_OK(balance_attach(balance, "eth0"));
        ASSERT_BALANCE_OK(balance_check_attached(balance, "eth0"));
        for (uint16_t port = 0; port < 8; port++) {
            assert_connection_works(VIP4, (uint16_t)(20000 + 100 * i + port));
        }
    }
    fence_set_lease(fence, bed_now());
    assert_connection_gets_no_reply(VIP4, 20500);
}

static void test_large_datagrams_pass_in_fragments(void **state)
{
    static const char *const to[] = {VIP4, VIP6};
    static char large[3000], answer[8000];
    for (unsigned family = 0; family < 2; family++) {
        struct sockaddr_in6 vip = bed_make_sockaddr(to[family], 443);
        int fd = bed_open_socket(CLIENT, SOCK_DGRAM, "::", 21000);
        assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), 0);
        assert_int_equal(send(fd, large, sizeof large, 0), sizeof large);
        struct bed_peer peer = bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS);
        assert_true(peer.host >= 0);
        assert_int_equal(
            sendto(peer.fd, answer, 5000, 0, (const struct sockaddr *)&peer.client, sizeof peer.client),
            5000);
        assert_true(bed_wait_readable(fd, WAIT_TIMEOUT_MS));
        assert_int_equal(recv(fd, answer, sizeof answer, 0), 5000);
        (void)close(fd);
    }
}

static void test_node_without_vip_forwards_nothing(void **state)
{
    const struct addr all[] = {vips[0].addr, vips[1].addr};
    assert_connection_works(VIP4, 20000);
    /*
     * The packet fence's set of local VIPs overrides the VIP states in the load balancer's eBPF map
     * `places`.
     */
    assert_done(fence_vips_here(fence, all, 2, false));
    assert_connection_gets_no_reply(VIP4, 20001);
    assert_connection_gets_no_reply(VIP6, 20001);
    remove_vips_from_node();
    assert_connection_gets_no_reply(VIP4, 20002);
    set_vip_states(BALANCE_ELSEWHERE, -1);
    assert_connection_gets_no_reply(VIP4, 20003);
    assert_connection_gets_no_reply(VIP6, 20003);
}

static void test_expired_lease_stops_forwarding(void **state)
{
    int fd;
    struct bed_peer peer = connect_client_to_vip(VIP4, 20000, &fd);
    assert_true(bed_transfer_byte(fd, peer.fd));
    fence_set_lease(fence, bed_now());
    assert_connection_gets_no_reply(VIP4, 20001);
    assert_connection_gets_no_reply(VIP6, 20001);
    assert_int_equal(send(fd, "x", 1, MSG_NOSIGNAL), 1);
    assert_false(bed_wait_readable(peer.fd, SILENCE_MS));
    /* The load balancer checks the lease itself, even if the packet fence does not run before it. */
    bed_enter(bed_hosts[NODE]);
    assert_done(hook_detach_everywhere(PROGRAM_FENCE));
    assert_connection_gets_no_reply(VIP4, 20002);
    assert_done(fence_attach(fence, "eth0"));
    fence_set_lease(fence, UINT64_MAX);
    assert_true(bed_wait_readable(peer.fd, WAIT_TIMEOUT_MS)); /* TCP retransmits the byte. */
    (void)close(peer.fd);
    (void)close(fd);
}

/* A switch floods frames for an unknown MAC address to all hosts. */
static void test_frame_for_another_host_is_ignored(void **state)
{
    bed_enter(bed_hosts[CLIENT]);
    assert_int_equal(bed_run("ip neigh replace " VIP4 " lladdr 02:00:00:00:00:77 dev eth0 &&"
                             "ip neigh replace " VIP6 " lladdr 02:00:00:00:00:77 dev eth0"),
                     0);
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip link set eth0 promisc on"), 0);
    assert_connection_gets_no_reply(VIP4, 20001);
    assert_connection_gets_no_reply(VIP6, 20001);
}

/*
 * While the VIP is between two owners, the host's own TCP stack must not get the packets either, because it
 * would reset the connection.
 */
static void test_clients_get_no_reply_while_vip_is_between_two_owners(void **state)
{
    bed_enter(bed_hosts[NODE]);
    ASSERT_BALANCE_OK(balance_set_vip_state(balance, &vips[0].addr, BALANCE_IN_TRANSITION));
    assert_connection_gets_no_reply(VIP4, 20001);
    ASSERT_BALANCE_OK(balance_set_vip_state(balance, &vips[0].addr, BALANCE_HERE));
    assert_connection_works(VIP4, 20002);
}

static int load_ebpf_programs_with_dropped_privileges(const char **ret_missing)
{
    struct fence *own_fence = NULL;
    struct balance *own = NULL;

    if (bed_new_namespace() < 0) {
        return -1;
    }
    int err = privilege_drop(PRIVILEGE_NETWORK | PRIVILEGE_BPF, 0, (gid_t)-1, ret_missing);
    if (err) {
        return err;
    }
    err = fence_open(&own_fence);
    if (err) {
        return err;
    }
    return balance_open(&own, own_fence, NULL);
}

/* A child process drops its privileges to those of src/daemon/vipd.service.in and loads the eBPF programs. */
static void test_ebpf_programs_load_with_systemd_unit_privileges(void **state)
{
    int status;
    pid_t pid = fork();
    if (pid == 0) {
        const char *missing = "";
        int err = load_ebpf_programs_with_dropped_privileges(&missing);
        if (err != 0) {
            print_message("%d: %s %s %s\n", err, missing, fence_error(), fence_error());
        }
        _exit(err != 0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

/* Switches and phones send frames with an 802.1Q tag that has a priority but no VLAN. */
static void test_priority_tagged_frames_are_forwarded(void **state)
{
    /* clang-format off */
    static const uint8_t frame[] = {
        2, 0, 0, 0, 0, 2, 2, 0, 0, 0, 0, 1, 0x81, 0x00, 0xa0, 0x00, 0x08, 0x00, /* Ethernet: priority 5, no VLAN */
        0x45, 0, 0, 29, 0, 1, 0, 0, 64, 17, 0x66, 0x8b, 10, 9, 0, 1, 10, 9, 0, 50, /* IPv4 header */
        0x55, 0xf0, 0x01, 0xbb, 0, 9, 0, 0, 'q'}; /* UDP header and payload */
    /* clang-format on */
    bed_enter(bed_hosts[CLIENT]);
    const struct sockaddr_ll to = {.sll_family = AF_PACKET, .sll_ifindex = (int)if_nametoindex("eth0")};
    int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
    assert_int_equal(sendto(fd, frame, sizeof frame, 0, (const struct sockaddr *)&to, sizeof to),
                     sizeof frame);
    const struct bed_peer peer = bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS);
    assert_true(peer.host == FIRST_BACKEND || peer.host == SECOND_BACKEND);
    (void)close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ebpf_programs_load_with_systemd_unit_privileges),
        WIRE_TEST(test_tcp_reaches_all_backends_and_gets_replies),
        WIRE_TEST(test_udp_reaches_all_backends_and_gets_replies),
        WIRE_TEST(test_client_may_use_service_port_as_source),
        WIRE_TEST(test_kernel_and_daemon_choose_same_backend),
        WIRE_TEST(test_sticky_client_stays_with_one_backend),
        WIRE_TEST(test_drain_keeps_connections_and_failure_resets_them),
        WIRE_TEST(test_only_allowed_clients_can_connect),
        WIRE_TEST(test_process_on_owner_connects_to_vip),
        WIRE_TEST(test_process_on_owner_sends_datagrams_to_vip),
        WIRE_TEST(test_ipv6_option_headers_are_skipped),
        WIRE_TEST(test_foreign_tcx_programs_cannot_intercept_service_packets),
        WIRE_TEST(test_large_datagrams_pass_in_fragments),
        WIRE_TEST(test_priority_tagged_frames_are_forwarded),
        WIRE_TEST(test_node_without_vip_forwards_nothing),
        WIRE_TEST(test_expired_lease_stops_forwarding),
        WIRE_TEST(test_frame_for_another_host_is_ignored),
        WIRE_TEST(test_clients_get_no_reply_while_vip_is_between_two_owners),
        /* This test comes last, because the tcx hook stays hidden. */
        cmocka_unit_test_setup_teardown(test_foreign_tc_filters_cannot_intercept_service_packets,
                                        set_up_balancer_without_tcx, tear_down_balancer),
    };
    return RUN_BALANCE_TESTS(tests);
}
