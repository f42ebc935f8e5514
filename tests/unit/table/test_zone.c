/*
 * Tests link-local VIPs in the cluster table, and the zones of their addresses. A zone is a number derived
 * from the interface's name, which distinguishes equal addresses on different interfaces.
 */

#include "table_bed.h"

#include "table/zone.h"

static struct vip_spec make_link_local_spec(const char *dev)
{
    struct vip_spec spec = spec_of("fe80::1/64");

    TEXT_COPY(spec.settings.dev, dev);
    spec.address.addr = addr_with_zone(&spec.address.addr, zone_of_interface(dev));
    zone_make_default_vip_name(&spec.address.addr, dev, spec.name);
    return spec;
}

/* Stored tables contain zones, so zone_of_interface() must never change its results. */
static void test_zone_of_an_interface_is_stable(void **state)
{
    assert_int_equal(zone_of_interface("eth0"), 0xbe3e5364);
}

static void test_zone_is_neither_printed_nor_parsed(void **state)
{
    const struct vip_spec spec = make_link_local_spec("br@lan");
    struct addr parsed;

    assert_string_equal(PREFIX_TEXT(&spec.address), "fe80::1/64");
    assert_string_equal(spec.name, "fe80::1-br_lan");
    assert_int_equal(addr_parse("febf:0:1:2::1", &parsed), -EINVAL);
}

static void test_older_table_format_rejects_link_local_vips(void **state)
{
    struct vip_spec spec = make_link_local_spec("eth0");

    table.format = ZONE_FORMAT - 1;
    assert_void(add_spec(&spec), OUTCOME_INVALID);
}

static void test_link_local_address_is_unique_per_interface(void **state)
{
    struct vip_spec first = make_link_local_spec("eth0");
    struct vip_spec second = make_link_local_spec("eth1");
    struct vip_spec mismatched = make_link_local_spec("eth2");
    bool ambiguous = false;

    table.format = ZONE_FORMAT;
    assert_int_equal(add_spec(&first), OUTCOME_DONE);
    assert_int_equal(zone_find_vip(&table, "FE80::1/64", &ambiguous), 0);
    assert_int_equal(add_spec(&second), OUTCOME_DONE);
    TEXT_COPY(second.name, "again");
    assert_int_equal(add_spec(&second), OUTCOME_CONFLICT);
    TEXT_COPY(mismatched.settings.dev, "eth3");
    assert_int_equal(add_spec(&mismatched), OUTCOME_INVALID);

    assert_int_equal(zone_find_vip(&table, "fe80::1%eth1/64", NULL), 1);
    assert_int_equal(zone_find_vip(&table, "fe80::1%eth2", NULL), SLOT_NONE);
    assert_int_equal(zone_find_vip(&table, "fe80::1", &ambiguous), SLOT_NONE);
    assert_true(ambiguous);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(test_zone_of_an_interface_is_stable),
        T(test_zone_is_neither_printed_nor_parsed),
        T(test_older_table_format_rejects_link_local_vips),
        T(test_link_local_address_is_unique_per_interface),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
