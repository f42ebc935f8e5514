/* arp_announce of the interface below virtual MAC addresses (io/net/netlink_vmac.c), in a kernel of one's own: 2 as long as there is one, then
 * what it was, also where another run of the daemon removes what a killed one left. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "io/net/netlink.h"
#include "io/process/worker.h"
#include "netns.h"

#define SETTING "/proc/sys/net/ipv4/conf/v0/arp_announce"

static uv_loop_t loop;
static struct worker *worker;
static struct netlink *netlink;

static void nothing(void *ud)
{
}

static void no_address(void *ud, const struct addr *addr, bool present, bool marked)
{
}

static void no_hardware(void *ud, const char *dev)
{
}

static void begin(void)
{
    static const struct netlink_ops OPS = {.links = nothing, .address = no_address, .resync = nothing, .hardware = no_hardware, .filter_gone = nothing, .path_gone = nothing};
    struct netlink_config config = {.worker = worker};

    assert_int_equal(netlink_init(&netlink, &loop, &config, &OPS, NULL), 0);
}

/* As a killed daemon: what it made stays. */
static void end(void)
{
    netlink_close(netlink);
    uv_run(&loop, UV_RUN_DEFAULT);
}

static int setup(void **state)
{
    close(netns_new());
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(worker_start(&worker, &loop), 0);
    sh("ip link add v0 type veth peer name v1 && ip link set v0 up && ip link set v1 up && ip addr add 10.0.0.1/24 dev v0");
    begin();
    return 0;
}

static int teardown(void **state)
{
    end();
    worker_stop(worker);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    return 0;
}

static void set(int value)
{
    sh("echo %d > " SETTING, value);
}

static void assert_set(int value)
{
    char *text = output("cat " SETTING);

    assert_int_equal(text[0] - '0', value);
    free(text);
}

static void take(uint8_t number, const char *address)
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

static void release(const char *address)
{
    struct prefix prefix;

    assert_int_equal(prefix_parse(address, &prefix, NULL), 0);
    assert_int_equal(netlink_address_del(netlink, &prefix.addr), 0);
    assert_int_equal(netlink_vmac_tidy(netlink), 0);
}

static void it_comes_back_with_the_last_one(void **state)
{
    for (int before = 0; before <= 2; before++) {
        set(before);
        take(51, "10.0.0.51/24");
        take(52, "10.0.0.52/24");
        assert_set(2);
        release("10.0.0.51");
        assert_set(2);
        release("10.0.0.52");
        assert_set(before);
    }
}

static void a_later_run_puts_it_back(void **state)
{
    set(1);
    take(51, "10.0.0.51/24");
    end();
    begin();
    assert_set(2);
    take(52, "10.0.0.52/24");
    release("10.0.0.51");
    end();
    begin();
    assert_int_equal(netlink_flush_marked(netlink, NULL, NULL), 1);
    assert_set(1);
}

static void the_administrator_has_the_last_word(void **state)
{
    set(0);
    take(51, "10.0.0.51/24");
    set(1);
    release("10.0.0.51");
    assert_set(1);

    take(51, "10.0.0.51/24");
    set(0);
    take(52, "10.0.0.52/24"); /* needs it again, and both learn what is to come back */
    assert_set(2);
    release("10.0.0.52");
    release("10.0.0.51");
    assert_set(0);
}

int main(void)
{
    if (!netns_available()) {
        return 0;
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(it_comes_back_with_the_last_one, setup, teardown),
        cmocka_unit_test_setup_teardown(a_later_run_puts_it_back, setup, teardown),
        cmocka_unit_test_setup_teardown(the_administrator_has_the_last_word, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
