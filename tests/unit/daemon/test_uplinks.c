/* Tests which changes of a node's interfaces are the loss of an address or a default route (uplinks.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/base.h"
#include "daemon/reach/uplinks.h"

struct interface
{
    const char *prefix;
    uint8_t default_routes;
};

static uint8_t find_losses(struct uplinks *known, const struct interface interfaces[2])
{
    struct link links[2] = {0};

    for (size_t i = 0; i < countof(links) && interfaces[i].prefix != nullptr; i++) {
        bool has_length;

        assert_int_equal(prefix_parse(interfaces[i].prefix, &links[i].prefixes[0], &has_length), 0);
        links[i].n_prefixes = 1;
        links[i].out = interfaces[i].default_routes;
    }
    return uplinks_find_losses(known, links, countof(links));
}

static void test_each_change_has_its_losses(void **state)
{
    static const struct
    {
        const char *name;
        struct interface before[2];
        struct interface after[2];
        uint8_t losses;
    } CASES[] = {
        {"There has never been a route.", {{"10.0.0.1/24", 0}}, {{"10.0.0.1/24", 0}}, 0},
        {"The address changes.", {{"10.0.0.1/24", LINK_IPV4}}, {{"10.0.0.2/32", LINK_IPV4}}, 0},
        {"The route moves.",
         {{"10.0.0.1/24", LINK_IPV4}},
         {{"10.0.0.1/24", 0}, {"10.1.0.1/24", LINK_IPV4}},
         0},
        {"The route is lost.", {{"fd00::1/64", LINK_IPV6}}, {{"fd00::1/64", 0}}, LINK_IPV6},
        {"Only a VIP's subnet is left.", {{"10.0.0.1/24", 0}}, {{"10.0.0.0/24", 0}}, LINK_IPV4},
        {"Only the heartbeat network has an address.",
         {{"10.0.0.1/24", LINK_IPV4}, {"10.1.0.1/24", 0}},
         {{"10.0.0.0/24", LINK_IPV4}, {"10.1.0.1/24", 0}},
         LINK_IPV4},
    };

    FOR_ALL(row, CASES) {
        struct uplinks known = {0};

        assert_int_equal(find_losses(&known, row->before), 0);
        if (find_losses(&known, row->after) != row->losses) {
            fail_msg("%s", row->name);
        }
        assert_int_equal(find_losses(&known, row->before), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_each_change_has_its_losses)};

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
