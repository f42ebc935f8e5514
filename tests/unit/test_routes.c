/* Routes that VIPs bring where the host has none, in a real kernel, while another program keeps the daemon from its requests. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "netns.h"

#include "daemon/vip/kernel.h"
#include "io/net/requester.h"

#define SHOWN "ip route show proto 118"
#define VIP "10.77.1.1/16"

static uv_sem_t lock; /* as the kernel's: the request waits for it */
static int freed;

static void ignore(void *ud)
{
    (void)ud;
}

static void ignore_address(void *ud, const struct addr *addr, bool present, bool marked)
{
    (void)ud;
    (void)addr;
    (void)present;
    (void)marked;
}

static const struct netlink_ops OPS = {.links = ignore, .address = ignore_address, .resync = ignore};

static int wait_for_lock(void *arg)
{
    uv_sem_wait(&lock);
    return 0;
}

static void on_freed(void *ud, uint64_t ms)
{
    (void)ud;
    (void)ms;
    freed++;
}

static bool is_freed(const void *arg)
{
    (void)arg;
    return freed > 0;
}

static bool begin(struct daemon *d)
{
    if (!netns_available()) {
        return false;
    }
    freed = 0;
    sh("ip link set lo up && ip link add v0 type veth peer name v1 && ip link set v0 up && ip link set v1 up");
    assert_int_equal(uv_sem_init(&lock, 0), 0);
    assert_int_equal(uv_loop_init(&d->loop), 0);
    assert_int_equal(requester_open(&d->requester, &d->loop, on_freed, NULL), 0);
    const struct netlink_config config = {0};
    assert_int_equal(netlink_init(&d->netlink, &d->loop, &config, &OPS, NULL), 0);
    d->loop.data = d;
    d->table = parts_memory(d, sizeof *d->table);
    d->host_has = parts_memory(d, sizeof *d->host_has);
    assert_int_equal(brought_open(d), 0);
    return true;
}

static void end(struct daemon *d)
{
    brought_close(d, false);
    netlink_close(d->netlink);
    requester_close(d->requester);
    assert_int_equal(uv_run(&d->loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&d->loop), 0);
    uv_sem_destroy(&lock);
    parts_free(d);
}

/* As with a new lease of DHCP, on a busy host. */
static void test_the_hosts_own_route_comes_back_while_the_kernel_is_busy(void **state)
{
    (void)state;
    static struct daemon d;
    if (!begin(&d)) {
        skip();
    }
    d.lost[d.n_lost++] = (struct lost_subnet){.dev = "v0"};
    assert_int_equal(prefix_parse(VIP, &d.lost[0].subnet, NULL), 0);
    brought_follow(&d);
    assert_true(says(SHOWN, "10.77.0.0/16"));
    d.n_lost = 0;

    requester_set_patience(d.requester, 0);
    assert_int_equal(requester_ask(d.requester, wait_for_lock, &freed, sizeof freed), REQUESTER_LATE);
    brought_follow(&d);
    assert_true(says(SHOWN, "10.77.0.0/16"));
    uv_sem_post(&lock);
    assert_true(run_for(&d.loop, is_freed, NULL, NETNS_DEADLINE_MS) >= 0);

    requester_set_patience(d.requester, -1);
    brought_follow(&d); /* as whenever a request is over that took long */
    assert_false(says(SHOWN, "10.77.0.0/16"));
    end(&d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_hosts_own_route_comes_back_while_the_kernel_is_busy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
