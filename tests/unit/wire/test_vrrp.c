/* Tests how redundant routers are recognised by their advertisements and their MAC addresses. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "wire/vrrp.h"

/* clang-format off */
static const uint8_t ADVERTISEMENT[] = {
    0x01, 0x00, 0x5e, 0, 0, 0x12, 2, 0, 0, 0, 0, 1, 0x08, 0x00,
    0x45, 0xc0, 0, 44, 0, 1, 0, 0, 255, 112, 0, 0, 10, 0, 0, 2, 224, 0, 0, 18,
    0x21, 7, 100, 2, 0, 1, 0, 0,
    10, 0, 0, 253, 10, 0, 0, 254,
    10, 0, 0, 9, 0, 0, 0, 0, /* Version 2 ends with authentication data. */
};
/* clang-format on */
#define END_OF_ADDRESSES 50

static bool advertises(size_t size, uint8_t last_byte)
{
    return vrrp_advertises_address(ADVERTISEMENT, size,
                                   &(struct addr){.family = 4, .bytes = {10, 0, 0, last_byte}});
}

static void test_only_listed_addresses_are_advertised(void **state)
{
    assert_true(advertises(sizeof ADVERTISEMENT, 253));
    assert_true(advertises(sizeof ADVERTISEMENT, 254));
    assert_false(advertises(sizeof ADVERTISEMENT, 2));
    assert_false(advertises(sizeof ADVERTISEMENT, 9));
    assert_false(vrrp_advertises_address(ADVERTISEMENT, sizeof ADVERTISEMENT, &(struct addr){0}));
}

static void test_truncated_frame_is_not_read_beyond_its_end(void **state)
{
    for (size_t size = 0; size <= sizeof ADVERTISEMENT; size++) {
        assert_int_equal(advertises(size, 254), size >= END_OF_ADDRESSES);
    }
}

static void test_virtual_mac_addresses_name_their_protocol(void **state)
{
    static const struct
    {
        uint8_t mac[6];
        const char *protocol;
    } CASES[] = {
        {{0x00, 0x00, 0x5e, 0x00, 0x01, 0xff}, "VRRP or CARP"},
        {{0x00, 0x00, 0x5e, 0x00, 0x02, 0x01}, "VRRP"},
        {{0x00, 0x00, 0x0c, 0x07, 0xac, 0x01}, "HSRP"},
        {{0x00, 0x00, 0x0c, 0x9f, 0xf1, 0x23}, "HSRP"},
        {{0x00, 0x05, 0x73, 0xa0, 0x01, 0x23}, "HSRP"},
        {{0x00, 0x07, 0xb4, 0x00, 0x01, 0x02}, "GLBP"},
        {{0x00, 0x00, 0x5e, 0x00, 0x03, 0x00}, "none"},
        {{0x00, 0x00, 0x0c, 0x9f, 0xef, 0xff}, "none"},
    };

    FOR_ALL(row, CASES) {
        const char *protocol = vrrp_find_protocol_of_mac(row->mac);
        assert_string_equal(protocol != NULL ? protocol : "none", row->protocol);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_listed_addresses_are_advertised),
        cmocka_unit_test(test_truncated_frame_is_not_read_beyond_its_end),
        cmocka_unit_test(test_virtual_mac_addresses_name_their_protocol),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
