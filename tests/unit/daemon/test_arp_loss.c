/* Tests when the prober takes timeouts for the losses of a switch that limits ARP (daemon/reach/arp_loss.h).
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/reach/arp_loss.h"

static void test_a_node_within_its_budget_suspects_nothing(void **state)
{
    struct arp_loss loss = {0};

    assert_false(arp_loss_record_late_reply(&loss, 1, false));
    assert_false(arp_loss_is_suspected(&loss, 1));
}

static void test_the_suspicion_lasts_while_further_vips_begin_to_reply(void **state)
{
    struct arp_loss loss = {0};

    assert_true(arp_loss_record_late_reply(&loss, 1, true));
    assert_false(arp_loss_record_late_reply(&loss, 1 + ARP_LOSS_TICKS, false));
    assert_true(arp_loss_is_suspected(&loss, 1 + 2 * ARP_LOSS_TICKS));
    assert_false(arp_loss_is_suspected(&loss, 2 + 2 * ARP_LOSS_TICKS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_within_its_budget_suspects_nothing),
        cmocka_unit_test(test_the_suspicion_lasts_while_further_vips_begin_to_reply),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
