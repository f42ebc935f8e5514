/*
 * Tests daemon/vip/routes against the real kernel, while another request occupies the thread that runs
 * kernel requests (the requester).
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "netns.h"
#include "daemon/vip/sweep.h"
#include "daemon_bed.h"

#define SHOW_SUBNET_ROUTES "ip route show proto 118"

static uv_sem_t rtnl_lock; /* This semaphore simulates the kernel's rtnl lock. */
static int n_late_requests_done;

static void ignore_notification(void *ud)
{
}

static void ignore_address_change(void *ud, const struct addr *addr, bool present, bool marked)
{
}

static int wait_for_rtnl_lock(void *arg)
{
    uv_sem_wait(&rtnl_lock);
    return 0;
}

static void count_completed_timed_out_request(void *ud, uint64_t ms)
{
    n_late_requests_done++;
}

static bool is_timed_out_request_done(const void *arg)
{
    return n_late_requests_done > 0;
}

static struct daemon_bed *open_fixture_with_netlink(void)
{
    static const struct netlink_ops OPS = {
        .links = ignore_notification, .address = ignore_address_change, .resync = ignore_notification};
    struct daemon_bed *bed = daemon_bed_new();

    sh("ip link set lo up && ip link add v0 type veth peer name v1 && ip link set v0 up && ip link set v1 "
       "up");
    assert_int_equal(uv_sem_init(&rtnl_lock, 0), 0);
    assert_int_equal(
        requester_open(&bed->context.requester, &bed->loop, count_completed_timed_out_request, NULL), 0);
    assert_int_equal(netlink_init(&bed->context.netlink, &bed->loop, &(struct netlink_config){0}, &OPS, NULL),
                     0);
    return bed;
}

static void close_fixture_with_netlink(struct daemon_bed *bed)
{
    sweep_delete_all(&bed->context);
    netlink_close(bed->context.netlink);
    requester_close(bed->context.requester);
    uv_sem_destroy(&rtnl_lock);
    daemon_bed_free(bed);
}

/*
 * The interface loses its address in a subnet while the requester's thread is blocked. This happens on a
 * busy host when its DHCP lease starts over.
 */
static void test_route_of_lost_subnet_is_deleted_once_requester_is_free(void **state)
{
    if (!netns_available()) {
        skip();
    }
    struct daemon_bed *bed = open_fixture_with_netlink();
    struct vip_routes *routes = bed->modules.routes;
    struct requester *requester = bed->context.requester;
    struct lost_subnet lost = {.dev = "v0"};
    int unused = 0;

    assert_int_equal(prefix_parse("10.77.1.1/16", &lost.subnet, NULL), 0);
    vip_routes_set_lost_subnets(routes, &lost, 1);
    vip_routes_reconcile(routes);
    assert_true(says(SHOW_SUBNET_ROUTES, "10.77.0.0/16"));

    vip_routes_set_lost_subnets(routes, &lost, 0);
    requester_set_timeout(requester, 0);
    assert_int_equal(requester_run_request(requester, wait_for_rtnl_lock, &unused, sizeof unused),
                     REQUESTER_LATE);
    vip_routes_reconcile(routes);
    assert_true(says(SHOW_SUBNET_ROUTES, "10.77.0.0/16"));

    uv_sem_post(&rtnl_lock);
    assert_true(run_for(&bed->loop, is_timed_out_request_done, NULL, NETNS_DEADLINE_MS) >= 0);
    requester_set_timeout(requester, -1);
    vip_routes_reconcile(routes);
    assert_false(says(SHOW_SUBNET_ROUTES, "10.77.0.0/16"));
    close_fixture_with_netlink(bed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_route_of_lost_subnet_is_deleted_once_requester_is_free),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
