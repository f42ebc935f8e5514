#ifndef VIPD_TABLE_SERVICE_SERVICE_PORTS_H
#define VIPD_TABLE_SERVICE_SERVICE_PORTS_H

/* Builds, compares and formats the ports of services. */

#include "table/service/service.h"

#define PORT_RANGE_TEXT_SIZE sizeof "65534-65535"

/* Adds a range to the service's ports, and merges it with adjacent ones. Returns NULL, or an error in the
 * form that service_add_ports() returns. */
const char *service_add_port_range(struct service *service, struct port_range added);

/* Returns whether the service's ranges are in ascending order, and neither overlap nor touch. */
bool service_has_valid_ports(const struct service *service);

/* Returns whether the service's ports are `all`. */
bool service_has_all_ports(const struct service *service);

bool service_has_port(const struct service *service, uint16_t port);

unsigned service_count_ports(const struct service *service);

/* Returns whether the ports can be listed one by one, as the data formats before 7 store them. */
bool service_has_few_ports(const struct service *service);

/* Returns the number of ports that both services have. */
unsigned service_count_common_ports(const struct service *a, const struct service *b);

/* Returns the lowest port that both services have, or 0 if there is none. */
uint16_t service_find_common_port(const struct service *a, const struct service *b);

/* Returns the lowest port outside the service's wide ranges, or 0 if there is none. A server can be expected
 * to listen there all the time. */
uint16_t service_find_fixed_port(const struct service *service);

/* Returns whether the default check has no port to test at a backend, because those of a wide range are
 * usually closed. */
bool service_only_pings(const struct service *service, const struct endpoint *backend);

/* Formats a range as "443", "8000-8099" or "all". Returns `ret`. */
const char *service_format_port_range(const struct port_range *range, char ret[PORT_RANGE_TEXT_SIZE]);

#endif
