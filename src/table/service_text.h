#ifndef VIPD_TABLE_SERVICE_TEXT_H
#define VIPD_TABLE_SERVICE_TEXT_H

/* What a service says of itself, attribute by attribute, as text: the one table from which documents, requests, rows, comparison and the
 * wire take what there is. Its VIPs are named by other parts of the table, so they are the caller's to read and write; so is its name. */

#include "table/attribute.h"

enum
{
    SERVICE_VIPS = 0,
    SERVICE_PORTS,
    SERVICE_TO,
    SERVICE_MODE,
    SERVICE_STICKY,
    SERVICE_ON_FAIL,
    SERVICE_ALLOW,
    SERVICE_CHECK, /* of which are those behind it; a request has all in one map */
    SERVICE_HTTP,
    SERVICE_CONNECT,
    SERVICE_EXEC,
    SERVICE_ASKED_PORT,
    SERVICE_EVERY,
    SERVICE_TIMEOUT,
    SERVICE_FALL,
    SERVICE_RISE,
    SERVICE_ATTRIBUTES_N
};
extern const struct attribute SERVICE_ATTRIBUTES[SERVICE_ATTRIBUTES_N];

/* All that is not given. */
void service_default(struct service *service);

/* Gives the attribute the value that the text has; of a list, adds its items, which commas part, behind those that there are: empty it
 * first where they are to be replaced. NULL, or what is wrong, as a clause about the text: "is no port ...". */
const char *service_read(struct service *service, int attribute, const char *text);
/* Likewise; of a list, *ret_wrong is the item that is wrong, which ends with a comma or the text. */
const char *service_read_item(struct service *service, int attribute, const char *text, const char **ret_wrong);
void service_empty(struct service *service, int attribute);

/* After all was read: a run's time that was not given is not longer than from run to run. */
void service_settle(struct service *service, bool every_given, bool timeout_given);

/* One backend, "10.0.0.11", "10.0.0.11:8443", "[2001:db8::1]:80", "2001:db8::1"; false: it is none. */
bool service_endpoint(const char *text, struct endpoint *ret);
/* Its text, without a port where it has none. */
const char *service_endpoint_text(const struct endpoint *at, char ret[ENDPOINT_TEXT_MAX]);
#define SERVICE_ENDPOINT_TEXT(at) service_endpoint_text(at, (char[ENDPOINT_TEXT_MAX]){0})
/* Below, at or above 0: the order in which a service has its backends. */
int service_compare_endpoints(const struct endpoint *a, const struct endpoint *b);
/* The backend of that address and, if one is given, port; SLOT_NONE: there is none; -2: there are several. */
int service_backend(const struct service *service, const struct endpoint *at);
/* The port at which the backend serves: its own, or the service's first one. */
uint16_t service_port_of(const struct service *service, const struct backend *backend);

/* Whether somebody who wrote the backend's IPv6 address most likely meant one with a port: fd77::201:80 is one address, and [fd77::201]:80 has port 80. */
bool service_hides_port(const struct service *service, const struct backend *backend, struct endpoint *ret_meant);

/* The value as in a document, "" for the default: 443, nat, 2s, [25, 587], {"10.0.0.11:8443": {weight: 50}}. */
#define SERVICE_VALUE_SIZE 4096
void service_write(const struct service *service, int attribute, char ret[SERVICE_VALUE_SIZE]);

/* Whether the attribute is the same in both; names aside. */
bool service_same(const struct service *a, const struct service *b, int attribute);
/* ... each of them, and the VIPs. */
bool service_equal(const struct service *a, const struct service *b);

#endif
