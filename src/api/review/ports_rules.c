/* Reviews the open ports of VIPs (docs/design/ports.md). */

#include <string.h>

#include "api/review/rules.h"
#include "base/buffer.h"
#include "table/vip/open_ports.h"
#include "table/vip/vip_texts.h"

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

static bool is_port_listed(const char *list, uint8_t protocol, unsigned port, unsigned *ret_last)
{
    struct open_ports ports;

    while (open_ports_parse_next(&list, &ports)) {
        if (ports.protocol == protocol && ports.range.first <= port && port <= ports.range.last) {
            *ret_last = ports.range.last;
            return true;
        }
    }
    return false;
}

static bool is_range_listed(const char *list, const struct open_ports *wanted)
{
    unsigned last = 0;

    for (unsigned port = wanted->range.first; port <= wanted->range.last; port = last + 1) {
        if (!is_port_listed(list, wanted->protocol, port, &last)) {
            return false;
        }
    }
    return true;
}

/* Appends the items of the list `before` of which the list `after` lacks a port. */
static void append_closed_ports(struct buffer *text, const char *before, const char *after)
{
    struct open_ports ports;

    for (const char *item = before; open_ports_parse_next(&before, &ports); item = before) {
        if (!is_range_listed(after, &ports)) {
            buffer_append_bytes(buffer_append_separator(text, ","), item, strcspn(item, ","));
        }
    }
}

/* A listed port may have clients that vipd has not seen, as with the nftables fence. cutoff_rules.c refuses
 * to close those that it knows to be in use. */
bool review_ports_of_vip(struct review *review, const struct vip_change *vip)
{
    if ((vip->changed & VIP_SET_PORTS) == 0 || vip->texts->ports[0] == '\0' ||
        !review_is_vip_serving(review, vip)) {
        return true;
    }
    const struct objection objection = make_vip_objection(vip, OBJECTION_WARNS, ERROR_UNSAFE, "ports");
    const char *before = table_get_vip_string(review->table, &review->table->vips[vip->slot], VIP_SET_PORTS);
    char closed[sizeof vip->texts->ports] = "";
    struct buffer text = buffer_from_array(closed, sizeof closed);

    append_closed_ports(&text, before, vip->texts->ports);
    if (closed[0] == '\0') {
        return true;
    }
    return review_object(review, &objection,
                         "VIP %s no longer lists %s, so its clients can connect only to %s", vip->name,
                         closed, vip->texts->ports);
}
