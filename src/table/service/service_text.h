#ifndef VIPD_TABLE_SERVICE_SERVICE_TEXT_H
#define VIPD_TABLE_SERVICE_SERVICE_TEXT_H

/*
 * This module parses, formats and compares the attributes of a service. Cluster documents, control requests
 * and responses, and the wire format all use its table SERVICE_ATTRIBUTES.
 *
 * The caller must parse and format the service's name and its VIPs, because the names of VIPs are stored
 * elsewhere in the replicated table.
 */

#include "table/attribute/attribute.h"

#define SERVICE_CHECK_INDEX(since, type, member, ...) SERVICE_CHECK_##member,

/* These constants are the indexes of the rows in SERVICE_ATTRIBUTES. The functions of this header take one of
 * them as their parameter `attribute`. */
enum service_attribute_index
{
    SERVICE_VIPS = 0,
    SERVICE_PORTS,
    SERVICE_TO,
    SERVICE_BACKUP,
    SERVICE_MODE,
    SERVICE_STICKY,
    SERVICE_ON_FAIL,
    SERVICE_ALL_FAILED,
    SERVICE_ALLOW,
    SERVICE_MANAGED_BY,
    /*
     * In a cluster document, all following attributes are nested under the key "check". A control request
     * has them directly in the service's map.
     */
    SERVICE_CHECK,
    SERVICE_HTTP,
    SERVICE_HTTPS,
    SERVICE_CONNECT,
    SERVICE_EXEC,
    SERVICE_DNS,
    SERVICE_PROBE_PORT,
    /* clang-format off */
    CHECK_ROWS(SERVICE_CHECK_INDEX, SERVICE_CHECK_INDEX, CHECK_ROW_SKIPPED, 0)
    SERVICE_ATTRIBUTES_N
    /* clang-format on */
};
extern const struct attribute SERVICE_ATTRIBUTES[SERVICE_ATTRIBUTES_N];

/* Initialises a service with the default value of every attribute. */
void service_init_defaults(struct service *service);

/*
 * Parses `text` and adds its comma-separated items to the service's ports, backends or networks, or sets the
 * method of its health check.
 *
 * Returns NULL on success. On an error, returns one of two kinds of message: the attribute's `expected`
 * string, which describes the valid values, or a phrase such as "is no port ...", which is meant to follow
 * the rejected text.
 *
 * SERVICE_BACKUP is parsed into a separate, empty service, which is then passed to
 * service_set_backup_backends().
 */
const char *service_parse_attribute(struct service *service, int attribute, const char *text);

/* Adds comma-separated ports, and returns what service_parse_attribute() does. On an error,
 * *ret_invalid_item points to the rejected item within `text`. */
const char *service_add_ports(struct service *service, const char *text, const char **ret_invalid_item);

/* Adds comma-separated backends, in the same way as service_add_ports(). */
const char *service_add_backends(struct service *service, bool backups, const char *text,
                                 const char **ret_invalid_item);

/* Adds one backend, such as "10.0.0.11:8443" or "10.0.0.11:8443=50". `node` is as in struct backend. Returns
 * what service_parse_attribute() does. */
const char *service_add_weighted_backend(struct service *service, const char *text, bool is_backup,
                                         uint8_t node);

/* Adds comma-separated networks, in the same way as service_add_ports(). */
const char *service_add_allowed_networks(struct service *service, const char *text,
                                         const char **ret_invalid_item);

/* Sets the kind of the backends' health check, and its HTTP path or program name from `text`. Returns what
 * service_parse_attribute() does. */
const char *service_set_check_method(struct check_spec *check, enum check_kind kind, const char *text);

/*
 * Replaces the backup backends of `service` by the backends that `backups` lists. A backend that `service`
 * already has keeps its port, and keeps its weight if `backups` gives none. Returns NULL on success, or an
 * error message.
 */
const char *service_set_backup_backends(struct service *service, const struct service *backups);

/* Copies the backup backends of `old` to `service`, except those that `service` already has as backends.
 * Returns NULL on success, or an error message. */
const char *service_inherit_backup_backends(struct service *service, const struct service *old);

/*
 * Adjusts the health check's interval and timeout where the user has not given them. Call it after all
 * attributes have been parsed. A check that runs a program gets at least the minimum interval for such
 * checks, and the timeout is limited to the interval.
 */
void service_adjust_health_check_defaults(struct service *service, bool every_given, bool timeout_given);

/* Parses a backend's address with an optional port, such as "10.0.0.11", "10.0.0.11:8443", "2001:db8::1" or
 * "[2001:db8::1]:80". Returns false if the string is invalid. */
bool service_parse_endpoint(const char *text, struct endpoint *ret);

/* Formats a backend's address, and its port unless that is 0. Returns `ret`. */
const char *service_format_endpoint(const struct endpoint *at, char ret[ENDPOINT_TEXT_MAX]);
#define SERVICE_ENDPOINT_TEXT(at) service_format_endpoint(at, (char[ENDPOINT_TEXT_MAX]){0})

/* Compares two endpoints in the sort order of backends. Returns a result like that of strcmp(). */
int service_compare_endpoints(const struct endpoint *a, const struct endpoint *b);

#define SERVICE_BACKEND_AMBIGUOUS (-2)

/* Finds a backend by its address, and by its port unless at->port is 0. Returns the backend's index,
 * SLOT_NONE if none matches, or SERVICE_BACKEND_AMBIGUOUS if several do. */
int service_find_backend(const struct service *service, const struct endpoint *at);

/* Returns the backend's own port or, if it has none, the first port of the service, preferably outside
 * its wide ranges. For `all` that is 0. */
uint16_t service_get_backend_port(const struct service *service, const struct backend *backend);

/* Returns whether the user probably forgot the brackets around a backend's IPv6 address. For example,
 * fd77::201:80 is just an address, while [fd77::201]:80 has port 80. If so, *ret_meant is the endpoint that
 * was probably intended. */
bool service_backend_lacks_ipv6_brackets(const struct service *service, const struct backend *backend,
                                         struct endpoint *ret_meant);

/* Returns whether two services have the same attributes and VIPs. Their names are ignored. */
bool service_equal(const struct service *a, const struct service *b);

#endif
