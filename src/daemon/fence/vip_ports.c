/* Derives the packet fence's rules for ports; see vip_ports.h. */

#include "daemon/fence/vip_ports.h"

#include <netinet/in.h>
#include <string.h>

#include "base/fnv.h"
#include "table/vip/open_ports.h"
#include "table/service/service_ports.h"
#include "table/vip/vip_texts.h"

#define HASH_VALUE(hash, value) fnv64_update(hash, &(value), sizeof(value))

static const char *get_ports(const struct table *table, const struct vip *vip)
{
    return table_get_vip_string(table, vip, VIP_SET_PORTS);
}

uint64_t vip_ports_hash_inputs(const struct table *table, uint16_t cluster_port)
{
    uint64_t hash = FNV64_OFFSET_BASIS;

    if (!table_has_vip_strings(table)) {
        return 0;
    }
    FOR_USED_VIPS(slot, vip, table) {
        const char *ports = get_ports(table, vip);
        if (ports[0] != '\0') {
            hash = HASH_VALUE(hash, vip->address.addr);
            hash = fnv64_update(hash, ports, strlen(ports) + 1);
        }
    }
    if (hash == FNV64_OFFSET_BASIS) {
        return 0;
    }
    FOR_FIRST(service, table->services, table->services_end) {
        hash = HASH_VALUE(hash, service->changed);
        hash = HASH_VALUE(hash, service->n_vips);
    }
    return HASH_VALUE(hash, cluster_port);
}

static bool append_rules_of_vip(struct port_rules *rules, const struct addr *vip, const char *ports,
                                uint16_t cluster_port)
{
    const struct port_range probed = {cluster_port, cluster_port};
    struct open_ports item;

    while (open_ports_parse_next(&ports, &item)) {
        if (!port_rules_append_range(rules, (struct port_rule){.vip = *vip, .protocol = item.protocol},
                                     &item.range)) {
            return false;
        }
    }
    return port_rules_append_range(rules, (struct port_rule){.vip = *vip, .protocol = IPPROTO_TCP},
                                   &probed) &&
           port_rules_append(rules, &(struct port_rule){.vip = *vip, .protocol = PORT_RULE_CLOSES_VIP});
}

static bool append_ports_of_service(struct port_rules *rules, struct port_rule rule,
                                    const struct service *service)
{
    FOR_FIRST(range, service->ports, service->n_ports) {
        if (!port_rules_append_range(rules, rule, range)) {
            return false;
        }
    }
    return true;
}

/* After a move or a restart, a UDP backend may send to the VIP before this fence has seen its flow. */
static bool append_rules_for_replies(struct port_rules *rules, const struct addr *vip,
                                     const struct service *service, const struct endpoint *backend)
{
    const struct port_rule rule = {.vip = *vip, .peer = backend->addr, .protocol = IPPROTO_UDP};

    if (backend->addr.family != vip->family) {
        return true;
    }
    if (backend->port != 0) {
        return port_rules_append_range(rules, rule, &(struct port_range){backend->port, backend->port});
    }
    return append_ports_of_service(rules, rule, service);
}

static bool append_rules_of_service(struct port_rules *rules, const struct addr *vip,
                                    const struct service *service)
{
    bool is_udp = service->protocol == SERVICE_UDP;
    const struct port_rule rule = {.vip = *vip, .protocol = is_udp ? IPPROTO_UDP : IPPROTO_TCP};

    if (!service_has_all_ports(service) && !append_ports_of_service(rules, rule, service)) {
        return false;
    }
    if (!is_udp || service->mode == SERVICE_DIRECT) {
        return true;
    }
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (!append_rules_for_replies(rules, vip, service, &backend->at)) {
            return false;
        }
    }
    return true;
}

bool vip_ports_list_rules(const struct table *table, uint16_t cluster_port, struct port_rules *ret)
{
    FOR_USED_VIPS(slot, vip, table) {
        const char *ports = get_ports(table, vip);
        if (ports[0] != '\0' && !append_rules_of_vip(ret, &vip->address.addr, ports, cluster_port)) {
            return false;
        }
    }
    FOR_FIRST(service, table->services, table->services_end) {
        FOR_FIRST(slot, service->vips, service->n_vips) {
            const struct vip *vip = &table->vips[*slot];
            if (get_ports(table, vip)[0] != '\0' &&
                !append_rules_of_service(ret, &vip->address.addr, service)) {
                return false;
            }
        }
    }
    port_rules_sort(ret);
    return true;
}
