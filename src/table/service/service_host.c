/* Names backends by their host. See service_host.h. */

#include "table/service/service_host.h"

#include <string.h>

#include "base/buffer.h"
#include "table/service/service_text.h"

#define BACKEND_TEXT_SIZE (ENDPOINT_TEXT_MAX + 24)

bool service_parse_host(const struct table *table, const char *text, struct backend_host *ret)
{
    struct endpoint at;

    if (service_parse_endpoint(text, &at)) {
        *ret = (struct backend_host){.addr = at.addr};
        return at.port == 0;
    }
    *ret = (struct backend_host){.node = (uint8_t)(table_node_by_name(table, text) + 1)};
    return ret->node != 0;
}

uint32_t service_find_backends_of_host(const struct table *table, const struct service *service,
                                       const struct backend_host *host)
{
    uint32_t backends = 0;

    for (int i = 0; i < service->n_backends; i++) {
        const struct addr *addr = &service->backends[i].at.addr;

        if (host->node != 0 ? node_has_address(&table->nodes[host->node - 1], addr)
                            : addr_equal(&host->addr, addr)) {
            backends |= UINT32_C(1) << i;
        }
    }
    return backends;
}

uint32_t service_find_backends_to_drain(const struct table *table, const struct service *service,
                                        const struct command *command)
{
    const struct endpoint *at = &command->service_drain.at;

    if (command->service_drain.name[0] == '\0') {
        return service_find_backends_of_host(table, service,
                                             &(struct backend_host){command->service_drain.node, at->addr});
    }
    for (int i = 0; i < service->n_backends; i++) {
        if (endpoint_equal(&service->backends[i].at, at) &&
            streq(service->name, command->service_drain.name)) {
            return UINT32_C(1) << i;
        }
    }
    return 0;
}

bool service_is_drained_as_wanted(const struct backend *backend, const struct command *command)
{
    return backend->draining == command->service_drain.on && !command->service_drain.has_deadline &&
           !(command->service_drain.ends_bar && backend->is_barred);
}

const char *service_split_node_name(const char *text, char ret_name[NAME_SIZE])
{
    size_t len = strcspn(text, ":=");
    bool looks_like_ipv4 = text[strspn(text, "0123456789")] == '.';
    bool looks_like_ipv6 = strchr(text, ':') != strrchr(text, ':');

    if (len == 0 || looks_like_ipv4 || looks_like_ipv6 || !text_copy_padded(ret_name, NAME_SIZE, text, len)) {
        return NULL;
    }
    return text + len;
}

/* Writes the node's address, followed by `rest`. */
static const char *spell_out_node(const struct table *table, int slot, const char *rest,
                                  char ret[BACKEND_TEXT_SIZE])
{
    const struct addr *addr = &table->nodes[slot].at.addr;

    if (addr->family == 0) {
        return text_format(ret, BACKEND_TEXT_SIZE, "198.18.255.%d%s", slot + 1, rest);
    }
    return text_format(ret, BACKEND_TEXT_SIZE, addr->family == 6 ? "[%s]%s" : "%s%s", ADDR_TEXT(addr), rest);
}

bool service_parse_backend(const struct table *table, const char *text, struct endpoint *ret)
{
    char name[NAME_SIZE];
    char spelt_out[BACKEND_TEXT_SIZE];
    const char *rest = service_split_node_name(text, name);
    int slot = rest != NULL ? table_node_by_name(table, name) : SLOT_NONE;

    if (slot != SLOT_NONE) {
        text = spell_out_node(table, slot, rest, spelt_out);
    }
    return service_parse_endpoint(text, ret);
}

const char *service_add_node_backend(struct service *service, bool is_backup, const struct table *table,
                                     int slot, const char *rest)
{
    char text[BACKEND_TEXT_SIZE];

    return service_add_weighted_backend(service, spell_out_node(table, slot, rest, text), is_backup,
                                        (uint8_t)(slot + 1));
}

void service_assume_ipv6_nodes(struct service *service)
{
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (backend->node != 0) {
            backend->at.addr =
                (struct addr){.family = 6, .bytes = {0x20, 0x01, 0x00, 0x02, [15] = backend->node}};
        }
    }
}
