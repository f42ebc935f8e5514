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

static bool has_port_in(const char *list, const struct open_ports *wanted)
{
    struct open_ports ports;

    while (open_ports_parse_next(&list, &ports)) {
        if (ports.protocol == wanted->protocol && ports.range.first <= wanted->range.last &&
            wanted->range.first <= ports.range.last) {
            return true;
        }
    }
    return false;
}

static bool have_common_port(const char *first, const char *second)
{
    struct open_ports ports;

    while (open_ports_parse_next(&first, &ports)) {
        if (has_port_in(second, &ports)) {
            return true;
        }
    }
    return false;
}

bool review_ports_of_vip(struct review *review, const struct vip_change *vip)
{
    if ((vip->changed & VIP_SET_PORTS) == 0 || vip->slot == SLOT_NONE) {
        return true;
    }
    const char *before = table_get_vip_string(review->table, &review->table->vips[vip->slot], VIP_SET_PORTS);
    const char *after = vip->texts->ports;
    /* vipd does not know which ports the clients use while all are open. */
    if (before[0] == '\0' || after[0] == '\0' || have_common_port(before, after) ||
        !review_is_vip_serving(review, vip)) {
        return true;
    }
    struct objection objection = make_vip_objection(vip, OBJECTION_REFUSES, ERROR_UNSAFE, "ports");
    objection.hint = "the list replaces the earlier one, so name all ports, or use --force to do it anyway";
    return review_object(review, &objection, "VIP %s would close all ports that it lists now (%s)", vip->name,
                         before);
}
