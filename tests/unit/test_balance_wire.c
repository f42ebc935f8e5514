/* io/balance on real interfaces: a client, the VIP's node and backends on one link, with real sockets. Needs root. */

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
#include "io/fence/tcx.h"
#include "io/process/privilege.h"

static void tcp_reaches_all_backends_and_comes_back(void **state)
{
    static const char *const to[] = {VIP4, VIP6};
    for (unsigned family = 0; family < 2; family++) {
        int hits[HOSTS_N] = {0};
        for (uint16_t i = 0; i < 24; i++) {
            int fd;
            char seen[64];
            struct bed_peer peer = open_tcp(to[family], (uint16_t)(20000 + i), &fd);
            (void)snprintf(seen, sizeof seen, "%s %u", to[family], 20000 + i);
            assert_string_equal(peer.sees, seen); /* the VIP, and the client's own port */
            assert_true(bed_passes(fd, peer.fd));
            assert_true(bed_passes(peer.fd, fd));
            hits[peer.host]++;
            (void)close(fd);
            (void)close(peer.fd);
        }
        assert_true(hits[FIRST] > 4);
        assert_true(hits[SECOND] > 4);
    }
}

static void udp_reaches_all_backends_and_comes_back(void **state)
{
    static const char *const to[] = {VIP4, VIP6};
    for (unsigned family = 0; family < 2; family++) {
        int hits[HOSTS_N] = {0};
        for (uint16_t i = 0; i < 24; i++) {
            char byte = 'q', answer[64] = "";
            struct sockaddr_in6 vip = bed_address(to[family], 443);
            int fd = bed_socket(CLIENT, SOCK_DGRAM, "::", (uint16_t)(21000 + i));
            assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), 0);
            assert_int_equal(send(fd, &byte, 1, 0), 1);
            struct bed_peer peer = bed_reached(true, PATIENCE_MS);
            assert_true(peer.host >= 0);
            assert_int_equal(sendto(peer.fd, "hello", 5, 0, (const struct sockaddr *)&peer.client, sizeof peer.client), 5);
            assert_true(bed_readable(fd, PATIENCE_MS));
            assert_int_equal(recv(fd, answer, sizeof answer, 0), 5);
            hits[peer.host]++;
            (void)close(fd);
        }
        assert_true(hits[FIRST] > 4);
        assert_true(hits[SECOND] > 4);
    }
}

/* As clients of NTP, SIP and IKE do. The backend's answers then come for a port that has a service; so they do where a flow was given such a port. */
static void a_client_may_send_from_the_port_of_a_service(void **state)
{
    for (unsigned family = 0; family < 2; family++) {
        for (unsigned i = 0; i < COUNT(ports); i++) {
            int fd;
            struct bed_peer peer = open_tcp(VIPS[family], ports[i], &fd);
            assert_true(bed_passes(fd, peer.fd));
            assert_true(bed_passes(peer.fd, fd));
            (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger)); /* the port is free at once */
            (void)close(fd);
            (void)close(peer.fd);

            struct sockaddr_in6 vip = bed_address(VIPS[family], 443);
            fd = bed_socket(CLIENT, SOCK_DGRAM, "::", ports[i]);
            assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), 0);
            assert_int_equal(send(fd, "q", 1, 0), 1);
            peer = bed_reached(true, PATIENCE_MS);
            assert_true(peer.host >= 0);
            assert_int_equal(sendto(peer.fd, "hello", 5, 0, (const struct sockaddr *)&peer.client, sizeof peer.client), 5);
            assert_true(bed_readable(fd, PATIENCE_MS));
            (void)close(fd);
        }
    }
}

/* ---------------------------------------------------------------- which backend */

/* What `vipctl explain service --client` computes is what the kernel does. */
static void the_kernel_chooses_as_the_daemon_does(void **state)
{
    static const char *const to[] = {VIP4, VIP6}, *const from[] = {"10.9.0.1", "fd09::1"};
    for (unsigned family = 0; family < 2; family++) {
        struct slots_backend both[2] = {{.weight = 100, .place = 0}, {.weight = 100, .place = 1}};
        struct addr client = address(from[family]);
        for (uint16_t port = 30000; port < 30020; port++) {
            int fd;
            struct bed_peer peer = open_tcp(to[family], port, &fd);
            unsigned slot = slot_of(&client, port, services[0].seed);
            assert_int_equal(peer.host, FIRST + slots_find(both, 2, slot));
            (void)close(fd);
            (void)close(peer.fd);
        }
    }
}

static void sticky_clients_stay_with_one_backend(void **state)
{
    struct addr client = address("10.9.0.1");
    struct slots_backend both[2] = {{.weight = 100, .place = 0}, {.weight = 100, .place = 1}};
    services[0].sticky = true;
    set();
    for (uint16_t port = 30000; port < 30010; port++) {
        int fd;
        struct bed_peer peer = open_tcp(VIP4, port, &fd);
        assert_int_equal(peer.host, FIRST + slots_find(both, 2, slot_of(&client, 0, services[0].seed)));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

/* Draining: what is open stays, what is new goes elsewhere. Then it fails: its connections are refused by the other one, at once. */
static void a_backend_is_drained_and_then_fails(void **state)
{
    int fds[8], late;
    struct bed_peer peers[8];
    unsigned on_first = 0;
    for (uint16_t i = 0; i < 8; i++) {
        peers[i] = open_tcp(VIP4, (uint16_t)(20000 + i), &fds[i]);
        assert_true(bed_passes(fds[i], peers[i].fd));
        on_first += peers[i].host == FIRST;
    }
    assert_in_range(on_first, 1, 7);
    assert_int_equal(counted(0).open, on_first);
    assert_int_equal(counted(0).total, on_first);
    assert_true(counted(0).packets >= 3 * on_first); /* that open it, and a byte */
    assert_true(counted(0).bytes >= 54 * counted(0).packets);
    set_backend(0, false, true);
    for (uint16_t i = 0; i < 8; i++) {
        assert_true(bed_passes(fds[i], peers[i].fd));
        struct bed_peer peer = open_tcp(VIP4, (uint16_t)(22000 + i), &late);
        assert_int_equal(peer.host, SECOND);
        (void)close(late);
        (void)close(peer.fd);
    }
    assert_int_equal(counted(0).open, on_first);
    set_backend(0, false, false);
    for (uint16_t i = 0; i < 8; i++) {
        if (peers[i].host == SECOND) {
            assert_true(bed_passes(fds[i], peers[i].fd));
            continue;
        }
        for (uint64_t deadline = bed_now() + BED_PATIENCE_NS; !is_reset(fds[i]); go_round()) {
            assert_true(bed_now() < deadline);
        }
    }
    assert_int_equal(counted(0).open, 0);
    set_backend(1, false, false); /* nobody is left */
    assert_nobody_answers(VIP4, 23000);
    for (unsigned i = 0; i < 8; i++) {
        (void)close(fds[i]);
        (void)close(peers[i].fd);
    }
}

static void only_allowed_clients_get_in(void **state)
{
    struct prefix allow[] = {{.addr = address("10.9.0.99"), .len = 25}, {.addr = address("fd09::"), .len = 127}};
    services[0].allow = allow;
    services[0].n_allow = 2;
    set();
    assert_answered(VIP4, 20000);
    assert_answered(VIP6, 20000);
    allow[0].addr = address("10.9.0.128");
    allow[1].len = 128;
    set();
    assert_nobody_answers(VIP4, 20001);
    assert_nobody_answers(VIP6, 20001);
}

/* ---------------------------------------------------------------- clients on the owner itself */

static void the_owners_own_processes_reach_the_vip(void **state)
{
    for (unsigned family = 0; family < 2; family++) {
        int hits[HOSTS_N] = {0};
        struct sockaddr_in6 to = bed_address(VIPS[family], 80), shown = to;
        for (int i = 0; i < 24; i++) {
            socklen_t len = sizeof shown;
            int fd = bed_connect(NODE, "::", 0, VIPS[family], 80);
            assert_true(fd >= 0);
            struct bed_peer peer = bed_reached(false, PATIENCE_MS);
            assert_true(peer.host >= 0);
            hits[peer.host]++;
            assert_true(bed_passes(fd, peer.fd));
            assert_true(bed_passes(peer.fd, fd));
            assert_int_equal(getpeername(fd, (struct sockaddr *)&shown, &len), 0);
            assert_memory_equal(&shown.sin6_addr, &to.sin6_addr, sizeof to.sin6_addr);
            assert_int_equal(shown.sin6_port, to.sin6_port);
            (void)close(fd);
            (void)close(peer.fd);
        }
        assert_in_range(hits[FIRST], 2, 22);
        assert_int_equal(hits[FIRST] + hits[SECOND], 24);
    }
    int error = 0, fd = bed_connect(NODE, "::", 0, VIP4, 81); /* a port without a service is the host's */
    socklen_t len = sizeof error;
    if (fd >= 0) {
        assert_true(bed_readable(fd, PATIENCE_MS));
        assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len), 0);
        (void)close(fd);
    }
    assert_int_equal(fd >= 0 ? -error : fd, -ECONNREFUSED);
}

static void the_owners_own_datagrams_reach_the_vip(void **state)
{
    for (unsigned family = 0; family < 2; family++) {
        struct sockaddr_in6 to = bed_address(VIPS[family], 443), from = {0};
        socklen_t len = sizeof from;
        char byte;
        int fd = bed_socket(NODE, SOCK_DGRAM, "::", 0);
        assert_int_equal(sendto(fd, "x", 1, 0, (const struct sockaddr *)&to, sizeof to), 1);
        struct bed_peer peer = bed_reached(true, PATIENCE_MS);
        assert_true(peer.host >= 0);
        assert_int_equal(sendto(peer.fd, "y", 1, 0, (const struct sockaddr *)&peer.client, sizeof peer.client), 1);
        assert_true(bed_readable(fd, PATIENCE_MS));
        assert_int_equal(recvfrom(fd, &byte, 1, 0, (struct sockaddr *)&from, &len), 1);
        assert_memory_equal(&from.sin6_addr, &to.sin6_addr, sizeof to.sin6_addr); /* as from whom it asked */
        assert_int_equal(from.sin6_port, to.sin6_port);
        (void)close(fd);
    }
}

/* ---------------------------------------------------------------- what networks do */

/* IPv6 has them between the addresses and the ports. */
static void options_before_the_ports_are_passed_over(void **state)
{
    static const uint8_t padding[] = {0, 0, 1, 4, 0, 0, 0, 0}; /* RFC 8200, 4.2: PadN */
    struct sockaddr_in6 vip = bed_address(VIP6, 80);
    for (uint16_t i = 0; i < 2; i++) {
        int fd = bed_socket(CLIENT, SOCK_STREAM, "::", (uint16_t)(20000 + i));
        assert_int_equal(setsockopt(fd, IPPROTO_IPV6, IPV6_DSTOPTS, padding, sizeof padding), 0);
        assert_int_equal(i ? setsockopt(fd, IPPROTO_IPV6, IPV6_HOPOPTS, padding, sizeof padding) : 0, 0);
        assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), -1);
        struct bed_peer peer = bed_reached(false, PATIENCE_MS);
        assert_true(peer.host >= 0);
        assert_true(bed_passes(fd, peer.fd));
        assert_true(bed_passes(peer.fd, fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

/* It says of every packet that no filter behind it needs to be asked. */
#define OTHERS_FILTER "tc filter add dev eth0 %s prio %d bpf bytecode '1,6 0 0 4294967295' flowid 1:1"

static void others_filters_do_not_take_the_packets_of_services(void **state)
{
    static const int PRIORITIES[] = {100, 2, 1};
    backends[0].at.addr = address("10.9.0.2"); /* this host's own, whose answers are changed when they leave */
    bed_serve(NODE, 8080);
    set();
    struct tcx_list list;
    int in_force = tcx_read(1, FENCE_IN, &list) == 0 ? FENCE_FILTER : 0;
    bed_enter(bed_hosts[NODE]);
    assert_balanced(balance_remove_all());
    assert_done(fence_detach(fence, "eth0"));
    assert_int_equal(fence_attach_lightly(fence, "eth0"), in_force);
    assert_balanced(balance_attach(balance, "eth0"));
    for (unsigned i = 0; i < COUNT(PRIORITIES); i++) {
        bed_enter(bed_hosts[NODE]);
        assert_int_equal(bed_run(OTHERS_FILTER, "ingress", PRIORITIES[i]), 0);
        assert_int_equal(bed_run(OTHERS_FILTER, "egress", PRIORITIES[i]), 0);
        assert_int_equal(fence_attach_lightly(fence, "eth0"), in_force);
        assert_int_equal(balance_check(balance, "eth0"), i ? FENCE_BEHIND : 0);
        assert_balanced(balance_attach(balance, "eth0"));
        assert_int_equal(fence_attach_lightly(fence, "eth0"), in_force);
        assert_balanced(balance_check(balance, "eth0"));
        assert_int_equal(fence_check(fence, "eth0"), in_force);
        for (uint16_t port = 0; port < 8; port++) {
            assert_answered(VIP4, (uint16_t)(20000 + 100 * i + port));
        }
    }
}

#define TCX(side) ((enum bpf_attach_type)(46 + (side)))
#define BEFORE (1u << 3)

/* As those of a container network: what they accept no filter sees. */
static void nor_do_others_tcx_programs(void **state)
{
    static const struct bpf_insn accepts[] = {{.code = BPF_ALU64 | BPF_MOV | BPF_K}, {.code = BPF_JMP | BPF_EXIT}};
    struct tcx_list list;
    if (tcx_read(1, FENCE_IN, &list) != 0) {
        print_message("the kernel has no tcx hook (Linux 6.6)\n");
        skip();
    }
    backends[0].at.addr = address("10.9.0.2");
    bed_serve(NODE, 8080);
    set();
    for (unsigned i = 0; i < 2; i++) { /* at the end, where ours are before them; at the front, until that is seen */
        bed_enter(bed_hosts[NODE]);
        for (unsigned side = 0; side < FENCE_SIDES_N; side++) {
            int program = bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, "accepts", "unspecified", accepts, COUNT(accepts), NULL);
            assert_int_equal(bpf_prog_attach(program, (int)if_nametoindex("eth0"), TCX(side), i ? BEFORE : 0), 0);
            (void)close(program);
        }
        assert_int_equal(fence_check(fence, "eth0"), i ? FENCE_BEHIND : 0);
        assert_done(fence_attach(fence, "eth0"));
        assert_int_equal(balance_check(balance, "eth0"), i ? FENCE_ABSENT : 0);
        assert_balanced(balance_attach(balance, "eth0"));
        assert_balanced(balance_check(balance, "eth0"));
        for (uint16_t port = 0; port < 8; port++) {
            assert_answered(VIP4, (uint16_t)(20000 + 100 * i + port));
        }
    }
    fence_set_lease(fence, bed_now());
    assert_nobody_answers(VIP4, 20500);
}

static void large_datagrams_pass_in_fragments(void **state)
{
    static const char *const to[] = {VIP4, VIP6};
    static char large[3000], answer[8000];
    for (unsigned family = 0; family < 2; family++) {
        struct sockaddr_in6 vip = bed_address(to[family], 443);
        int fd = bed_socket(CLIENT, SOCK_DGRAM, "::", 21000);
        assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), 0);
        assert_int_equal(send(fd, large, sizeof large, 0), sizeof large);
        struct bed_peer peer = bed_reached(true, PATIENCE_MS);
        assert_true(peer.host >= 0);
        assert_int_equal(sendto(peer.fd, answer, 5000, 0, (const struct sockaddr *)&peer.client, sizeof peer.client), 5000);
        assert_true(bed_readable(fd, PATIENCE_MS));
        assert_int_equal(recv(fd, answer, sizeof answer, 0), 5000);
        (void)close(fd);
    }
}

/* ---------------------------------------------------------------- one owner */

static void a_node_without_the_vip_sends_nothing_on(void **state)
{
    const struct addr all[] = {vips[0].addr, vips[1].addr};
    assert_answered(VIP4, 20000);
    /* the fence's set has the last word, whatever the table of places says */
    assert_done(fence_vips_here(fence, all, 2, false));
    assert_nobody_answers(VIP4, 20001);
    assert_nobody_answers(VIP6, 20001);
    remove_vips();
    assert_nobody_answers(VIP4, 20002);
    set_vip_states(BALANCE_ELSEWHERE, -1);
    assert_nobody_answers(VIP4, 20003);
    assert_nobody_answers(VIP6, 20003);
}

static void an_expired_lease_ends_it(void **state)
{
    int fd;
    struct bed_peer peer = open_tcp(VIP4, 20000, &fd);
    assert_true(bed_passes(fd, peer.fd));
    fence_set_lease(fence, bed_now());
    assert_nobody_answers(VIP4, 20001);
    assert_nobody_answers(VIP6, 20001);
    assert_int_equal(send(fd, "x", 1, MSG_NOSIGNAL), 1);
    assert_false(bed_readable(peer.fd, SILENCE_MS));
    /* without the fence before it, too */
    bed_enter(bed_hosts[NODE]);
    assert_done(fence_detach(fence, "eth0"));
    assert_nobody_answers(VIP4, 20002);
    assert_done(fence_attach(fence, "eth0"));
    fence_set_lease(fence, UINT64_MAX);
    assert_true(bed_readable(peer.fd, PATIENCE_MS)); /* it is sent again */
    (void)close(peer.fd);
    (void)close(fd);
}

/* A switch floods what is for a MAC address that it does not know: all hosts see it. */
static void a_frame_for_another_host_is_left_alone(void **state)
{
    bed_enter(bed_hosts[CLIENT]);
    assert_int_equal(bed_run("ip neigh replace " VIP4 " lladdr 02:00:00:00:00:77 dev eth0 &&"
                             "ip neigh replace " VIP6 " lladdr 02:00:00:00:00:77 dev eth0"), 0);
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip link set eth0 promisc on"), 0);
    assert_nobody_answers(VIP4, 20001);
    assert_nobody_answers(VIP6, 20001);
}

/* Not the host either, which would refuse the connection. */
static void between_two_owners_clients_hear_nothing(void **state)
{
    bed_enter(bed_hosts[NODE]);
    assert_balanced(balance_hold(balance, &vips[0].addr, BALANCE_BETWEEN));
    assert_nobody_answers(VIP4, 20001);
    assert_balanced(balance_hold(balance, &vips[0].addr, BALANCE_HERE));
    assert_answered(VIP4, 20002);
}

/* Those of src/daemon/vipd.service.in, in a process of its own. */
static void it_loads_with_the_rights_of_the_unit(void **state)
{
    int status;
    pid_t pid = fork();
    if (pid == 0) {
        const char *missing = "";
        struct fence *own_fence = NULL;
        struct balance *own = NULL;
        int r = bed_new_namespace() < 0 ? -1 : privilege_drop(true, (gid_t)-1, &missing);
        r = r ? r : fence_open(&own_fence);
        r = r ? r : balance_open(&own, own_fence, NULL);
        if (r != 0) {
            print_message("%d: %s %s %s\n", r, missing, fence_error(), fence_error());
        }
        _exit(r != 0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

/* As switches and phones send it: a tag for the priority alone. */
static void frames_with_a_priority_are_served(void **state)
{
    static const uint8_t frame[] = {
        2, 0, 0, 0, 0, 2, 2, 0, 0, 0, 0, 1, 0x81, 0x00, 0xa0, 0x00, 0x08, 0x00,                             /* priority 5, no VLAN */
        0x45, 0, 0, 29, 0, 1, 0, 0, 64, 17, 0x66, 0x8b, 10, 9, 0, 1, 10, 9, 0, 50, 0x55, 0xf0, 0x01, 0xbb, 0, 9, 0, 0, 'q'};
    bed_enter(bed_hosts[CLIENT]);
    const struct sockaddr_ll to = {.sll_family = AF_PACKET, .sll_ifindex = (int)if_nametoindex("eth0")};
    int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
    assert_int_equal(sendto(fd, frame, sizeof frame, 0, (const struct sockaddr *)&to, sizeof to), sizeof frame);
    const struct bed_peer peer = bed_reached(true, PATIENCE_MS);
    assert_true(peer.host == FIRST || peer.host == SECOND);
    (void)close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_loads_with_the_rights_of_the_unit),
        WIRE_TEST(tcp_reaches_all_backends_and_comes_back),
        WIRE_TEST(udp_reaches_all_backends_and_comes_back),
        WIRE_TEST(a_client_may_send_from_the_port_of_a_service),
        WIRE_TEST(the_kernel_chooses_as_the_daemon_does),
        WIRE_TEST(sticky_clients_stay_with_one_backend),
        WIRE_TEST(a_backend_is_drained_and_then_fails),
        WIRE_TEST(only_allowed_clients_get_in),
        WIRE_TEST(the_owners_own_processes_reach_the_vip),
        WIRE_TEST(the_owners_own_datagrams_reach_the_vip),
        WIRE_TEST(options_before_the_ports_are_passed_over),
        WIRE_TEST(others_filters_do_not_take_the_packets_of_services),
        WIRE_TEST(nor_do_others_tcx_programs),
        WIRE_TEST(large_datagrams_pass_in_fragments),
        WIRE_TEST(frames_with_a_priority_are_served),
        WIRE_TEST(a_node_without_the_vip_sends_nothing_on),
        WIRE_TEST(an_expired_lease_ends_it),
        WIRE_TEST(a_frame_for_another_host_is_left_alone),
        WIRE_TEST(between_two_owners_clients_hear_nothing),
    };
    return run_balance_tests(tests);
}
