/* A draft as a document of the cluster, as docs/cluster-document.md describes it. */

#include "base/buffer.h"
#include "base/yaml_scalar.h"
#include "import/import_private.h"

#define WEIGHT_MAX 1000 /* of a backend */

/* ------------------------------------------------------------------ values */

const char *draft_word(struct import *import, const char *text)
{
    size_t size = YAML_QUOTED_SIZE(strlen(text));
    struct buffer scalar = buffer_of(arena_take(&import->arena, size), size);

    yaml_append_scalar(&scalar, text);
    return scalar.bytes;
}

static const char *duration(struct import *import, uint32_t ms)
{
    return ms % 60000 == 0 && ms > 0 ? IMPORT_PRINT(import, "%um", ms / 60000)
           : ms % 1000 == 0          ? IMPORT_PRINT(import, "%us", ms / 1000)
                                     : IMPORT_PRINT(import, "%ums", ms);
}

/* ------------------------------------------------------------------ rows */

/* "  name: {key: value, key: value}  # file:line" */
static void begin(struct import *import, struct text *row, const char *name)
{
    *row = (struct text){.arena = &import->arena};
    text_print(row, "  %s: {", draft_word(import, name));
}

static void attribute(struct text *row, const char *key, const char *value)
{
    if (value != NULL) {
        text_print(row, "%s%s: %s", row->bytes[row->len - 1] == '{' ? "" : ", ", key, value);
    }
}

/* 0 is not said. */
static void number(struct text *row, const char *key, unsigned n)
{
    attribute(row, key, n != 0 ? PHRASE("%u", n) : NULL);
}

static void time_of(struct import *import, struct text *row, const char *key, uint32_t ms)
{
    attribute(row, key, ms != 0 ? duration(import, ms) : NULL);
}

static void end(struct import *import, struct text *row, struct place at)
{
    text_print(&import->document, "%s}", text_get(row));
    if (at.line > 0) {
        text_print(&import->document, "  # %s:%d", at.file, at.line);
    }
    text_print(&import->document, "\n");
}

/* ------------------------------------------------------------------ what VIPs and groups wish */

static const char *prefers(struct import *import, const struct draft_wish *wish)
{
    struct text list = {.arena = &import->arena};

    for (int i = 0; i < import->draft.n_nodes; i++) {
        if (wish->prefer[i] != 0) {
            text_print(&list, "%s%s: %u", list.len == 0 ? "{" : ", ", draft_word(import, import->draft.nodes[i].name), wish->prefer[i]);
        }
    }
    return list.len == 0 ? NULL : IMPORT_PRINT(import, "%s}", text_get(&list));
}

/* "[a, b]", or NULL */
static const char *names(struct import *import, const char *const *of, size_t n)
{
    struct text list = {.arena = &import->arena};

    for (size_t i = 0; i < n; i++) {
        text_print(&list, "%s%s", i == 0 ? "[" : ", ", draft_word(import, of[i]));
    }
    return list.len == 0 ? NULL : IMPORT_PRINT(import, "%s]", text_get(&list));
}

static void add_wish(struct import *import, struct text *row, const struct draft_wish *wish)
{
    const char *after = wish->failback_ms > 1 ? IMPORT_PRINT(import, "after %s", duration(import, (uint32_t)wish->failback_ms)) : "auto";

    attribute(row, "prefer", prefers(import, wish));
    attribute(row, "require", names(import, wish->require, wish->n_require));
    attribute(row, "failback", wish->failback_ms == DRAFT_FAILBACK_UNSAID ? NULL : wish->failback_ms == 0 ? "never" : after);
}

/* ------------------------------------------------------------------ sections */

static void write_settings(struct import *import)
{
    const struct draft *draft = &import->draft;

    if (draft->bgp_as != 0) {
        text_print(&import->document, "settings: {bgp: {as: %u}}\n", draft->bgp_as); /* of kube-vip, which has none of the others */
    }
    if (draft->announce_count == 0 && draft->announce_refresh_s == 0) {
        return;
    }
    struct text map = {.arena = &import->arena};
    text_print(&map, "settings: {announce: {");
    number(&map, "count", draft->announce_count);
    time_of(import, &map, "interval", draft->announce_interval_ms);
    attribute(&map, "refresh", draft->announce_refresh_s != 0 ? IMPORT_PRINT(import, "%us", draft->announce_refresh_s) : NULL);
    text_print(&import->document, "%s", text_get(&map));
    text_print(&import->document, "}}\n");
}

static void write_checks(struct import *import)
{
    for (size_t i = 0; i < import->draft.n_checks; i++) {
        const struct draft_check *check = &import->draft.checks[i];
        struct text row;

        text_print(&import->document, i == 0 ? "checks:\n" : "");
        begin(import, &row, check->name);
        attribute(&row, check_kind_text(check->kind), draft_word(import, check->target));
        time_of(import, &row, "every", check->every_ms);
        time_of(import, &row, "timeout", check->timeout_ms);
        number(&row, "fall", check->fall);
        number(&row, "rise", check->rise);
        number(&row, "weight", check->weight);
        end(import, &row, check->at);
    }
}

static void write_groups(struct import *import)
{
    for (size_t i = 0; i < import->draft.n_groups; i++) {
        const struct draft_group *group = &import->draft.groups[i];
        struct text row;

        text_print(&import->document, i == 0 ? "groups:\n" : "");
        begin(import, &row, group->name);
        add_wish(import, &row, &group->wish);
        end(import, &row, group->at);
    }
}

static const char *node_list(struct import *import, uint64_t nodes)
{
    const char *of[NODES_MAX];
    size_t n = 0;

    FOR_BITS(node, nodes) {
        of[n++] = import->draft.nodes[node].name;
    }
    return names(import, of, n);
}

static const char *hooks(struct import *import, const struct draft_vip *vip)
{
    struct text map = {.arena = &import->arena};

    text_print(&map, "{");
    attribute(&map, "after-take", vip->after_take);
    attribute(&map, "after-release", vip->after_release);
    text_print(&map, "}");
    return map.len > 2 ? text_get(&map) : NULL;
}

static void write_vips(struct import *import)
{
    for (size_t i = 0; i < import->draft.n_vips; i++) {
        const struct draft_vip *vip = &import->draft.vips[i];
        struct text row;

        text_print(&import->document, i == 0 ? "vips:\n" : "");
        begin(import, &row, vip->name);
        attribute(&row, "address", draft_word(import, PREFIX_TEXT(&vip->address)));
        attribute(&row, "dev", vip->dev != NULL ? draft_word(import, vip->dev) : NULL);
        attribute(&row, "group", vip->group >= 0 ? draft_word(import, import->draft.groups[vip->group].name) : NULL);
        attribute(&row, "nodes", node_list(import, vip->nodes));
        if (vip->group < 0) {
            add_wish(import, &row, &vip->wish);
        }
        attribute(&row, "track", names(import, vip->track, vip->n_track));
        attribute(&row, "route", names(import, vip->routes.of, vip->routes.n));
        attribute(&row, "rule", names(import, vip->rules.of, vip->rules.n));
        number(&row, "vmac", vip->vmac);
        attribute(&row, "source", vip->is_source ? "true" : NULL);
        attribute(&row, "bgp", vip->is_bgp ? "true" : NULL);
        attribute(&row, "apart-from", names(import, vip->apart, vip->n_apart));
        attribute(&row, "enabled", vip->is_disabled ? "false" : NULL);
        attribute(&row, "probe", import->draft.no_probe ? "false" : NULL);
        attribute(&row, "hooks", hooks(import, vip));
        end(import, &row, vip->at);
    }
}

/* "10.0.0.11:8443": {weight: 50} */
static const char *backends(struct import *import, const struct draft_service *service)
{
    struct text map = {.arena = &import->arena};
    unsigned most = 0, least = UINT32_MAX;

    FOR_FIRST(backend, service->backends, service->n_backends) {
        most = MAX(backend->weight, most);
        least = MIN(backend->weight, least);
    }
    for (size_t i = 0; i < service->n_backends; i++) {
        const struct draft_backend *backend = &service->backends[i];
        struct endpoint at = {.addr = backend->addr, .port = (uint16_t)backend->port};
        unsigned weight = most > WEIGHT_MAX ? 1 + backend->weight * (WEIGHT_MAX - 1) / most : backend->weight;
        char text[ENDPOINT_TEXT_MAX];

        text_print(&map, "%s\"%s\": {", i == 0 ? "{" : ", ", backend->port != 0 ? endpoint_format(&at, text) : addr_format(&backend->addr, text));
        text_print(&map, most != least ? "weight: %u}" : "}", weight);
    }
    return IMPORT_PRINT(import, "%s}", text_get(&map));
}

static const char *service_check(struct import *import, const struct draft_service *service)
{
    struct text map = {.arena = &import->arena};

    text_print(&map, "{");
    attribute(&map, service->check != NULL ? service->check : "", service->check == NULL ? NULL : service->check_target != NULL ? draft_word(import, service->check_target) : "true");
    number(&map, "port", service->check_port);
    time_of(import, &map, "every", service->every_ms);
    time_of(import, &map, "timeout", service->timeout_ms);
    number(&map, "fall", service->fall);
    attribute(&map, "rise", service->fall != 0 ? "1" : NULL);
    return map.len > 1 ? IMPORT_PRINT(import, "%s}", text_get(&map)) : NULL;
}

static void write_service(struct import *import, const struct draft_service *service)
{
    struct text row, ports = {.arena = &import->arena};

    for (size_t i = 0; i < service->n_ports; i++) {
        text_print(&ports, "%s%u%s", i == 0 ? "" : ", ", service->ports[i], service->is_udp ? "/udp" : "");
    }
    begin(import, &row, service->name);
    attribute(&row, "vips", names(import, service->vips, service->n_vips));
    attribute(&row, "ports", IMPORT_PRINT(import, "[%s]", text_get(&ports)));
    attribute(&row, "to", backends(import, service));
    attribute(&row, "mode", service->is_direct ? "direct" : NULL);
    attribute(&row, "sticky", service->is_sticky ? "client" : NULL);
    attribute(&row, "on-fail", service->keeps ? "keep" : NULL);
    attribute(&row, "check", service_check(import, service));
    end(import, &row, service->at);
}

static void write_services(struct import *import)
{
    for (size_t i = 0; i < import->draft.n_services; i++) {
        text_print(&import->document, i == 0 ? "services:\n" : "");
        write_service(import, &import->draft.services[i]);
    }
}

static void write_notifications(struct import *import)
{
    struct text row;

    if (import->draft.n_mails > 0) {
        text_print(&import->document, "notifications:\n");
        begin(import, &row, import->draft.origin);
        attribute(&row, "mail", names(import, import->draft.mails, import->draft.n_mails));
        end(import, &row, import->draft.mails_at);
    }
}

void draft_write(struct import *import)
{
    text_print(&import->document,
               "# The VIPs of %s, as `vipctl import` read its configuration. What this cannot say, that command told line by line.\n"
               "#\n"
               "#     vipctl diff -f FILE     shows what would change\n"
               "#     vipctl apply -f FILE    changes it. In a section that is there, what is not listed is deleted: add VIPs that\n"
               "#                             the cluster has already (`vipctl export`)\n"
               "\n",
               import->draft.origin);
    write_settings(import);
    write_checks(import);
    write_groups(import);
    write_vips(import);
    write_services(import);
    write_notifications(import);
}
