/* Tests daemon/reach/probe_engine against the kernels of two network namespaces. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "netns.h"
#include "daemon_bed.h"

constexpr unsigned SHORT_TIMEOUT_MS = 50;
constexpr uint16_t OPEN_PORT = 53;
constexpr uint16_t CLOSED_PORT = 54;
constexpr uint16_t DROPPED_PORT = 55;
constexpr uint16_t REJECTED_PORT = 56;

static struct daemon_bed *bed;
static int own_netns;
static int peer_netns;
static int n_results;
static enum probe_result last_result;

static void ignore_notification(void *ud)
{
}

static void ignore_address_change(void *ud, const struct addr *addr, bool present, bool marked)
{
}

/* This host has 10.9.0.1 and fd09::1, and the peer .2, .3 and ::2. The kernel prefers the VIP 10.9.0.100. */
static int set_up_hosts(void **state)
{
    static const struct netlink_ops OPS = {
        .links = ignore_notification, .address = ignore_address_change, .resync = ignore_notification};

    own_netns = netns_new();
    peer_netns = netns_new();
    sh("ip link add v1 type veth peer name v0 netns /proc/%d/fd/%d && ip link set v1 up && "
       "ip addr add 10.9.0.2/24 dev v1 && ip addr add 10.9.0.3/24 dev v1 && "
       "ip addr add fd09::2/64 dev v1 nodad",
       getpid(), own_netns);
    sh("nft 'table inet t { chain in { type filter hook input priority 0; ip saddr 10.9.0.100 th dport 53 "
       "drop; th dport 55 drop; tcp dport 56 reject; }; }'");
    netns_enter(own_netns);
    sh("ip link set lo up && ip link set v0 up && ip addr add 10.9.0.100/24 dev v0 && "
       "ip addr add 10.9.0.1/24 dev v0 && ip addr add fd09::1/64 dev v0 nodad");
    wait_up("v0");
    bed = daemon_bed_new();
    assert_int_equal(
        netlink_init(&bed->context.netlink, &bed->loop, &(struct netlink_config){}, &OPS, nullptr), 0);
    bed->table.vips[0] = (struct vip){.used = true, .address = {.addr = address("10.9.0.100"), .len = 24}};
    bed->table.vips_end = 1;
    table_index(&bed->table);
    return 0;
}

static int tear_down_hosts(void **state)
{
    netlink_close(bed->context.netlink);
    daemon_bed_free(bed);
    return 0;
}

static void record_result(const struct probe_request *request, enum probe_result result)
{
    n_results++;
    last_result = result;
}

static bool has_result(const void *arg)
{
    return n_results > 0;
}

static bool send_probe(enum probe_kind kind, const char *to, uint16_t port, unsigned timeout_ms)
{
    const struct probe_request request = {.kind = kind,
                                          .to = {.addr = address(to), .port = port},
                                          .timeout_ms = timeout_ms,
                                          .on_result = record_result,
                                          .tag = port};

    return probe_engine_send(bed->modules.probe_engine, &request);
}

static enum probe_result await_result(void)
{
    n_results = 0;
    assert_true(run_for(&bed->loop, has_result, nullptr, NETNS_DEADLINE_MS) >= 0);
    return last_result;
}

static int open_server(const char *at, int type)
{
    netns_enter(peer_netns);
    int fd = sockaddr_bound(&(struct endpoint){.addr = address(at), .port = OPEN_PORT}, type);
    assert_true(fd >= 0);
    netns_enter(own_netns);
    return fd;
}

static void test_result_says_what_came_back(void **state)
{
    static const struct
    {
        enum probe_kind kind;
        const char *to;
        uint16_t port;
        enum probe_result result;
    } CASES[] = {
        {PROBE_ECHO, "10.9.0.2", 0, PROBE_ANSWERED},
        {PROBE_ECHO, "fd09::2", 0, PROBE_ANSWERED},
        {PROBE_SYN, "10.9.0.2", CLOSED_PORT, PROBE_REFUSED},
        {PROBE_SYN, "fd09::2", CLOSED_PORT, PROBE_REFUSED},
        {PROBE_DNS, "10.9.0.2", CLOSED_PORT, PROBE_REFUSED},
        {PROBE_DNS, "fd09::2", CLOSED_PORT, PROBE_REFUSED},
        {PROBE_SYN, "10.9.0.2", REJECTED_PORT, PROBE_REJECTED},
        {PROBE_SYN, "fd09::2", REJECTED_PORT, PROBE_REJECTED},
        {PROBE_SYN, "10.9.0.2", DROPPED_PORT, PROBE_SILENT},
        {PROBE_DNS, "10.9.0.2", DROPPED_PORT, PROBE_SILENT},
        /* The kernel cannot resolve this address. */
        {PROBE_SYN, "10.9.0.9", OPEN_PORT, PROBE_NOT_SENT},
        {PROBE_DNS, "fd09::9", OPEN_PORT, PROBE_NOT_SENT},
        /* This host has the address itself. */
        {PROBE_ECHO, "10.9.0.1", 0, PROBE_NOT_SENT},
        {PROBE_SYN, "10.9.0.1", CLOSED_PORT, PROBE_NOT_SENT},
        /* There is no route. */
        {PROBE_ECHO, "10.8.0.1", 0, PROBE_NOT_SENT},
    };

    FOR_ALL(row, CASES) {
        bool awaits_timeout = row->result == PROBE_SILENT || row->result == PROBE_NOT_SENT;

        assert_true(
            send_probe(row->kind, row->to, row->port, awaits_timeout ? SHORT_TIMEOUT_MS : NETNS_DEADLINE_MS));
        if (await_result() != row->result) {
            fail_msg("row %td has the result %d", row - CASES, last_result);
        }
    }
}

static void test_syn_comes_from_own_address_and_is_never_accepted(void **state)
{
    AUTO_CLOSE int server = open_server("10.9.0.2", SOCK_STREAM);

    assert_int_equal(listen(server, 1), 0);
    uint64_t start_ms = daemon_now_ms();
    assert_true(send_probe(PROBE_SYN, "10.9.0.2", OPEN_PORT, NETNS_DEADLINE_MS));
    assert_int_equal(await_result(), PROBE_ANSWERED);
    /* The kernel completes the handshake if this process stalls. */
    bool has_stalled = daemon_now_ms() - start_ms > SHORT_TIMEOUT_MS;
    assert_true(accept(server, nullptr, nullptr) < 0 || has_stalled);
}

static enum probe_result answer_query(int server, int replier)
{
    struct sockaddr_in client;
    char query[64];

    assert_true(send_probe(PROBE_DNS, "10.9.0.2", OPEN_PORT, NETNS_DEADLINE_MS));
    assert_int_equal(poll(&(struct pollfd){.fd = server, .events = POLLIN}, 1, NETNS_DEADLINE_MS), 1);
    ssize_t size = recvfrom(server, query, sizeof query, 0, (void *)&client, &(socklen_t){sizeof client});
    assert_int_equal(size, 27);
    assert_int_equal(sendto(replier, query, (size_t)size, 0, (void *)&client, sizeof client), size);
    return await_result();
}

static void test_reply_to_query_may_come_from_elsewhere(void **state)
{
    AUTO_CLOSE int server = open_server("10.9.0.2", SOCK_DGRAM);
    AUTO_CLOSE int other = open_server("10.9.0.3", SOCK_DGRAM);

    assert_int_equal(answer_query(server, server), PROBE_ANSWERED);
    assert_int_equal(answer_query(server, other), PROBE_ANSWERED_ELSEWHERE);
}

static void test_full_class_leaves_room_for_others(void **state)
{
    uint64_t start_ms = daemon_now_ms();
    unsigned n_sent = 0;

    while (send_probe(PROBE_ECHO, "10.9.0.2", 0, SHORT_TIMEOUT_MS)) {
        n_sent++;
        assert_true(n_sent <= 51 + (daemon_now_ms() - start_ms) / 20);
    }
    assert_true(probe_engine_has_room(bed->modules.probe_engine, PROBE_CLASS_HOSTS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_result_says_what_came_back),
        cmocka_unit_test(test_syn_comes_from_own_address_and_is_never_accepted),
        cmocka_unit_test(test_reply_to_query_may_come_from_elsewhere),
        cmocka_unit_test(test_full_class_leaves_room_for_others),
    };

    if (!netns_available()) {
        return EXIT_SKIPPED;
    }
    return cmocka_run_group_tests(tests, set_up_hosts, tear_down_hosts);
}
