/* Tests that io/net/conntrack lists the connections whose source address netfilter translates on a router.
 * Needs root. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "balance_bed.h"
#include "io/net/conntrack.h"

enum
{
    ROUTER,
    SERVER,
    OTHER,
    LINKED_N,             /* The hosts above share one link. */
    INNER_HOST = LINKED_N /* a host behind the router */
};

struct connection_list
{
    struct masquerade all[8];
    unsigned n;
};

static void collect_connection(void *ud, const struct masquerade *one)
{
    struct connection_list *seen = ud;
    assert_true(seen->n < sizeof seen->all / sizeof seen->all[0]);
    seen->all[seen->n] = *one;
    seen->n++;
}

static struct connection_list list_masqueraded_connections(const char *server)
{
    struct connection_list seen = {.n = 0};
    struct addr addr;
    assert_int_equal(addr_parse(server, &addr), 0);
    bed_enter(bed_hosts[ROUTER]);
    assert_int_equal(conntrack_for_each_masquerade(&addr, collect_connection, &seen), 0);
    return seen;
}

static void assert_endpoint_equals(const struct endpoint *actual, const char *addr, unsigned port)
{
    char text[ADDR_TEXT_MAX];
    addr_format(&actual->addr, text);
    assert_string_equal(text, addr);
    assert_int_equal(actual->port, port);
}

static int set_up_router(void **state)
{
    if (bed_create_hosts(LINKED_N) != 0) {
        return -1;
    }
    bed_hosts[INNER_HOST] = bed_new_namespace();
    bed_start_server(SERVER, 80);
    bed_start_server(OTHER, 80);
    bed_enter(bed_hosts[ROUTER]);
    int err = bed_run(
        "sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 && ip link add in0 type veth peer "
        "name eth0 netns /proc/%d/fd/%d && "
        "ip link set in0 up && ip addr add 10.8.0.1/24 dev in0 && ip addr add fd08::1/64 dev in0 nodad && "
        "nft 'add table inet nat; add chain inet nat out { type nat hook postrouting priority 100; };"
        "add rule inet nat out oifname eth0 masquerade;'",
        getpid(), bed_hosts[INNER_HOST]);
    bed_enter(bed_hosts[INNER_HOST]);
    if (err) {
        return err;
    }
    return bed_run(
        "ip link set eth0 up && ip addr add 10.8.0.2/24 dev eth0 && ip addr add fd08::2/64 dev eth0 nodad && "
        "ip route add default via 10.8.0.1 && ip route add default via fd08::1");
}

static int tear_down_router(void **state)
{
    bed_destroy_hosts(LINKED_N + 1);
    return 0;
}

static void test_only_masqueraded_connections_to_server_are_listed(void **state)
{
    static const char *const SERVERS[] = {"10.9.0.2", "fd09::2"};
    static const char *const OTHERS[] = {"10.9.0.3", "fd09::3"};
    static const char *const SEEN[] = {"10.9.0.1", "fd09::1"};
    static const char *const CLIENTS[] = {"10.8.0.2", "fd08::2"};
    for (int family = 0; family < 2; family++) {
        assert_int_equal(list_masqueraded_connections(SERVERS[family]).n, 0);
        int fd = bed_start_connection(INNER_HOST, "::", 20000, SERVERS[family], 80);
        int other = bed_start_connection(INNER_HOST, "::", 20001, OTHERS[family], 80);
        int own = bed_start_connection(ROUTER, "::", 20002, SERVERS[family], 80);
        for (int i = 0; i < 3; i++) {
            assert_true(bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS).host >= 0);
        }
        struct connection_list seen = list_masqueraded_connections(SERVERS[family]);
        assert_int_equal(seen.n, 1);
        assert_endpoint_equals(&seen.all[0].client, CLIENTS[family], 20000);
        assert_endpoint_equals(&seen.all[0].seen, SEEN[family], 20000);
        assert_endpoint_equals(&seen.all[0].server, SERVERS[family], 80);
        assert_false(seen.all[0].udp);
        (void)close(fd);
        (void)close(other);
        (void)close(own);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(
        test_only_masqueraded_connections_to_server_are_listed, set_up_router, tear_down_router)};
    const char *missing = bed_missing();
    if (missing) {
        print_message("skipped: %s\n", missing);
        return EXIT_SKIPPED;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
