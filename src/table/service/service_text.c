/* This file parses the ports, backends, networks and check method of a service. Each static function named
 * add_*(), set_*() or store_*() returns NULL on success, or an error in the form that
 * service_parse_attribute() returns. */

#include "table/service/service_text.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "table/service/service_ports.h"
#include "table/target.h"

#define DECIMAL_DIGITS "0123456789"
#define NUMBER_DIGITS_MAX 9 /* Every number with this many digits fits into 32 bits. */
#define LIST_ITEM_SIZE 80
#define WEIGHT_NOT_GIVEN 0
#define TOO_MANY_WITH_BACKUPS "a service can have at most 32 backends, including its backups"
#define UDP_SUFFIX "/udp"
#define UDP_SUFFIX_LEN (sizeof UDP_SUFFIX - 1)

/*
 * This threshold helps to detect a backend that was written as IPV6:PORT without brackets. A last group
 * below it is more likely a host number or a part of an IPv4 address than a port.
 */
#define LIKELY_PORT_MIN 256

int service_compare_endpoints(const struct endpoint *a, const struct endpoint *b)
{
    int order = addr_compare(&a->addr, &b->addr);

    if (order != 0) {
        return order;
    }
    return (int)a->port - (int)b->port;
}

/* Parses the decimal number at the start of `text`. Returns the rest of the string, or NULL if there is no
 * number or it has too many digits. */
static const char *parse_leading_number(const char *text, uint64_t *ret)
{
    size_t n_digits = strspn(text, DECIMAL_DIGITS);

    if (n_digits == 0) {
        return NULL;
    }
    if (n_digits > NUMBER_DIGITS_MAX) {
        return NULL;
    }
    *ret = strtoul(text, NULL, 10);
    return text + n_digits;
}

/* Parses a string that consists only of a decimal number. Returns whether it is valid. */
static bool parse_decimal_number(const char *text, uint64_t *ret)
{
    const char *rest = parse_leading_number(text, ret);

    return rest != NULL && *rest == '\0';
}

struct service_port_range
{
    struct port_range ports;
    enum service_protocol protocol;
};

/* Parses the port, the range or the word "all" at the start of `text`. Returns the rest of the string, or
 * NULL if there is none of these. */
static const char *parse_leading_ports(const char *text, struct port_range *ret)
{
    if (strncmp(text, "all", strlen("all")) == 0) {
        *ret = PORT_RANGE_ALL;
        return text + strlen("all");
    }
    uint64_t first = 0;
    const char *rest = parse_leading_number(text, &first);

    if (rest == NULL) {
        return NULL;
    }
    uint64_t last = first;
    if (*rest == '-') {
        rest = parse_leading_number(rest + 1, &last);
        if (rest == NULL) {
            return NULL;
        }
    }
    if (first < 1) {
        return NULL;
    }
    if (last < first) {
        return NULL;
    }
    if (last > UINT16_MAX) {
        return NULL;
    }
    *ret = (struct port_range){(uint16_t)first, (uint16_t)last};
    return rest;
}

/* Parses a port or range with an optional protocol, such as "443", "53/udp" or "8000-8003". Returns whether
 * it is valid. */
static bool parse_service_port_range(const char *text, struct service_port_range *ret)
{
    const char *rest = parse_leading_ports(text, &ret->ports);

    if (rest == NULL) {
        return false;
    }
    bool is_udp = strcasecmp(rest, UDP_SUFFIX) == 0;
    bool is_tcp = *rest == '\0' || strcasecmp(rest, "/tcp") == 0;
    if (!is_udp && !is_tcp) {
        return false;
    }
    ret->protocol = is_udp ? SERVICE_UDP : SERVICE_TCP;
    return true;
}

static const char *add_port_range(struct service *service, const char *text)
{
    struct service_port_range range;

    if (!parse_service_port_range(text, &range)) {
        return "is not a valid port: expected 1 to 65535, a range like 8000-8003, or all, followed by /udp "
               "for UDP";
    }
    if (service->n_ports > 0 && service->protocol != range.protocol) {
        return "does not have the same protocol as the previous port: create one service for TCP and one for "
               "UDP";
    }
    service->protocol = range.protocol;
    return service_add_port_range(service, range.ports);
}

bool service_parse_endpoint(const char *text, struct endpoint *ret)
{
    char host[ADDR_TEXT_MAX + 2];
    size_t len = strlen(text);
    struct endpoint endpoint = {0};

    if (endpoint_parse(text, &endpoint) == 0) {
        *ret = endpoint;
        return true;
    }
    if (len >= 2 && text[0] == '[' && text[len - 1] == ']') {
        text++;
        len -= 2;
    }
    if (!text_copy_padded(host, sizeof host, text, len)) {
        return false;
    }
    if (addr_parse(host, &endpoint.addr) != 0) {
        return false;
    }
    *ret = endpoint;
    return true;
}

const char *service_format_endpoint(const struct endpoint *at, char ret[ENDPOINT_TEXT_MAX])
{
    if (at->port == 0) {
        return addr_format(&at->addr, ret);
    }
    return endpoint_format(at, ret);
}

static bool parse_backend_weight(const char *text, uint64_t *ret)
{
    if (!parse_decimal_number(text, ret)) {
        return false;
    }
    return *ret >= 1 && *ret <= BACKEND_WEIGHT_MAX;
}

/* Inserts the configured fields of `wanted` into the sorted list of backends. */
static const char *add_backend_in_order(struct service *service, const struct backend *wanted)
{
    unsigned index = 0;

    while (index < service->n_backends &&
           service_compare_endpoints(&service->backends[index].at, &wanted->at) < 0) {
        index++;
    }
    if (index < service->n_backends &&
        service_compare_endpoints(&service->backends[index].at, &wanted->at) == 0) {
        return "is given twice";
    }
    if (service->n_backends == BACKENDS_MAX) {
        return "exceeds the limit of 32 backends for a service";
    }
    struct backend *backend = &service->backends[index];
    memmove(backend + 1, backend, (service->n_backends - index) * sizeof *backend);
    memset(backend, 0, sizeof *backend);
    backend->at = wanted->at;
    backend->weight = wanted->weight;
    backend->backup = wanted->backup;
    backend->node = wanted->node;
    service->n_backends++;
    return NULL;
}

const char *service_add_weighted_backend(struct service *service, const char *text, bool is_backup,
                                         uint8_t node)
{
    uint64_t weight = is_backup ? WEIGHT_NOT_GIVEN : BACKEND_WEIGHT_DEFAULT;
    char host[ENDPOINT_TEXT_MAX + 1];
    size_t len = strcspn(text, "=");
    struct endpoint at;

    if (!text_copy_padded(host, sizeof host, text, len)) {
        return "is not a valid backend: expected ADDRESS or ADDRESS:PORT";
    }
    if (!service_parse_endpoint(host, &at)) {
        return "is not a valid backend: expected ADDRESS[:PORT] or NODE[:PORT], like 10.0.0.11:8443 or "
               "[2001:db8::11]:8443; host names are not resolved";
    }
    if (text[len] == '=' && !parse_backend_weight(text + len + 1, &weight)) {
        return "needs a weight from 1 to 1000; to take it out of use, run vipctl service drain";
    }
    return add_backend_in_order(service,
                                &(struct backend){.at = at, .weight = (uint16_t)weight, .node = node});
}

static const char *add_backend(struct service *service, const char *text)
{
    return service_add_weighted_backend(service, text, false, 0);
}

static const char *add_backup_backend(struct service *backups, const char *text)
{
    if (backups->n_backends == 0 && strcasecmp(text, "none") == 0) {
        return NULL;
    }
    return service_add_weighted_backend(backups, text, true, 0);
}

/* Removes the backups that are not in the bitmap `kept`, and marks the backends in `kept` as backups. */
static void replace_backup_flags(struct service *service, uint32_t kept)
{
    uint8_t n = 0;

    for (int i = 0; i < service->n_backends; i++) {
        if (has_bit(kept, i) || !service->backends[i].backup) {
            service->backends[n] = service->backends[i];
            service->backends[n].backup = has_bit(kept, i);
            n++;
        }
    }
    memset(&service->backends[n], 0, (size_t)(BACKENDS_MAX - n) * sizeof service->backends[0]);
    service->n_backends = n;
}

const char *service_set_backup_backends(struct service *service, const struct service *backups)
{
    uint32_t existing = 0; /* Bit i stands for service->backends[i]. */
    uint32_t missing = 0;  /* Bit i stands for backups->backends[i]. */

    for (int i = 0; i < backups->n_backends; i++) {
        int index = service_find_backend(service, &backups->backends[i].at);

        if (index == SERVICE_BACKEND_AMBIGUOUS) {
            return "the service has several backends with that address: give the port too";
        }
        if (index == SLOT_NONE) {
            missing |= 1u << i;
            continue;
        }
        existing |= 1u << index;
        service->backends[index].node = backups->backends[i].node;
        if (backups->backends[i].weight != WEIGHT_NOT_GIVEN) {
            service->backends[index].weight = backups->backends[i].weight;
        }
    }
    replace_backup_flags(service, existing);
    FOR_BITS(i, missing) {
        struct backend backup = backups->backends[i];

        backup.backup = true;
        if (backup.weight == WEIGHT_NOT_GIVEN) {
            backup.weight = BACKEND_WEIGHT_DEFAULT;
        }
        if (add_backend_in_order(service, &backup) != NULL) {
            return TOO_MANY_WITH_BACKUPS;
        }
    }
    return NULL;
}

const char *service_inherit_backup_backends(struct service *service, const struct service *old)
{
    FOR_FIRST(backend, old->backends, old->n_backends) {
        const struct endpoint served = {.addr = backend->at.addr,
                                        .port = service_get_backend_port(service, backend)};

        if (!backend->backup || service_find_backend(service, &served) != SLOT_NONE) {
            continue;
        }
        if (add_backend_in_order(service, backend) != NULL) {
            return TOO_MANY_WITH_BACKUPS;
        }
    }
    return NULL;
}

static int compare_networks(const struct prefix *a, const struct prefix *b)
{
    int order = addr_compare(&a->addr, &b->addr);

    if (order != 0) {
        return order;
    }
    return (int)a->len - (int)b->len;
}

static const char *add_allowed_network(struct service *service, const char *text)
{
    struct prefix prefix;
    unsigned index = 0;

    if (prefix_parse(text, &prefix, NULL) != 0) {
        return "is not a valid network: expected ADDRESS/LENGTH, like 10.0.0.0/8";
    }
    prefix = prefix_network(prefix);
    while (index < service->n_allow && compare_networks(&service->allow[index], &prefix) < 0) {
        index++;
    }
    if (index < service->n_allow && compare_networks(&service->allow[index], &prefix) == 0) {
        return "is given twice";
    }
    if (service->n_allow == SERVICE_ALLOW_MAX) {
        return "exceeds the limit of 16 allowed networks for a service";
    }
    struct prefix *entry = &service->allow[index];
    memmove(entry + 1, entry, (service->n_allow - index) * sizeof *entry);
    *entry = prefix;
    service->n_allow++;
    return NULL;
}

static bool ends_with_udp_suffix(const char *text)
{
    size_t len = strlen(text);

    return len > UDP_SUFFIX_LEN && strcasecmp(text + len - UDP_SUFFIX_LEN, UDP_SUFFIX) == 0;
}

/* Splits a list at its commas, and calls add_item() for each item. On an error, *ret_invalid_item points to
 * the item that caused it. */
static const char *parse_comma_separated_items(struct service *service, int attribute,
                                               const char *(*add_item)(struct service *, const char *),
                                               const char *text, const char **ret_invalid_item)
{
    char item[LIST_ITEM_SIZE];
    /* In a list like "25,587/udp", the protocol of the last port applies to all ports. */
    bool all_are_udp = attribute == SERVICE_PORTS && ends_with_udp_suffix(text);

    for (;;) {
        text += strspn(text, " ");
        size_t len = strcspn(text, ",");

        *ret_invalid_item = text;
        if (!text_copy_padded(item, sizeof item - UDP_SUFFIX_LEN, text, len)) {
            return SERVICE_ATTRIBUTES[attribute].expected;
        }
        if (all_are_udp && strchr(item, '/') == NULL) {
            memcpy(item + len, UDP_SUFFIX, sizeof UDP_SUFFIX);
        }
        const char *err = add_item(service, item);
        if (err != NULL) {
            return err;
        }
        if (text[len] == '\0') {
            return NULL;
        }
        text += len + 1;
    }
}

const char *service_add_ports(struct service *service, const char *text, const char **ret_invalid_item)
{
    return parse_comma_separated_items(service, SERVICE_PORTS, add_port_range, text, ret_invalid_item);
}

const char *service_add_backends(struct service *service, bool backups, const char *text,
                                 const char **ret_invalid_item)
{
    if (backups) {
        return parse_comma_separated_items(service, SERVICE_BACKUP, add_backup_backend, text,
                                           ret_invalid_item);
    }
    return parse_comma_separated_items(service, SERVICE_TO, add_backend, text, ret_invalid_item);
}

const char *service_add_allowed_networks(struct service *service, const char *text,
                                         const char **ret_invalid_item)
{
    /* The words "all" and "none" both stand for the empty list, which allows every client. */
    if (service->n_allow == 0 && (strcasecmp(text, "all") == 0 || strcasecmp(text, "none") == 0)) {
        return NULL;
    }
    return parse_comma_separated_items(service, SERVICE_ALLOW, add_allowed_network, text, ret_invalid_item);
}

static bool is_valid_http_path(const char *text)
{
    if (strlen(text) >= SERVICE_TARGET_SIZE) {
        return false;
    }
    return text[0] == '/' && strpbrk(text, " \t\r\n\"") == NULL;
}

const char *service_set_check_method(struct check_spec *check, enum check_kind kind, const char *text)
{
    static_assert(NAME_SIZE <= SERVICE_TARGET_SIZE, "a valid program name fits");
    const char *target = "";

    switch (kind) {
    case CHECK_PROCESS:
    case CHECK_FILE:
    case CHECK_PING:
    case CHECK_UNIT:
    case CHECK_PORT:
        abort(); /* No attribute of a service selects these kinds. */
    case CHECK_TCP:
        if (strcasecmp(text, "true") != 0 && text[0] != '\0') {
            return "is not expected here: tcp connects to the backend's port; use 'port' to test a different "
                   "port";
        }
        break;
    case CHECK_HTTP:
    case CHECK_HTTPS:
        if (!is_valid_http_path(text)) {
            return "is not a valid path: expected a path like /healthz, of at most 127 bytes";
        }
        target = text;
        break;
    case CHECK_DNS:
        if (strlen(text) >= SERVICE_TARGET_SIZE || !target_is_dns_name(text, strlen(text))) {
            return "is not a valid domain name: expected a name like example.com, of at most 127 bytes and "
                   "without a server, because each backend is asked";
        }
        target = text;
        break;
    case CHECK_EXEC:
        if (!target_is_program(text)) {
            return "is not a valid program name: expected a file in the nodes' checks-dir, without a path";
        }
        target = text;
        break;
    }
    check->kind = kind;
    text_copy_padded(check->target, sizeof check->target, target, strlen(target));
    return NULL;
}

void service_adjust_health_check_defaults(struct service *service, bool every_given, bool timeout_given)
{
    struct check_spec *check = &service->check;

    if (!every_given) {
        check->every_ms = MAX(check->every_ms, target_least_ms(check->kind));
    }
    if (!timeout_given && check->timeout_ms > check->every_ms) {
        check->timeout_ms = check->every_ms;
    }
}

uint16_t service_get_backend_port(const struct service *service, const struct backend *backend)
{
    if (backend->at.port != 0) {
        return backend->at.port;
    }
    uint16_t fixed_port = service_find_fixed_port(service);
    return fixed_port != 0 ? fixed_port : service->ports[0].first;
}

bool service_backend_lacks_ipv6_brackets(const struct service *service, const struct backend *backend,
                                         struct endpoint *ret_meant)
{
    char text[ADDR_TEXT_MAX];
    uint64_t last_group = 0;

    if (backend->at.port != 0) {
        return false;
    }
    addr_format(&backend->at.addr, text);
    char *last_colon = strrchr(text, ':');
    if (last_colon == NULL) {
        return false;
    }
    if (!parse_decimal_number(last_colon + 1, &last_group)) {
        return false;
    }
    if (last_group == 0) {
        return false;
    }
    bool looks_like_port = last_group >= LIKELY_PORT_MIN;
    FOR_FIRST(range, service->ports, service->n_ports) {
        if (!port_range_is_wide(range) && last_group >= range->first && last_group <= range->last) {
            looks_like_port = true;
        }
    }
    if (!looks_like_port) {
        return false;
    }
    *last_colon = '\0';
    ret_meant->port = (uint16_t)last_group;
    return addr_parse(text, &ret_meant->addr) == 0;
}

int service_find_backend(const struct service *service, const struct endpoint *at)
{
    int found = SLOT_NONE;

    for (int i = 0; i < service->n_backends; i++) {
        const struct backend *backend = &service->backends[i];

        if (addr_equal(&backend->at.addr, &at->addr) &&
            (at->port == 0 || service_get_backend_port(service, backend) == at->port)) {
            if (found != SLOT_NONE) {
                return SERVICE_BACKEND_AMBIGUOUS;
            }
            found = i;
        }
    }
    return found;
}
