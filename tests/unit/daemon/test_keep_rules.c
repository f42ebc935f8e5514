/* Tests of daemon/connections/keep_rules: which connections stay on a former owner. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/connections/keep_rules.h"

static void test_grace_depends_on_how_soon_the_former_owner_can_report(void **state)
{
    static const struct
    {
        const char *name;
        struct arrival_facts facts;
        uint64_t grace_ms;
    } CASES[] = {
        {"a crash or a pause", {.is_owner = true}, KEEP_GRACE_MS},
        {"a planned move", {.is_owner = true, .was_owner_running = true}, KEEP_PLANNED_GRACE_MS},
        {"a failed check", {.is_owner = true, .was_owner_running = true, .has_moved_for_fault = true}, 0},
        {"no quorum, after a planned move", {.was_owner_running = true}, KEEP_GRACE_MS},
        {"no quorum, after a fault", {.has_moved_for_fault = true}, KEEP_GRACE_MS},
        {"a VIP that takes its routes along", {.is_owner = true, .has_limit = true}, 0},
        {"the same without a quorum", {.has_limit = true}, 0},
        {"a former owner that has lost routes", {.is_owner = true, .has_temporary_limit = true}, 0},
        {"no quorum, after such a move", {.has_temporary_limit = true}, KEEP_GRACE_MS},
    };

    FOR_ALL(row, CASES) {
        if (keep_choose_grace_ms(&row->facts) != row->grace_ms) {
            fail_msg("%s: the grace is wrong", row->name);
        }
    }
}

static void test_keeping_ends_with_the_first_reason(void **state)
{
    static const struct
    {
        struct departure_facts facts;
        const char *part_of_reason; /* NULL if the connections stay */
    } CASES[] = {
        {{.has_lease = true}, NULL},
        {{.unable_ms = KEEP_GRACE_MS - 1}, NULL},
        {{.unable_ms = KEEP_GRACE_MS}, "no lease"},
        {{.unable_ms = KEEP_GRACE_MS, .has_lease = true}, "shares a link"},
        {{.obstacle = "a check fails", .is_empty = true}, "a check fails"},
        {{.has_lost_routes = true}, "another VIP"},
        {{.is_needed = true}, "opens connections"},
        {{.lacks_owner_at_shutdown = true}, "no owner"},
        {{.was_absent_too_long = true, .has_lease = true}, "has had no lease"},
        {{.n_silent_rounds = KEEP_SILENT_ROUNDS_MAX - 1}, NULL},
        {{.n_silent_rounds = KEEP_SILENT_ROUNDS_MAX}, "replied to probes"},
        {{.has_drain_timed_out = true}, "drain-timeout"},
        {{.is_empty = true}, "have ended"},
    };

    FOR_ALL(row, CASES) {
        const char *reason = keep_find_reason_to_end(&row->facts);
        if (row->part_of_reason == NULL) {
            assert_null(reason);
        } else if (reason == NULL || strstr(reason, row->part_of_reason) == NULL) {
            fail_msg("the reason lacks \"%s\"", row->part_of_reason);
        }
    }
}

static void test_only_own_addresses_and_private_networks_are_behind_this_host(void **state)
{
    static const struct
    {
        const char *name;
        struct way_facts way;
        bool is_behind;
    } CASES[] = {
        {"an own address", {.kind = WAY_LOCAL}, true},
        {"a container", {.kind = WAY_DIRECT}, true},
        {"a host in a LAN whose gateway is a VIP", {.kind = WAY_DIRECT, .link_carries_vips = true}, false},
        {"a host that other nodes reach too", {.kind = WAY_DIRECT, .link_is_shared = true}, false},
        {"a host behind a router", {.kind = WAY_GATEWAY}, false},
        {"a host without a route", {.kind = WAY_NONE}, false},
    };

    FOR_ALL(row, CASES) {
        if (keep_is_behind_this_host(&row->way) != row->is_behind) {
            fail_msg("%s: the result is wrong", row->name);
        }
    }
}

#define ON_LINK_OF_VIP(way_kind) .to_client = {way_kind, true, true}, .uses_link_of_vip = true

static void test_connection_stays_only_with_its_way_to_the_client(void **state)
{
    static const struct
    {
        const char *name;
        struct connection_facts facts;
        enum connection_verdict verdict;
    } CASES[] = {
        {"a neighbour", {ON_LINK_OF_VIP(WAY_DIRECT), .is_client_in_subnet = true}, VERDICT_KEEP},
        {"a client behind the link's router", {ON_LINK_OF_VIP(WAY_GATEWAY)}, VERDICT_KEEP},
        {"the same with source rules", {ON_LINK_OF_VIP(WAY_GATEWAY), .has_source_rules = true}, VERDICT_KEEP},
        {"replies by another uplink", {.to_client = {WAY_GATEWAY, .link_is_shared = true}}, VERDICT_KEEP},
        {"no route", {.to_client = {WAY_NONE}, .is_client_in_subnet = true}, VERDICT_NO_ROUTE},
        {"a subnet that has left with the VIP",
         {ON_LINK_OF_VIP(WAY_GATEWAY), .is_client_in_subnet = true},
         VERDICT_OTHER_ROUTE},
        {"a rule that has left with the VIP",
         {.to_client = {WAY_GATEWAY}, .has_source_rules = true},
         VERDICT_OTHER_ROUTE},
        {"a client in a router's LAN",
         {.to_client = {WAY_DIRECT, .link_carries_vips = true}},
         VERDICT_OTHER_ROUTE},
        {"a client behind that LAN",
         {.to_client = {WAY_GATEWAY, .link_carries_vips = true}},
         VERDICT_OTHER_ROUTE},
        {"a program of this host", {.to_client = {WAY_LOCAL}}, VERDICT_CLIENT_HERE},
        {"a container of this host", {.to_client = {WAY_DIRECT}}, VERDICT_CLIENT_HERE},
        {"a program of the owner",
         {ON_LINK_OF_VIP(WAY_DIRECT), .is_client_on_owner = true},
         VERDICT_CLIENT_BEHIND_OWNER},
        {"a client whose router is the owner",
         {ON_LINK_OF_VIP(WAY_GATEWAY), .is_gateway_on_owner = true},
         VERDICT_CLIENT_BEHIND_OWNER},
        {"a transparent proxy", {ON_LINK_OF_VIP(WAY_DIRECT), .is_impersonated = true}, VERDICT_IMPERSONATED},
    };

    FOR_ALL(row, CASES) {
        enum connection_verdict verdict = keep_decide_connection(&row->facts);
        if (verdict != row->verdict) {
            fail_msg("%s: the verdict is %d", row->name, verdict);
        }
        assert_true((keep_describe_verdict(verdict) == NULL) == (verdict == VERDICT_KEEP));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_grace_depends_on_how_soon_the_former_owner_can_report),
        cmocka_unit_test(test_keeping_ends_with_the_first_reason),
        cmocka_unit_test(test_only_own_addresses_and_private_networks_are_behind_this_host),
        cmocka_unit_test(test_connection_stays_only_with_its_way_to_the_client),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
