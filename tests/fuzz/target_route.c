/* Fuzzes the parsers for the routes and rules that a user gives a VIP (table/vip/route.h). */

#include <string.h>

#include "fuzz.h"
#include "table/vip/route.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[1024];
    struct vip_route route;
    struct vip_rule rule;

    if (size >= sizeof text) {
        return 0;
    }
    memcpy(text, data, size);
    text[size] = '\0';
    const char *at = text;
    for (const char *before = at; vip_route_parse_next(&at, &route, NULL); before = at) {
        FUZZ_CHECK(at > before && route.n_hops <= VIP_HOPS_MAX && route.kind <= VIP_ROUTE_THROW &&
                   (route.kind == VIP_ROUTE_UNICAST) == (route.n_hops > 0));
    }
    at = text;
    for (const char *before = at; vip_rule_parse_next(&at, &rule, NULL); before = at) {
        FUZZ_CHECK(at > before && (rule.act == VIP_RULE_LOOKUP && rule.l3mdev == 0) == (rule.table != 0) &&
                   memchr(rule.iif, '\0', sizeof rule.iif) != NULL);
    }
    struct route_error error = {.expected = NULL};
    FUZZ_CHECK(vip_route_or_rule_is_valid(false, text, &error) || error.expected != NULL ||
               strchr(text, ',') != NULL || text[0] == '\0');
    FUZZ_CHECK(!vip_route_or_rule_is_valid(true, text, NULL) || vip_rule_list_is_valid(text, 0));
    return 0;
}
