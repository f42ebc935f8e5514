/* Tests an address whose addition is late, against the real kernel. Rule N3 depends on that address counting
 * as present, and the simulator assumes that it does. */

#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <cmocka.h>

#include "daemon/vip/interim.h"
#include "io/net/netlink.h"
#include "io/net/requester.h"
#include "netns.h"

#define VIP "10.0.0.50"
#define SHOW_ADDRESSES "ip address show dev v0"

static atomic_bool is_next_request_delayed;
static uv_sem_t end_of_delay;
static bool is_late_request_done;

/* Replaces the C library's function, so that a request can be delayed. Holding the real rtnl lock would stop
 * every other test on the machine. */
ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
    if (atomic_exchange(&is_next_request_delayed, false)) {
        uv_sem_wait(&end_of_delay);
    }
    return syscall(SYS_sendmsg, fd, message, flags);
}

static void ignore_address_change(void *ud, const struct addr *addr, bool present, bool marked)
{
}

static void on_late_request_done(void *ud, uint64_t duration_ms)
{
    is_late_request_done = true;
}

static bool has_late_request_ended(const void *arg)
{
    return is_late_request_done;
}

static void test_late_addition_counts_as_present(void **state)
{
    static const struct netlink_ops OPS = {.address = ignore_address_change};
    struct netlink_item item = {.dev = "v0", .address = {.addr = address(VIP), .len = 24}};
    const struct addr other_addr = address("10.0.0.51");
    struct netlink_config config = {0};
    struct netlink *netlink = NULL;
    uv_loop_t loop;

    sh("ip link add v0 type veth peer name v1 && ip link set v0 up && ip link set v1 up");
    sh("ip address add 10.0.0.1/24 dev v0");
    wait_up("v0");
    assert_int_equal(uv_sem_init(&end_of_delay, 0), 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(requester_open(&config.requester, &loop, on_late_request_done, NULL), 0);
    assert_int_equal(netlink_init(&netlink, &loop, &config, &OPS, NULL), 0);

    is_next_request_delayed = true;
    requester_set_timeout(config.requester, 0);
    assert_int_equal(netlink_add(netlink, &item, 1, 60, 0), 1);
    assert_int_equal(item.result, REQUESTER_LATE);
    requester_set_timeout(config.requester, -1);

    struct event event = interim_make_kernel_event(netlink, &item.address.addr);
    assert_false(says(SHOW_ADDRESSES, VIP));
    assert_true(event.kernel.present);
    assert_true(event.kernel.late);
    assert_false(netlink_has(netlink, &other_addr));

    uv_sem_post(&end_of_delay);
    assert_true(run_for(&loop, has_late_request_ended, NULL, NETNS_DEADLINE_MS) >= 0);
    event = interim_make_kernel_event(netlink, &item.address.addr);
    assert_true(says(SHOW_ADDRESSES, VIP));
    assert_true(event.kernel.present);
    assert_false(event.kernel.late);

    netlink_close(netlink);
    requester_close(config.requester);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    uv_sem_destroy(&end_of_delay);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_late_addition_counts_as_present),
    };

    if (!netns_available()) {
        return EXIT_SKIPPED;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
