/* Builds, compares and formats the ports of services. */

#include "table/service/service_ports.h"

#include <string.h>

#include "base/buffer.h"

/* Returns the ports that are in both ranges. If there are none, `first` is greater than `last`. */
static struct port_range intersect_ranges(const struct port_range *a, const struct port_range *b)
{
    return (struct port_range){MAX(a->first, b->first), MIN(a->last, b->last)};
}

const char *service_add_port_range(struct service *service, struct port_range added)
{
    struct port_range ports[SERVICE_PORTS_MAX + 1] = {0};
    unsigned n = 0;

    if (service->n_ports > 0 && (port_range_is_all(&added) || service_has_all_ports(service))) {
        return "is one too many: 'all' cannot be combined with other ports";
    }
    FOR_FIRST(range, service->ports, service->n_ports) {
        const struct port_range common = intersect_ranges(range, &added);

        if (common.first <= common.last) {
            return "is given twice";
        }
        if (range->last + 1 == added.first) {
            added.first = range->first;
        } else if (added.last + 1 == range->first) {
            added.last = range->last;
        } else {
            ports[n++] = *range;
        }
    }
    if (n == SERVICE_PORTS_MAX) {
        return "exceeds the limit of 16 ports or ranges of ports for a service";
    }
    unsigned index = n;
    for (; index > 0 && ports[index - 1].first > added.first; index--) {
        ports[index] = ports[index - 1];
    }
    ports[index] = added;
    memcpy(service->ports, ports, sizeof service->ports);
    service->n_ports = (uint8_t)(n + 1);
    return NULL;
}

bool service_has_valid_ports(const struct service *service)
{
    unsigned lowest_allowed = 1;

    if (service_has_all_ports(service)) {
        return true;
    }
    FOR_FIRST(range, service->ports, service->n_ports) {
        if (range->first < lowest_allowed || range->last < range->first) {
            return false;
        }
        lowest_allowed = range->last + 2u;
    }
    return true;
}

bool service_has_all_ports(const struct service *service)
{
    return service->n_ports == 1 && port_range_is_all(&service->ports[0]);
}

bool service_has_port(const struct service *service, uint16_t port)
{
    FOR_FIRST(range, service->ports, service->n_ports) {
        if (port >= range->first && port <= range->last) {
            return true;
        }
    }
    return false;
}

unsigned service_count_ports(const struct service *service)
{
    unsigned n = 0;

    FOR_FIRST(range, service->ports, service->n_ports) {
        n += port_range_count_ports(range);
    }
    return n;
}

bool service_has_few_ports(const struct service *service)
{
    return service_count_ports(service) <= SERVICE_PORTS_MAX;
}

unsigned service_count_common_ports(const struct service *a, const struct service *b)
{
    unsigned n = 0;

    FOR_FIRST(of_a, a->ports, a->n_ports) {
        FOR_FIRST(of_b, b->ports, b->n_ports) {
            const struct port_range common = intersect_ranges(of_a, of_b);

            if (common.first <= common.last) {
                n += port_range_count_ports(&common);
            }
        }
    }
    return n;
}

uint16_t service_find_common_port(const struct service *a, const struct service *b)
{
    FOR_FIRST(of_a, a->ports, a->n_ports) {
        FOR_FIRST(of_b, b->ports, b->n_ports) {
            const struct port_range common = intersect_ranges(of_a, of_b);

            if (common.first <= common.last) {
                return port_range_is_all(&common) ? 1 : common.first;
            }
        }
    }
    return 0;
}

uint16_t service_find_fixed_port(const struct service *service)
{
    FOR_FIRST(range, service->ports, service->n_ports) {
        if (!port_range_is_wide(range)) {
            return range->first;
        }
    }
    return 0;
}

bool service_only_pings(const struct service *service, const struct endpoint *backend)
{
    return service->check.kind == CHECK_PORT && service->check.port == 0 && backend->port == 0 &&
           service_find_fixed_port(service) == 0;
}

const char *service_format_port_range(const struct port_range *range, char ret[PORT_RANGE_TEXT_SIZE])
{
    if (port_range_is_all(range)) {
        return text_format(ret, PORT_RANGE_TEXT_SIZE, "all");
    }
    if (range->first == range->last) {
        return text_format(ret, PORT_RANGE_TEXT_SIZE, "%u", range->first);
    }
    return text_format(ret, PORT_RANGE_TEXT_SIZE, "%u-%u", range->first, range->last);
}
