/* Tests the nftables fence on real interfaces: a node and a client in namespaces, joined by a veth pair. The
 * client asks for the node's VIPs by ARP, neighbour solicitations and pings. The tests need root. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fence_bed.h"
#include "fence_frame.h"
#include "fence_witness.h"
#include "io/fence/ebpf/fence.h"
#include "io/fence/nft/nft_fence.h"
#include "io/fence/nft/nft_ruleset.h"
#include "io/fence/nft/nft_tables.h"

#define LONG_LEASE_NS (200000 * BED_MS)
#define SILENT_ROUNDS 5
#define LEASE_TRIES_MAX 50
#define TESTED_RENEWALS_N 2
#define TESTED_SLICES_N (TESTED_RENEWALS_N * NFT_SLICES_PER_RENEWAL)
#define LINK_LOCAL_VIP "fe80::50"
#define GUEST4 "10.8.0.2" /* a container behind the node */

static int node;
static int client;
static int client_fd;
static struct nft_fence *fence;

/* --------------------------- Replacement clocks, which let a test shift the wall clock or stall a renewal */

static int64_t wall_clock_shift_ns;
static uint64_t stall_ns; /* The process pauses for this long after each reading of CLOCK_BOOTTIME. */

static struct timespec convert_to_timespec(uint64_t ns)
{
    return (struct timespec){.tv_sec = (time_t)(ns / 1000000000), .tv_nsec = (long)(ns % 1000000000)};
}

/* This definition replaces clock_ns() of src/io/process/clock.c at link time. */
uint64_t clock_ns(clockid_t id);
uint64_t clock_ns(clockid_t id)
{
    if (id == CLOCK_REALTIME) {
        return realtime_ns() + (uint64_t)wall_clock_shift_ns;
    }
    uint64_t now_ns = bed_now();
    if (stall_ns != 0) {
        const struct timespec pause = convert_to_timespec(stall_ns);
        assert_int_equal(nanosleep(&pause, NULL), 0);
    }
    return now_ns;
}

uint64_t clock_ms(void);
uint64_t clock_ms(void)
{
    return bed_now() / BED_MS;
}

static void sleep_until(uint64_t time_ns)
{
    const struct timespec until = convert_to_timespec(time_ns);

    assert_int_equal(clock_nanosleep(CLOCK_BOOTTIME, TIMER_ABSTIME, &until, NULL), 0);
}

/* --------------------------------------------------- Setting up the node, the client and the packet fence */

static int set_up_node_and_client(void **state)
{
    client = bed_new_namespace();
    node = bed_new_namespace();
    assert_true(client >= 0 && node >= 0);
    assert_int_equal(bed_run("ip link add node0 address 02:00:00:00:00:01 type veth peer name client0 "
                             "address 02:00:00:00:00:09 netns /proc/%d/fd/%d",
                             getpid(), client),
                     0);
    assert_int_equal(bed_run("ip link set lo up && ip link set node0 up && "
                             "ip addr add " NODE4 "/24 dev node0 && ip addr add " VIP4 "/24 dev node0 && "
                             "ip addr add " NODE6 "/64 dev node0 nodad && "
                             "ip addr add " VIP6 "/64 dev node0 nodad && "
                             "ip neigh add " CLIENT4 " lladdr 02:00:00:00:00:09 dev node0 && "
                             "ip neigh add " CLIENT6 " lladdr 02:00:00:00:00:09 dev node0"),
                     0);
    bed_enter(client);
    assert_int_equal(bed_run("ip link set client0 up && ip addr add " CLIENT4 "/24 dev client0 && "
                             "ip addr add " MOVED4 "/24 dev client0 && "
                             "ip addr add " CLIENT6 "/64 dev client0 nodad"),
                     0);
    client_fd = packet_socket("client0", ETH_P_ALL);
    bed_enter(node);
    return 0;
}

/* Closes the packet fence and leaves its nftables tables in the kernel, as happens when the daemon dies. */
static void close_fence_leaving_its_tables(void)
{
    assert_done(nft_fence_close(fence, false));
    fence = NULL;
}

static int tear_down_node_and_client(void **state)
{
    wall_clock_shift_ns = 0;
    stall_ns = 0;
    bed_enter(node);
    close_fence_leaving_its_tables();
    close(client_fd);
    close(node);
    close(client);
    return 0;
}

static struct addr parse_address(const char *text)
{
    struct addr addr;

    assert_int_equal(addr_parse(text, &addr), 0);
    return addr;
}

static void set_vip_location_in_fence(enum fence_here here)
{
    const struct addr vips[] = {parse_address(VIP4), parse_address(VIP6)};

    assert_done(nft_fence_set_here(fence, vips, countof(vips), here));
}

static void open_inactive_fence(bool uses_spare, int inherited_fd)
{
    const struct nft_fence_options options = {.inherited_fd = inherited_fd, .uses_spare = uses_spare};
    const struct addr vips[] = {parse_address(VIP4), parse_address(VIP6), parse_address(MOVED4),
                                parse_address(VIP4)};

    assert_done(nft_fence_open(&options, &fence));
    assert_done(nft_fence_replace_vips(fence, vips, countof(vips)));
    set_vip_location_in_fence(FENCE_HERE);
}

static void open_fence(bool uses_spare)
{
    open_inactive_fence(uses_spare, -1);
    assert_done(nft_fence_activate(fence));
}

static void grant_long_lease(void)
{
    assert_done(nft_fence_set_lease(fence, bed_now() + LONG_LEASE_NS));
}

static bool has_fence_tables(void)
{
    return bed_run("nft list tables | grep -q vipd_fence_") == 0;
}

/* ----------------------------------------------------------- Probing the node's addresses from the client */

static void discard_frames(void)
{
    struct arrival frame;

    while (receive(client_fd, &frame)) {
    }
}

static void assert_all_probes_get_replies(bool vip)
{
    struct tally tally = {0};
    uint64_t deadline_ns = bed_now() + BED_PATIENCE_NS;

    discard_frames();
    while (!all_answered(&tally, 1)) {
        assert_true(bed_now() < deadline_ns);
        ask_round(client_fd, vip, &tally);
    }
}

/* Probes the VIPs a few times by ARP, neighbour solicitations and pings. Returns a bit for each kind of probe
 * (enum question) that got a reply. */
static unsigned probe_vips(void)
{
    struct tally tally = {0};
    unsigned answered = 0;

    discard_frames();
    for (int i = 0; i < SILENT_ROUNDS; i++) {
        ask_round(client_fd, true, &tally);
    }
    for (enum question question = 0; question < QUESTIONS_N; question++) {
        if (tally.answered[question] > 0) {
            answered |= 1U << question;
        }
    }
    return answered;
}

/* Asserts that no VIP replies. The node's own addresses must still reply, which proves that it is the packet
 * fence that drops the VIPs' packets. */
static void assert_vips_do_not_reply(void)
{
    assert_all_probes_get_replies(false);
    assert_int_equal(probe_vips(), 0);
}

/* Tests that the VIPs answer during a lease, and not from its end on. If the machine pauses, the lease may be
 * over before the client has asked, so the function tries until the VIPs have answered in time. */
static void assert_lease_ends_in_time(uint64_t lease_ns, uint64_t asked_after_ns, int64_t shift_ns,
                                      uint64_t renewal_stall_ns)
{
    unsigned answered = 0;

    assert_all_probes_get_replies(false);
    for (int i = 0; answered != (1U << QUESTIONS_N) - 1; i++) {
        uint64_t begin_ns = bed_now();
        assert_true(i < LEASE_TRIES_MAX);
        wall_clock_shift_ns = shift_ns;
        assert_done(nft_fence_set_lease(fence, begin_ns + lease_ns - 1));
        stall_ns = renewal_stall_ns; /* The next renewal needs only one command packet. */
        assert_done(nft_fence_set_lease(fence, begin_ns + lease_ns));
        wall_clock_shift_ns = 0;
        stall_ns = 0;
        sleep_until(begin_ns + asked_after_ns);
        answered = probe_vips();
        sleep_until(begin_ns + lease_ns);
        assert_int_equal(probe_vips(), 0);
    }
}

static bool command_succeeds_on_client(const char *command)
{
    bed_enter(client);
    int status = bed_run("%s >/dev/null", command);
    bed_enter(node);
    return status == 0;
}

/* ------------------------------------------------------------------ Tests of when the lease ends */

static void test_vips_answer_only_during_the_lease(void **state)
{
    static const uint64_t LEASES_MS[] = {60, 119, 120, 250, 499, 2900};

    open_fence(false);
    assert_vips_do_not_reply();
    FOR_ALL(lease_ms, LEASES_MS) {
        assert_lease_ends_in_time(*lease_ms * BED_MS, *lease_ms * BED_MS / 2, 0, 0);
    }
}

/* Extends a lease in the largest steps that are not acknowledged, and asks about the VIPs during all steps
 * but the last, which the timer may cut short. Returns a bit for each slice in which the VIPs answered. */
static unsigned ask_after_small_renewals(uint64_t lease_ns)
{
    uint64_t slice_ns = nft_get_time_slice_length_ns(nft_choose_time_slice_size(lease_ns));
    uint64_t step_ns = NFT_SLICES_PER_RENEWAL * slice_ns;
    uint64_t first_slice = (realtime_ns() + lease_ns) / slice_ns;
    uint64_t end_ns = bed_now() + lease_ns;
    unsigned answered = 0;

    assert_done(nft_fence_set_lease(fence, end_ns));
    for (int i = 0; i <= TESTED_RENEWALS_N; i++) {
        end_ns += step_ns;
        assert_done(nft_fence_set_lease(fence, end_ns));
    }
    while (bed_now() < end_ns - step_ns) {
        struct tally tally = {0};
        discard_frames();
        uint64_t slice = realtime_ns() / slice_ns;
        ask_round(client_fd, true, &tally);
        if (slice >= first_slice && slice == realtime_ns() / slice_ns && all_answered(&tally, 1)) {
            answered |= 1U << MIN(slice - first_slice, TESTED_SLICES_N);
        }
        sleep_until(bed_now() + BED_MS / 2);
    }
    sleep_until(end_ns);
    assert_int_equal(probe_vips(), 0);
    return answered;
}

/* The client misses a slice if the machine pauses, so the test collects the slices of several tries. */
static void test_small_renewals_extend_the_lease_without_a_gap(void **state)
{
    static const uint64_t LEASES_MS[] = {35, 120};
    const unsigned all_slices = (1U << TESTED_SLICES_N) - 1;

    open_fence(true);
    assert_all_probes_get_replies(false);
    FOR_ALL(lease_ms, LEASES_MS) {
        unsigned answered = 0;
        for (int i = 0; answered != all_slices; i++) {
            assert_true(i < LEASE_TRIES_MAX);
            answered |= ask_after_small_renewals(*lease_ms * BED_MS) & all_slices;
        }
    }
}

/* The packet fence enforces a lease by both a timeout and slices of the wall clock
 * (io/fence/nft/nft_lease.h). A stalled renewal starts the timeout late, so only the slices can end the lease
 * in time. */
static void test_stalled_renewal_does_not_lengthen_the_lease(void **state)
{
    open_fence(false);
    assert_lease_ends_in_time(500 * BED_MS, 0, 0, 100 * BED_MS);
}

/* The packet fence enforces a lease by both a timeout and slices of the wall clock
 * (io/fence/nft/nft_lease.h). After the clock is set back, the slices reach too far into the future, so only
 * the timeout can end the lease in time. */
static void test_wall_clock_that_is_set_back_does_not_lengthen_the_lease(void **state)
{
    open_fence(false);
    assert_lease_ends_in_time(500 * BED_MS, 300 * BED_MS, 200 * (int64_t)BED_MS, 0);
}

static void test_renewal_recovers_from_a_step_of_the_wall_clock(void **state)
{
    static const int64_t HOUR_NS = 3600000 * (int64_t)BED_MS;

    open_fence(false);
    for (int sign = -1; sign <= 1; sign += 2) {
        assert_done(nft_fence_set_lease(fence, 0));
        wall_clock_shift_ns = sign * HOUR_NS;
        grant_long_lease();
        assert_vips_do_not_reply();
        wall_clock_shift_ns = 0;
        assert_done(nft_fence_refresh_lease(fence));
        assert_all_probes_get_replies(true);
    }
}

static void test_lease_can_become_shorter(void **state)
{
    open_fence(false);
    grant_long_lease();
    assert_all_probes_get_replies(true);
    assert_done(nft_fence_set_lease(fence, 0));
    assert_vips_do_not_reply();

    /* The long lease's slices of the wall clock must be deleted. The renewal is stalled, because the lease's
     * timeout would otherwise drop the packets in time even if the slices remained. */
    grant_long_lease();
    assert_lease_ends_in_time(500 * BED_MS, 0, 0, 100 * BED_MS);
}

static void test_permanently_blocking_fence_ignores_leases(void **state)
{
    open_fence(false);
    grant_long_lease();
    assert_done(nft_fence_seal(fence));
    grant_long_lease();
    assert_vips_do_not_reply();
}

/* -------------------------------------------------- Tests of which addresses and packets the fence covers */

static void test_host_does_not_advertise_the_vips_of_other_nodes(void **state)
{
    open_fence(false);
    grant_long_lease();
    assert_all_probes_get_replies(true);
    set_vip_location_in_fence(FENCE_HERE_NOT);
    assert_int_equal(probe_vips() & (1U << ASK_ARP | 1U << ASK_NS | 1U << ASK_PROBE6), 0);
    set_vip_location_in_fence(FENCE_HERE);
    assert_all_probes_get_replies(true);
}

static void test_only_the_virtual_mac_address_answers_for_its_vip(void **state)
{
    open_fence(false);
    grant_long_lease();
    assert_all_probes_get_replies(true);
    set_vip_location_in_fence(FENCE_HERE_VMAC);
    assert_int_equal(probe_vips() & 1U << ASK_ARP, 0);
    assert_int_equal(bed_run("ip link set node0 address 00:00:5e:00:01:07"), 0);
    assert_true(command_succeeds_on_client("ip neigh flush dev client0 && ping -c1 -w10 " VIP4));
}

static void test_former_vip_is_no_longer_filtered(void **state)
{
    open_fence(false);
    assert_vips_do_not_reply();
    assert_done(nft_fence_replace_vips(fence, NULL, 0));
    assert_all_probes_get_replies(true);
}

/* The packet fence drops replies from a VIP in any case, so this test checks what a socket on the node
 * receives. */
static void test_socket_receives_nothing_for_a_vip_without_a_lease(void **state)
{
    static const char *const DESTINATIONS[] = {"::ffff:" VIP4, VIP6, "::ffff:" NODE4};
    struct sockaddr_in6 address = {.sin6_family = AF_INET6, .sin6_port = htons(7)};
    int server = socket(AF_INET6, SOCK_DGRAM, 0);

    assert_int_equal(bind(server, (struct sockaddr *)&address, sizeof address), 0);
    open_fence(false);
    assert_all_probes_get_replies(false);
    assert_true(command_succeeds_on_client("ip neigh replace " VIP4
                                           " lladdr 02:00:00:00:00:01 dev client0 && "
                                           "ip neigh replace " VIP6 " lladdr 02:00:00:00:00:01 dev client0"));
    bed_enter(client);
    int sender = socket(AF_INET6, SOCK_DGRAM, 0);
    for (size_t i = 0; i < countof(DESTINATIONS); i++) {
        assert_int_equal(inet_pton(AF_INET6, DESTINATIONS[i], &address.sin6_addr), 1);
        assert_int_equal(sendto(sender, &i, sizeof i, 0, (struct sockaddr *)&address, sizeof address),
                         sizeof i);
    }
    size_t first_received = 0;
    assert_true(wait_readable(server, (int)(BED_PATIENCE_NS / BED_MS)));
    assert_int_equal(recv(server, &first_received, sizeof first_received, 0), sizeof first_received);
    assert_int_equal(first_received, countof(DESTINATIONS) - 1);
    close(sender);
    close(server);
}

static void test_link_local_vip_is_fenced_only_on_its_interface(void **state)
{
    static const char *const PING = "ip neigh flush dev client0 && ping -c1 -w10 " LINK_LOCAL_VIP "%client0";
    const struct addr bare = parse_address(LINK_LOCAL_VIP);
    const struct addr here = addr_with_zone(&bare, if_nametoindex("node0"));
    const struct addr elsewhere = addr_with_zone(&bare, UINT32_MAX);

    assert_int_equal(bed_run("ip addr add " LINK_LOCAL_VIP "/64 dev node0 nodad"), 0);
    open_fence(false);
    assert_done(nft_fence_replace_vips(fence, &elsewhere, 1));
    assert_true(command_succeeds_on_client(PING));

    assert_done(nft_fence_replace_vips(fence, &here, 1));
    assert_done(nft_fence_set_here(fence, &here, 1, FENCE_HERE));
    assert_false(command_succeeds_on_client("ping -c1 -W0.3 " LINK_LOCAL_VIP "%client0"));
    grant_long_lease();
    assert_true(command_succeeds_on_client(PING));
}

static void test_nat_for_a_vip_ends_with_the_lease_and_other_forwarding_does_not(void **state)
{
    int guest = bed_new_namespace();

    assert_int_equal(bed_run("ip link add guest0 type veth peer name node1 netns /proc/%d/fd/%d && "
                             "ip link set guest0 up && ip addr add " GUEST4 "/24 dev guest0 && "
                             "ip route add default via 10.8.0.1",
                             getpid(), node),
                     0);
    bed_enter(node);
    assert_int_equal(bed_run("ip link set node1 up && ip addr add 10.8.0.1/24 dev node1 && "
                             "echo 1 >/proc/sys/net/ipv4/ip_forward && nft 'add table ip nat; "
                             "add chain ip nat in { type nat hook prerouting priority -100; }; "
                             "add rule ip nat in ip daddr " VIP4 " dnat to " GUEST4 "'"),
                     0);
    assert_true(command_succeeds_on_client("ip route add 10.8.0.0/24 via " NODE4 " && "
                                           "ip neigh replace " VIP4 " lladdr 02:00:00:00:00:01 dev client0"));
    open_fence(false);
    grant_long_lease();
    assert_true(command_succeeds_on_client("ping -c1 -w10 " VIP4));
    assert_done(nft_fence_set_lease(fence, 0));
    assert_false(command_succeeds_on_client("ping -c1 -W0.3 " VIP4));

    assert_int_equal(bed_run("ping -c1 -w10 " MOVED4 " >/dev/null"), 0);
    bed_enter(guest);
    assert_int_equal(bed_run("ping -c1 -w10 " MOVED4 " >/dev/null"), 0);
    close(guest);
}

static void test_fence_has_space_for_all_vips(void **state)
{
    static struct addr vips[FENCE_VIPS_MAX];
    static struct fence_vip_links links[FENCE_VIPS_MAX];
    const uint32_t ifindex = if_nametoindex("node0");

    for (size_t i = 0; i < countof(vips); i++) {
        links[i] = (struct fence_vip_links){{ifindex, ifindex + 1}};
        vips[i] = (struct addr){.family = 4, .bytes = {10, 1, (uint8_t)(i >> 8), (uint8_t)i}};
    }
    vips[countof(vips) - 2] = parse_address(VIP4);
    vips[countof(vips) - 1] = parse_address(VIP6);
    open_inactive_fence(false, -1);
    assert_done(nft_fence_replace_vips(fence, vips, countof(vips)));
    assert_done(nft_fence_set_here(fence, vips, countof(vips), FENCE_HERE));
    assert_done(nft_fence_set_vip_links(fence, vips, links, countof(vips)));
    uint64_t begin_ns = bed_now();
    assert_done(nft_fence_activate(fence));
    print_message("%d VIPs are written in %ju ms\n", FENCE_VIPS_MAX,
                  (uintmax_t)((bed_now() - begin_ns) / BED_MS));
    assert_vips_do_not_reply();
    grant_long_lease();
    assert_all_probes_get_replies(true);
}

/* ------------------------- Tests of how the nftables tables survive a flush or a restart, and are deleted */

static void test_fence_survives_a_flush_and_then_the_end_of_its_process(void **state)
{
    open_fence(false);
    assert_int_equal(bed_run("nft flush ruleset"), 0);
    assert_vips_do_not_reply();
    assert_done(nft_fence_refresh_lease(fence));
    if (nft_fence_is_spare_table_stale(fence)) {
        print_message("This kernel has no persistent tables. The tests of the spare tables cover it.\n");
        skip();
    }
    close_fence_leaving_its_tables();
    assert_vips_do_not_reply();
}

static void test_spare_tables_are_restored_after_a_flush(void **state)
{
    open_fence(true);
    assert_done(nft_fence_refresh_lease(fence));
    assert_false(nft_fence_is_spare_table_stale(fence));
    assert_int_equal(bed_run("nft flush ruleset"), 0);
    assert_vips_do_not_reply();

    grant_long_lease();
    assert_done(nft_fence_refresh_lease(fence));
    assert_true(nft_fence_is_spare_table_stale(fence));
    assert_done(nft_fence_recreate_spare_tables(fence));
    assert_done(nft_fence_activate(fence));
    assert_false(nft_fence_is_spare_table_stale(fence));
    assert_all_probes_get_replies(true);

    uint64_t end_ns = bed_now() + 200 * BED_MS;
    assert_done(nft_fence_set_lease(fence, end_ns));
    close_fence_leaving_its_tables();
    sleep_until(end_ns);
    assert_vips_do_not_reply();
}

static void test_next_renewal_notices_a_flush_of_the_spare_tables(void **state)
{
    open_fence(true);
    uint64_t end_ns = bed_now() + LONG_LEASE_NS;
    for (int i = 0; i < 2; i++) {
        assert_done(nft_fence_set_lease(fence, end_ns));
        assert_done(nft_fence_set_lease(fence, end_ns));
        assert_false(nft_fence_is_spare_table_stale(fence));
        assert_int_equal(bed_run("nft flush ruleset"), 0);

        assert_done(nft_fence_set_lease(fence, end_ns));
        assert_true(nft_fence_is_spare_table_stale(fence));
        assert_done(nft_fence_recreate_spare_tables(fence));
        assert_done(nft_fence_activate(fence));
    }
}

static void test_refresh_notices_what_a_renewal_cannot(void **state)
{
    static const char *const CHANGES[] = {
        "flush ruleset arp",
        "flush ruleset; add table ip host; add chain ip host out { type filter hook output priority 0; }; "
        "add rule ip host out oif lo drop",
        "flush ruleset; add table ip host; add chain ip host in { type filter hook input priority 0; }; "
        "add rule ip host in iif lo ip protocol udp reject",
    };

    open_fence(true);
    FOR_ALL(change, CHANGES) {
        grant_long_lease();
        assert_done(nft_fence_refresh_lease(fence));
        assert_false(nft_fence_is_spare_table_stale(fence));
        assert_int_equal(bed_run("nft '%s'", *change), 0);

        assert_done(nft_fence_refresh_lease(fence));
        assert_true(nft_fence_is_spare_table_stale(fence));
        assert_done(nft_fence_recreate_spare_tables(fence));
        assert_done(nft_fence_activate(fence));
    }
}

static void test_kept_socket_protects_tables_and_lets_next_daemon_delete_them(void **state)
{
    open_fence(true);
    int kept_fd = dup(nft_fence_get_owner_fd(fence));
    close_fence_leaving_its_tables();
    assert_int_equal(bed_run("nft flush ruleset"), 0);
    assert_vips_do_not_reply();
    assert_int_equal(nft_tables_delete_all(-1), -EPERM);

    open_inactive_fence(false, kept_fd);
    assert_true(nft_fence_has_earlier(fence));
    grant_long_lease();
    assert_done(nft_fence_activate(fence));
    assert_done(nft_fence_delete_previous_daemon_tables(fence));
    assert_all_probes_get_replies(true);
    close(kept_fd);
}

static void test_earlier_fence_stays_in_force_until_it_is_deleted(void **state)
{
    open_fence(false);
    assert_false(nft_fence_has_earlier(fence));
    close_fence_leaving_its_tables();

    open_inactive_fence(false, -1);
    assert_true(nft_fence_has_earlier(fence));
    grant_long_lease();
    assert_done(nft_fence_activate(fence));
    assert_vips_do_not_reply();
    assert_done(nft_fence_delete_previous_daemon_tables(fence));
    assert_false(nft_fence_has_earlier(fence));
    assert_all_probes_get_replies(true);
}

static void test_unfilled_tables_do_not_count_as_earlier_fence(void **state)
{
    open_inactive_fence(false, -1);
    struct nft_fence *unfilled = fence;

    open_inactive_fence(false, -1);
    assert_false(nft_fence_has_earlier(fence));
    assert_done(nft_fence_close(unfilled, false));
}

static void test_only_tables_of_the_fence_are_deleted(void **state)
{
    assert_int_equal(bed_run("nft 'add table inet vipd_fence_mine; add table ip vipd_fence_00000001'"), 0);
    open_fence(true);
    assert_int_equal(bed_run("nft list ruleset >/dev/null"), 0);
    assert_done(nft_fence_close(fence, true));
    fence = NULL;
    assert_all_probes_get_replies(true);
    assert_int_equal(bed_run("nft 'delete table inet vipd_fence_mine; delete table ip vipd_fence_00000001'"),
                     0);
    assert_false(has_fence_tables());
}

/* ------------------------------------------------- Tests on hosts with unusual network settings or clocks */

/* The fence updates its nftables sets by command packets on `lo`. With receive packet steering, another
 * processor handles the packets for the arp tables later, and the updates must still work. */
static void test_commands_work_when_the_kernel_delivers_them_later(void **state)
{
    if (bed_run("unshare -m sh -c 'mount -t sysfs none /sys && "
                "echo 1 >/sys/class/net/lo/queues/rx-0/rps_cpus'") != 0) {
        print_message("This host does not permit receive packet steering on lo.\n");
        skip();
    }
    cpu_set_t all;
    cpu_set_t others;
    assert_int_equal(sched_getaffinity(0, sizeof all, &all), 0);
    others = all;
    CPU_CLR(0, &others);
    if (sched_setaffinity(0, sizeof others, &others) != 0) {
        print_message("This process may run on only one processor.\n");
        skip();
    }
    open_fence(true);
    for (int i = 0; i < SILENT_ROUNDS; i++) {
        grant_long_lease();
        assert_all_probes_get_replies(true);
        assert_done(nft_fence_set_lease(fence, 0));
        assert_int_equal(probe_vips(), 0);
    }
    assert_int_equal(sched_setaffinity(0, sizeof all, &all), 0);
}

static void test_suspended_fence_gets_a_shorter_lease_when_it_resumes(void **state)
{
    open_fence(true);
    grant_long_lease();
    assert_int_equal(bed_run("ip link set lo down"), 0);
    assert_true(nft_fence_refresh_lease(fence) < 0);
    assert_true(nft_fence_is_suspended(fence));
    assert_false(nft_fence_outlasts_lease(fence));
    assert_done(nft_fence_set_lease(fence, 0));
    assert_true(nft_fence_outlasts_lease(fence));
    assert_true(nft_fence_resume(fence) < 0);

    assert_int_equal(bed_run("ip link set lo up"), 0);
    if (nft_fence_resume(fence) < 0) { /* The packet socket reports the past error once. */
        assert_done(nft_fence_resume(fence));
    }
    assert_false(nft_fence_outlasts_lease(fence));
    assert_int_equal(probe_vips(), 0);
    grant_long_lease();
    assert_all_probes_get_replies(true);
}

static void test_host_without_a_loopback_interface_is_refused(void **state)
{
    const struct nft_fence_options options = {.inherited_fd = -1};

    open_fence(false);
    assert_int_equal(bed_run("ip link set lo down"), 0);
    assert_true(nft_fence_refresh_lease(fence) < 0);
    assert_done(nft_fence_close(fence, true));
    fence = NULL;

    assert_int_equal(nft_fence_open(&options, &fence), -EOPNOTSUPP);
    assert_non_null(strstr(fence_error(), "interface lo"));
    assert_false(has_fence_tables());
}

static void test_process_with_another_wall_clock_fails_the_self_test(void **state)
{
    const struct nft_fence_options options = {.inherited_fd = -1};

    wall_clock_shift_ns = (int64_t)LONG_LEASE_NS;
    assert_int_equal(nft_fence_open(&options, &fence), -EOPNOTSUPP);
    assert_non_null(strstr(fence_error(), "self-test"));
}

#define BED_TEST(test)                                                                                       \
    cmocka_unit_test_setup_teardown(test, set_up_node_and_client, tear_down_node_and_client)

int main(void)
{
    const char *reason = bed_missing();

    if (reason != NULL) {
        print_message("SKIPPED: the nftables fence: %s\n", reason);
        return EXIT_SKIPPED;
    }
    const struct CMUnitTest tests[] = {
        BED_TEST(test_vips_answer_only_during_the_lease),
        BED_TEST(test_small_renewals_extend_the_lease_without_a_gap),
        BED_TEST(test_stalled_renewal_does_not_lengthen_the_lease),
        BED_TEST(test_wall_clock_that_is_set_back_does_not_lengthen_the_lease),
        BED_TEST(test_renewal_recovers_from_a_step_of_the_wall_clock),
        BED_TEST(test_lease_can_become_shorter),
        BED_TEST(test_permanently_blocking_fence_ignores_leases),
        BED_TEST(test_host_does_not_advertise_the_vips_of_other_nodes),
        BED_TEST(test_only_the_virtual_mac_address_answers_for_its_vip),
        BED_TEST(test_former_vip_is_no_longer_filtered),
        BED_TEST(test_socket_receives_nothing_for_a_vip_without_a_lease),
        BED_TEST(test_link_local_vip_is_fenced_only_on_its_interface),
        BED_TEST(test_nat_for_a_vip_ends_with_the_lease_and_other_forwarding_does_not),
        BED_TEST(test_fence_has_space_for_all_vips),
        BED_TEST(test_fence_survives_a_flush_and_then_the_end_of_its_process),
        BED_TEST(test_spare_tables_are_restored_after_a_flush),
        BED_TEST(test_next_renewal_notices_a_flush_of_the_spare_tables),
        BED_TEST(test_refresh_notices_what_a_renewal_cannot),
        BED_TEST(test_kept_socket_protects_tables_and_lets_next_daemon_delete_them),
        BED_TEST(test_earlier_fence_stays_in_force_until_it_is_deleted),
        BED_TEST(test_unfilled_tables_do_not_count_as_earlier_fence),
        BED_TEST(test_only_tables_of_the_fence_are_deleted),
        BED_TEST(test_commands_work_when_the_kernel_delivers_them_later),
        BED_TEST(test_suspended_fence_gets_a_shorter_lease_when_it_resumes),
        BED_TEST(test_host_without_a_loopback_interface_is_refused),
        BED_TEST(test_process_with_another_wall_clock_fails_the_self_test),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
