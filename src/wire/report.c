#include "wire/report.h"

#include <errno.h>
#include <stdlib.h>

#include "wire/table_fields.h"

/* Both texts are shown to people. The kernel lets an interface have nearly any name; one that could play tricks on a
 * terminal is no name for us. */
static bool is_fit(const char *text)
{
    for (const char *c = text; *c != '\0'; c++) {
        if ((unsigned char)*c <= ' ' || *c == 0x7f) {
            return false;
        }
    }
    return true;
}

static bool is_link_name(const char *name)
{
    return name[0] != '\0' && is_fit(name);
}

/* ---------------------------------------------------------------- fields */


static FIELDS(ADDRESS_ITEM, ITEM_STRUCT(PREFIX_FIELDS));

static FIELDS(LINK,
    TEXT(link, name),
    BOOL(link, up),
    BOOL(link, no_ipv6),
    OTHER(link, mac, mac),
    LIST(link, prefixes, n_prefixes, LINK_PREFIXES_MAX, ADDRESS_ITEM),
    LIST(link, hops, n_hops, LINK_HOPS_MAX, HOP_FIELDS),
    BOOL(link, answered),
    INT_FROM(link, alone_ms, 0, INT64_MAX),
    UINT_UPTO(link, bgp, LINK_IPV4 | LINK_IPV6),
    UINT_UPTO(link, out, LINK_IPV4 | LINK_IPV6),
    BOOL(link, is_flapping));

static void pack_links(struct packer *packer, const void *from)
{
    const struct report *report = from;
    size_t n = 0;

    for (int i = 0; i < report->n_links; i++) {
        n += is_link_name(report->links[i].name);
    }
    pack_array(packer, n);
    for (int i = 0; i < report->n_links; i++) {
        if (is_link_name(report->links[i].name)) {
            pack_struct(packer, LINK, &report->links[i]);
        }
    }
}

static void unpack_links(struct unpacker *unpacker, void *ret)
{
    struct report *report = ret;

    report->n_links = (uint16_t)unpack_array(unpacker, 0, LINK_NAMES_MAX);
    FOR_FIRST(link, report->links, report->n_links) {
        unpack_struct(unpacker, LINK, link);
        unpacker->failed |= !is_link_name(link->name);
        FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
            unpacker->failed |= prefix->addr.family == 0;
        }
    }
}

static FIELDS(REPORT,
    UINT(report, node),
    UINT(report, identity),
    UINT(report, run),
    BOOL(report, witness),
    BOOL(report, leaving),
    TEXT(report, version),
    UINT(report, reads_first),
    UINT(report, reads_last),
    ITEM_OTHER(links),
    LIST(report, conflicts, n_conflicts, CONFLICTS_MAX, CONFLICT_FIELDS),
    LIST(report, tracked, n_tracked, TRACKED_MAX, TRACKED_FIELDS),
    OTHER(report, credential, credential),
    LIST(report, neighbors, n_neighbors, NEIGHBORS_MAX, NEIGHBOR_FIELDS),
    BOOL(report, links_full),
    LIST(report, kernel_errors.items, kernel_errors.n, KERNEL_ERRORS_MAX, KERNEL_ERROR_FIELDS),
    TEXT(report, faults.fence),
    TEXT(report, faults.services),
    LIST(report, faults.blocked.slots, faults.blocked.n, BLOCKED_VIPS_MAX, VIP_SLOT_FIELDS),
    UINT(report, yielded_ms),
    LIST(report, faults.dead_ports.items, faults.dead_ports.n, DEAD_PORTS_MAX, DEAD_PORT_FIELDS, .until = 10),
    UINT_UPTO(report, faults.gateway, GATEWAY_CONTACT_LOST));

/* ---------------------------------------------------------------- the whole: behind the format's number */

int report_encode(const struct report *report, uint32_t format, uint8_t *buf, size_t size, size_t *ret_len)
{
    struct packer packer;

    if (format < FORMAT_FIRST_PEER) {
        return -EPROTONOSUPPORT;
    }
    packer_init(&packer, buf, size);
    packer.format = format;
    pack_array(&packer, 1 + fields_count_values(REPORT, format));
    pack_uint(&packer, format);
    pack_fields(&packer, REPORT, report);
    return packer_done(&packer, ret_len);
}

static void unpack_report(struct unpacker *unpacker, struct report *ret)
{
    uint32_t values = unpack_array(unpacker, 1, UINT32_MAX);
    uint64_t format = unpack_uint(unpacker, UINT64_MAX);

    if (format < FORMAT_FIRST_PEER || format > FORMAT_LAST) {
        unpacker->failed = true;
        return;
    }
    if (values != 1 + fields_count_values(REPORT, (uint32_t)format)) {
        unpacker->failed = true;
        return;
    }
    unpacker->format = (uint32_t)format;
    unpack_fields(unpacker, REPORT, ret);
    unpacker->failed |= !is_fit(ret->version);
}

int report_decode(const uint8_t *buf, size_t len, struct report *ret)
{
    if (len > REPORT_BYTES_MAX) {
        return -EBADMSG;
    }
    struct report *report = calloc(1, sizeof *report); /* A report is too large for the stack. */
    if (report == NULL) {
        return -ENOMEM;
    }

    struct unpacker unpacker;
    unpacker_init(&unpacker, buf, len);
    unpack_report(&unpacker, report);
    bool is_valid = unpacker_done(&unpacker) == 0;
    if (is_valid) {
        report_copy(ret, report);
    }
    free(report);
    return is_valid ? 0 : -EBADMSG;
}
