/* Reads and validates the services of a cluster document or a request.
 * The attributes are defined in table/service/service_text.c. In a document, those of the health
 * check are in the nested map `check`; in a request they are next to the others. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "document/cluster_read_private.h"
#include "table/service/service_host.h"
#include "table/service/service_pool.h"
#include "table/service/service_text.h"

/* ------------------------------------------------------------------ reading one service */

/* Resolves the VIP in `item`, and inserts it into service->vips and the parallel array `vips`. Both arrays
 * stay sorted by slot. */
static int insert_service_vip(struct cluster_reader *reader, struct service *service,
                              struct service_vip *vips, const struct document_node *item)
{
    struct service_vip vip;
    int slot = cluster_read_vip_name(reader, item, &vip);
    int index = service->n_vips;

    if (slot < 0) {
        return slot;
    }
    if (service->n_vips == SERVICE_VIPS_MAX) {
        return config_refuse(&reader->config, item, "too many VIPs: a service can have at most %d",
                             SERVICE_VIPS_MAX);
    }
    for (; index > 0 && service->vips[index - 1] >= slot; index--) {
        if (service->vips[index - 1] == slot) {
            return config_refuse(&reader->config, item, "VIP '%.63s' is listed twice", item->text);
        }
        service->vips[index] = service->vips[index - 1];
        vips[index] = vips[index - 1];
    }
    service->vips[index] = (uint16_t)slot;
    vips[index] = vip;
    service->n_vips++;
    return 0;
}

/* Adds the VIPs of one string in a request, which may list several of them, separated by commas. */
static int insert_comma_separated_vips(struct cluster_reader *reader, struct service *service,
                                       struct service_vip *vips, const struct document_node *item)
{
    struct document_node part = *item;
    const char *rest = item->text;
    char name[NAME_SIZE];

    do {
        if (receiver_read_list_item(&rest, name)) {
            part.text = name + strspn(name, " ");
        } else {
            /*
             * The name is empty or too long. `part` stays unchanged, so insert_service_vip() reports the
             * error.
             */
            rest = "";
        }
        int err = insert_service_vip(reader, service, vips, &part);
        if (err != 0) {
            return err;
        }
    } while (*rest != '\0');
    return 0;
}

/* Resolves the attribute `vips` of a service, which is one VIP or a list. A service without any VIP is
 * accepted here, and rejected by service_validate(). */
static int resolve_service_vips(struct cluster_reader *reader, const struct document_node *map,
                                struct service *service, struct service_vip vips[SERVICE_VIPS_MAX])
{
    const struct document_node *list = cluster_place(map, "vips");

    if (list == map) {
        return 0;
    }
    FOR_LISTED(item, list) {
        int err;

        if (config_is_request(&reader->config) && item->kind == DOCUMENT_SCALAR) {
            err = insert_comma_separated_vips(reader, service, vips, item);
        } else {
            err = insert_service_vip(reader, service, vips, item);
        }
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

static bool map_has_value_for_key(const struct document_node *map, const char *key)
{
    const struct document_node *value = cluster_place(map, key);

    return value != map && !config_is_none(value);
}

/* What the keys of a service's map are parsed into. */
struct parsed_service
{
    struct service service;
    struct service backups; /* Only the backends are used: they are the value of the key `backup`. */
};

/* Reads the keys of a service's map into `service`. The keys `to` and `backup` each replace their own part of
 * the backends, whatever their order. */
static int read_service_keys(struct cluster_reader *reader, const struct document_node *map,
                             struct service *service)
{
    struct config_reader *config = &reader->config;
    struct parsed_service parsed = {.service = *service};
    struct config_key keys[ATTRIBUTES_MAX];
    int n_keys = cluster_keys(SERVICE_ATTRIBUTES, SERVICE_ATTRIBUTES_N, keys);

    if (config_is_request(config)) {
        n_keys += cluster_keys(&SERVICE_ATTRIBUTES[SERVICE_HTTP], SERVICE_ATTRIBUTES_N - SERVICE_HTTP,
                               &keys[n_keys]);
    }
    keys[SERVICE_BACKUP].offset = offsetof(struct parsed_service, backups);
    int err = config_read_map(config, map, keys, n_keys, &parsed, NULL);
    if (err != 0) {
        return err;
    }
    const struct document_node *backup = cluster_place(map, SERVICE_ATTRIBUTES[SERVICE_BACKUP].name);
    const char *problem = service_inherit_backup_backends(&parsed.service, service);
    if (problem == NULL && backup != map) {
        problem = service_set_backup_backends(&parsed.service, &parsed.backups);
    }
    if (problem != NULL) {
        return config_refuse(config, backup, "%s", problem);
    }
    *service = parsed.service;
    return 0;
}

int cluster_read_service(struct cluster_reader *reader, const struct document_node *map, void *into)
{
    struct service *service = into;
    struct config_reader *config = &reader->config;
    const struct document_node *check = map;
    bool had_role = service->check.role;

    if (!config_is_request(config)) {
        check = cluster_place(map, SERVICE_ATTRIBUTES[SERVICE_CHECK].name);
    }
    int err = read_service_keys(reader, map, service);
    if (err != 0) {
        return err;
    }
    err = cluster_refuse_both(config, check, &SERVICE_ATTRIBUTES[SERVICE_HTTP],
                              SERVICE_PROBE_PORT - SERVICE_HTTP, "a check has one method");
    if (err != 0) {
        return err;
    }
    err = cluster_settle_check_options(config, check, &service->check);
    if (err != 0) {
        return err;
    }
    cluster_settle_all_failed(map, had_role, service->check.role, &service->refuse);
    service_adjust_health_check_defaults(service, map_has_value_for_key(check, "every"),
                                         map_has_value_for_key(check, "timeout"));

    /* The VIPs of a document's service are resolved by cluster_settle_service(), when they have their slots.
     */
    if (config_is_request(config) && cluster_place(map, "vips") != map) {
        struct service_vip vips[SERVICE_VIPS_MAX];

        memset(service->vips, 0, sizeof service->vips);
        service->n_vips = 0;
        return resolve_service_vips(reader, map, service, vips);
    }
    return 0;
}

/* ------------------------------------------------------------------ the services of a document */

static enum error_cause convert_outcome_to_cause(const struct outcome *outcome)
{
    switch (outcome->code) {
    case OUTCOME_CONFLICT:
        return outcome->cause != ERROR_FAILED ? outcome->cause : ERROR_CONFLICT;
    case OUTCOME_LIMIT:
        return ERROR_LIMIT_REACHED;
    case OUTCOME_DONE:
    case OUTCOME_STALE:
    case OUTCOME_NOT_FOUND:
    case OUTCOME_INVALID:
    case OUTCOME_UNSAFE:
    case OUTCOME_NO_QUORUM:
    case OUTCOME_TIMEOUT:
    case OUTCOME_FAILED:
        break;
    }
    return ERROR_INVALID_DOCUMENT;
}

/* Reports the error in `outcome` at the position of a service's map. Returns a negative errno. */
static int reject_service(struct cluster_reader *reader, const struct document_node *map,
                          const struct outcome *outcome)
{
    reader->cause = convert_outcome_to_cause(outcome);
    return config_refuse(&reader->config, map, "service '%.63s': %s", map->key->text, outcome->detail);
}

/* Returns whether the service has an IPv6 VIP for which only its nodes can be the backends. */
static bool needs_ipv6_nodes(const struct service *service, const struct service_vip *vips)
{
    bool has_ipv4_vip = false;
    bool has_ipv6_vip = false;

    FOR_FIRST(vip, vips, service->n_vips) {
        has_ipv4_vip |= vip->addr.family == 4;
        has_ipv6_vip |= vip->addr.family == 6;
    }
    return !has_ipv4_vip || (has_ipv6_vip && service_get_backends_of_family(service, 6) == 0);
}

/* Resolves the VIPs of one of the document's services, and validates the service by itself and for port
 * conflicts with the services before it. */
int cluster_settle_service(struct cluster_reader *reader, struct wanted_object *wanted)
{
    const struct wanted_object *first = reader->into->sections[OBJECT_SERVICE].objects;
    struct service_vip vips[SERVICE_VIPS_MAX] = {0};
    struct outcome outcome = {.code = OUTCOME_DONE};

    int err = resolve_service_vips(reader, wanted->at, &wanted->spec.service, vips);
    if (err != 0) {
        return err;
    }
    FOR_FIRST(vip, vips, wanted->spec.service.n_vips) {
        if (vip->addr.family == 0) {
            return -EINVAL; /* The error in that VIP has been collected. */
        }
    }
    if (reader->offline_table != NULL && needs_ipv6_nodes(&wanted->spec.service, vips)) {
        service_assume_ipv6_nodes(&wanted->spec.service);
    }
    if (!service_validate(&wanted->spec.service, vips, &outcome)) {
        return reject_service(reader, wanted->at, &outcome);
    }
    FOR_FIRST(earlier, first, wanted - first) {
        int vip = 0;
        uint16_t port = service_find_port_conflict(&wanted->spec.service, &earlier->spec.service, &vip);

        if (port != 0 && !earlier->is_invalid) {
            service_report_port_conflict(&outcome, &earlier->spec.service, port, vips[vip].name);
            return reject_service(reader, wanted->at, &outcome);
        }
    }
    return 0;
}

static int reject_deletion_of_vip(struct cluster_reader *reader, int vip, int service)
{
    const struct table *table = reader->table;
    int err = config_refuse(&reader->config, cluster_place(document_root(reader->config.document), "vips"),
                            "VIP '%s' is not listed under 'vips', so it would be deleted, but service '%s' "
                            "uses it: expected it to be listed here",
                            table->vips[vip].name, table->services[service].name);

    if (object_is_managed(table, OBJECT_SERVICE, service)) {
        return cluster_hint_at_manager(reader, ERROR_STILL_IN_USE, err, OBJECT_SERVICE, service);
    }
    return cluster_hint(reader, ERROR_STILL_IN_USE, err,
                        "to change or delete the service too, use the document's 'services' section");
}

/* A document leaves managed services as they are, and all services if it lacks the section `services`. It
 * must not delete their VIPs. */
int cluster_refuse_deletion_of_service_vips(struct cluster_reader *reader)
{
    const struct cluster_document *document = reader->into;
    const struct table *table = reader->table;
    uint64_t is_deleted[VIPS_MAX / 64] = {0};

    FOR_FIRST(deletion, document->deletes, document->changes.n_deletes) {
        bitset_assign(is_deleted, deletion->vip, true);
    }
    for (int slot = 0; slot < table->services_end; slot++) {
        if (document->sections[OBJECT_SERVICE].is_given && !object_is_managed(table, OBJECT_SERVICE, slot)) {
            continue;
        }
        FOR_FIRST(vip, table->services[slot].vips, table->services[slot].n_vips) {
            if (bitset_test(is_deleted, *vip)) {
                return reject_deletion_of_vip(reader, *vip, slot);
            }
        }
    }
    return 0;
}
