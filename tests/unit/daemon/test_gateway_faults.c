/* Tests which fault the replies to a trial of the gateway show. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/pair/gateway_faults.h"

#define ROUNDS(sent, answered) .n_rounds = (sent), .n_gateway_replies = (answered)

static void test_replies_show_the_first_fault(void **state)
{
    static const struct
    {
        struct gateway_replies replies;
        enum gateway_fault fault;
    } CASES[] = {
        {{ROUNDS(10, 10), .has_peer_reply = true}, GATEWAY_FAULT_NONE},
        {{ROUNDS(10, 9), .has_peer_reply = true}, GATEWAY_FAULT_NONE},
        {{ROUNDS(10, 8), .has_peer_reply = true}, GATEWAY_FAULT_RATE_LIMIT},
        {{ROUNDS(3, 4), .has_peer_reply = true}, GATEWAY_FAULT_NONE},
        {{ROUNDS(3, 6), .has_peer_reply = true}, GATEWAY_FAULT_REPLIES_TWICE},
        {{ROUNDS(10, 0)}, GATEWAY_FAULT_SILENT},
        {{ROUNDS(10, 10), .is_guest = true}, GATEWAY_FAULT_PEER_SILENT},
        {{ROUNDS(10, 10), .has_peer_reply = true, .is_guest = true}, GATEWAY_FAULT_GUEST},
        {{ROUNDS(10, 10), .has_peer_reply = true, .has_other_gateway_mac = true}, GATEWAY_FAULT_SEVERAL_MACS},
        {{ROUNDS(10, 10), .has_peer_reply = true, .gateway_mac = {0, 0, 0x5e, 0, 1, 1}},
         GATEWAY_FAULT_VIRTUAL_MAC},
        {{ROUNDS(10, 10), .has_foreign_reply = true, .gateway_mac = {2}, .foreign_mac = {2}},
         GATEWAY_FAULT_PROXY_ARP},
    };

    FOR_ALL(row, CASES) {
        assert_int_equal(gateway_find_fault(&row->replies, false), row->fault);
        assert_int_equal(gateway_find_fault(&row->replies, true), row->fault);
    }
}

static void test_a_bond_may_reply_from_another_mac_address_only_if_that_is_accepted(void **state)
{
    const struct gateway_replies replies = {ROUNDS(10, 10), .has_foreign_reply = true, .foreign_mac = {2}};

    assert_int_equal(gateway_find_fault(&replies, false), GATEWAY_FAULT_FOREIGN_MAC);
    assert_int_equal(gateway_find_fault(&replies, true), GATEWAY_FAULT_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_replies_show_the_first_fault),
        cmocka_unit_test(test_a_bond_may_reply_from_another_mac_address_only_if_that_is_accepted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
