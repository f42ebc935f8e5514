/* The table of a service's attributes, and the types that only services have. */

#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "table/attribute/type.h"
#include "table/service/service_host.h"
#include "table/service/service_pool.h"
#include "table/service/service_ports.h"
#include "table/service/service_text.h"
#include "table/target.h"

#define BACKEND_TEXT_SIZE (NAME_SIZE + 32) /* enough for "NODE:PORT=WEIGHT" and for an address */
#define PORT_TEXT_SIZE 16

static int parse_items_without_octal(struct config_reader *reader, const struct document_node *value,
                                     void *object)
{
    FOR_LISTED(item, value) {
        if (item->kind != DOCUMENT_SCALAR) {
            continue;
        }
        int err = config_refuse_octal(reader, item);
        if (err != 0) {
            return err;
        }
    }
    return attribute_parse_items(reader, value, object);
}

/* ------------------------------------------------------------------ VIPs */

/* A service's `vips` is not parsed here: cluster_services.c resolves the names when all VIPs are known. */
static int skip_service_vips(struct config_reader *reader, const struct document_node *value, void *object)
{
    return 0;
}

static void format_vips(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    const struct service *service = object;

    writer->put_vips(writer, service->vips, service->n_vips);
}

static bool are_vips_equal(const struct attribute *row, const void *a, const void *b)
{
    const struct service *in_a = a;
    const struct service *in_b = b;

    return in_a->n_vips == in_b->n_vips && memcmp(in_a->vips, in_b->vips, sizeof in_a->vips) == 0;
}

static const struct attribute_type VIP_LIST = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST,
    .form = FORM_STRINGS,
    .parse = skip_service_vips,
    .format = format_vips,
    .equal = are_vips_equal,
};

/* ------------------------------------------------------------------ ports */

static void clear_ports(const struct attribute *row, void *object)
{
    struct service *service = object;

    memset(service->ports, 0, sizeof service->ports);
    service->n_ports = 0;
}

static const char *add_ports(const struct attribute *row, void *object, const char *text,
                             const char **ret_invalid)
{
    return service_add_ports(object, text, ret_invalid);
}

static void format_ports(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    const struct service *service = object;
    const char *suffix = service->protocol == SERVICE_UDP ? "/udp" : "";
    char range_text[PORT_RANGE_TEXT_SIZE];
    char text[PORT_TEXT_SIZE];

    writer->begin_list(writer);
    FOR_FIRST(range, service->ports, service->n_ports) {
        if (!service_has_few_ports(service)) {
            service_format_port_range(range, range_text);
            writer->put_keyword(writer, text_format(text, sizeof text, "%s%s", range_text, suffix));
            continue;
        }
        for (unsigned port = range->first; port <= range->last; port++) {
            writer->put_keyword(writer, text_format(text, sizeof text, "%u%s", port, suffix));
        }
    }
    writer->end(writer);
}

static bool are_ports_equal(const struct attribute *row, const void *a, const void *b)
{
    const struct service *in_a = a;
    const struct service *in_b = b;

    return in_a->protocol == in_b->protocol && in_a->n_ports == in_b->n_ports &&
           memcmp(in_a->ports, in_b->ports, sizeof in_a->ports) == 0;
}

static const struct attribute_type PORT_LIST = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST,
    .parse = parse_items_without_octal,
    .format = format_ports,
    .equal = are_ports_equal,
    .clear = clear_ports,
    .add_item = add_ports,
};

/* ------------------------------------------------------------------ backends */

static bool is_backup_row(const struct attribute *row)
{
    return row == &SERVICE_ATTRIBUTES[SERVICE_BACKUP];
}

static void clear_backends(const struct attribute *row, void *object)
{
    struct service *service = object;

    memset(service->backends, 0, sizeof service->backends);
    service->n_backends = 0;
}

static const char *add_backends(const struct attribute *row, void *object, const char *text,
                                const char **ret_invalid)
{
    return service_add_backends(object, is_backup_row(row), text, ret_invalid);
}

/* Returns whether the value of a backend is empty, or a map whose only key is `weight`. */
static bool is_valid_backend_value(const struct document_node *value)
{
    if (config_is_nothing(value)) {
        return true;
    }
    if (value->kind != DOCUMENT_MAP) {
        return false;
    }
    if (value->n > 1) {
        return false;
    }
    const struct document_node *weight = value->first;
    return weight == NULL || (streq(weight->key->text, "weight") && weight->kind == DOCUMENT_SCALAR);
}

/* Converts the map entry `"10.0.0.11:8443": {weight: 50}` to the string "10.0.0.11:8443=50". */
static int format_backend_entry(struct config_reader *reader, const struct document_node *item,
                                char ret[BACKEND_TEXT_SIZE])
{
    const struct document_node *weight = item->kind == DOCUMENT_MAP ? item->first : NULL;

    if (!is_valid_backend_value(item)) {
        return config_refuse(reader, item, "backend '%.60s': expected {} or {weight: 50}", item->key->text);
    }
    if (weight == NULL) {
        snprintf(ret, BACKEND_TEXT_SIZE, "%.70s", item->key->text);
        return 0;
    }
    snprintf(ret, BACKEND_TEXT_SIZE, "%.70s=%.16s", item->key->text, weight->text);
    return config_refuse_octal(reader, weight);
}

static int parse_backend(struct config_reader *reader, const struct document_node *at, const char *text,
                         struct service *service)
{
    char name[NAME_SIZE];
    const char *rest = service_split_node_name(text, name);
    int node = rest != NULL && strcasecmp(text, "none") != 0 ? cluster_find_node(reader, name) : SLOT_NONE;

    if (node == SLOT_NONE) {
        return attribute_parse_item(reader, at, text, service);
    }
    const char *problem = service_add_node_backend(service, is_backup_row(reader->key->attribute),
                                                   cluster_of(reader)->table, node, rest);
    return problem != NULL ? config_refuse(reader, at, "'%s' %s", text, problem) : 0;
}

static int parse_comma_separated_backends(struct config_reader *reader, const struct document_node *item,
                                          struct service *service)
{
    char text[BACKEND_TEXT_SIZE];
    const char *rest = item->text;

    do {
        rest += strspn(rest, " ");
        size_t len = strcspn(rest, ",");

        TEXT_PRINT(text, "%.*s", (int)len, rest);
        int err = parse_backend(reader, item, text, service);
        if (err != 0) {
            return err;
        }
        rest += len;
    } while (*rest++ == ',');
    return 0;
}

/* Parses one item of a list of backends, or one entry of a map. */
static int parse_backend_item(struct config_reader *reader, const struct document_node *item, bool is_in_map,
                              struct service *service)
{
    char backend[BACKEND_TEXT_SIZE];

    if (!is_in_map) {
        int err = cluster_read_scalar(reader, item, reader->key->attribute->expected);
        return err != 0 ? err : parse_comma_separated_backends(reader, item, service);
    }
    int err = format_backend_entry(reader, item, backend);
    return err != 0 ? err : parse_backend(reader, item->key, backend, service);
}

static int parse_backends(struct config_reader *reader, const struct document_node *value, void *object)
{
    clear_backends(reader->key->attribute, object);
    FOR_LISTED(item, value) {
        int err = parse_backend_item(reader, item, value->kind == DOCUMENT_MAP, object);
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

static const char *format_backend_name(const struct table *table, const struct backend *backend,
                                       char ret[BACKEND_TEXT_SIZE])
{
    if (backend->node == 0) {
        return service_format_endpoint(&backend->at, ret);
    }
    const char *name = table->nodes[backend->node - 1].name;
    return backend->at.port == 0 ? name
                                 : text_format(ret, BACKEND_TEXT_SIZE, "%s:%u", name, backend->at.port);
}

static void format_backends(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    const struct service *service = object;

    writer->begin_map(writer);
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (backend->backup != is_backup_row(row)) {
            continue;
        }
        writer->put_key(writer, format_backend_name(writer->table, backend, (char[BACKEND_TEXT_SIZE]){0}));
        writer->begin_map(writer);
        if (backend->weight != BACKEND_WEIGHT_DEFAULT) {
            writer->put_key(writer, "weight");
            writer->put_number(writer, backend->weight);
        }
        writer->end(writer);
    }
    writer->end(writer);
}

static bool are_backends_omitted(const struct attribute *row, const void *object)
{
    return is_backup_row(row) && service_get_backup_backends(object) == 0;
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
            a->backends[i].weight != b->backends[k].weight || a->backends[i].node != b->backends[k].node) {
            return false;
        }
        i = find_next_backend(a, backups, i + 1);
        k = find_next_backend(b, backups, k + 1);
    }
    return i == a->n_backends && k == b->n_backends;
}

static bool are_backends_equal(const struct attribute *row, const void *a, const void *b)
{
    return are_backend_lists_equal(a, b, is_backup_row(row));
}

static const struct attribute_type BACKEND_LIST = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST | CONFIG_MAP,
    .parse = parse_backends,
    .format = format_backends,
    .is_omitted = are_backends_omitted,
    .equal = are_backends_equal,
    .clear = clear_backends,
    .add_item = add_backends,
};

/* ------------------------------------------------------------------ allowed networks */

static void clear_networks(const struct attribute *row, void *object)
{
    struct service *service = object;

    memset(service->allow, 0, sizeof service->allow);
    service->n_allow = 0;
}

static const char *add_networks(const struct attribute *row, void *object, const char *text,
                                const char **ret_invalid)
{
    return service_add_allowed_networks(object, text, ret_invalid);
}

static void format_networks(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    const struct service *service = object;

    if (service->n_allow == 0) {
        writer->put_keyword(writer, "all");
        return;
    }
    writer->begin_list(writer);
    FOR_FIRST(network, service->allow, service->n_allow) {
        writer->put_string(writer, PREFIX_TEXT(network));
    }
    writer->end(writer);
}

static bool are_networks_equal(const struct attribute *row, const void *a, const void *b)
{
    const struct service *in_a = a;
    const struct service *in_b = b;

    if (in_a->n_allow != in_b->n_allow) {
        return false;
    }
    for (int i = 0; i < in_a->n_allow; i++) {
        if (!addr_equal(&in_a->allow[i].addr, &in_b->allow[i].addr) ||
            in_a->allow[i].len != in_b->allow[i].len) {
            return false;
        }
    }
    return true;
}

static const struct attribute_type NETWORK_LIST = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST,
    .parse = attribute_parse_items,
    .format = format_networks,
    .equal = are_networks_equal,
    .clear = clear_networks,
    .add_item = add_networks,
};

/* ------------------------------------------------------------------ the health check's method */

/* Returns the kind of health check that a row of the type CHECK_METHOD selects. */
static enum check_kind get_selected_kind(const struct attribute *row)
{
    static const enum check_kind KINDS[SERVICE_ATTRIBUTES_N] = {
        [SERVICE_HTTP] = CHECK_HTTP, [SERVICE_HTTPS] = CHECK_HTTPS, [SERVICE_CONNECT] = CHECK_TCP,
        [SERVICE_EXEC] = CHECK_EXEC, [SERVICE_DNS] = CHECK_DNS,
    };

    return KINDS[row - SERVICE_ATTRIBUTES];
}

static const char *set_check_method(const struct attribute *row, void *object, const char *text,
                                    const char **ret_invalid)
{
    struct service *service = object;

    return service_set_check_method(&service->check, get_selected_kind(row), text);
}

static void format_check_method(struct attribute_writer *writer, const struct attribute *row,
                                const void *object)
{
    const struct service *service = object;

    writer->put_string(writer, service->check.kind == CHECK_TCP ? "true" : service->check.target);
}

static bool is_check_method_omitted(const struct attribute *row, const void *object)
{
    const struct service *service = object;

    return service->check.kind != get_selected_kind(row);
}

static bool are_check_methods_equal(const struct attribute *row, const void *a, const void *b)
{
    const struct service *in_a = a;
    const struct service *in_b = b;

    return in_a->check.kind == in_b->check.kind && streq(in_a->check.target, in_b->check.target);
}

static const struct attribute_type CHECK_METHOD = {
    .kinds = CONFIG_SCALAR,
    .parse = parse_items_without_octal,
    .format = format_check_method,
    .is_omitted = is_check_method_omitted,
    .equal = are_check_methods_equal,
    .add_item = set_check_method,
};

/* ------------------------------------------------------------------ the table */

#define FIELD(member) offsetof(struct service, member), sizeof(((struct service *)0)->member)

#define LIST(n) .n_offset = offsetof(struct service, n)

/* clang-format off */
/* The options that services have always had keep their lenient syntax. */
#define CHECK_ROW(from, kind_of_value, member, key, how, ...) {key, 0, &(how), FIELD(check.member), from, .is_lenient = (from) == 0, __VA_ARGS__},

const struct attribute SERVICE_ATTRIBUTES[SERVICE_ATTRIBUTES_N] = {
    /** Default: required. */
    [SERVICE_VIPS] = {"vips", .type = &VIP_LIST, LIST(n_vips), .expected = "a list of VIPs, like [web]",
        .option = "vip", .value = "VIP,..", .help = "the VIPs on which the service accepts connections, by name or address"},
    /** Default: required. */
    [SERVICE_PORTS] = {"ports", .type = &PORT_LIST, LIST(n_ports), .expected = "ports, like 443, 53/udp, 25,587, 10000-20000 or all", .is_lenient = true,
        .option = "port", .value = "PORT,..", .help = "the ports to load-balance, like 443, 53/udp, 25,587, 10000-20000/udp or all; traffic to other ports still goes to the node that holds the VIP"},
    /** Default: required. The backends, each as `ADDRESS`, `"ADDRESS:PORT"`, `NODE` or `"NODE:PORT"`. To set
     * weights, map each backend to `{weight: N}`, from 1 to 1000. The default weight is 100. */
    [SERVICE_TO] = {"to", .type = &BACKEND_LIST, LIST(n_backends), .expected = "backends, like 10.0.0.11:8443 or 10.0.0.12", .is_lenient = true,
        .value = "BACKEND,..", .help = "the backends, each as ADDRESS[:PORT][=WEIGHT], or with the name of a node as its ADDRESS (default: the service's port, and weight 100)"},
    [SERVICE_BACKUP] = {"backup", .type = &BACKEND_LIST, .since = 6, .expected = "backends, like 10.0.0.13:8443 or 10.0.0.13", .is_lenient = true,
        .value = "BACKEND,..", .help = "backends that are used only while all other backends are down or drained; \"none\" clears the list"},
    [SERVICE_MODE] = {"mode", 0, &ATTRIBUTE_WORD, FIELD(mode), .max = SERVICE_DNAT, .words = {"nat", "direct", "dnat"}, .is_lenient = true,
        .value = "MODE", .help = "nat (default): SNAT, which needs no setup on the backends; dnat: the backends see the client's address, and route their replies through a VIP of the same group; direct: direct server return (DSR), for which each backend must have the VIP configured"},
    [SERVICE_STICKY] = {"sticky", 0, &ATTRIBUTE_WORD, FIELD(sticky), .max = 1, .words = {"none", "client"}, .is_lenient = true,
        .value = "client|none", .help = "client: send all connections from one client address to the same backend (default: none)"},
    [SERVICE_ON_FAIL] = {"on-fail", 0, &ATTRIBUTE_WORD, FIELD(keep), .max = 1, .words = {"reset", "keep"}, .is_lenient = true,
        .value = "reset|keep", .help = "when a backend fails: reset its open TCP connections (default), or keep them"},
    [SERVICE_ALL_FAILED] = {"all-failed", 0, &ATTRIBUTE_WORD, FIELD(refuse), .since = 6, .max = 1, .words = {"use", "refuse"}, .is_lenient = true,
        .role_offset = offsetof(struct service, check.role), .value = "use|refuse", .help = "when every backend fails its health check: use all backends anyway (default), or refuse clients (default with --role)"},
    /** Default: required. */
    [SERVICE_ALLOW] = {"allow", .type = &NETWORK_LIST, LIST(n_allow), .expected = "networks, like 10.0.0.0/8", .is_lenient = true, .is_always_exported = true,
        .value = "PREFIX,..", .help = "accept only clients from these networks; \"all\" makes the service public"},
    [SERVICE_MANAGED_BY] = MANAGED_BY_ROW(0, FIELD(managed_by)),
    [SERVICE_CHECK] = {"check", .type = &ATTRIBUTE_SECTION, .max = SERVICE_ATTRIBUTES_N - SERVICE_CHECK - 1, .or_zero = true, .expected = "a map, like {http: /healthz, every: 1s}"},
    [SERVICE_HTTP] = {"http", .type = &CHECK_METHOD, .expected = "a path, like /healthz", .is_lenient = true,
        .value = "PATH", .help = "health check: an HTTP GET of PATH returns a 2xx or 3xx status"},
    [SERVICE_HTTPS] = {"https", .type = &CHECK_METHOD, .since = 6, .expected = "a path, like /healthz", .is_lenient = true,
        .value = "PATH", .help = "health check: an HTTPS GET of PATH returns a 2xx or 3xx status"},
    [SERVICE_CONNECT] = {"tcp", .type = &CHECK_METHOD, .expected = "true", .is_lenient = true,
        .value = "", .help = "health check: the backend accepts a TCP connection (the default, except for UDP services and those "
             "with only wide port ranges)"},
    [SERVICE_EXEC] = {"exec", .type = &CHECK_METHOD, .expected = "the name of a program in the nodes' checks-dir", .is_lenient = true,
        .value = "NAME", .help = "health check: this program in the node's checks-dir exits with 0; the variable VIPD_BACKEND names the backend"},
    [SERVICE_DNS] = {"dns", .type = &CHECK_METHOD, .since = 8, .expected = "a domain name, like example.com",
        .value = "NAME", .help = "health check: the backend answers a DNS query for NAME by UDP, with NOERROR or NXDOMAIN"},
    /** Default: the backend's port. */
    [SERVICE_PROBE_PORT] = {"port", 0, &ATTRIBUTE_NUMBER, FIELD(check.port), .max = 65535, .expected = "a port from 1 to 65535, or 0 for the backend's port", .is_lenient = true,
        .option = "check-port", .value = "PORT", .help = "the port that the health check tests (default: the backend's port)"},
    CHECK_ROWS(CHECK_ROW, CHECK_ROW, CHECK_ROW_SKIPPED, 1)
};
/* clang-format on */

void service_init_defaults(struct service *service)
{
    memset(service, 0, sizeof *service);
    service->check.kind = CHECK_PORT;
    FOR_ALL(attribute, SERVICE_ATTRIBUTES) {
        attribute_set_number(attribute, service, attribute->standard);
    }
}

const char *service_parse_attribute(struct service *service, int attribute, const char *text)
{
    return attribute_add_item(&SERVICE_ATTRIBUTES[attribute], service, text);
}

bool service_equal(const struct service *a, const struct service *b)
{
    for (int i = 0; i < SERVICE_ATTRIBUTES_N; i++) {
        if (!attribute_is_equal(&SERVICE_ATTRIBUTES[i], a, b)) {
            return false;
        }
    }
    return true;
}
