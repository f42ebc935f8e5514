/* The field table of a service, which the commands of the Raft log and snapshots share. */

#include "table/format.h"
#include "table/managed.h"
#include "table/service/service_pool.h"
#include "table/service/service_ports.h"
#include "table/service/service_text.h"
#include "wire/table_fields.h"

/* Returns whether the attribute consists of a single number, and exists in this format. */
static bool is_numeric_attribute(const struct attribute *attribute, uint32_t format)
{
    return attribute->size > 0 && attribute->size <= sizeof(uint32_t) && attribute->since <= format;
}

static uint32_t count_numeric_attributes(uint32_t format)
{
    uint32_t n = 0;

    FOR_ALL(attribute, SERVICE_ATTRIBUTES) {
        if (is_numeric_attribute(attribute, format)) {
            n++;
        }
    }
    return n;
}

static void pack_numeric_attributes(struct packer *packer, const void *from)
{
    pack_array(packer, count_numeric_attributes(packer->format));
    FOR_ALL(attribute, SERVICE_ATTRIBUTES) {
        if (is_numeric_attribute(attribute, packer->format)) {
            pack_uint(packer, attribute_get_number(attribute, from));
        }
    }
}

static void unpack_numeric_attributes(struct unpacker *unpacker, void *ret)
{
    uint32_t n = count_numeric_attributes(unpacker->format);

    (void)unpack_array(unpacker, n, n); /* Any other length puts the unpacker in its error state. */
    FOR_ALL(attribute, SERVICE_ATTRIBUTES) {
        if (is_numeric_attribute(attribute, unpacker->format)) {
            uint32_t value = (uint32_t)unpack_uint(unpacker, attribute->max);

            if (value < attribute->min) {
                unpacker->failed = true;
            }
            attribute_set_number(attribute, ret, value);
        }
    }
}

/* A service stores the kind of its health check as an index into this array. */
static const enum check_kind STORED_CHECK_KINDS[] = {CHECK_PORT, CHECK_TCP,   CHECK_HTTP,
                                                     CHECK_EXEC, CHECK_HTTPS, CHECK_DNS};

static void pack_check_kind(struct packer *packer, const void *from)
{
    const enum check_kind *kind = from;
    uint32_t index = 0;

    while (index < countof(STORED_CHECK_KINDS) && STORED_CHECK_KINDS[index] != *kind) {
        index++;
    }
    if (packer_allows(packer, index, countof(STORED_CHECK_KINDS) - 1)) {
        pack_uint(packer, index);
    }
}

static void unpack_check_kind(struct unpacker *unpacker, void *ret)
{
    enum check_kind *kind = ret;

    *kind = STORED_CHECK_KINDS[unpack_uint(unpacker, countof(STORED_CHECK_KINDS) - 1)];
}

#define CHECK_TEXT_FIELD(from, type, member, ...) TEXT(service, check.member, .since = (from)),

/* clang-format off */
static FIELDS(BACKEND_FIELDS,
    ENDPOINT(backend, at),
    UINT_UPTO(backend, weight, BACKEND_WEIGHT_MAX),
    BOOL(backend, draining),
    UINT_UPTO(backend, place, BACKENDS_MAX - 1),
    UINT(backend, added),
    BOOL(backend, backup, .since = 6),
    BOOL(backend, has_failed, .since = 6),
    BOOL(backend, is_resting, .since = 7),
    BOOL(backend, is_awaited, .since = 7),
    BOOL(backend, owns_role, .since = ROLE_BAR_FORMAT),
    BOOL(backend, is_barred, .since = ROLE_BAR_FORMAT),
    UINT_UPTO(backend, node, NODES_MAX, .since = HOST_BACKENDS_FORMAT),
    UINT(backend, deadline_ms, .since = HOST_BACKENDS_FORMAT),
    UINT(backend, deadline_index, .since = HOST_BACKENDS_FORMAT),
    BOOL(backend, is_retired, .since = ROLE_ANSWERS_FORMAT),
    BOOL(backend, is_known_replica, .since = ROLE_ANSWERS_FORMAT));

static FIELDS(BACKENDS_FIELDS, LIST(service, backends, n_backends, BACKENDS_MAX, BACKEND_FIELDS));
/* clang-format on */

/* Writes a service's backends, followed by the removed backends that the service still remembers. A
 * removed backend has the weight 0. */
static void pack_backends(struct packer *packer, const void *from)
{
    const struct service *service = from;

    if (!packer_allows(packer, service->n_backends, BACKENDS_MAX)) {
        return;
    }
    int n = service_count_backends_including_removed(service);
    pack_array(packer, (size_t)n * fields_count_values(BACKEND_FIELDS, packer->format));
    for (int i = 0; i < n; i++) {
        pack_fields(packer, BACKEND_FIELDS, &service->backends[i]);
    }
}

/* Reads a service's backends. The removed backends at the end stay in the array, but do not count in
 * n_backends. */
static void unpack_backends(struct unpacker *unpacker, void *ret)
{
    struct service *service = ret;

    unpack_fields(unpacker, BACKENDS_FIELDS, service);
    while (service->n_backends > 0 && service->backends[service->n_backends - 1].weight == 0) {
        service->n_backends--;
    }
}

static FIELDS(PORT_RANGE_FIELDS, UINT(port_range, first), UINT(port_range, last));
static FIELDS(PORTS_FIELDS, LIST(service, ports, n_ports, SERVICE_PORTS_MAX, PORT_RANGE_FIELDS));

/* Writes a service's ports as ranges or, in the earlier formats, one by one. */
static void pack_ports(struct packer *packer, const void *from)
{
    const struct service *service = from;

    if (packer->format >= PORT_RANGES_FORMAT) {
        pack_fields(packer, PORTS_FIELDS, service);
        return;
    }
    if (!packer_allows(packer, service->n_ports, SERVICE_PORTS_MAX) ||
        !packer_allows(packer, service_count_ports(service), SERVICE_PORTS_MAX)) {
        return;
    }
    pack_array(packer, service_count_ports(service));
    FOR_FIRST(range, service->ports, service->n_ports) {
        for (unsigned port = range->first; port <= range->last; port++) {
            pack_uint(packer, port);
        }
    }
}

static void unpack_ports(struct unpacker *unpacker, void *ret)
{
    struct service *service = ret;

    if (unpacker->format >= PORT_RANGES_FORMAT) {
        unpack_fields(unpacker, PORTS_FIELDS, service);
        return;
    }
    service->n_ports = 0;
    for (uint32_t n = unpack_array(unpacker, 0, SERVICE_PORTS_MAX); n > 0; n--) {
        uint16_t port = (uint16_t)unpack_uint(unpacker, UINT16_MAX);

        if (service->n_ports > 0 && service->ports[service->n_ports - 1].last + 1 == port) {
            service->ports[service->n_ports - 1].last = port;
        } else {
            service->ports[service->n_ports++] = (struct port_range){port, port};
        }
    }
}

/* clang-format off */
FIELDS(SERVICE_FIELDS,
    TEXT(service, name),
    UINT_UPTO(service, protocol, SERVICE_PROTOCOLS_N - 1),
    ITEM_OTHER(numeric_attributes),
    OTHER(service, check.kind, check_kind),
    TEXT(service, check.target),
    LIST(service, vips, n_vips, SERVICE_VIPS_MAX, VIP_SLOT_FIELDS),
    ITEM_OTHER(ports),
    LIST(service, allow, n_allow, SERVICE_ALLOW_MAX, PREFIX_FIELDS),
    ITEM_OTHER(backends),
    UINT(service, seed),
    UINT(service, created),
    UINT(service, changed),
    CHECK_ROWS(CHECK_ROW_SKIPPED, CHECK_TEXT_FIELD, CHECK_ROW_SKIPPED, 0)
    UINT_UPTO(service, alarm, ALARM_SEVERAL_PASS, .since = 6),
    TEXT(service, managed_by, .since = MANAGED_FORMAT));
/* clang-format on */
