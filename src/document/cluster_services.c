/* Of the cluster's document: services. Their attributes are those of table/service_text.c: a key of its own each, or one of `check`. */

#include "document/cluster_read_private.h"
#include "table/service_text.h"

/* ------------------------------------------------------------------ judging */

static int refuse_as(struct cluster_reader *reader, const struct document_node *at, const struct outcome *outcome)
{
    reader->code = outcome->code == OUTCOME_CONFLICT ? CONTROL_CONFLICT : outcome->code == OUTCOME_LIMIT ? CONTROL_FAILED : CONTROL_USAGE;
    return config_refuse(&reader->config, at, "service '%.63s': %s", at->key->text, outcome->detail);
}

/* In the order of the slots. */
static int add_vip(struct cluster_reader *reader, struct service *service, struct service_vip *vips, const struct document_node *item)
{
    struct service_vip vip;
    int slot = cluster_read_vip_name(reader, item, &vip), at = service->n_vips;

    if (slot < 0) {
        return slot;
    }
    if (service->n_vips == SERVICE_VIPS_MAX) {
        return config_refuse(&reader->config, item, "one VIP too many: a service has at most %d", SERVICE_VIPS_MAX);
    }
    for (; at > 0 && service->vips[at - 1] >= slot; at--) {
        if (service->vips[at - 1] == slot) {
            return config_refuse(&reader->config, item, "VIP '%.63s' is listed twice", item->text);
        }
        service->vips[at] = service->vips[at - 1];
        vips[at] = vips[at - 1];
    }
    service->vips[at] = (uint16_t)slot;
    vips[at] = vip;
    service->n_vips++;
    return 0;
}

/* `vips: web` is one; a request may have several in one text. That there are none is told by service_sound(). */
static int settle_vips(struct cluster_reader *reader, const struct document_node *map, struct service *service, struct service_vip vips[SERVICE_VIPS_MAX])
{
    const struct document_node *list = cluster_place(map, "vips");
    char name[NAME_SIZE];

    for (const struct document_node *item = list != map ? cluster_first(list) : NULL; item != NULL; item = cluster_next(list, item)) {
        struct document_node one = *item;
        const char *at = config_is_request(&reader->config) && one.kind == DOCUMENT_SCALAR ? one.text : "";

        do {
            if (receiver_next(&at, name)) {
                one.text = name + strspn(name, " ");
            } else {
                at = "";
            }
            int rv = add_vip(reader, service, vips, &one);
            if (rv != 0) {
                return rv;
            }
        } while (*at != '\0');
    }
    return 0;
}

static bool is_given(const struct document_node *map, const char *key)
{
    const struct document_node *value = cluster_place(map, key);

    return value != map && !config_is_none(value);
}

int cluster_read_service(struct cluster_reader *reader, const struct document_node *map, void *into)
{
    struct service *service = into;
    struct config_reader *config = &reader->config;
    struct service_vip vips[SERVICE_VIPS_MAX];
    struct config_key keys[ATTRIBUTES_MAX];
    bool is_request = config_is_request(config);
    const struct document_node *check = is_request ? map : cluster_place(map, SERVICE_ATTRIBUTES[SERVICE_CHECK].name);
    int n = cluster_keys(SERVICE_ATTRIBUTES, SERVICE_ATTRIBUTES_N, keys);

    n += is_request ? cluster_keys(&SERVICE_ATTRIBUTES[SERVICE_HTTP], SERVICE_ATTRIBUTES_N - SERVICE_HTTP, &keys[n]) : 0;
    int rv = config_read_map(config, map, keys, n, service, NULL);
    rv = rv != 0 ? rv
                 : cluster_refuse_both(config, check, &SERVICE_ATTRIBUTES[SERVICE_HTTP], SERVICE_ASKED_PORT - SERVICE_HTTP,
                                       "a check does one thing");
    service_settle(service, is_given(check, "every"), is_given(check, "timeout"));
    if (rv == 0 && is_request && cluster_place(map, "vips") != map) {
        memset(service->vips, 0, sizeof service->vips);
        service->n_vips = 0;
        rv = settle_vips(reader, map, service, vips);
    }
    return rv;
}

static int settle(struct cluster_reader *reader, int i)
{
    struct wanted_service *wanted = &reader->into->services[i];
    struct service_vip vips[SERVICE_VIPS_MAX];
    struct outcome outcome = {.code = OUTCOME_DONE};
    int rv = settle_vips(reader, wanted->at, &wanted->service, vips), vip = 0;

    if (rv == 0 && !service_sound(&wanted->service, vips, &outcome)) {
        rv = refuse_as(reader, wanted->at, &outcome);
    }
    for (int k = 0; k < i && rv == 0; k++) {
        uint16_t port = service_clash(&wanted->service, &reader->into->services[k].service, &vip);

        if (port != 0) {
            service_say_clash(&outcome, &reader->into->services[k].service, port, vips[vip].name);
            rv = refuse_as(reader, wanted->at, &outcome);
        }
    }
    return rv;
}

static int compare_items(const void *a, const void *b)
{
    return strcmp(((const struct service_item *)a)->spec.name, ((const struct service_item *)b)->spec.name);
}

/* A service that is not in the document keeps its VIPs. */
static int check_kept(struct cluster_reader *reader)
{
    const struct cluster_document *into = reader->into;

    FOR_FIRST(delete, into->deletes, into->changes.n_deletes) {
        const struct service *service = table_service_of_vip(reader->table, delete->vip);

        if (service != NULL && !into->has_services) {
            return cluster_hint(reader, CONTROL_CONFLICT,
                config_refuse(&reader->config, cluster_place(document_root(reader->config.document), "vips"),
                    "VIP '%s' is not in vips, so it would be deleted, but service '%s' uses it: expected it to be listed here",
                    reader->table->vips[delete->vip].name, service->name), "'services' of a document says what services there are");
        }
    }
    return 0;
}

int cluster_judge_services(struct cluster_reader *reader)
{
    struct cluster_document *into = reader->into;
    const struct table *table = reader->table;
    int rv = 0;

    for (int i = 0; i < into->n_services && rv == 0; i++) {
        const struct service *service = &into->services[i].service;
        int slot = table_service_by_name(table, service->name);

        rv = settle(reader, i);
        if (rv == 0 && (slot == SLOT_NONE || !service_equal(&table->services[slot], service))) {
            into->changed_services[into->changes.n_services++] = (struct service_item){.spec = *service};
        }
    }
    for (int slot = 0; slot < table->services_end && rv == 0 && into->has_services; slot++) {
        bool listed = table->services[slot].name[0] == '\0';

        for (int i = 0; i < into->n_services && !listed; i++) {
            listed = streq(into->services[i].service.name, table->services[slot].name);
        }
        if (!listed) {
            into->changed_services[into->changes.n_services++] = (struct service_item){.gone = true, .spec = table->services[slot]};
        }
    }
    qsort(into->changed_services, into->changes.n_services, sizeof into->changed_services[0], compare_items);
    return rv != 0 ? rv : check_kept(reader);
}
