/* This file formats the attributes of a service as YAML values, and compares two services. */

#include <string.h>

#include "base/buffer.h"
#include "table/service_pool.h"
#include "table/service_text.h"

/* Writes an endpoint or prefix, in quotes if it contains a character that is special in YAML's flow style. */
static void write_yaml_address(struct buffer *to, const char *text)
{
    if (strpbrk(text, ":[]") != NULL) {
        buffer_print(to, "\"%s\"", text);
    } else {
        buffer_append(to, text);
    }
}

static void write_ports(const struct service *service, struct buffer *to)
{
    buffer_append(to, "[");
    for (int i = 0; i < service->n_ports; i++) {
        buffer_print(to, "%s%u%s", i > 0 ? ", " : "", service->ports[i],
                     service->protocol == SERVICE_UDP ? "/udp" : "");
    }
    buffer_append(to, "]");
}

/* Writes the service's backup backends if `backups` is true, and otherwise its other backends. */
static void write_backends(const struct service *service, bool backups, struct buffer *to)
{
    const char *separator = "";

    if (backups && service_get_backup_backends(service) == 0) {
        return;
    }
    buffer_append(to, "{");
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (backend->backup != backups) {
            continue;
        }
        buffer_append(to, separator);
        separator = ", ";
        write_yaml_address(to, SERVICE_ENDPOINT_TEXT(&backend->at));
        if (backend->weight == BACKEND_WEIGHT_DEFAULT) {
            buffer_append(to, ": {}");
        } else {
            buffer_print(to, ": {weight: %u}", backend->weight);
        }
    }
    buffer_append(to, "}");
}

static void write_allowed_networks(const struct service *service, struct buffer *to)
{
    if (service->n_allow == 0) {
        return;
    }
    buffer_append(to, "[");
    for (int i = 0; i < service->n_allow; i++) {
        buffer_append(to, i > 0 ? ", " : "");
        write_yaml_address(to, PREFIX_TEXT(&service->allow[i]));
    }
    buffer_append(to, "]");
}

/*
 * Writes the value of the attribute "tcp", "http", "https" or "exec": "true", the HTTP path or the program's
 * name. Writes nothing if `attribute` does not match the health check's kind.
 */
static void write_check_kind_attribute(const struct service_check *check, int attribute, struct buffer *to)
{
    switch (check->kind) {
    case SERVICE_CHECK_PORT:
        break; /* SERVICE_CHECK_PORT is the default, and no attribute selects it. */
    case SERVICE_CHECK_TCP:
        if (attribute == SERVICE_CONNECT) {
            buffer_append(to, "true");
        }
        break;
    case SERVICE_CHECK_HTTP:
        if (attribute == SERVICE_HTTP) {
            buffer_append(to, check->target);
        }
        break;
    case SERVICE_CHECK_HTTPS:
        if (attribute == SERVICE_HTTPS) {
            buffer_append(to, check->target);
        }
        break;
    case SERVICE_CHECK_EXEC:
        if (attribute == SERVICE_EXEC) {
            buffer_append(to, check->target);
        }
        break;
    }
}

static void write_duration(struct buffer *to, uint32_t ms)
{
    if (ms % 1000 == 0) {
        buffer_print(to, "%us", ms / 1000);
    } else {
        buffer_print(to, "%ums", ms);
    }
}

void service_format_attribute(const struct service *service, int attribute, char ret[SERVICE_VALUE_SIZE])
{
    const struct attribute *row = &SERVICE_ATTRIBUTES[attribute];
    struct buffer to = buffer_from_array(ret, SERVICE_VALUE_SIZE);
    uint32_t number = (uint32_t)attribute_get_number(row, service);
    bool is_default = number == row->standard;

    switch ((enum service_attribute_index)attribute) {
    case SERVICE_PORTS:
        write_ports(service, &to);
        break;
    case SERVICE_TO:
    case SERVICE_BACKUP:
        write_backends(service, attribute == SERVICE_BACKUP, &to);
        break;
    case SERVICE_ALLOW:
        write_allowed_networks(service, &to);
        break;
    case SERVICE_HTTP:
    case SERVICE_HTTPS:
    case SERVICE_CONNECT:
    case SERVICE_EXEC:
        write_check_kind_attribute(&service->check, attribute, &to);
        break;
    case SERVICE_MODE:
    case SERVICE_STICKY:
    case SERVICE_ON_FAIL:
    case SERVICE_ALL_FAILED:
        if (!is_default) {
            buffer_append(&to, row->words[number]);
        }
        break;
    case SERVICE_EVERY:
    case SERVICE_TIMEOUT:
        if (!is_default) {
            write_duration(&to, number);
        }
        break;
    case SERVICE_PROBE_PORT:
    case SERVICE_FALL:
    case SERVICE_RISE:
        if (!is_default) {
            buffer_print(&to, "%u", number);
        }
        break;
    case SERVICE_CA:
        buffer_append(&to, service->check.ca);
        break;
    case SERVICE_INSECURE:
    case SERVICE_ROLE:
        if (!is_default) {
            buffer_append(&to, "true");
        }
        break;
    case SERVICE_VIPS:
    case SERVICE_CHECK:
    case SERVICE_ATTRIBUTES_N:
        break; /* The caller writes the names of the VIPs, and the section "check" has no value of its own. */
    }
}

/* Returns the index of the first backend from `index` on whose backup flag equals `backup`, or n_backends if
 * there is none. */
static int find_next_backend(const struct service *service, bool backup, int index)
{
    while (index < service->n_backends && service->backends[index].backup != backup) {
        index++;
    }
    return index;
}

/* Returns whether two services have the same backup backends or, if `backups` is false, the same other
 * backends. */
static bool are_backend_lists_equal(const struct service *a, const struct service *b, bool backups)
{
    int i = find_next_backend(a, backups, 0);
    int k = find_next_backend(b, backups, 0);

    while (i < a->n_backends && k < b->n_backends) {
        if (!endpoint_equal(&a->backends[i].at, &b->backends[k].at) ||
            a->backends[i].weight != b->backends[k].weight) {
            return false;
        }
        i = find_next_backend(a, backups, i + 1);
        k = find_next_backend(b, backups, k + 1);
    }
    return i == a->n_backends && k == b->n_backends;
}

static bool are_allowed_networks_equal(const struct service *a, const struct service *b)
{
    if (a->n_allow != b->n_allow) {
        return false;
    }
    for (int i = 0; i < a->n_allow; i++) {
        if (!addr_equal(&a->allow[i].addr, &b->allow[i].addr) || a->allow[i].len != b->allow[i].len) {
            return false;
        }
    }
    return true;
}

bool service_attribute_is_equal(const struct service *a, const struct service *b, int attribute)
{
    const struct attribute *row = &SERVICE_ATTRIBUTES[attribute];

    switch ((enum service_attribute_index)attribute) {
    case SERVICE_VIPS:
        return a->n_vips == b->n_vips && memcmp(a->vips, b->vips, sizeof a->vips) == 0;
    case SERVICE_PORTS:
        return a->protocol == b->protocol && a->n_ports == b->n_ports &&
               memcmp(a->ports, b->ports, sizeof a->ports) == 0;
    case SERVICE_TO:
    case SERVICE_BACKUP:
        return are_backend_lists_equal(a, b, attribute == SERVICE_BACKUP);
    case SERVICE_CA:
        return streq(a->check.ca, b->check.ca);
    case SERVICE_ALLOW:
        return are_allowed_networks_equal(a, b);
    case SERVICE_HTTP:
    case SERVICE_HTTPS:
    case SERVICE_CONNECT:
    case SERVICE_EXEC:
        return a->check.kind == b->check.kind && streq(a->check.target, b->check.target);
    case SERVICE_MODE:
    case SERVICE_STICKY:
    case SERVICE_ON_FAIL:
    case SERVICE_ALL_FAILED:
    case SERVICE_INSECURE:
    case SERVICE_ROLE:
    case SERVICE_CHECK:
    case SERVICE_PROBE_PORT:
    case SERVICE_EVERY:
    case SERVICE_TIMEOUT:
    case SERVICE_FALL:
    case SERVICE_RISE:
    case SERVICE_ATTRIBUTES_N:
        break;
    }
    return attribute_get_number(row, a) == attribute_get_number(row, b);
}

bool service_equal(const struct service *a, const struct service *b)
{
    for (int i = 0; i < SERVICE_ATTRIBUTES_N; i++) {
        if (!service_attribute_is_equal(a, b, i)) {
            return false;
        }
    }
    return true;
}
