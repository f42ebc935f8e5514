/* Services as bytes. */

#include "table/service_pool.h"
#include "table/service_text.h"
#include "wire/table_fields.h"

/* How many attributes are one number. */
static uint32_t numbers(void)
{
    uint32_t n = 0;

    FOR_ALL(attribute, SERVICE_ATTRIBUTES) {
        n += attribute->size > 0;
    }
    return n;
}

static void pack_numbers(struct packer *packer, const void *from)
{
    pack_array(packer, numbers());
    FOR_ALL(attribute, SERVICE_ATTRIBUTES) {
        if (attribute->size > 0) {
            pack_uint(packer, attribute_number(attribute, from));
        }
    }
}

static void unpack_numbers(struct unpacker *unpacker, void *ret)
{
    (void)unpack_array(unpacker, numbers(), numbers());
    FOR_ALL(attribute, SERVICE_ATTRIBUTES) {
        if (attribute->size > 0) {
            uint32_t value = (uint32_t)unpack_uint(unpacker, attribute->max);

            unpacker->failed |= value < attribute->min;
            attribute_put(attribute, ret, value);
        }
    }
}

static FIELDS(BACKEND_FIELDS,
    ENDPOINT(backend, at),
    UINT_UPTO(backend, weight, BACKEND_WEIGHT_MAX),
    BOOL(backend, draining),
    UINT_UPTO(backend, place, BACKENDS_MAX - 1),
    UINT(backend, added));

static FIELDS(BACKENDS_FIELDS, LIST(service, backends, n_backends, BACKENDS_MAX, BACKEND_FIELDS));

/* Those that were taken out, too, as far as they are known: they stand behind the others, and have no weight. */
static void pack_backends(struct packer *packer, const void *from)
{
    const struct service *service = from;

    if (!packer_allows(packer, service->n_backends, BACKENDS_MAX)) {
        return;
    }
    int n = service_n_known(service);
    pack_array(packer, (size_t)n * fields_n(BACKEND_FIELDS, packer->format));
    for (int i = 0; i < n; i++) {
        pack_fields(packer, BACKEND_FIELDS, &service->backends[i]);
    }
}

static void unpack_backends(struct unpacker *unpacker, void *ret)
{
    struct service *service = ret;

    unpack_fields(unpacker, BACKENDS_FIELDS, service);
    while (service->n_backends > 0 && service->backends[service->n_backends - 1].weight == 0) {
        service->n_backends--;
    }
}

static FIELDS(PORT_FIELDS, ITEM_UINT(uint16_t, UINT16_MAX));


FIELDS(SERVICE_FIELDS,
    TEXT(service, name),
    UINT_UPTO(service, protocol, SERVICE_PROTOCOLS_N - 1),
    ITEM_OTHER(numbers),
    UINT_UPTO(service, check.kind, SERVICE_CHECK_KINDS_N - 1),
    TEXT(service, check.target),
    LIST(service, vips, n_vips, SERVICE_VIPS_MAX, VIP_SLOT_FIELDS),
    LIST(service, ports, n_ports, SERVICE_PORTS_MAX, PORT_FIELDS),
    LIST(service, allow, n_allow, SERVICE_ALLOW_MAX, PREFIX_FIELDS),
    ITEM_OTHER(backends),
    UINT(service, seed),
    UINT(service, created),
    UINT(service, changed));
