/* Tests how the host's policy routing rules, which vipd copies for VIPs, are read from the real kernel. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "netns.h"

#include <net/if.h>

#include "io/net/route.h"

static void test_only_rules_for_a_single_source_address_are_read(void **state)
{
    struct host_rules rules, second_read;
    (void)state;
    if (!netns_available()) {
        skip();
    }
    close(netns_new());
    sh("ip link set lo up && ip link add v0 type veth peer name v1 && ip link set v0 up && ip link set v1 up "
       "&& ip addr add 10.0.0.1/24 dev v0 &&"
       " ip addr add 10.1.0.1/24 dev v1 && ip addr add fd01::1/64 dev v1 nodad && ip route add default via "
       "10.0.0.9");
    assert_int_equal(host_rules_read(&rules), 0);
    assert_int_equal(rules.n, 0);

    sh("ip route add 10.1.0.0/24 dev v1 table 102 && ip route add default via 10.1.0.9 table 102 && ip rule "
       "add from 10.1.0.1 lookup 102 pref 900 &&"
       " ip -6 rule add from fd01::1 lookup 100000 && ip -6 route add default via fd01::9 table 100000");
    /*
     * vipd copies none of the following rules for VIPs. Each one selects more than a single source address,
     * does not look up a table other than main, or was added by vipd itself.
     */
    sh("ip rule add from 10.1.0.0/24 lookup 102 && ip rule add from 10.1.0.1 to 10.9.0.0/16 lookup 102 && ip "
       "rule add from 10.1.0.1 fwmark 1 lookup 102 &&"
       " ip rule add from 10.1.0.1 iif v1 lookup 102 && ip rule add not from 10.1.0.1 lookup 102 && ip rule "
       "add from 10.1.0.1 lookup main &&"
       " ip rule add from 10.1.0.1 prohibit && ip rule add from 10.1.0.50 lookup 102 protocol 119 && ip rule "
       "add from 10.1.0.1 ipproto tcp lookup 102");
    assert_int_equal(host_rules_read(&rules), 0);
    assert_int_equal(rules.n, 2);
    /*
     * Four rules are listed as skipped: they select a single source address and a table other than main, but
     * have further selectors.
     */
    assert_int_equal(rules.n_left, 4);
    assert_int_equal(rules.left[0].rule.table, 102);
    assert_int_equal(rules.left[0].ifindex, if_nametoindex("v1"));
    assert_int_equal(rules.main[0], if_nametoindex("v0"));
    assert_int_equal(rules.main[1], 0);
    assert_int_equal(rules.of[0].rule.table, 102);
    assert_int_equal(rules.of[0].rule.priority, 900);
    assert_int_equal(rules.of[0].ifindex, if_nametoindex("v1"));
    assert_int_equal(rules.of[1].rule.table, 100000);
    assert_int_equal(rules.of[1].rule.from.addr.family, 6);
    assert_int_equal(rules.of[1].ifindex, if_nametoindex("v1"));
    assert_int_equal(host_rules_read(&second_read), 0);
    assert_memory_equal(&second_read, &rules, sizeof rules);

    sh("for i in $(seq 40); do echo \"rule add from 10.2.0.$i lookup 102\"; done | ip -batch -");
    assert_int_equal(host_rules_read(&rules), 0);
    assert_int_equal(rules.n, HOST_RULES_MAX);
    assert_int_equal(rules.n_left, HOST_RULES_SKIPPED_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_rules_for_a_single_source_address_are_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
