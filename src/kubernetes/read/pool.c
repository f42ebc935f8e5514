/* Reads and validates the definition of one pool. See pool.h. */

#include "kubernetes/read/pool.h"

#include "base/fnv.h"
#include "kubernetes/read/words.h"
#include "kubernetes/support/memory.h"

static struct address_range get_range_of_prefix(struct prefix prefix)
{
    struct address_range range = {.first = prefix_network(prefix).addr, .last = prefix.addr};

    for (unsigned bit = prefix.len; bit < addr_bits(&prefix.addr); bit++) {
        range.last.bytes[bit / 8] |= (uint8_t)(0x80u >> bit % 8);
    }
    return range;
}

static bool parse_range(const char *text, struct address_range *ret)
{
    char first[WORD_SIZE];
    char last[WORD_SIZE];
    struct prefix prefix;

    words_take_next(&text, '-', first);
    if (!words_take_next(&text, '-', last)) {
        if (prefix_parse(first, &prefix, NULL) != 0) {
            return false;
        }
        *ret = get_range_of_prefix(prefix);
        return true;
    }
    if (text != NULL || addr_parse(first, &ret->first) != 0 || addr_parse(last, &ret->last) != 0) {
        return false;
    }
    return ret->first.family == ret->last.family && addr_compare(&ret->first, &ret->last) <= 0;
}

static bool is_unicast_range(const struct address_range *range)
{
    /* Each block without unicast addresses has one of these. */
    static const struct addr BLOCKS[] = {{4, {127}}, {4, {224}}, {6, {0xfe, 0x80}}};

    FOR_ALL(block, BLOCKS) {
        if (addr_compare(&range->first, block) <= 0 && addr_compare(block, &range->last) <= 0) {
            return false;
        }
    }
    return addr_is_unicast(&range->first) && addr_is_unicast(&range->last);
}

/* Returns an array of the strings in a list, or of a single string. Returns NULL for any other value. */
static json_t *read_strings(json_t *value)
{
    if (json_is_absent(value)) {
        return must_exist(json_array());
    }
    if (json_is_string(value)) {
        return must_exist(json_pack("[O]", value));
    }
    FOR_JSON(item, value) {
        if (!json_is_string(item)) {
            return NULL;
        }
    }
    return json_is_array(value) ? json_incref(value) : NULL;
}

static char *read_ranges(struct pool *pool, json_t *value)
{
    AUTO_JSON json_t *texts = read_strings(value);

    if (json_array_size(texts) == 0 || json_array_size(texts) > POOL_RANGES_MAX) {
        return must_format("addresses must be a list of 1 to %d ranges or prefixes", POOL_RANGES_MAX);
    }
    pool->ranges = MUST_NEW(struct address_range, json_array_size(texts));
    FOR_JSON(item, texts) {
        struct address_range *range = &pool->ranges[pool->n_ranges++];
        const char *text = json_string_value(item);

        if (!parse_range(text, range)) {
            return must_format(
                "\"%.100s\" is neither a prefix nor an ascending range such as 10.0.0.200-10.0.0.250", text);
        }
        if (!is_unicast_range(range)) {
            return must_format("%.100s includes addresses that no host can have", text);
        }
    }
    return NULL;
}

static char *read_switch(const json_t *definition, const char *key, bool *value)
{
    const json_t *given = json_object_get(definition, key);

    if (json_is_absent(given)) {
        return NULL;
    }
    if (!json_is_boolean(given)) {
        return must_format("%s must be true or false", key);
    }
    *value = json_is_true(given);
    return NULL;
}

static char *read_prefix_len(struct pool *pool, const json_t *given)
{
    json_int_t len = json_integer_value(given);
    json_int_t max = 32;

    if (json_is_absent(given)) {
        return NULL;
    }
    FOR_FIRST(range, pool->ranges, pool->n_ranges) {
        max = MAX(max, addr_bits(&range->first));
    }
    if (len < 1 || len > max) {
        return must_format("prefix-length must be a number from 1 to %d", (int)max);
    }
    pool->prefix_len = (uint8_t)len;
    return NULL;
}

static char *read_node_selector(struct pool *pool, json_t *given)
{
    static const char ERROR[] = "nodeSelector must be a map of labels, whose values are strings";
    const char *key;
    const json_t *value;

    if (!json_is_absent(given) && !json_is_object(given)) {
        return must_copy(ERROR);
    }
    json_object_foreach(given, key, value) {
        if (!json_is_string(value)) {
            return must_copy(ERROR);
        }
    }
    pool->node_selector = given;
    return NULL;
}

/* Takes a list of names out of the attributes. In a cluster document, the word `nothing` is an empty list. */
static json_t *extract_names(json_t *attributes, const char *key, const char *nothing)
{
    const char *word = json_get_text(attributes, key);
    bool is_empty = streq(word, nothing) || streq(word, "none");
    json_t *names = read_strings(is_empty ? NULL : json_object_get(attributes, key));

    json_object_del(attributes, key);
    return names;
}

static char *read_attributes(struct pool *pool, json_t *given)
{
    static const char *const OWN_KEYS[] = {"address", "name", "managed-by", "managed_by"};

    if (!json_is_absent(given) && !json_is_object(given)) {
        return must_copy("vip must be a map of a VIP's attributes");
    }
    pool->attributes = must_exist(json_is_object(given) ? json_copy(given) : json_object());
    FOR_ALL(key, OWN_KEYS) {
        if (json_object_get(pool->attributes, *key) != NULL) {
            return must_format("vip cannot have the key %s, which the controller sets", *key);
        }
    }
    pool->nodes = extract_names(pool->attributes, "nodes", "all");
    pool->checks = extract_names(pool->attributes, "require", "none");
    if (pool->nodes == NULL || pool->checks == NULL) {
        return must_copy("vip.nodes and vip.require must be lists of names");
    }
    if (json_is_absent(json_object_get(pool->attributes, "stateless"))) {
        json_object_set_new(pool->attributes, "stateless", json_true());
    }
    AUTO_FREE char *text = must_exist(json_dumps(pool->attributes, JSON_COMPACT | JSON_SORT_KEYS));
    pool->digest = fnv64_update(FNV64_OFFSET_BASIS, text, strlen(text)) | 1;
    return NULL;
}

static bool is_known_key(const char *key)
{
    static const char *const KEYS[] = {"addresses",    "auto",          "balance", "namespaces",
                                       "nodeSelector", "prefix-length", "vip"};

    FOR_ALL(known, KEYS) {
        if (streq(*known, key)) {
            return true;
        }
    }
    return false;
}

static char *validate_keys(json_t *definition)
{
    const char *key;
    const json_t *value;

    if (!json_is_object(definition)) {
        return must_copy("it must be a map with the key addresses");
    }
    json_object_foreach(definition, key, value) {
        if (!is_known_key(key)) {
            return must_format(
                "the key \"%.100s\" is unknown; a pool has addresses, auto, balance, namespaces, "
                "nodeSelector, prefix-length and vip",
                key);
        }
    }
    return NULL;
}

char *pool_read(const char *name, json_t *definition, struct pool *ret)
{
    *ret =
        (struct pool){.name = must_copy(name), .definition = json_incref(definition), .is_automatic = true};

    char *error = validate_keys(definition);
    if (error != NULL) {
        return error;
    }
    error = read_ranges(ret, json_object_get(definition, "addresses"));
    if (error != NULL) {
        return error;
    }
    error = read_switch(definition, "auto", &ret->is_automatic);
    if (error != NULL) {
        return error;
    }
    error = read_switch(definition, "balance", &ret->is_balanced);
    if (error != NULL) {
        return error;
    }
    error = read_prefix_len(ret, json_object_get(definition, "prefix-length"));
    if (error != NULL) {
        return error;
    }
    error = read_node_selector(ret, json_object_get(definition, "nodeSelector"));
    if (error != NULL) {
        return error;
    }
    ret->namespaces = read_strings(json_object_get(definition, "namespaces"));
    if (ret->namespaces == NULL) {
        return must_copy("namespaces must be a list of names");
    }
    return read_attributes(ret, json_object_get(definition, "vip"));
}

void pool_clear(struct pool *pool)
{
    free(pool->name);
    free(pool->ranges);
    json_decref(pool->definition);
    json_decref(pool->namespaces);
    json_decref(pool->nodes);
    json_decref(pool->checks);
    json_decref(pool->attributes);
    *pool = (struct pool){0};
}
