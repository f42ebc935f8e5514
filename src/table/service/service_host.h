#ifndef VIPD_TABLE_SERVICE_SERVICE_HOST_H
#define VIPD_TABLE_SERVICE_SERVICE_HOST_H

/* Names backends by their host: as "NODE[:PORT]", or all backends of one host at once. */

#include "table/command.h"
#include "table/table.h"

/* A request about all backends of a host has this in the place of a service's name. */
#define SERVICE_NAME_ALL "*"

struct backend_host
{
    uint8_t node;     /* a slot plus 1, or 0 */
    struct addr addr; /* the host's address, if `node` is 0 */
};

/* Parses an address or the name of a node. Returns false if `text` is neither. */
bool service_parse_host(const struct table *table, const char *text, struct backend_host *ret);

/* Returns the bitmap of the service's backends that have an address of the host. */
uint32_t service_find_backends_of_host(const struct table *table, const struct service *service,
                                       const struct backend_host *host);

/* Returns the bitmap of the service's backends that a COMMAND_SERVICE_DRAIN names. */
uint32_t service_find_backends_to_drain(const struct table *table, const struct service *service,
                                        const struct command *command);

/* Returns whether a COMMAND_SERVICE_DRAIN that names the backend leaves it unchanged. */
bool service_is_drained_as_wanted(const struct backend *backend, const struct command *command);

/* Copies the name from a backend like "NODE[:PORT][=WEIGHT]", and returns the rest of `text`. Returns NULL if
 * the backend looks like an address. */
const char *service_split_node_name(const char *text, char ret_name[NAME_SIZE]);

/* Parses "ADDRESS[:PORT]" or "NODE[:PORT]". Returns false if `text` is neither. */
bool service_parse_backend(const struct table *table, const char *text, struct endpoint *ret);

/* Adds a backend that follows the node in `slot`. `rest` is the result of service_split_node_name(). Returns
 * what service_parse_attribute() does. */
const char *service_add_node_backend(struct service *service, bool is_backup, const struct table *table,
                                     int slot, const char *rest);

/* The nodes of a document that is validated without a cluster have no addresses, so their backends have
 * made-up ones of IPv4. This function makes them IPv6 addresses. */
void service_assume_ipv6_nodes(struct service *service);

#endif
