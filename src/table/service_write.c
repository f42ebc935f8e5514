/* A service as text, and two of them compared. */

#include "base/buffer.h"
#include "table/service_text.h"

/* ------------------------------------------------------------------ writing */

/* In quotes where YAML would take it for something else. */
static void write_quoted(struct buffer *to, const char *text)
{
    buffer_print(to, text[strcspn(text, ":[]")] != '\0' ? "\"%s\"" : "%s", text);
}

static void write_ports(const struct service *service, struct buffer *to)
{
    buffer_put(to, "[");
    for (int i = 0; i < service->n_ports; i++) {
        buffer_print(to, "%s%u%s", i > 0 ? ", " : "", service->ports[i], service->protocol == SERVICE_UDP ? "/udp" : "");
    }
    buffer_put(to, "]");
}

static void write_backends(const struct service *service, struct buffer *to)
{
    buffer_put(to, "{");
    FOR_FIRST(backend, service->backends, service->n_backends) {
        buffer_put(to, backend > service->backends ? ", " : "");
        write_quoted(to, SERVICE_ENDPOINT_TEXT(&backend->at));
        buffer_print(to, backend->weight != BACKEND_WEIGHT_DEFAULT ? ": {weight: %u}" : ": {}", backend->weight);
    }
    buffer_put(to, "}");
}

static void write_allowed(const struct service *service, struct buffer *to)
{
    for (int i = 0; i < service->n_allow; i++) {
        buffer_put(to, i > 0 ? ", " : "[");
        write_quoted(to, PREFIX_TEXT(&service->allow[i]));
    }
    buffer_put(to, service->n_allow > 0 ? "]" : "");
}

void service_write(const struct service *service, int attribute, char ret[SERVICE_VALUE_SIZE])
{
    static const int PROBES[SERVICE_CHECK_KINDS_N] = {-1, SERVICE_CONNECT, SERVICE_HTTP, SERVICE_EXEC};
    const struct attribute *at = &SERVICE_ATTRIBUTES[attribute];
    struct buffer to = buffer_of(ret, SERVICE_VALUE_SIZE);
    uint32_t n = (uint32_t)attribute_number(at, service);

    if (attribute == SERVICE_PORTS) {
        write_ports(service, &to);
    } else if (attribute == SERVICE_TO) {
        write_backends(service, &to);
    } else if (attribute == SERVICE_ALLOW) {
        write_allowed(service, &to);
    } else if (PROBES[service->check.kind] == attribute) {
        buffer_put(&to, attribute == SERVICE_CONNECT ? "true" : service->check.target);
    } else if (n != at->standard && at->type == ATTRIBUTE_SERVICE_TIME) {
        buffer_print(&to, n % 1000 == 0 ? "%us" : "%ums", n % 1000 == 0 ? n / 1000 : n);
    } else if (n != at->standard) {
        buffer_put(&to, at->type == ATTRIBUTE_SERVICE_WORD ? at->words[n] : PHRASE("%u", n));
    }
}

/* ------------------------------------------------------------------ comparing */

static bool same_backends(const struct service *a, const struct service *b)
{
    for (int i = 0; i < a->n_backends && a->n_backends == b->n_backends; i++) {
        if (!endpoint_equal(&a->backends[i].at, &b->backends[i].at) || a->backends[i].weight != b->backends[i].weight) {
            return false;
        }
    }
    return a->n_backends == b->n_backends;
}

static bool same_allowed(const struct service *a, const struct service *b)
{
    for (int i = 0; i < a->n_allow && a->n_allow == b->n_allow; i++) {
        if (!addr_equal(&a->allow[i].addr, &b->allow[i].addr) || a->allow[i].len != b->allow[i].len) {
            return false;
        }
    }
    return a->n_allow == b->n_allow;
}

bool service_same(const struct service *a, const struct service *b, int attribute)
{
    if (attribute == SERVICE_VIPS) {
        return a->n_vips == b->n_vips && memcmp(a->vips, b->vips, sizeof a->vips) == 0;
    }
    if (attribute == SERVICE_PORTS) {
        return a->protocol == b->protocol && a->n_ports == b->n_ports && memcmp(a->ports, b->ports, sizeof a->ports) == 0;
    }
    if (attribute == SERVICE_TO) {
        return same_backends(a, b);
    }
    if (attribute == SERVICE_ALLOW) {
        return same_allowed(a, b);
    }
    if (SERVICE_ATTRIBUTES[attribute].type == ATTRIBUTE_SERVICE_PROBE) {
        return a->check.kind == b->check.kind && streq(a->check.target, b->check.target);
    }
    return attribute_number(&SERVICE_ATTRIBUTES[attribute], a) == attribute_number(&SERVICE_ATTRIBUTES[attribute], b);
}

bool service_equal(const struct service *a, const struct service *b)
{
    for (int i = 0; i < SERVICE_ATTRIBUTES_N; i++) {
        if (!service_same(a, b, i)) {
            return false;
        }
    }
    return true;
}
