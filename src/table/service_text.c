#include "table/service_text.h"

#include <strings.h>

#include "base/duration.h"
#include "table/target.h"

#define FIELD(member) offsetof(struct service, member), sizeof(((struct service *)0)->member)

#define LIST(n) .n_offset = offsetof(struct service, n)

const struct attribute SERVICE_ATTRIBUTES[SERVICE_ATTRIBUTES_N] = {
    [SERVICE_VIPS] = {"vips", .type = ATTRIBUTE_SERVICE_VIPS, LIST(n_vips), .expected = "a list of VIPs, like [web]"},
    [SERVICE_PORTS] = {"ports", .type = ATTRIBUTE_SERVICE_LIST, LIST(n_ports), .expected = "ports, like 443, 53/udp, 25,587 or 8000-8003"},
    [SERVICE_TO] = {"to", .type = ATTRIBUTE_SERVICE_BACKENDS, LIST(n_backends), .expected = "backends, like 10.0.0.11:8443 or 10.0.0.12"},
    [SERVICE_MODE] = {"mode", 0, ATTRIBUTE_SERVICE_WORD, FIELD(mode), .max = 1, .words = {"nat", "direct"}, .expected = "nat or direct"},
    [SERVICE_STICKY] = {"sticky", 0, ATTRIBUTE_SERVICE_WORD, FIELD(sticky), .max = 1, .words = {"none", "client"},
                        .expected = "client or none"},
    [SERVICE_ON_FAIL] = {"on-fail", 0, ATTRIBUTE_SERVICE_WORD, FIELD(keep), .max = 1, .words = {"reset", "keep"},
                         .expected = "reset or keep"},
    [SERVICE_ALLOW] = {"allow", .type = ATTRIBUTE_SERVICE_LIST, LIST(n_allow), .expected = "networks, like 10.0.0.0/8"},
    [SERVICE_CHECK] = {"check", .type = ATTRIBUTE_SECTION, .max = SERVICE_ATTRIBUTES_N - SERVICE_CHECK - 1, .or_zero = true,
                       .expected = "a map, like {http: /healthz, every: 1s}"},
    [SERVICE_HTTP] = {"http", .type = ATTRIBUTE_SERVICE_PROBE, .expected = "a path, like /healthz"},
    [SERVICE_CONNECT] = {"tcp", .type = ATTRIBUTE_SERVICE_PROBE, .expected = "true"},
    [SERVICE_EXEC] = {"exec", .type = ATTRIBUTE_SERVICE_PROBE, .expected = "the name of a program in the nodes' checks-dir"},
    [SERVICE_ASKED_PORT] = {"port", 0, ATTRIBUTE_SERVICE_NUMBER, FIELD(check.port), .max = 65535,
                            .expected = "a port from 1 to 65535, or 0 for the backend's own"},
    [SERVICE_EVERY] = {"every", 0, ATTRIBUTE_SERVICE_TIME, FIELD(check.every_ms), .min = 100, .max = TARGET_EVERY_MAX_MS, .standard = 1000,
                       .expected = "a time from 100ms to 1h"},
    [SERVICE_TIMEOUT] = {"timeout", 0, ATTRIBUTE_SERVICE_TIME, FIELD(check.timeout_ms), .min = TARGET_TIMEOUT_MIN_MS,
                         .max = TARGET_EVERY_MAX_MS, .standard = 1000, .expected = "a time from 10ms to every"},
    [SERVICE_FALL] = {"fall", 0, ATTRIBUTE_SERVICE_NUMBER, FIELD(check.fall), .min = 1, .max = TARGET_COUNT_MAX, .standard = 3,
                      .expected = "a number from 1 to 100"},
    [SERVICE_RISE] = {"rise", 0, ATTRIBUTE_SERVICE_NUMBER, FIELD(check.rise), .min = 1, .max = TARGET_COUNT_MAX, .standard = 2,
                      .expected = "a number from 1 to 100"},
};

int service_compare_endpoints(const struct endpoint *a, const struct endpoint *b)
{
    int order = addr_compare(&a->addr, &b->addr);

    return order != 0 ? order : (int)a->port - (int)b->port;
}

void service_default(struct service *service)
{
    memset(service, 0, sizeof *service);
    FOR_ALL(attribute, SERVICE_ATTRIBUTES) {
        attribute_put(attribute, service, attribute->standard);
    }
}

/* "123" with `unit` behind it; false: something else, or too large for 32 bits. */
static bool number(const char *text, const char *unit, uint64_t *ret)
{
    size_t digits = strspn(text, "0123456789");
    if (digits == 0 || digits > 9 || !streq(text + digits, unit)) {
        return false;
    }
    *ret = strtoul(text, NULL, 10);
    return true;
}

static bool time_of(const char *text, uint64_t *ret_ms)
{
    bool seconds = number(text, "", ret_ms);

    *ret_ms *= seconds ? 1000 : 1;
    return seconds || duration_read(text, ret_ms);
}

/* ------------------------------------------------------------------ lists */

/* Room for an item of `size` bytes before those[at] of n. */
static void *open_gap(void *those, unsigned at, unsigned n, size_t size)
{
    char *gap = (char *)those + at * size;

    memmove(gap + size, gap, (n - at) * size);
    memset(gap, 0, size);
    return gap;
}

static const char *add_port(struct service *service, uint64_t port)
{
    unsigned at = 0;

    while (at < service->n_ports && service->ports[at] < port) {
        at++;
    }
    if (at < service->n_ports && service->ports[at] == port) {
        return "is given twice";
    }
    if (service->n_ports == SERVICE_PORTS_MAX) {
        return "is one too many: a service has at most 16 ports";
    }
    *(uint16_t *)open_gap(service->ports, at, service->n_ports, sizeof service->ports[0]) = (uint16_t)port;
    service->n_ports++;
    return NULL;
}

/* "443", "53/udp", "8000-8003". */
static const char *add_ports(struct service *service, const char *text)
{
    const char *behind = text + strspn(text, "0123456789"), *protocol = behind;
    uint64_t first = 0, last = 0;
    bool good = number(text, behind, &first);

    if (*behind == '-') {
        protocol = behind + 1 + strspn(behind + 1, "0123456789");
        good = good && number(behind + 1, protocol, &last);
    } else {
        last = first;
    }
    bool udp = strcasecmp(protocol, "/udp") == 0;
    if (!good || first < 1 || last < first || last > 65535 || (!udp && *protocol != '\0' && strcasecmp(protocol, "/tcp") != 0)) {
        return "is no port: expected 1 to 65535, or a range like 8000-8003, with /udp behind it for UDP";
    }
    if (service->n_ports > 0 && service->protocol != (udp ? SERVICE_UDP : SERVICE_TCP)) {
        return "is of another protocol than the port before it: make a service of each";
    }
    service->protocol = udp ? SERVICE_UDP : SERVICE_TCP;
    const char *wrong = NULL;
    for (; wrong == NULL && first <= last; first++) {
        wrong = add_port(service, first);
    }
    return wrong;
}

bool service_endpoint(const char *text, struct endpoint *ret)
{
    char host[ADDR_TEXT_MAX + 2];
    size_t len = strlen(text);
    struct endpoint at = {0};

    if (endpoint_parse(text, &at) == 0) {
        *ret = at;
        return true;
    }
    bool bracket = len >= 2 && text[0] == '[' && text[len - 1] == ']';

    if (!text_fill(host, sizeof host, text + bracket, len - 2u * bracket) || addr_parse(host, &at.addr) != 0) {
        return false;
    }
    *ret = at;
    return true;
}

const char *service_endpoint_text(const struct endpoint *at, char ret[ENDPOINT_TEXT_MAX])
{
    return at->port != 0 ? endpoint_format(at, ret) : addr_format(&at->addr, ret);
}

/* "10.0.0.11:8443", and "10.0.0.11:8443=50" with a weight. */
static const char *add_backend(struct service *service, const char *text)
{
    char host[ENDPOINT_TEXT_MAX + 1];
    size_t len = strcspn(text, "=");
    struct endpoint at;
    uint64_t weight = BACKEND_WEIGHT_DEFAULT;
    unsigned place = 0;

    if (!text_fill(host, sizeof host, text, len)) {
        return "is no backend: expected ADDRESS or ADDRESS:PORT";
    }
    if (!service_endpoint(host, &at)) {
        return "is no backend: expected ADDRESS or ADDRESS:PORT, like 10.0.0.11:8443 or [2001:db8::11]:8443; names are not looked up";
    }
    if (text[len] == '=' && (!number(text + len + 1, "", &weight) || weight < 1 || weight > BACKEND_WEIGHT_MAX)) {
        return "has no weight from 1 to 1000; vipctl service drain takes it out of use";
    }
    while (place < service->n_backends && service_compare_endpoints(&service->backends[place].at, &at) < 0) {
        place++;
    }
    if (place < service->n_backends && service_compare_endpoints(&service->backends[place].at, &at) == 0) {
        return "is given twice";
    }
    if (service->n_backends == BACKENDS_MAX) {
        return "is one too many: a service has at most 32 backends";
    }
    struct backend *backend = open_gap(service->backends, place, service->n_backends, sizeof *backend);
    backend->at = at;
    backend->weight = (uint16_t)weight;
    service->n_backends++;
    return NULL;
}

static const char *add_allowed(struct service *service, const char *text)
{
    struct prefix prefix;
    unsigned at = 0;
    int order = 1;

    if (prefix_parse(text, &prefix, NULL) != 0) {
        return "is no network: expected ADDRESS/LENGTH, like 10.0.0.0/8";
    }
    prefix = prefix_network(prefix);
    for (; at < service->n_allow; at++) {
        order = addr_compare(&service->allow[at].addr, &prefix.addr);
        order = order != 0 ? order : (int)service->allow[at].len - (int)prefix.len;
        if (order >= 0) {
            break;
        }
    }
    if (at < service->n_allow && order == 0) {
        return "is given twice";
    }
    if (service->n_allow == SERVICE_ALLOW_MAX) {
        return "is one too many: a service allows at most 16 networks";
    }
    *(struct prefix *)open_gap(service->allow, at, service->n_allow, sizeof prefix) = prefix;
    service->n_allow++;
    return NULL;
}

static const char *add_item(struct service *service, int attribute, const char *text)
{
    return attribute == SERVICE_PORTS ? add_ports(service, text)
           : attribute == SERVICE_TO  ? add_backend(service, text)
                                      : add_allowed(service, text);
}

void service_empty(struct service *service, int attribute)
{
    if (attribute == SERVICE_PORTS) {
        memset(service->ports, 0, sizeof service->ports);
        service->n_ports = 0;
    } else if (attribute == SERVICE_TO) {
        memset(service->backends, 0, sizeof service->backends);
        service->n_backends = 0;
    } else if (attribute == SERVICE_ALLOW) {
        memset(service->allow, 0, sizeof service->allow);
        service->n_allow = 0;
    }
}

#define ITEM_SIZE 80

static const char *read_list(struct service *service, int attribute, const char *text, const char **ret_wrong)
{
    char item[ITEM_SIZE];

    /* "25,587/udp": what stands behind the last one is said of all */
    bool udp = attribute == SERVICE_PORTS && strlen(text) > 4 && strcasecmp(text + strlen(text) - 4, "/udp") == 0;
    if (attribute == SERVICE_ALLOW && (strcasecmp(text, "all") == 0 || strcasecmp(text, "none") == 0) && service->n_allow == 0) {
        return NULL; /* no network is every client */
    }
    for (;;) {
        text += strspn(text, " "); /* "10.0.0.11, 10.0.0.12" */
        size_t len = strcspn(text, ",");

        *ret_wrong = text;
        if (!text_fill(item, sizeof item - 4, text, len)) {
            return SERVICE_ATTRIBUTES[attribute].expected;
        }
        if (udp && strchr(item, '/') == NULL) {
            memcpy(item + len, "/udp", 5);
        }
        const char *wrong = add_item(service, attribute, item);
        if (wrong != NULL || text[len] == '\0') {
            return wrong;
        }
        text += len + 1;
    }
}

/* ------------------------------------------------------------------ one text */

static const char *read_check(struct service *service, int attribute, const char *text)
{
    struct service_check *check = &service->check;
    size_t len = strlen(text);

    if (attribute == SERVICE_HTTP && (text[0] != '/' || len >= sizeof check->target || text[strcspn(text, " \t\r\n\"")] != '\0')) {
        return "is no path: expected one like /healthz, of at most 127 bytes";
    }
    if (attribute == SERVICE_EXEC && (len >= sizeof check->target || !target_is_program(text))) {
        return "is no program's name: expected one in the nodes' checks-dir, without a path";
    }
    if (attribute == SERVICE_CONNECT && !streq(text, "true") && text[0] != '\0') {
        return "is not expected here: tcp asks the backend's port; 'port' asks another one";
    }
    memset(check->target, 0, sizeof check->target);
    check->kind = attribute == SERVICE_HTTP ? SERVICE_CHECK_HTTP : attribute == SERVICE_EXEC ? SERVICE_CHECK_EXEC : SERVICE_CHECK_TCP;
    if (check->kind != SERVICE_CHECK_TCP) {
        memcpy(check->target, text, len);
    }
    return NULL;
}

const char *service_read(struct service *service, int attribute, const char *text)
{
    const char *wrong;

    return service_read_item(service, attribute, text, &wrong);
}

const char *service_read_item(struct service *service, int attribute, const char *text, const char **ret_wrong)
{
    const struct attribute *at = &SERVICE_ATTRIBUTES[attribute];
    uint64_t n = 0;
    bool ok = false;

    *ret_wrong = text;
    if (at->type == ATTRIBUTE_SERVICE_LIST || at->type == ATTRIBUTE_SERVICE_BACKENDS) {
        return read_list(service, attribute, text, ret_wrong);
    }
    if (at->type == ATTRIBUTE_SERVICE_PROBE) {
        return read_check(service, attribute, text);
    }
    if (at->type == ATTRIBUTE_SERVICE_WORD) {
        for (; n < 2 && !ok; n += !ok) {
            ok = strcasecmp(text, at->words[n]) == 0;
        }
    } else {
        ok = at->type == ATTRIBUTE_SERVICE_TIME ? time_of(text, &n) : number(text, "", &n);
    }
    if (!ok || n < at->min || n > at->max) {
        return at->expected;
    }
    attribute_put(at, service, n);
    return NULL;
}

void service_settle(struct service *service, bool every_given, bool timeout_given)
{
    struct service_check *check = &service->check;

    if (check->kind == SERVICE_CHECK_EXEC && !every_given && check->every_ms < target_least_ms(CHECK_EXEC)) {
        check->every_ms = target_least_ms(CHECK_EXEC);
    }
    if (!timeout_given && check->timeout_ms > check->every_ms) {
        check->timeout_ms = check->every_ms;
    }
}

/* ------------------------------------------------------------------ backends */

uint16_t service_port_of(const struct service *service, const struct backend *backend)
{
    return backend->at.port != 0 ? backend->at.port : service->ports[0];
}

#define PORT_LIKELY 256 /* below, it is more likely a part of an IPv4 address, or a host's number */

bool service_hides_port(const struct service *service, const struct backend *backend, struct endpoint *ret_meant)
{
    char text[ADDR_TEXT_MAX];
    char *colon = strrchr(addr_format(&backend->at.addr, text), ':');
    uint64_t port = 0;
    bool served = false;

    if (backend->at.port != 0 || colon == NULL || !number(colon + 1, "", &port) || port == 0) {
        return false;
    }
    for (int i = 0; i < service->n_ports; i++) {
        served |= service->ports[i] == port;
    }
    *colon = '\0';
    ret_meant->port = (uint16_t)port;
    return (served || port >= PORT_LIKELY) && addr_parse(text, &ret_meant->addr) == 0;
}

int service_backend(const struct service *service, const struct endpoint *at)
{
    int found = SLOT_NONE;

    for (int i = 0; i < service->n_backends; i++) {
        const struct backend *backend = &service->backends[i];

        if (addr_equal(&backend->at.addr, &at->addr) && (at->port == 0 || service_port_of(service, backend) == at->port)) {
            found = found == SLOT_NONE ? i : -2;
        }
    }
    return found;
}
