/*
 * Tests the sysctl arp_announce on the interface below the macvlans that provide virtual MAC addresses
 * (io/net/netlink_vmac.c), in a network namespace. The value is 2 while a macvlan exists. The previous value
 * is restored afterwards, even by a restarted daemon.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "io/net/netlink.h"
#include "io/process/worker.h"
#include "netns.h"

#define ARP_ANNOUNCE_FILE "/proc/sys/net/ipv4/conf/v0/arp_announce"

static uv_loop_t loop;
static struct worker *worker;
static struct netlink *netlink;

static void ignore_notification(void *ud)
{
}

static void ignore_address_change(void *ud, const struct addr *addr, bool present, bool marked)
{
}

static void ignore_mac_change(void *ud, const char *dev)
{
}

static void open_netlink(void)
{
    static const struct netlink_ops OPS = {.links = ignore_notification,
                                           .address = ignore_address_change,
                                           .resync = ignore_notification,
                                           .hardware = ignore_mac_change,
                                           .filter_gone = ignore_notification,
                                           .path_gone = ignore_notification};
    struct netlink_config config = {.worker = worker};

    assert_int_equal(netlink_init(&netlink, &loop, &config, &OPS, NULL), 0);
}

/* Closes the netlink object as if the daemon had been killed, so its addresses and macvlans remain. */
static void close_netlink_without_cleanup(void)
{
    netlink_close(netlink);
    uv_run(&loop, UV_RUN_DEFAULT);
}

static int set_up_namespace_and_netlink(void **state)
{
    close(netns_new());
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(worker_start(&worker, &loop), 0);
    sh("ip link add v0 type veth peer name v1 && ip link set v0 up && ip link set v1 up && ip addr add "
       "10.0.0.1/24 dev v0");
    open_netlink();
    return 0;
}

static int close_netlink_and_loop(void **state)
{
    close_netlink_without_cleanup();
    worker_stop(worker);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    return 0;
}

static void set_arp_announce(int value)
{
    sh("echo %d > " ARP_ANNOUNCE_FILE, value);
}

static void assert_arp_announce(int value)
{
    char *text = output("cat " ARP_ANNOUNCE_FILE);

    assert_int_equal(text[0] - '0', value);
    free(text);
}

static void add_vip_with_virtual_mac(uint8_t number, const char *address)
{
    const uint8_t mac[6] = {0, 0, 0x5e, 0, 1, number};
    char name[DEV_SIZE];
    struct prefix prefix;

    netlink_vmac_name(number, mac, name);
    assert_int_equal(netlink_vmac_add(netlink, name, "v0", mac, &(struct kernel_reason){0}), 0);
    assert_int_equal(prefix_parse(address, &prefix, NULL), 0);
    struct netlink_item item = {.address = prefix};
    TEXT_COPY(item.dev, name);
    assert_int_equal(netlink_add(netlink, &item, 1, 60, 0), 1);
    assert_int_equal(item.result, 0);
}

static void remove_vip_and_macvlan(const char *address)
{
    struct prefix prefix;

    assert_int_equal(prefix_parse(address, &prefix, NULL), 0);
    assert_int_equal(netlink_address_del(netlink, &prefix.addr), 0);
    assert_int_equal(netlink_vmac_tidy(netlink), 0);
}

static void test_arp_announce_is_restored_when_last_macvlan_is_removed(void **state)
{
    for (int original = 0; original <= 2; original++) {
        set_arp_announce(original);
        add_vip_with_virtual_mac(51, "10.0.0.51/24");
        add_vip_with_virtual_mac(52, "10.0.0.52/24");
        assert_arp_announce(2);
        remove_vip_and_macvlan("10.0.0.51");
        assert_arp_announce(2);
        remove_vip_and_macvlan("10.0.0.52");
        assert_arp_announce(original);
    }
}

static void test_arp_announce_is_restored_after_restart(void **state)
{
    set_arp_announce(1);
    add_vip_with_virtual_mac(51, "10.0.0.51/24");
    close_netlink_without_cleanup();
    open_netlink();
    assert_arp_announce(2);
    add_vip_with_virtual_mac(52, "10.0.0.52/24");
    remove_vip_and_macvlan("10.0.0.51");
    close_netlink_without_cleanup();
    open_netlink();
    assert_int_equal(netlink_flush_marked(netlink, NULL, NULL), 1);
    assert_arp_announce(1);
}

static void test_administrators_change_of_arp_announce_is_kept(void **state)
{
    set_arp_announce(0);
    add_vip_with_virtual_mac(51, "10.0.0.51/24");
    set_arp_announce(1);
    remove_vip_and_macvlan("10.0.0.51");
    assert_arp_announce(1);

    add_vip_with_virtual_mac(51, "10.0.0.51/24");
    set_arp_announce(0);

    /* The second macvlan sets arp_announce to 2 again, and both macvlans save the administrator's
     * new value. */
    add_vip_with_virtual_mac(52, "10.0.0.52/24");
    assert_arp_announce(2);
    remove_vip_and_macvlan("10.0.0.52");
    remove_vip_and_macvlan("10.0.0.51");
    assert_arp_announce(0);
}

int main(void)
{
    if (!netns_available()) {
        return EXIT_SKIPPED;
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_arp_announce_is_restored_when_last_macvlan_is_removed,
                                        set_up_namespace_and_netlink, close_netlink_and_loop),
        cmocka_unit_test_setup_teardown(test_arp_announce_is_restored_after_restart,
                                        set_up_namespace_and_netlink, close_netlink_and_loop),
        cmocka_unit_test_setup_teardown(test_administrators_change_of_arp_announce_is_kept,
                                        set_up_namespace_and_netlink, close_netlink_and_loop),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
