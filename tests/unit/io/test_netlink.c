/* Addresses and links against a real kernel, each test in a network namespace of its own. What the kernel has is read
 * by `ip`, not by the code under test. Skipped, with the reason, where namespaces cannot be made. */

#include <arpa/inet.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "io/net/gateway.h"
#include "io/net/marked_routes.h"
#include "io/net/netlink.h"
#include "io/net/netlink_private.h"
#include "table/lookup.h"
#include "io/process/worker.h"
#include "netns.h"

#define SEEN_MAX 65536

struct seen
{
    struct addr addr;
    bool present, marked;
};

struct fixture
{
    uv_loop_t loop;
    struct netlink *nl;
    struct worker *worker;
    int links_calls, resync_calls, hardware_calls, filter_calls, path_calls, seen_n;
    char hardware_dev[DEV_SIZE];
    struct seen seen[SEEN_MAX];
};

static struct fixture *fx;

static void on_links(void *ud)
{
    fx->links_calls++;
}

static void on_address(void *ud, const struct addr *addr, bool present, bool marked)
{
    assert_true(fx->seen_n < SEEN_MAX);
    fx->seen[fx->seen_n++] = (struct seen){.addr = *addr, .present = present, .marked = marked};
}

static void on_resync(void *ud)
{
    fx->resync_calls++;
}

static void on_hardware(void *ud, const char *dev)
{
    fx->hardware_calls++;
    snprintf(fx->hardware_dev, sizeof(fx->hardware_dev), "%s", dev);
}

static void on_filter_gone(void *ud)
{
    fx->filter_calls++;
}

static void on_path_gone(void *ud)
{
    fx->path_calls++;
}

static void on_deaf(void *ud, const struct addr *addr)
{
    assert_int_equal(netlink_address_del(fx->nl, addr), 0);
}

static const struct netlink_ops ops = {.links = on_links, .address = on_address, .resync = on_resync, .deaf = on_deaf,
                                       .hardware = on_hardware, .filter_gone = on_filter_gone, .path_gone = on_path_gone};

static void open_netlink(const char (*interfaces)[DEV_SIZE], int n)
{
    struct netlink_config config = {.interfaces = interfaces, .n = n, .worker = fx->worker};
    assert_int_equal(netlink_init(&fx->nl, &fx->loop, &config, &ops, NULL), 0);
}

static void close_netlink(void)
{
    netlink_close(fx->nl);
    uv_run(&fx->loop, UV_RUN_DEFAULT);
    fx->nl = NULL;
}

static int setup(void **state)
{
    close(netns_new());
    fx = calloc(1, sizeof(*fx));
    assert_non_null(fx);
    assert_int_equal(uv_loop_init(&fx->loop), 0);
    assert_int_equal(worker_start(&fx->worker, &fx->loop), 0);
    sh("ip link add v0 type veth peer name v1 && ip link set v0 addrgenmode none && ip link set v1 addrgenmode none &&"
       " ip link set lo up && ip link set v0 up && ip link set v1 up && ip addr add 10.0.0.1/24 dev v0 &&"
       " ip addr add 10.0.0.2/24 dev v0 && ip addr add 2001:db8::1/64 dev v0 nodad");
    wait_up("v0");
    wait_up("v1");
    wait_says("ip -6 route show table local", "local 2001:db8::1 "); /* the kernel does that later, and other routes */
    wait_says("ip -6 route show table local", "multicast ff00::/8 dev v0");
    wait_says("ip -6 route show table local", "multicast ff00::/8 dev v1");
    open_netlink(NULL, 0);
    return 0;
}

static int teardown(void **state)
{
    if (fx->nl != NULL) {
        close_netlink();
    }
    worker_stop(fx->worker);
    uv_run(&fx->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&fx->loop), 0);
    free(fx);
    return 0;
}

static int64_t run_until(bool (*done)(const void *arg), const void *arg)
{
    return run_for(&fx->loop, done, arg, NETNS_DEADLINE_MS);
}

#define NO_HURRY_MS 3600000

static int add_for(const char *dev, const struct prefix *prefix, uint32_t valid_s)
{
    struct netlink_item item = {.address = *prefix};
    TEXT_COPY(item.dev, dev);
    assert_int_equal(netlink_add(fx->nl, &item, 1, valid_s, 0), 1);
    return item.result;
}

static void assert_all_done(const struct netlink_item *items, int n, int done)
{
    assert_int_equal(done, n);
    FOR_FIRST(item, items, n) {
        assert_int_equal(item->result, 0);
    }
}

static int add(const char *dev, const char *text)
{
    struct prefix prefix;
    assert_int_equal(prefix_parse(text, &prefix, NULL), 0);
    return add_for(dev, &prefix, 60);
}

static int del(const char *text)
{
    struct addr addr = address(text);
    return netlink_address_del(fx->nl, &addr);
}

static bool has(const char *text)
{
    struct addr addr = address(text);
    return netlink_has(fx->nl, &addr);
}

static bool seen_absent(const void *text)
{
    struct addr addr = address(text);
    for (int i = 0; i < fx->seen_n; i++) {
        if (addr_equal(&fx->seen[i].addr, &addr) && !fx->seen[i].present) {
            return true;
        }
    }
    return false;
}

static bool seen_present(const void *text)
{
    struct addr addr = address(text);
    for (int i = 0; i < fx->seen_n; i++) {
        if (addr_equal(&fx->seen[i].addr, &addr) && fx->seen[i].present) {
            return true;
        }
    }
    return false;
}

static bool links_called(const void *more_than)
{
    return fx->links_calls > *(const int *)more_than;
}

static bool resynced(const void *arg)
{
    return fx->resync_calls > 0;
}

static int marked_in_kernel(void)
{
    struct netlink *fresh;
    struct netlink_config config = {.n = 0};
    int n = 0;
    assert_int_equal(netlink_init(&fresh, &fx->loop, &config, &ops, NULL), 0);
    FOR_ADDRESSES(at, netlink_mirror(fresh)) {
        n += at->marked;
    }
    netlink_close(fresh);
    return n;
}

#define EVERYTHING "ip -o addr show; ip route show table all; ip -6 route show table all"

static void test_add_and_del(void **state)
{
    char *before = output(EVERYTHING);
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    assert_int_equal(add("v0", "2001:db8::50/64"), 0);
    assert_true(has("10.0.0.50") && has("2001:db8::50"));
    char *text = output("ip -o -4 addr show dev v0 | grep 10.0.0.50");
    char *line = strstr(text, "10.0.0.50/32");
    assert_non_null(line); /* a host prefix, whatever its subnet: see the decision */
    assert_null(strstr(line, "secondary"));
    assert_true(strstr(line, "valid_lft 60sec") != NULL || strstr(line, "valid_lft 59sec") != NULL);
    free(text);
    text = output("ip -o -6 addr show dev v0 | grep db8::50");
    line = strstr(text, "2001:db8::50/128");
    assert_non_null(line);
    assert_non_null(strstr(line, "deprecated"));
    assert_non_null(strstr(line, "noprefixroute"));
    assert_null(strstr(text, "tentative"));
    free(text);
    assert_int_equal(marked_in_kernel(), 2);
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    assert_int_equal(add("v0", "2001:db8::50/64"), 0);
    assert_true(run_until(seen_present, "10.0.0.50") >= 0);
    assert_true(run_until(seen_present, "2001:db8::50") >= 0);

    assert_int_equal(del("10.0.0.50"), 0);
    assert_int_equal(del("2001:db8::50"), 0);
    assert_int_equal(del("10.0.0.99"), 0); /* never there: the wanted end holds */
    assert_false(has("10.0.0.50") || has("2001:db8::50"));
    char *after = output(EVERYTHING);
    assert_string_equal(before, after);
    free(before);
    free(after);
    assert_true(run_until(seen_absent, "10.0.0.50") >= 0);
    assert_true(run_until(seen_absent, "2001:db8::50") >= 0);
}

static void test_renewal(void **state)
{
    struct prefix prefixes[2];
    assert_int_equal(prefix_parse("10.0.0.50/24", &prefixes[0], NULL), 0);
    assert_int_equal(prefix_parse("2001:db8::50/64", &prefixes[1], NULL), 0);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(add_for("v0", &prefixes[i], 60), 0);
        assert_int_equal(add_for("v0", &prefixes[i], 600), 0);
    }
    assert_true(says("ip -o -4 addr show dev v0 | grep 10.0.0.50 | sed 's/ 5[0-9][0-9]sec/ 600sec/'", "600sec"));
    assert_true(says("ip -o -6 addr show dev v0 | grep db8::50 | sed 's/ 5[0-9][0-9]sec/ 600sec/'", "600sec"));
    assert_int_equal(marked_in_kernel(), 2);
    fx->seen_n = 0;
    for (int i = 0; i < 2; i++) {
        assert_int_equal(add_for("v0", &prefixes[i], 600), 0);
    }
    sh("ip addr add 10.0.0.3/24 dev v0"); /* reported after whatever the renewals are */
    assert_true(run_until(seen_present, "10.0.0.3") >= 0);
    for (int i = 0; i < fx->seen_n; i++) {
        assert_false(fx->seen[i].marked && !fx->seen[i].present);
    }
}

/* Also of an interface that came, or whose address changed, since the loop was last turned. */
static void test_hardware_addresses(void **state)
{
    static const uint8_t first[6] = {0x02, 0, 0, 0, 0, 0x0a}, second[6] = {0x02, 0, 0, 0, 0, 0x0b};
    assert_false(netlink_has_mac(fx->nl, first));
    sh("ip link add w0 address 02:00:00:00:00:0a type veth peer name w1");
    assert_true(netlink_has_mac(fx->nl, first));
    assert_true(netlink_index(fx->nl, "w0") > 0);
    sh("ip link set w0 address 02:00:00:00:00:0b");
    assert_true(netlink_has_mac(fx->nl, second));
    assert_false(netlink_has_mac(fx->nl, first));
    assert_int_equal(netlink_index(fx->nl, "nowhere"), 0);
}

static bool renewed_once;

static void on_renewed(void *ud)
{
    (void)ud;
    renewed_once = true;
}

static bool is_renewed(const void *arg)
{
    (void)arg;
    return renewed_once;
}

static void renew(const struct netlink_item *items, int n)
{
    renewed_once = false;
    assert_true(netlink_renew(fx->nl, items, n, 600, on_renewed, NULL));
    assert_false(netlink_renew(fx->nl, items, n, 600, on_renewed, NULL)); /* one at a time */
    assert_true(run_for(&fx->loop, is_renewed, NULL, NETNS_DEADLINE_MS) >= 0);
}

/* Beside the loop; and what has gone meanwhile stays gone, however late the kernel comes to it. */
static void test_renewal_beside(void **state)
{
    struct netlink_item items[2] = {{.dev = "v0"}, {.dev = "v0"}};
    assert_int_equal(prefix_parse("10.0.0.50/24", &items[0].address, NULL), 0);
    assert_int_equal(prefix_parse("2001:db8::50/64", &items[1].address, NULL), 0);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(add_for("v0", &items[i].address, 60), 0);
        assert_int_equal(netlink_check_form(fx->nl, &(struct netlink_item){.dev = "v0", .address = items[i].address}), NETLINK_FORM_CORRECT);
        assert_int_equal(netlink_check_form(fx->nl, &(struct netlink_item){.dev = "v1", .address = items[i].address}), NETLINK_FORM_NEEDS_REPLACING);
    }
    renew(items, 2);
    assert_true(says("ip -o -4 addr show dev v0 | grep 10.0.0.50 | sed 's/ 5[0-9][0-9]sec/ 600sec/'", "600sec"));
    assert_true(says("ip -o -6 addr show dev v0 | grep db8::50 | sed 's/ 5[0-9][0-9]sec/ 600sec/'", "600sec"));
    assert_int_equal(marked_in_kernel(), 2);
    sh("ip addr del 10.0.0.50/32 dev v0; ip addr del 2001:db8::50/128 dev v0"); /* of which the mirror has not heard */
    assert_true(has("10.0.0.50") && has("2001:db8::50"));
    renew(items, 2);
    assert_int_equal(marked_in_kernel(), 0);
    assert_int_equal(netlink_sync(fx->nl), 0);
    assert_false(has("10.0.0.50") || has("2001:db8::50"));
}

/* The kernel drops what is not renewed, and that is reported. */
static void test_expiry(void **state)
{
    struct prefix prefix;
    assert_int_equal(prefix_parse("10.0.0.50/24", &prefix, NULL), 0);
    assert_int_equal(add_for("v0", &prefix, 1), 0);
    assert_true(run_until(seen_absent, "10.0.0.50") >= 0);
    assert_false(says("ip -o addr show", "10.0.0.50"));
}

static void test_refusals(void **state)
{
    struct prefix prefix;
    assert_int_equal(prefix_parse("10.0.0.50/24", &prefix, NULL), 0);
    assert_int_equal(add("nowhere", "10.0.0.50/24"), NETLINK_NO_LINK);
    assert_int_equal(add("lo", "10.0.0.50/24"), -EINVAL);
    assert_int_equal(add_for("v0", &prefix, 0), -EINVAL);
    assert_int_equal(add_for("v0", &prefix, UINT32_MAX), -EINVAL);
    prefix.addr.family = 0;
    assert_int_equal(add_for("v0", &prefix, 60), -EINVAL);
    sh("echo 1 > /proc/sys/net/ipv6/conf/v0/disable_ipv6");
    assert_true(add("v0", "2001:db8::50/64") < 0); /* the kernel's own word */
    assert_false(has("2001:db8::50"));
    struct netlink *none = NULL;
    struct netlink_config config = {.n = LINKS_MAX + 1};
    assert_int_equal(netlink_init(&none, &fx->loop, &config, &ops, NULL), -EINVAL);
    assert_null(none);
}

/* A VIP is there before the host's own address of the subnet, and goes: the own one must not go with it. */
static void test_never_a_primary(void **state)
{
    sh("sysctl -qw net.ipv4.conf.all.promote_secondaries=0 net.ipv4.conf.v0.promote_secondaries=0");
    sh("ip addr del 10.0.0.2/24 dev v0; ip addr del 10.0.0.1/24 dev v0");
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    sh("ip addr add 10.0.0.1/24 dev v0");
    assert_false(says("ip -o -4 addr show dev v0 | grep 10.0.0.1/", "secondary"));
    assert_int_equal(del("10.0.0.50"), 0);
    assert_true(says("ip -o -4 addr show dev v0", "10.0.0.1/24"));
    /* And the other way round: the host's own goes and comes, the VIP stays. */
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    sh("ip addr del 10.0.0.1/24 dev v0");
    assert_true(says("ip -o -4 addr show dev v0", "10.0.0.50/32"));
    assert_int_equal(netlink_sync(fx->nl), 0);
    assert_true(has("10.0.0.50"));
    assert_false(has("10.0.0.1"));
}

static void source_of(const char *to, char ret[ADDR_TEXT_MAX])
{
    struct addr addr = address(to), mine = {0};
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = htons(9)};
    struct sockaddr_in6 in6 = {.sin6_family = AF_INET6, .sin6_port = htons(9)};
    memcpy(&in.sin_addr, addr.bytes, 4);
    memcpy(&in6.sin6_addr, addr.bytes, 16);
    bool v4 = addr.family == 4;
    struct sockaddr *name = v4 ? (struct sockaddr *)&in : (struct sockaddr *)&in6;
    socklen_t size = v4 ? sizeof(in) : sizeof(in6);
    int fd = socket(v4 ? AF_INET : AF_INET6, SOCK_DGRAM, 0);
    assert_true(fd >= 0);
    assert_int_equal(connect(fd, name, size), 0);
    assert_int_equal(getsockname(fd, name, &size), 0);
    close(fd);
    mine.family = addr.family;
    memcpy(mine.bytes, v4 ? (void *)&in.sin_addr : (void *)&in6.sin6_addr, v4 ? 4 : 16);
    addr_format(&mine, ret);
}

/* What the host sends of its own accord never comes from a VIP, in whatever order the addresses were added. */
static void test_never_a_source(void **state)
{
    static const char *const destinations[][2] = {
        {"10.0.0.77", "10.0.0.1"},
        {"192.0.2.1", "10.0.0.1"},
        {"2001:db8::77", "2001:db8::1"},
        {"2001:db8:ffff::1", "2001:db8::1"},
    };
    sh("ip addr flush dev v0");
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    assert_int_equal(add("v0", "2001:db8::50/64"), 0);
    sh("ip addr add 10.0.0.1/24 dev v0 && ip addr add 2001:db8::1/64 dev v0 nodad &&"
       " ip route add default via 10.0.0.254 && ip -6 route add default via 2001:db8::fe");
    for (size_t i = 0; i < sizeof(destinations) / sizeof(destinations[0]); i++) {
        char source[ADDR_TEXT_MAX];
        source_of(destinations[i][0], source);
        assert_string_equal(source, destinations[i][1]);
    }
}

/* A host whose own address is no subnet's, as clouds have them: its gateway and its neighbours are reached by routes alone. */
static void test_never_a_source_before_a_host_prefix(void **state)
{
    static const char *const destinations[] = {"198.51.100.1", "10.0.0.254", "10.0.0.77", "224.0.0.9"};
    sh("ip addr flush dev v0");
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    sh("ip addr add 10.0.0.1/32 dev v0 && ip route add 10.0.0.0/24 dev v0 && ip route add default via 10.0.0.254 dev v0 onlink");
    struct netlink_item vip = {.dev = "v0", .address = {.addr = address("10.0.0.50"), .len = 24}};
    netlink_convert(fx->nl, &vip, 60);
    assert_int_equal(vip.result, 0);
    for (size_t i = 0; i < sizeof(destinations) / sizeof(destinations[0]); i++) {
        char source[ADDR_TEXT_MAX];
        source_of(destinations[i], source);
        assert_string_equal(source, "10.0.0.1");
    }
}

static void test_foreign(void **state)
{
    sh("ip addr add 10.0.0.50/24 dev v0 && ip addr add 2001:db8::50/64 dev v0 nodad");
    wait_says("ip -6 route show table local", "local 2001:db8::50 ");
    char *before = output(EVERYTHING);
    assert_int_equal(add("v0", "10.0.0.50/24"), NETLINK_FOREIGN);
    assert_int_equal(add("v0", "10.0.0.50/24"), NETLINK_FOREIGN);
    assert_int_equal(add("v0", "2001:db8::50/64"), NETLINK_FOREIGN);
    assert_int_equal(netlink_flush_marked(fx->nl, NULL, NULL), 0);
    char *after = output(EVERYTHING);
    assert_string_equal(before, after);
    free(before);
    free(after);
    assert_int_equal(del("10.0.0.50"), 0); /* it is a VIP by its table, so the daemon may have it removed */
    assert_int_equal(del("2001:db8::50"), 0);
    assert_false(says("ip -o addr show", "10.0.0.50"));
    assert_false(says("ip -o addr show", "db8::50"));
    assert_true(says("ip -o addr show", "10.0.0.1/24"));
}

/* The VIP was configured by hand and is the primary of the host's subnet: the kernel would remove all of it. */
static void test_foreign_primary(void **state)
{
    sh("sysctl -qw net.ipv4.conf.all.promote_secondaries=0 net.ipv4.conf.v0.promote_secondaries=0");
    assert_int_equal(del("10.0.0.1"), 0);
    assert_true(says("ip -o addr show dev v0", "10.0.0.2/24"));
    assert_false(says("ip -o addr show dev v0", "10.0.0.1/24"));
    assert_true(says("cat /proc/sys/net/ipv4/conf/v0/promote_secondaries", "0"));
    assert_true(says("ip route", "10.0.0.0/24 dev v0"));
    assert_int_equal(netlink_sync(fx->nl), 0);
    assert_true(has("10.0.0.2"));
}

static void test_loopback(void **state)
{
    sh("ip addr add 10.0.0.50/32 dev lo && ip addr add 2001:db8::50/128 dev lo nodad");
    assert_int_equal(netlink_sync(fx->nl), 0);
    assert_false(has("10.0.0.50"));
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    assert_int_equal(add("v0", "2001:db8::50/64"), 0);
    assert_int_equal(del("10.0.0.50"), 0);
    assert_int_equal(del("2001:db8::50"), 0);
    assert_true(says("ip -o addr show dev lo", "10.0.0.50/32"));
    assert_true(says("ip -o addr show dev lo", "2001:db8::50/128"));
    assert_false(says("ip -o addr show dev v0", ".50/"));
    assert_false(says("ip -o addr show dev v0", "::50/"));
}

static void test_everywhere(void **state)
{
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    sh("ip addr add 10.0.0.50/24 dev v0 && ip addr add 10.0.0.50/16 dev v1 && ip addr add 2001:db8::50/64 dev v1 nodad"
       " && ip addr add 2001:db8::50/128 dev v0 nodad");
    assert_int_equal(del("10.0.0.50"), 0);
    assert_int_equal(del("2001:db8::50"), 0);
    assert_false(says("ip -o addr show", ".50/"));
    assert_false(says("ip -o addr show", "::50/"));
}

static void test_removed_by_hand(void **state)
{
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    assert_int_equal(add("v0", "2001:db8::50/64"), 0);
    assert_true(run_until(seen_present, "2001:db8::50") >= 0);
    fx->seen_n = 0;
    sh("ip addr del 10.0.0.50/32 dev v0 && ip addr del 2001:db8::50/128 dev v0");
    assert_true(run_until(seen_absent, "10.0.0.50") >= 0); /* the kernel's word alone tells: nobody looks by the clock here */
    assert_true(run_until(seen_absent, "2001:db8::50") >= 0);
    assert_true(fx->seen[0].marked);
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    assert_true(says("ip -o addr show", "10.0.0.50/32"));
}

static bool first_is_up(const void *arg)
{
    struct link links[LINKS_MAX];
    return netlink_links(fx->nl, links, LINKS_MAX) > 0 && links[0].up;
}

static bool first_is_down(const void *arg)
{
    return !first_is_up(arg);
}

static void test_down_and_up(void **state)
{
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    assert_int_equal(add("v0", "2001:db8::50/64"), 0);
    assert_true(run_until(seen_present, "2001:db8::50") >= 0);
    int calls = fx->links_calls;
    fx->seen_n = 0;
    sh("ip link set v0 down");
    assert_true(run_until(first_is_down, NULL) >= 0);
    assert_true(run_until(links_called, &calls) >= 0);
    assert_true(run_until(seen_absent, "2001:db8::50") >= 0);
    assert_false(has("2001:db8::50"));
    assert_true(has("10.0.0.50"));
    calls = fx->links_calls;
    sh("ip link set v0 up");
    assert_true(run_until(first_is_up, NULL) >= 0);
    assert_true(run_until(links_called, &calls) >= 0);
    calls = fx->links_calls;
    sh("ip link set v1 down"); /* the other end: no carrier */
    assert_true(run_until(first_is_down, NULL) >= 0);
    assert_true(run_until(links_called, &calls) >= 0);
}

static bool first_has_ipv6(const void *arg)
{
    struct link links[LINKS_MAX];
    return netlink_links(fx->nl, links, LINKS_MAX) > 0 && !links[0].no_ipv6;
}

static bool first_lacks_ipv6(const void *arg)
{
    return !first_has_ipv6(arg);
}

/* The kernel refuses such addresses then, so whoever places VIPs has to know; and is told, also where there is no subnet. */
static void test_ipv6_switched_off(void **state)
{
    assert_true(first_has_ipv6(NULL));
    int calls = fx->links_calls;
    sh("sysctl -qw net.ipv6.conf.v0.disable_ipv6=1");
    assert_true(run_until(links_called, &calls) >= 0);
    assert_true(first_lacks_ipv6(NULL));
    assert_int_equal(add("v0", "2001:db8::50/64"), -EACCES);
    calls = fx->links_calls;
    sh("sysctl -qw net.ipv6.conf.v0.disable_ipv6=0");
    assert_true(run_until(links_called, &calls) >= 0);
    assert_true(first_has_ipv6(NULL));
    calls = fx->links_calls;
    sh("ip link set v0 mtu 1200"); /* of its own addresses none is left that could go: it shows by the one that is refused */
    assert_true(run_until(first_lacks_ipv6, NULL) >= 0);
    assert_true(add("v0", "2001:db8::50/64") < 0);
    assert_true(run_until(links_called, &calls) >= 0);
}

/* The kernel tells of the new name before the files of IPv6 have it. */
static void test_renamed(void **state)
{
    const struct mirror_link *there = netlink_link(fx->nl, "v0");
    struct mirror_link renamed = *there;
    snprintf(renamed.name, sizeof(renamed.name), "a0");
    netlink_take_link(fx->nl, &renamed, false);
    assert_true(first_has_ipv6(NULL));
    netlink_arm(fx->nl);
    run_until(first_lacks_ipv6, NULL); /* nor do they get it */
    sh("ip link set v0 name b0");
    run_until(first_has_ipv6, NULL);
}

/* A bridge takes what comes for its ports' addresses. At first those may be on their way to it. */
static void test_port_of_a_bridge(void **state)
{
    struct link links[LINKS_MAX];
    sh("ip link add br0 type bridge && ip link set br0 up && ip link set v0 master br0");
    assert_true(run_until(first_is_up, NULL) >= 0);
    close_netlink();
    open_netlink(NULL, 0);
    assert_int_equal(netlink_links(fx->nl, links, LINKS_MAX), 3);
    assert_string_equal(links[1].name, "v0");
    assert_false(links[1].up);
    assert_true(links[2].up && netlink_is_up(fx->nl, "v0"));
    sh("ip link set v0 nomaster && ip link del br0");
    assert_true(run_until(first_is_up, NULL) >= 0);
}

static bool filter_told(const void *more_than)
{
    return fx->filter_calls > *(const int *)more_than;
}

static void test_filter_taken_off(void **state)
{
    sh("tc qdisc add dev v0 clsact && tc filter add dev v0 ingress bpf bytecode '1,6 0 0 4294967295'");
    int calls = fx->filter_calls;
    sh("tc filter del dev v0 ingress");
    assert_true(run_until(filter_told, &calls) >= 0);
    calls = fx->filter_calls;
    sh("tc qdisc del dev v0 clsact");
    assert_true(run_until(filter_told, &calls) >= 0);
}

static bool path_told(const void *more_than)
{
    return fx->path_calls > *(const int *)more_than;
}

/* Routes and rules that VIPs brought and somebody else removed; of the host's own nobody hears, however many come and go. */
static void test_path_removed(void **state)
{
    struct gateway own = {.ifindex = {(int)if_nametoindex("v0")}, .family = 4,
                          .route = {.to = {.addr = {.family = 4, .bytes = {10, 3}}, .len = 16}, .scope = VIP_SCOPE_UNSPECIFIED, .n_hops = 1, .hops = {{.weight = 1}}}};
    static const char *const GONE[] = {"ip route flush proto 118", "ip -6 route flush proto 118", "ip route flush table 9 proto 119", "ip rule del from 10.1.0.50"};
    sh("ip route add 10.1.0.0/16 dev v0 proto 118 && ip -6 route add fd01::/64 dev v0 proto 118 && ip route add default via 10.0.0.9 table 9 proto 119 &&"
       " ip rule add from 10.1.0.50 table 9 protocol 119 && ip rule add from 10.1.0.51 table 9 && ip rule del from 10.1.0.51 && ip route add 10.2.0.0/16 dev v0 proto bgp && ip route del 10.2.0.0/16");
    int calls = fx->path_calls;
    assert_int_equal(gateway_set_route(&own, true, NULL), 0);
    assert_int_equal(gateway_set_route(&own, false, NULL), 0);
    assert_int_equal(marked_routes_sweep(nullptr, nullptr), 0);
    sh("ip route add 10.1.0.0/16 dev v0 proto 118 && ip -6 route add fd01::/64 dev v0 proto 118 && ip route add default via 10.0.0.9 table 9 proto 119 &&"
       " ip rule add from 10.1.0.50 table 9 protocol 119 && ip addr add 10.0.0.77/24 dev v0");
    assert_true(run_until(seen_present, "10.0.0.77") >= 0);
    assert_int_equal(fx->path_calls, calls);
    for (size_t i = 0; i < sizeof(GONE) / sizeof(GONE[0]); i++) {
        calls = fx->path_calls;
        sh("%s", GONE[i]);
        assert_true(run_until(path_told, &calls) >= 0);
    }
}

/* Somebody empties the kernel's table of local addresses: it takes no packets for those, so ours are taken off, for whoever wants them to put them back. */
static void test_local_route_removed(void **state)
{
    static const char *const OURS[] = {"10.0.0.50/24", "2001:db8::50/64"};
    for (size_t i = 0; i < sizeof(OURS) / sizeof(OURS[0]); i++) {
        char bare[ADDR_TEXT_MAX];
        snprintf(bare, sizeof(bare), "%.*s", (int)strcspn(OURS[i], "/"), OURS[i]);
        assert_int_equal(add("v0", OURS[i]), 0);
        assert_true(run_until(seen_present, bare) >= 0);
        wait_says(i == 0 ? "ip route show table local" : "ip -6 route show table local", bare);
        sh("ip route del table local local %s dev v0", bare);
        assert_true(run_until(seen_absent, bare) >= 0);
        assert_int_equal(add("v0", OURS[i]), 0);
    }
    assert_true(has("10.0.0.1"));
}

static void test_deleted_and_recreated(void **state)
{
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    assert_true(run_until(seen_present, "10.0.0.50") >= 0);
    fx->seen_n = 0;
    sh("ip link del v0");
    assert_true(run_until(seen_absent, "10.0.0.50") >= 0);
    assert_int_equal(add("v0", "10.0.0.50/24"), NETLINK_NO_LINK);
    assert_int_equal(del("10.0.0.50"), 0);
    struct link links[LINKS_MAX];
    assert_int_equal(netlink_links(fx->nl, links, LINKS_MAX), 0);
    sh("ip link add v0 type veth peer name v1 && ip link set v0 up && ip link set v1 up");
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    assert_true(says("ip -o addr show dev v0", "10.0.0.50/32"));
}

/* Between two turns of the loop: an interface of the same name, but another. */
static void test_recreated_unseen(void **state)
{
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    sh("ip link del v0 && ip link add v0 type veth peer name v1");
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    assert_true(says("ip -o addr show dev v0", "10.0.0.50/32"));
}

static void test_links(void **state)
{
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    assert_int_equal(add("v0", "172.16.0.50/24"), 0); /* ours, of a subnet that is not there */
    sh("ip addr add 10.0.0.9/32 dev v0 && ip addr add fe80::1/64 dev v0 nodad &&"
       " ip addr add 2001:db8::2/64 dev v0 nodad && ip addr add 192.168.7.1/16 dev v0");
    assert_int_equal(netlink_sync(fx->nl), 0);
    struct link links[LINKS_MAX];
    assert_int_equal(netlink_links(fx->nl, links, LINKS_MAX), 2);
    assert_string_equal(links[0].name, "v0");
    assert_string_equal(links[1].name, "v1");
    assert_int_equal(links[1].n_prefixes, 0);
    assert_int_equal(links[0].n_prefixes, 6);
    static const char *const expected[] = {"10.0.0.1/24",    "10.0.0.2/24",    "10.0.0.9/32",
                                           "192.168.7.1/16", "2001:db8::1/64", "2001:db8::2/64"};
    for (int i = 0; i < 6; i++) {
        char text[PREFIX_TEXT_MAX];
        assert_string_equal(prefix_format(&links[0].prefixes[i], text), expected[i]);
    }
    for (int i = 20; i < 40; i++) {
        sh("ip addr add 10.%d.0.1/24 dev v1", i);
    }
    assert_int_equal(netlink_sync(fx->nl), 0);
    assert_int_equal(netlink_links(fx->nl, links, LINKS_MAX), 2);
    assert_int_equal(links[1].n_prefixes, LINK_PREFIXES_MAX);
    char text[PREFIX_TEXT_MAX];
    assert_string_equal(prefix_format(&links[1].prefixes[7], text), "10.27.0.1/24");
    sh("ip addr add 10.1.0.1/24 dev v1");
    assert_int_equal(netlink_sync(fx->nl), 0);
    assert_int_equal(netlink_links(fx->nl, links, LINKS_MAX), 2);
    assert_string_equal(prefix_format(&links[1].prefixes[0], text), "10.20.0.1/24"); /* a later one displaces none */
    /* further addresses of a subnet: after those of other subnets, the lowest first, whatever came first */
    sh("ip addr flush dev v1 && ip addr add 10.9.0.9/16 dev v1");
    for (int i = 20; i > 3; i--) {
        sh("ip addr replace 10.9.0.%d/16 dev v1", i);
    }
    sh("ip addr add 10.40.0.1/24 dev v1");
    assert_int_equal(netlink_sync(fx->nl), 0);
    assert_int_equal(netlink_links(fx->nl, links, LINKS_MAX), 2);
    assert_int_equal(links[1].n_prefixes, LINK_PREFIXES_MAX);
    for (int i = 0; i < 7; i++) {
        char own[PREFIX_TEXT_MAX];
        snprintf(own, sizeof own, "10.9.0.%d/16", 4 + i);
        assert_string_equal(prefix_format(&links[1].prefixes[i], text), own);
    }
    assert_string_equal(prefix_format(&links[1].prefixes[7], text), "10.40.0.1/24");
}

/* On a kernel that keeps none: what is ours is found again, and nothing else. */
static void test_without_marks(void **state)
{
    struct rtsock sock = {0};
    assert_true(rtsock_open(&sock, false) >= 0);
    assert_int_equal(rtsock_keeps_marks(&sock), 0);
    assert_false(says("ip addr show dev lo", "127.118."));
    rtsock_close(&sock);
    sh("ip addr add 10.7.0.1/24 dev v0 && ip addr add 10.7.0.2/32 dev v0 && ip addr add 10.7.0.3/32 dev v0 valid_lft 100 preferred_lft 0 && "
       "ip addr add 2001:db8:7::1/128 dev v0 nodad && ip addr add 2001:db8:7::2/128 dev v0 valid_lft 100 preferred_lft 0");
    fx->nl->requests.markless = fx->nl->monitor.markless = true;
    assert_int_equal(add("v0", "10.7.0.50/24"), 0);
    assert_int_equal(add("v0", "2001:db8:7::50/64"), 0);
    assert_int_equal(netlink_flush_marked(fx->nl, NULL, NULL), 2);
    assert_false(has("10.7.0.50") || has("2001:db8:7::50"));
    assert_true(has("10.7.0.1") && has("10.7.0.2") && has("10.7.0.3") && has("2001:db8:7::1") && has("2001:db8:7::2"));
}

/* Known by an alternative name as by its own. */
static void test_alternative_names(void **state)
{
    struct link links[LINKS_MAX];
    sh("ip link property add dev v0 altname wan0 altname longer-than-a-name-may-be");
    assert_int_equal(netlink_sync(fx->nl), 0);
    int n = netlink_links(fx->nl, links, LINKS_MAX);
    assert_string_equal(links[n - 1].name, "wan0");
    assert_string_equal(netlink_link(fx->nl, "wan0")->name, "v0");
    assert_int_equal(netlink_index(fx->nl, "wan0"), netlink_index(fx->nl, "v0"));
    assert_int_equal(add("wan0", "10.0.0.50/24"), 0);
    assert_int_equal(netlink_check_form(fx->nl, &(struct netlink_item){.dev = "wan0", .address.addr = address("10.0.0.50")}), NETLINK_FORM_CORRECT);
    sh("ip link property del dev v0 altname wan0");
    assert_int_equal(netlink_sync(fx->nl), 0);
    assert_int_equal(netlink_links(fx->nl, links, LINKS_MAX), n - 1);
}

/* Hosts whose own address is a host prefix, and whose neighbours a route tells. */
static void test_subnets_by_route(void **state)
{
    struct link links[LINKS_MAX];
    struct route_list routes = {.n = 0};
    struct addr vip = address("10.5.0.50"), vip6 = address("2001:db8:5::50"), routed = address("10.6.0.50");
    sh("ip addr flush dev v0; ip addr add 10.5.0.1/32 dev v0; ip route add 10.5.0.0/24 dev v0; ip route add 10.6.0.0/24 via 10.5.0.2;"
       "ip -6 route add 2001:db8:5::/64 dev v0; ip route add default dev v0");
    assert_int_equal(route_read_subnets_and_gateways(&routes), 0);
    netlink_take_routes(fx->nl, &routes);
    assert_int_equal(netlink_sync(fx->nl), 0);
    int n = netlink_links(fx->nl, links, LINKS_MAX), i = 0;
    while (i < n && strcmp(links[i].name, "v0") != 0) {
        i++;
    }
    assert_true(i < n && link_carries(&links[i], &vip) && link_carries(&links[i], &vip6) && !link_carries(&links[i], &routed));
}

static void test_links_bounded(void **state)
{
    for (int i = 0; i < 20; i++) {
        sh("ip link add a%02d type veth peer name b%02d", i, i);
    }
    assert_int_equal(netlink_sync(fx->nl), 0);
    struct link links[LINKS_MAX];
    assert_int_equal(netlink_links(fx->nl, links, 16), 16);
    assert_string_equal(links[0].name, "a00");
    assert_string_equal(links[14].name, "v0"); /* has a subnet: no crowd displaces it */
    for (int i = 0; i < 20; i++) {
        sh("ip addr add 10.%d.0.1/24 dev a%02d", 20 + i, i);
    }
    assert_int_equal(netlink_sync(fx->nl), 0);
    assert_int_equal(netlink_links(fx->nl, links, 16), 16);
    assert_string_equal(links[14].name, "a14");
    assert_string_equal(links[15].name, "v0"); /* nor do those that have one, too, and are younger */
    assert_int_equal(netlink_links(fx->nl, links, 1), 1);
    assert_string_equal(links[0].name, "v0");
}

static bool hardware_called(const void *arg)
{
    return fx->hardware_calls > 0;
}

static void test_hardware(void **state)
{
    int calls = fx->links_calls;
    sh("ip link set v0 mtu 1400 && ip link set v0 address 02:00:00:00:00:77");
    assert_true(run_until(hardware_called, NULL) >= 0);
    assert_string_equal(fx->hardware_dev, "v0");
    assert_int_equal(fx->links_calls, calls + 1); /* the other nodes know each other by it */
    sh("ip addr add 10.0.0.77/24 dev v0"); /* after whatever else may come of it */
    assert_true(run_until(seen_present, "10.0.0.77") >= 0);
    assert_int_equal(fx->hardware_calls, 1);
    assert_int_equal(fx->links_calls, calls + 2); /* the links are told with their addresses */
}

static void test_links_configured(void **state)
{
    close_netlink();
    static const char names[3][DEV_SIZE] = {"later0", "v0", "lo"};
    open_netlink(names, 3);
    struct link links[LINKS_MAX];
    assert_int_equal(netlink_links(fx->nl, links, LINKS_MAX), 3);
    assert_string_equal(links[0].name, "later0");
    assert_false(links[0].up);
    assert_string_equal(links[1].name, "v0");
    assert_true(links[1].up);
    assert_false(links[2].up); /* it is, but an address there is refused */
    sh("ip link add x0 type veth peer name x1 && ip addr add 10.9.0.1/24 dev x0"); /* not configured: no call */
    sh("ip link add later0 type veth peer name later1 && ip link set later1 up && ip link set later0 up");
    int none = 0;
    assert_true(run_until(links_called, &none) >= 0);
    assert_int_equal(netlink_links(fx->nl, links, LINKS_MAX), 3);
    assert_string_equal(links[0].name, "later0");
}

/* A link that enters or leaves a bridge is told in messages that look like its own end. */
static void test_bridge(void **state)
{
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    sh("ip link add br0 type bridge && ip link set v0 master br0 && ip link set v0 nomaster");
    assert_int_equal(netlink_sync(fx->nl), 0);
    assert_true(has("10.0.0.50"));
    struct link links[LINKS_MAX];
    assert_int_equal(netlink_links(fx->nl, links, LINKS_MAX), 3);
}

static void count_removed(void *ud, const struct addr *addr, const char *dev)
{
    assert_string_equal(dev, "v0");
    (*(int *)ud)++;
}

static void test_flush_marked(void **state)
{
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    assert_int_equal(add("v0", "10.0.0.51/24"), 0);
    assert_int_equal(add("v0", "2001:db8::50/64"), 0);
    close_netlink();
    open_netlink(NULL, 0); /* a later run */
    assert_true(has("10.0.0.50"));
    int n = 0;
    assert_int_equal(netlink_flush_marked(fx->nl, count_removed, &n), 3);
    assert_int_equal(n, 3);
    assert_false(says("ip -o addr show", ".50/"));
    assert_false(says("ip -o addr show", ".51/"));
    assert_false(says("ip -o addr show", "::50/"));
    assert_true(says("ip -o addr show", "10.0.0.1/24"));
    assert_true(says("ip -o addr show", "2001:db8::1/64"));
    assert_int_equal(marked_in_kernel(), 0);
}

static void test_seal(void **state)
{
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    netlink_seal(fx->nl);
    assert_int_equal(netlink_flush_marked(fx->nl, NULL, NULL), 1);
    assert_int_equal(add("v0", "10.0.0.50/24"), -ESHUTDOWN);
    assert_int_equal(add("v0", "2001:db8::50/64"), -ESHUTDOWN);
    assert_int_equal(marked_in_kernel(), 0);
}

/* More happens than the journal holds while the loop stands still. */
static void test_overrun(void **state)
{
    assert_int_equal(add("v0", "10.0.0.50/24"), 0);
    assert_true(run_until(seen_present, "10.0.0.50") >= 0);
    fx->seen_n = 0;
    sh("ip addr del 10.0.0.50/32 dev v0 && for n in 1 2 3 4 5; do for act in add del; do for a in $(seq 0 15); do"
       " for b in $(seq 0 249); do echo addr $act 10.77.$a.$b/32 dev v1; done; done; done; done | ip -batch -");
    sh("ip addr add 10.0.0.77/24 dev v0");
    assert_true(run_until(resynced, NULL) >= 0);
    assert_true(seen_absent("10.0.0.50"));
    assert_true(seen_present("10.0.0.77"));
    assert_false(has("10.0.0.50"));
    assert_true(has("10.0.0.77"));
    sh("ip addr del 10.0.0.77/24 dev v0"); /* and the journal is read on */
    assert_true(run_until(seen_absent, "10.0.0.77") >= 0);
}

static void test_many(void **state)
{
    /* Every IPv6 addition walks all IPv6 addresses of the host: fewer of them, for the test's sake. */
    static const int many[2] = {10000, 1000};
    struct netlink_item *items = calloc((size_t)many[0], sizeof(*items));
    assert_non_null(items);
    char *before = output(EVERYTHING);
    for (int v6 = 0; v6 <= 1; v6++) {
        int n = many[v6];
        for (int i = 0; i < n; i++) {
            items[i].address = (struct prefix){.addr = address(v6 ? "2001:db8::" : "10.1.0.0"), .len = v6 ? 64 : 16};
            items[i].address.addr.bytes[v6 ? 14 : 2] = (uint8_t)(i >> 8);
            items[i].address.addr.bytes[v6 ? 15 : 3] = (uint8_t)i;
            items[i].address.addr.bytes[v6 ? 13 : 1] = 7;
            strcpy(items[i].dev, "v0");
        }
        uint64_t t0 = uv_hrtime();
        assert_all_done(items, n, netlink_add(fx->nl, items, n, 60, NO_HURRY_MS));
        uint64_t t1 = uv_hrtime();
        assert_int_equal(marked_in_kernel(), n);
        uint64_t t2 = uv_hrtime();
        assert_all_done(items, n, netlink_add(fx->nl, items, n, 600, NO_HURRY_MS));
        uint64_t t3 = uv_hrtime();
        assert_int_equal(netlink_address_del(fx->nl, &items[n / 2].address.addr), 0);
        uint64_t t4 = uv_hrtime();
        assert_all_done(items, n, netlink_del(fx->nl, items, n, NO_HURRY_MS));
        uint64_t t5 = uv_hrtime();
        print_message("%d IPv%d addresses: add %.1f ms, dump %.1f ms, renew %.1f ms, delete one %.2f ms, all %.1f ms\n",
                      n, v6 ? 6 : 4, (double)(t1 - t0) / 1e6, (double)(t2 - t1) / 1e6, (double)(t3 - t2) / 1e6,
                      (double)(t4 - t3) / 1e6, (double)(t5 - t4) / 1e6);
        assert_int_equal(marked_in_kernel(), 0);
    }
    char *after = output(EVERYTHING);
    assert_string_equal(before, after);
    free(before);
    free(after);
    free(items);
}

static void test_batch_results(void **state)
{
    struct netlink_item items[4] = {
        {.dev = "v0", .address = {.addr = address("10.0.0.50"), .len = 24}},
        {.dev = "nowhere", .address = {.addr = address("10.0.0.51"), .len = 24}},
        {.dev = "v0", .address = {.addr = address("10.0.0.1"), .len = 24}},
        {.dev = "v0", .address = {.addr = address("10.0.0.52"), .len = 24}},
    };
    assert_int_equal(netlink_add(fx->nl, items, 4, 60, NO_HURRY_MS), 4);
    assert_int_equal(items[0].result, 0);
    assert_int_equal(items[1].result, NETLINK_NO_LINK);
    assert_int_equal(items[2].result, NETLINK_FOREIGN);
    assert_int_equal(items[3].result, 0);
    assert_true(has("10.0.0.50") && has("10.0.0.52"));
    assert_all_done(items, 0, netlink_add(fx->nl, items, 0, 60, NO_HURRY_MS));
    assert_all_done(items, 0, netlink_del(fx->nl, items, 0, NO_HURRY_MS));
}

/* The budget ends the work early, and what was not worked on is not touched. */
static void test_slices(void **state)
{
    enum { MANY = 4000, UNTOUCHED = 77 };
    struct netlink_item *items = calloc(MANY, sizeof(*items));
    assert_non_null(items);
    for (int i = 0; i < MANY; i++) {
        items[i] = (struct netlink_item){.dev = "v0", .address = {.addr = address("10.7.0.0"), .len = 16}};
        items[i].address.addr.bytes[2] = (uint8_t)(i >> 8);
        items[i].address.addr.bytes[3] = (uint8_t)i;
        items[i].result = UNTOUCHED;
    }
    int done = netlink_add(fx->nl, items, MANY, 60, 0);
    assert_in_range(done, 1, 8); /* always some, so that the work ends */
    assert_int_equal(marked_in_kernel(), done);
    int turns = 1;
    for (; done < MANY; turns++) {
        assert_int_equal(items[done].result, UNTOUCHED);
        int more = netlink_add(fx->nl, items + done, MANY - done, 60, 5);
        assert_true(more > 0);
        done += more;
    }
    assert_true(turns > 2); /* 4,000 do not fit into one slice of 5 ms */
    assert_int_equal(marked_in_kernel(), MANY);
    assert_int_equal(netlink_del(fx->nl, items, MANY, 3600000), MANY);
    assert_int_equal(marked_in_kernel(), 0);
    for (int i = 0; i < MANY; i++) {
        assert_int_equal(items[i].result, 0);
    }
    assert_int_equal(netlink_del(fx->nl, items, 0, 5), 0);
    free(items);
}

int main(int argc, char **argv)
{
    if (!netns_available()) {
        return EXIT_SKIPPED;
    }
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_add_and_del),
        T(test_renewal),
        T(test_renewal_beside),
        T(test_hardware_addresses),
        T(test_expiry),
        T(test_refusals),
        T(test_never_a_primary),
        T(test_never_a_source),
        T(test_never_a_source_before_a_host_prefix),
        T(test_foreign),
        T(test_foreign_primary),
        T(test_loopback),
        T(test_everywhere),
        T(test_removed_by_hand),
        T(test_down_and_up),
        T(test_ipv6_switched_off),
        T(test_renamed),
        T(test_port_of_a_bridge),
        T(test_filter_taken_off),
        T(test_path_removed),
        T(test_local_route_removed),
        T(test_deleted_and_recreated),
        T(test_recreated_unseen),
        T(test_links),
        T(test_without_marks),
        T(test_alternative_names),
        T(test_subnets_by_route),
        T(test_links_bounded),
        T(test_hardware),
        T(test_links_configured),
        T(test_bridge),
        T(test_flush_marked),
        T(test_seal),
        T(test_overrun),
        T(test_batch_results),
        T(test_slices),
        T(test_many),
    };
    if (argc > 1) {
        cmocka_set_test_filter(argv[1]);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
