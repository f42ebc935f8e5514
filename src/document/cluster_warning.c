/*
 * Finds the keys of a cluster document whose value lifts a restriction without looking like it.
 *
 * vipctl rejects such values as options. A document may still contain them, because released versions
 * documented that an optional value that is `none`, `null` or empty counts as not given.
 */

#include "document/cluster_warning.h"

#include "base/retired_setting.h"
#include "document/cluster_read_private.h"

/* A key that restricts access or placement, or filters notifications. */
struct restricting_key
{
    const char *section;
    const char *name;
    bool
        empty_means_all; /* The key lists what is permitted, so "none" reads as the opposite of its effect. */
    const char *effect;  /* what the cluster does if the key has no value */
};

static const struct restricting_key RESTRICTING_KEYS[] = {
    {"services", "allow", true, "every client may use the service"},
    {"vips", "nodes", true, "every node may hold the VIP"},
    {"notifications", "vips", true, "events of every VIP are reported"},
    {"notifications", "groups", true, "events of every group are reported"},
    {"notifications", "nodes", true, "events of every node are reported"},
    {"vips", "require", false, "the VIP requires no health check of its own"},
    {"vips", "track", false, "the VIP tracks no interface"},
    {"vips", "apart-from", false, "the VIP is not kept apart from other VIPs"},
    {"vips", "group", false, "the VIP is in no group"},
    {"vips", "dev", false, "the VIP may use any interface in its subnet"},
    {"groups", "require", false, "the group requires no health check"},
};

/* Returns the value of `key`, or NULL if `map` is NULL, is not a map, or lacks the key. */
static const struct document_node *find_value(const struct document_node *map, const char *key)
{
    if (map == NULL) {
        return NULL;
    }
    const struct document_node *value = cluster_place(map, key);
    return value != map ? value : NULL;
}

/* Returns whether the value is `none`, null or empty, or a list that contains only such values. */
static bool is_none_or_empty_list(const struct document_node *value)
{
    FOR_LISTED(item, value) {
        if (!config_is_none(item)) {
            return false;
        }
    }
    return true;
}

static bool lifts_restriction(const struct restricting_key *key, const struct document_node *value)
{
    if (key->empty_means_all) {
        return is_none_or_empty_list(value);
    }
    return config_is_blank(value);
}

static void append_warning(const struct document *document, const struct restricting_key *key,
                           const struct document_node *value, struct value_arena *arena,
                           struct value *warnings)
{
    const char *keyword = key->empty_means_all ? "all" : "none";
    const char *problem = key->empty_means_all ? "is none or empty" : "is empty";
    char message[DOCUMENT_ERROR_SIZE];

    /* Only the formatted message is needed. The result is always -EINVAL. */
    (void)document_fault(document, value->key, message,
                         "warning: '%s' %s, so %s; if you mean that, write '%s: %s'", key->name, problem,
                         key->effect, key->name, keyword);
    value_say(arena, warnings, "%s", message);
}

void cluster_warn_of_lifted_restrictions(const struct document *document, struct value_arena *arena,
                                         struct value *warnings)
{
    unsigned n_found = 0;

    if (document == NULL) {
        return;
    }
    FOR_ALL(key, RESTRICTING_KEYS) {
        const struct document_node *section = find_value(document_root(document), key->section);

        if (section == NULL) {
            continue;
        }
        FOR_VALUES(object, section) {
            const struct document_node *value = find_value(object, key->name);

            if (value == NULL || !lifts_restriction(key, value)) {
                continue;
            }
            if (n_found < CLUSTER_WARNINGS_MAX) {
                append_warning(document, key, value, arena, warnings);
            }
            n_found++;
        }
    }
    if (n_found > CLUSTER_WARNINGS_MAX) {
        value_say(arena, warnings, "warning: further keys that are none or empty are not shown (%u)",
                  n_found - CLUSTER_WARNINGS_MAX);
    }
}

void cluster_note_retired_settings(const struct document *document, struct value_arena *arena,
                                   struct value *warnings)
{
    if (document == NULL) {
        return;
    }
    const struct document_node *settings = find_value(document_root(document), "settings");
    if (settings == NULL) {
        return;
    }
    FOR_ALL(retired, RETIRED_SETTINGS) {
        if (find_value(settings, retired->name) != NULL) {
            value_say(arena, warnings, RETIRED_SETTING_NOTICE, retired->name, retired->rule);
        }
    }
}
