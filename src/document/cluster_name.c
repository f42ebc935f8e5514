/* Names in the cluster's document and in requests: what may be one, and what has it. */

#include "document/cluster_read_private.h"

#include "table/upgrade.h"

const struct document_node *cluster_place(const struct document_node *map, const char *key)
{
    for (const struct document_node *value = map->first; value != NULL && map->kind == DOCUMENT_MAP; value = value->next) {
        if (config_key_is(key, value->key->text)) {
            return value;
        }
    }
    return map;
}

/* One that was named so when that was a name keeps it. */
static bool is_in_use(const struct table *table, const char *name)
{
    return table_vip_by_name(table, name) != SLOT_NONE || table_group_by_name(table, name) != SLOT_NONE ||
           table_check_by_name(table, name) != SLOT_NONE || table_service_by_name(table, name) != SLOT_NONE ||
           table_receiver_by_name(table, name) != SLOT_NONE;
}

int cluster_read_name(struct config_reader *reader, const struct document_node *at, const char *what, char ret[NAME_SIZE])
{
    size_t len = strlen(at->text);

    if (len == 0 || len > NAME_MAX_LEN || at->text[0] == '-' ||
        strspn(at->text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:-") != len) {
        return config_refuse(reader, at,
            "'%.70s' is not a name of %s: expected 1 to %d letters, digits, '.', '_', ':' and '-', the first no '-'",
            at->text, what, NAME_MAX_LEN);
    }
    if (strcasecmp(at->text, "none") == 0 && !is_in_use(cluster_of(reader)->table, at->text)) {
        return config_refuse(reader, at, "'%s' is no name of %s: it means that there is none", at->text, what);
    }
    text_fill(ret, NAME_SIZE, at->text, len);
    return 0;
}

int cluster_read_item(struct config_reader *reader, const struct document_node *item, const char *what, const char *example, char *name)
{
    struct prefix address;
    const char *colon = item->kind == DOCUMENT_SCALAR && prefix_parse(item->text, &address, NULL) != 0 ? strchr(item->text, ':') : NULL;
    char with_article[32];
    int rv = 0;

    TEXT_PRINT(with_article, "a %s", what);
    if (name != NULL) {
        rv = cluster_read_name(reader, item->key, with_article, name);
    }
    if (rv != 0 || item->kind == DOCUMENT_MAP || config_is_nothing(item)) {
        return rv;
    }
    return config_refuse(reader, item, "expected a map, like %s for %s '%s', found %s%s", example, what, item->key->text,
        document_kind_text(item->kind), colon != NULL && colon[1] != ' ' ? "; a blank belongs behind a key's colon" : "");
}

int cluster_read_scalar(struct config_reader *reader, const struct document_node *value, const char *expected)
{
    if (value->kind != DOCUMENT_SCALAR) {
        return config_refuse(reader, value, "expected %s, found %s", expected, config_found(value));
    }
    return 0;
}

int cluster_refuse_format(struct cluster_reader *reader, const struct document_node *at, uint32_t since)
{
    char why[192];

    if (!format_lacks(reader->table, since, why)) {
        return 0;
    }
    reader->code = CONTROL_FAILED;
    return config_refuse(&reader->config, at, "%s", why[0] != '\0' ? why : "the cluster is about to go over to the format that has it; try again in a moment");
}

int cluster_hint(struct cluster_reader *reader, enum control_code code, int rv, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(reader->hint, sizeof reader->hint, format, args);
    va_end(args);
    reader->code = code;
    return rv;
}

int cluster_refuse_unknown(struct config_reader *reader, const struct document_node *at, const char *what, const char *noun, const char *const names[],
                           int n)
{
    int rv = n > 0 ? config_refuse_word(reader, at, what, names, n) : config_refuse(reader, at, "'%.63s' is not %s: there is none yet", at->text, what);

    return config_is_request(reader) ? cluster_hint(cluster_of(reader), CONTROL_NOT_FOUND, rv, "vipctl %s list shows what there is", noun) : rv;
}

int cluster_read_node(struct config_reader *reader, const struct document_node *at, int *ret)
{
    const struct table *table = cluster_of(reader)->table;
    const char *names[NODES_MAX];
    int node = table_node_find(table, at->text), n = 0;

    if (node == SLOT_NONE) {
        FOR_NODES(i, table) {
            names[n++] = table->nodes[i].name;
        }
        return cluster_refuse_unknown(reader, at, "a node", "node", names, n);
    }
    if (table->nodes[node].witness) {
        return config_refuse(reader, at, "node '%s' is a witness: it votes and never holds a VIP", at->text);
    }
    *ret = node;
    return 0;
}

static int compare_to_name(const void *name, const void *vip)
{
    return strcmp(name, ((const struct wanted_vip *)vip)->item.spec.name);
}

#define NAMES_MAX 512 /* that a refusal looks for a near one among */

int cluster_read_vip_name(struct cluster_reader *reader, const struct document_node *at, struct service_vip *ret)
{
    const struct cluster_document *into = reader->into != NULL && reader->into->has_vips ? reader->into : NULL;
    const struct table *table = reader->table;
    const char *names[NAMES_MAX];
    struct prefix prefix;
    int n = 0, slot = SLOT_NONE;

    if (at->kind != DOCUMENT_SCALAR) {
        return config_refuse(&reader->config, at, "expected a VIP's name, found %s", document_kind_text(at->kind));
    }
    const struct wanted_vip *vip = into != NULL ? bsearch(at->text, into->vips, into->n_vips, sizeof into->vips[0], compare_to_name) : NULL;
    bool is_address = vip == NULL && prefix_parse(at->text, &prefix, NULL) == 0;
    for (uint32_t i = 0; into != NULL && is_address && vip == NULL && i < into->n_vips; i++) {
        vip = addr_equal(&into->vips[i].item.spec.address.addr, &prefix.addr) ? &into->vips[i] : NULL;
    }
    if (vip != NULL) {
        *ret = (struct service_vip){.name = vip->item.spec.name, .addr = vip->item.spec.address.addr};
        return vip->item.slot;
    }
    slot = into != NULL ? SLOT_NONE : table_vip_find(table, at->text);
    slot = slot != SLOT_NONE || into != NULL || !is_address ? slot : table_vip_by_addr(table, &prefix.addr);
    if (slot != SLOT_NONE && !table->vips[slot].deleted) {
        *ret = (struct service_vip){.name = table->vips[slot].name, .addr = table->vips[slot].address.addr};
        return slot;
    }
    for (uint32_t i = 0; n < NAMES_MAX && i < (into != NULL ? into->n_vips : (uint32_t)table->vips_end); i++) {
        names[n] = into != NULL ? into->vips[i].item.spec.name : table->vips[i].name;
        n += into != NULL || (vip_is_there(&table->vips[i]));
    }
    return cluster_refuse_unknown(&reader->config, at, "a VIP", "vip", names, n);
}

int cluster_compare_slots(const void *a, const void *b)
{
    return *(const uint16_t *)a - *(const uint16_t *)b;
}

int cluster_settle_apart(struct cluster_reader *reader, const struct document_node *map, struct vip_spec *spec, int self)
{
    const struct document_node *list = cluster_place(map, "apart-from");
    struct vip_settings *settings = &spec->settings;

    for (const struct document_node *item = list != map && !config_is_none(list) ? cluster_first(list) : NULL; item != NULL; item = cluster_next(list, item)) {
        struct service_vip vip;
        int slot = cluster_read_vip_name(reader, item, &vip);

        if (slot < 0) {
            return slot;
        }
        if (slot == self) {
            return config_refuse(&reader->config, item, "VIP '%s' cannot be apart from itself", item->text);
        }
        for (int i = 0; i < settings->n_apart; i++) {
            if (settings->apart[i] == slot) {
                return config_refuse(&reader->config, item, "VIP '%s' is listed twice", item->text);
            }
        }
        if (!config_is_request(&reader->config) && spec->group[0] != '\0' && streq(spec->group, reader->into->vips[reader->into->by_slot[slot]].item.spec.group)) {
            return config_refuse(&reader->config, item,
                "VIPs '%s' and '%s' are in the same group, which moves together: expected one of another group, or of none",
                map->key->text, item->text);
        }
        settings->apart[settings->n_apart++] = (uint16_t)slot;
    }
    qsort(settings->apart, settings->n_apart, sizeof settings->apart[0], cluster_compare_slots);
    return 0;
}
