/* Writes the result of an import (the draft) as a cluster document; see docs/reference/cluster-document.md.
 *
 * Each object becomes one line, with a comment that names its origin in the imported configuration:
 *
 *       name: {key: value, key: value}  # file:line
 *
 * The format_*() functions return strings that live in the import's arena. */

#include <string.h>

#include "base/buffer.h"
#include "base/yaml_scalar.h"
#include "import/import_private.h"

#define BACKEND_WEIGHT_MAX 1000

const char *draft_format_yaml_scalar(struct import *import, const char *text)
{
    size_t size = YAML_QUOTED_SIZE(strlen(text));
    struct buffer scalar = buffer_from_array(arena_alloc(&import->arena, size), size);

    yaml_append_scalar(&scalar, text);
    return scalar.bytes;
}

static const char *format_duration(struct import *import, uint32_t ms)
{
    if (ms % 60000 == 0 && ms > 0) {
        return IMPORT_PRINT(import, "%um", ms / 60000);
    }
    if (ms % 1000 == 0) {
        return IMPORT_PRINT(import, "%us", ms / 1000);
    }
    return IMPORT_PRINT(import, "%ums", ms);
}

/*
 * Starts the YAML line of an object, such as a VIP or a service: initialises `line` with the object's name
 * and the opening brace of its attributes.
 */
static void begin_yaml_object_line(struct import *import, struct text *line, const char *name)
{
    *line = (struct text){.arena = &import->arena};
    text_append_format(line, "  %s: {", draft_format_yaml_scalar(import, name));
}

/*
 * Appends `line` to the document, with the closing brace and a comment that names the input file and line
 * from which the object was imported.
 */
static void finish_yaml_object_line(struct import *import, struct text *line, struct place origin)
{
    text_append_format(&import->document, "%s}", text_get_string(line));
    if (origin.line > 0) {
        text_append_format(&import->document, "  # %s:%d", origin.file, origin.line);
    }
    text_append_format(&import->document, "\n");
}

/* Appends "key: value" to an open YAML map, unless `value` is NULL. `value` must already be valid YAML. */
static void add_attribute(struct text *map, const char *key, const char *value)
{
    if (value != NULL) {
        text_append_format(map, "%s%s: %s", map->bytes[map->len - 1] == '{' ? "" : ", ", key, value);
    }
}

/* Appends a string attribute to an open YAML map, in quotes if necessary, unless `value` is NULL. */
static void add_string_attribute(struct import *import, struct text *map, const char *key, const char *value)
{
    if (value != NULL) {
        add_attribute(map, key, draft_format_yaml_scalar(import, value));
    }
}

static void add_number_if_nonzero(struct text *map, const char *key, unsigned number)
{
    if (number != 0) {
        add_attribute(map, key, FORMAT_TEMP("%u", number));
    }
}

static void add_duration_if_nonzero(struct import *import, struct text *map, const char *key, uint32_t ms)
{
    if (ms != 0) {
        add_attribute(map, key, format_duration(import, ms));
    }
}

/* Returns the preferred nodes and their weights as a YAML map, or NULL if no node is preferred. */
static const char *format_preferred_nodes(struct import *import, const struct draft_placement *placement)
{
    struct text map = {.arena = &import->arena};

    if (placement->prefer_all != 0) {
        return IMPORT_PRINT(import, "{\"*\": %u}", placement->prefer_all);
    }
    for (int i = 0; i < import->draft.n_nodes; i++) {
        if (placement->prefer[i] != 0) {
            text_append_format(&map, "%s%s: %u", map.len == 0 ? "{" : ", ",
                               draft_format_yaml_scalar(import, import->draft.nodes[i].name),
                               placement->prefer[i]);
        }
    }
    if (map.len == 0) {
        return NULL;
    }
    return IMPORT_PRINT(import, "%s}", text_get_string(&map));
}

/* Returns `n` strings as a YAML list such as "[a, b]", or NULL if `n` is 0. */
static const char *format_string_list(struct import *import, const char *const *strings, size_t n)
{
    struct text list = {.arena = &import->arena};

    if (n == 0) {
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        text_append_format(&list, "%s%s", i == 0 ? "[" : ", ", draft_format_yaml_scalar(import, strings[i]));
    }
    return IMPORT_PRINT(import, "%s]", text_get_string(&list));
}

/* Returns the value of the attribute "failback", or NULL if the imported configuration does not set it. */
static const char *format_failback(struct import *import, int64_t failback_ms)
{
    if (failback_ms == DRAFT_FAILBACK_UNSET) {
        return NULL;
    }
    if (failback_ms == 0) {
        return "never";
    }
    if (failback_ms > 1) {
        return IMPORT_PRINT(import, "after %s", format_duration(import, (uint32_t)failback_ms));
    }
    return "auto";
}

static void add_placement_attributes(struct import *import, struct text *line,
                                     const struct draft_placement *placement)
{
    add_attribute(line, "prefer", format_preferred_nodes(import, placement));
    add_attribute(line, "require", format_string_list(import, placement->require, placement->n_require));
    add_attribute(line, "failback", format_failback(import, placement->failback_ms));
}

static void write_settings_section(struct import *import)
{
    const struct draft *draft = &import->draft;

    /*
     * Only an import from kube-vip sets a BGP AS number, and such an import sets no options for gratuitous
     * ARP. So the key "settings", which holds both, is never written twice.
     */
    if (draft->bgp_as != 0) {
        text_append_format(&import->document, "settings: {bgp: {as: %u}}\n", draft->bgp_as);
    }
    if (draft->announce_count == 0 && draft->announce_refresh_s == 0) {
        return;
    }

    struct text map = {.arena = &import->arena};
    text_append_format(&map, "settings: {announce: {");
    add_number_if_nonzero(&map, "count", draft->announce_count);
    add_duration_if_nonzero(import, &map, "interval", draft->announce_interval_ms);
    if (draft->announce_refresh_s != 0) {
        add_attribute(&map, "refresh", IMPORT_PRINT(import, "%us", draft->announce_refresh_s));
    }
    text_append_format(&import->document, "%s}}\n", text_get_string(&map));
}

static void write_checks_section(struct import *import)
{
    if (import->draft.n_checks == 0) {
        return;
    }
    text_append_format(&import->document, "checks:\n");
    FOR_FIRST(check, import->draft.checks, import->draft.n_checks) {
        struct text line;

        begin_yaml_object_line(import, &line, check->name);
        add_attribute(&line, check_kind_text(check->kind), draft_format_yaml_scalar(import, check->target));
        add_string_attribute(import, &line, "host", check->host);
        add_string_attribute(import, &line, "expect", check->expect);
        add_duration_if_nonzero(import, &line, "every", check->every_ms);
        add_duration_if_nonzero(import, &line, "timeout", check->timeout_ms);
        add_number_if_nonzero(&line, "fall", check->fall);
        add_number_if_nonzero(&line, "rise", check->rise);
        add_number_if_nonzero(&line, "weight", check->weight);
        finish_yaml_object_line(import, &line, check->at);
    }
}

static void write_groups_section(struct import *import)
{
    if (import->draft.n_groups == 0) {
        return;
    }
    text_append_format(&import->document, "groups:\n");
    FOR_FIRST(group, import->draft.groups, import->draft.n_groups) {
        struct text line;

        begin_yaml_object_line(import, &line, group->name);
        add_placement_attributes(import, &line, &group->wish);
        finish_yaml_object_line(import, &line, group->at);
    }
}

/* Returns the names of the nodes in the bit set as a YAML list, or NULL if the set is empty. */
static const char *format_node_list(struct import *import, uint64_t nodes)
{
    const char *names[NODES_MAX];
    size_t n = 0;

    FOR_BITS(node, nodes) {
        names[n++] = import->draft.nodes[node].name;
    }
    return format_string_list(import, names, n);
}

/* Returns one user hook as a YAML map, or NULL if `program` is NULL. */
static const char *format_hook(struct import *import, const char *program, uint32_t timeout_ms)
{
    if (program == NULL) {
        return NULL;
    }
    return IMPORT_PRINT(import, "{run: %s, timeout: %s}", draft_format_yaml_scalar(import, program),
                        format_duration(import, timeout_ms));
}

/* Returns the user hooks of a VIP as a YAML map, or NULL if it has none. */
static const char *format_vip_hooks(struct import *import, const struct draft_vip *vip)
{
    struct text map = {.arena = &import->arena};

    if (vip->after_take == NULL && vip->after_release == NULL) {
        return NULL;
    }
    text_append_format(&map, "{");
    add_attribute(&map, "after-take", format_hook(import, vip->after_take, vip->hook_timeout_ms));
    add_attribute(&map, "after-release", format_hook(import, vip->after_release, vip->hook_timeout_ms));
    text_append_format(&map, "}");
    return text_get_string(&map);
}

static void write_vip_line(struct import *import, const struct draft_vip *vip)
{
    struct text line;

    begin_yaml_object_line(import, &line, vip->name);
    add_string_attribute(import, &line, "address", PREFIX_TEXT(&vip->address));
    add_string_attribute(import, &line, "dev", vip->dev);
    if (vip->group >= 0) {
        add_string_attribute(import, &line, "group", import->draft.groups[vip->group].name);
    }
    add_attribute(&line, "nodes", format_node_list(import, vip->nodes));
    if (vip->group < 0) {
        add_placement_attributes(import, &line, &vip->wish);
    }
    add_attribute(&line, "track", format_string_list(import, vip->track, vip->n_track));
    add_attribute(&line, "unit", format_string_list(import, vip->units, vip->n_units));
    add_attribute(&line, "route", format_string_list(import, vip->routes.of, vip->routes.n));
    add_attribute(&line, "rule", format_string_list(import, vip->rules.of, vip->rules.n));
    add_number_if_nonzero(&line, "vmac", vip->vmac);
    add_attribute(&line, "source", vip->is_source ? "true" : NULL);
    add_attribute(&line, "source-subnet", vip->is_source ? "true" : NULL);
    add_attribute(&line, "bgp", vip->is_bgp ? "true" : NULL);
    add_attribute(&line, "apart-from", format_string_list(import, vip->apart, vip->n_apart));
    add_attribute(&line, "stateless", vip->is_stateless ? "true" : NULL);
    add_attribute(&line, "enabled", vip->is_disabled ? "false" : NULL);
    add_attribute(&line, "probe", import->draft.no_probe ? "false" : NULL);
    add_attribute(&line, "hooks", format_vip_hooks(import, vip));
    finish_yaml_object_line(import, &line, vip->at);
}

static void write_vips_section(struct import *import)
{
    if (import->draft.n_vips == 0) {
        return;
    }
    text_append_format(&import->document, "vips:\n");
    FOR_FIRST(vip, import->draft.vips, import->draft.n_vips) {
        write_vip_line(import, vip);
    }
}

/* Formats the address of a backend, with its port if it has one. Returns `ret`. */
static const char *format_backend_address(const struct draft_backend *backend, char ret[ENDPOINT_TEXT_MAX])
{
    struct endpoint endpoint = {.addr = backend->addr, .port = (uint16_t)backend->port};

    if (backend->port == 0) {
        return addr_format(&backend->addr, ret);
    }
    return endpoint_format(&endpoint, ret);
}

/* Returns the backends of a service as a YAML map, such as {"10.0.0.11:8443": {weight: 50}}. Weights are
 * omitted if they are all equal, and scaled down if one exceeds BACKEND_WEIGHT_MAX. */
static const char *format_service_backends(struct import *import, const struct draft_service *service)
{
    struct text map = {.arena = &import->arena};
    unsigned max_weight = 0;
    unsigned min_weight = UINT32_MAX;

    FOR_FIRST(backend, service->backends, service->n_backends) {
        max_weight = MAX(backend->weight, max_weight);
        min_weight = MIN(backend->weight, min_weight);
    }
    FOR_FIRST(backend, service->backends, service->n_backends) {
        char address[ENDPOINT_TEXT_MAX];
        unsigned weight = backend->weight;

        if (max_weight > BACKEND_WEIGHT_MAX) {
            weight = 1 + backend->weight * (BACKEND_WEIGHT_MAX - 1) / max_weight;
        }
        text_append_format(&map, "%s\"%s\": {", map.len == 0 ? "{" : ", ",
                           format_backend_address(backend, address));
        if (max_weight != min_weight) {
            text_append_format(&map, "weight: %u", weight);
        }
        text_append_format(&map, "}");
    }
    return IMPORT_PRINT(import, "%s}", text_get_string(&map));
}

/* Returns the health check of a service as a YAML map, or NULL if none of its options is set. */
static const char *format_service_check(struct import *import, const struct draft_service *service)
{
    struct text map = {.arena = &import->arena};

    text_append_format(&map, "{");
    if (service->check != NULL) {
        if (service->check_target != NULL) {
            add_string_attribute(import, &map, service->check, service->check_target);
        } else {
            add_attribute(&map, service->check, "true");
        }
    }
    if (service->check != NULL && streq(service->check, "https")) {
        add_attribute(&map, "insecure", "true"); /* keepalived does not verify certificates. */
    }
    add_string_attribute(import, &map, "host", service->check_host);
    add_string_attribute(import, &map, "expect", service->check_expect);
    add_number_if_nonzero(&map, "port", service->check_port);
    add_duration_if_nonzero(import, &map, "every", service->every_ms);
    add_duration_if_nonzero(import, &map, "timeout", service->timeout_ms);
    add_number_if_nonzero(&map, "fall", service->fall);
    add_attribute(&map, "rise", service->fall != 0 ? "1" : NULL);
    if (map.len == strlen("{")) {
        return NULL;
    }
    return IMPORT_PRINT(import, "%s}", text_get_string(&map));
}

static void add_backends_and_backups(struct import *import, struct text *line,
                                     const struct draft_service *service)
{
    if (!service->is_failover || service->n_backends == 1) {
        add_attribute(line, "to", format_service_backends(import, service));
        return;
    }
    struct draft_service primary = {.backends = service->backends, .n_backends = 1};
    struct draft_service backups = {0};

    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (backend->weight > primary.backends->weight) {
            primary.backends = backend;
        }
    }
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (backend != primary.backends) {
            APPEND(import, backups.backends, backups.n_backends, *backend);
        }
    }
    add_attribute(line, "to", format_service_backends(import, &primary));
    add_attribute(line, "backup", format_service_backends(import, &backups));
}

/* Returns the value of the attribute "allow", or NULL if the user has named no clients. The input cannot tell
 * whether a service is public, because a firewall may have restricted its port. */
static const char *format_allowed_clients(struct import *import)
{
    const struct draft *draft = &import->draft;

    if (draft->allows_all_clients) {
        return "all";
    }
    return format_string_list(import, draft->allowed_networks, draft->n_allowed_networks);
}

static void write_service_line(struct import *import, const struct draft_service *service)
{
    struct text ports = {.arena = &import->arena};
    struct text line;

    for (size_t i = 0; i < service->n_ports; i++) {
        const char *port = "all";

        if (service->ports[i] != DRAFT_ALL_PORTS) {
            port = IMPORT_PRINT(import, "%u", service->ports[i]);
        }
        text_append_format(&ports, "%s%s%s", i == 0 ? "" : ", ", port, service->is_udp ? "/udp" : "");
    }
    begin_yaml_object_line(import, &line, service->name);
    add_attribute(&line, "vips", format_string_list(import, service->vips, service->n_vips));
    add_attribute(&line, "ports", IMPORT_PRINT(import, "[%s]", text_get_string(&ports)));
    add_backends_and_backups(import, &line, service);
    add_attribute(&line, "mode", service->is_direct ? "direct" : NULL);
    add_attribute(&line, "mode", service->is_dnat ? "dnat" : NULL);
    add_attribute(&line, "sticky", service->is_sticky ? "client" : NULL);
    add_attribute(&line, "on-fail", service->keeps ? "keep" : NULL);
    add_attribute(&line, "check", format_service_check(import, service));
    add_attribute(&line, "allow", format_allowed_clients(import));
    finish_yaml_object_line(import, &line, service->at);
}

static void write_services_section(struct import *import)
{
    if (import->draft.n_services == 0) {
        return;
    }
    text_append_format(&import->document, "services:\n");
    FOR_FIRST(service, import->draft.services, import->draft.n_services) {
        write_service_line(import, service);
    }
}

static void write_notifications_section(struct import *import)
{
    struct text line;

    if (import->draft.n_mails == 0) {
        return;
    }
    text_append_format(&import->document, "notifications:\n");
    begin_yaml_object_line(import, &line, import->draft.origin);
    add_attribute(&line, "mail", format_string_list(import, import->draft.mails, import->draft.n_mails));
    finish_yaml_object_line(import, &line, import->draft.mails_at);
}

void draft_write_document(struct import *import)
{
    text_append_format(&import->document,
                       "# Converted from the configuration of %s by `vipctl import`, which reported any "
                       "settings that it could not convert.\n"
                       "#\n"
                       "#     vipctl diff -f FILE     shows what would change\n"
                       "#     vipctl apply -f FILE    applies the changes. First add any VIPs that the "
                       "cluster already has\n"
                       "#                             (see `vipctl export`).\n"
                       "\n",
                       import->draft.origin);
    if (import->draft.writes_only_checks) {
        write_checks_section(import);
        return;
    }
    write_settings_section(import);
    write_checks_section(import);
    write_groups_section(import);
    write_vips_section(import);
    write_services_section(import);
    write_notifications_section(import);
}
