/* Reviews the open ports of VIPs (docs/design/ports.md). */

#include "api/review/rules.h"
#include "table/open_ports.h"
#include "table/vip_texts.h"

bool review_open_ports(struct review *review)
{
    static const struct objection TOO_MANY = {
        .level = OBJECTION_FORBIDS,
        .cause = ERROR_LIMIT_REACHED,
        .section = "vips",
        .hint = "combine adjacent ports into ranges, such as 8000-8099",
    };
    const struct table *result = review_get_result(review);
    int n_ranges = 0;

    if (result == NULL) {
        return true;
    }
    FOR_VIPS(slot, vip, result) {
        n_ranges += open_ports_count(table_get_vip_string(result, vip, VIP_SET_PORTS));
    }
    if (n_ranges > OPEN_PORTS_TOTAL_MAX) {
        return review_object(review, &TOO_MANY,
                             "the VIPs of a cluster can list at most %d ports or ranges of ports in all",
                             OPEN_PORTS_TOTAL_MAX);
    }
    return true;
}
