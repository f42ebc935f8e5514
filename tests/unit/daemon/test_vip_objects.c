/* Tests of daemon/vip/objects: which routes and rules a VIP needs. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "daemon/vip/objects.h"
#include "table/lookup.h"
#include "table/vip/vip_texts.h"

#define OBJECTS_MAX 8
#define IFINDEX 3
#define UPLINK_TABLE 100
#define RULE_PRIORITY 1000

/* One held VIP, 10.0.0.100/24, on an interface where the host has 10.0.0.1/24. */
struct fixture
{
    struct table table;
    struct vip *vip;
    struct link link;
    struct host_rules host_rules;
    struct vip_objects_input input;
    int n_objects;
    struct vip_object objects[OBJECTS_MAX];
};

static struct prefix parse_prefix(const char *string)
{
    struct prefix prefix;

    assert_int_equal(prefix_parse(string, &prefix, NULL), 0);
    return prefix;
}

static int create_fixture(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    table_init(&f->table);
    f->vip = &f->table.vips[0];
    f->vip->used = true;
    f->vip->owner = SLOT_NONE;
    f->vip->address = parse_prefix("10.0.0.100/24");
    f->link =
        (struct link){.name = "eth0", .up = true, .n_prefixes = 1, .prefixes = {parse_prefix("10.0.0.1/24")}};
    f->input = (struct vip_objects_input){.table = &f->table,
                                          .vip = f->vip,
                                          .link = &f->link,
                                          .ifindex = IFINDEX,
                                          .host_rules = &f->host_rules,
                                          .is_held = true};
    *state = f;
    return 0;
}

static int free_fixture(void **state)
{
    free(*state);
    return 0;
}

static void append_route_or_rule(void *ud, const struct vip_object *object)
{
    struct fixture *f = ud;

    assert_true(f->n_objects < OBJECTS_MAX);
    f->objects[f->n_objects++] = *object;
}

/* Stores in f->objects the kernel routes and rules that the VIP needs, and returns their number. */
static int list_needed_routes_and_rules(struct fixture *f)
{
    f->n_objects = 0;
    vip_objects_list(&f->input, append_route_or_rule, f);
    return f->n_objects;
}

/* Gives the host the rule "from 10.0.0.1 lookup UPLINK_TABLE", whose default route uses the VIP's interface.
 */
static void add_host_rule(struct fixture *f)
{
    f->host_rules.n = 1;
    f->host_rules.of[0] = (struct host_rule){
        .rule = {.from = parse_prefix("10.0.0.1/32"), .table = UPLINK_TABLE, .priority = RULE_PRIORITY},
        .ifindex = IFINDEX};
}

static void test_plain_vip_in_subnet_of_host_needs_no_route_or_rule(void **state)
{
    assert_int_equal(list_needed_routes_and_rules(*state), 0);
}

static void test_vip_outside_the_hosts_subnets_needs_a_subnet_route_even_when_not_held(void **state)
{
    struct fixture *f = *state;

    f->vip->address = parse_prefix("10.9.0.100/24");
    f->vip->settings.source = true;
    f->input.is_held = false;
    assert_int_equal(list_needed_routes_and_rules(f), 1);
    assert_int_equal(f->objects[0].kind, VIP_OBJECT_SUBNET_ROUTE);
    assert_string_equal(PREFIX_TEXT(&f->objects[0].route.to), "10.9.0.0/24");
}

static void test_vips_with_host_prefix_or_link_local_address_need_no_subnet_route(void **state)
{
    struct fixture *f = *state;

    f->vip->address = parse_prefix("10.9.0.100/32");
    assert_int_equal(list_needed_routes_and_rules(f), 0);
    f->vip->address = parse_prefix("fe80::1/64");
    assert_int_equal(list_needed_routes_and_rules(f), 0);
}

static void test_vip_with_source_option_needs_default_route_with_the_vip_as_source(void **state)
{
    struct fixture *f = *state;

    f->vip->settings.source = true;
    assert_int_equal(list_needed_routes_and_rules(f), 1);
    assert_int_equal(f->objects[0].kind, VIP_OBJECT_DEFAULT_ROUTE);
    assert_true(addr_equal(&f->objects[0].route.source, &f->vip->address.addr));
}

static void test_routed_vip_needs_bgp_route_and_blackhole_rule(void **state)
{
    struct fixture *f = *state;

    f->vip->address = parse_prefix("192.0.2.7/32");
    f->vip->settings.bgp = true;
    f->input.bgp_table = UPLINK_TABLE;
    assert_int_equal(list_needed_routes_and_rules(f), 3);
    assert_int_equal(f->objects[0].kind, VIP_OBJECT_BGP_ROUTE);
    assert_int_equal(f->objects[0].route.table, UPLINK_TABLE);
    assert_int_equal(f->objects[1].kind, VIP_OBJECT_BLACKHOLE_ROUTE);
    assert_string_equal(PREFIX_TEXT(&f->objects[1].route.to), "192.0.2.7/32");
    assert_int_equal(f->objects[2].kind, VIP_OBJECT_BLACKHOLE_RULE);
    assert_string_equal(f->objects[2].rule.iif, "eth0");
    assert_int_equal(f->objects[2].rule.table, f->objects[1].route.table);
    assert_true(vip_object_is_rule(f->objects[2].kind));
}

static void test_rule_of_host_is_copied_with_exception_for_neighbours(void **state)
{
    struct fixture *f = *state;

    add_host_rule(f);
    assert_int_equal(list_needed_routes_and_rules(f), 2);
    assert_string_equal(PREFIX_TEXT(&f->objects[0].rule.from), "10.0.0.100/32");
    assert_int_equal(f->objects[0].rule.table, UPLINK_TABLE);
    assert_int_equal(f->objects[1].rule.table, ROUTE_TABLE_MAIN);
    assert_int_equal(f->objects[1].rule.priority, RULE_PRIORITY - 1);
    assert_true(prefix_contains(&f->objects[1].rule.to, &f->link.prefixes[0].addr));
}

static void test_rule_of_host_is_not_copied_if_main_table_uses_same_interface(void **state)
{
    struct fixture *f = *state;

    add_host_rule(f);
    f->host_rules.main[0] = IFINDEX;
    assert_int_equal(list_needed_routes_and_rules(f), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_plain_vip_in_subnet_of_host_needs_no_route_or_rule,
                                        create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(
            test_vip_outside_the_hosts_subnets_needs_a_subnet_route_even_when_not_held, create_fixture,
            free_fixture),
        cmocka_unit_test_setup_teardown(test_vips_with_host_prefix_or_link_local_address_need_no_subnet_route,
                                        create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(
            test_vip_with_source_option_needs_default_route_with_the_vip_as_source, create_fixture,
            free_fixture),
        cmocka_unit_test_setup_teardown(test_routed_vip_needs_bgp_route_and_blackhole_rule, create_fixture,
                                        free_fixture),
        cmocka_unit_test_setup_teardown(test_rule_of_host_is_copied_with_exception_for_neighbours,
                                        create_fixture, free_fixture),
        cmocka_unit_test_setup_teardown(test_rule_of_host_is_not_copied_if_main_table_uses_same_interface,
                                        create_fixture, free_fixture),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
