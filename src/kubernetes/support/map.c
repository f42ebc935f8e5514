/* A map on the C library's balanced trees. See map.h. */

#include "kubernetes/support/map.h"

#include <search.h>

#include "kubernetes/support/memory.h"

struct map_entry
{
    const char *key; /* points to `key_copy`, except in the argument of a search */
    void *value;
    char key_copy[];
};

static int compare_entries(const void *a, const void *b)
{
    const struct map_entry *first = a;
    const struct map_entry *second = b;

    return strcmp(first->key, second->key);
}

static struct map_entry *find_entry(const struct map *map, const char *key)
{
    struct map_entry **node = tfind(&(struct map_entry){.key = key}, &map->root, compare_entries);

    return node != NULL ? *node : NULL;
}

void *map_get(const struct map *map, const char *key)
{
    const struct map_entry *entry = find_entry(map, key);

    return entry != NULL ? entry->value : NULL;
}

void *map_put(struct map *map, const char *key, const void *value)
{
    struct map_entry *entry = find_entry(map, key);

    if (entry == NULL) {
        size_t key_size = strlen(key) + 1;

        entry = must_exist(calloc(1, sizeof *entry + key_size));
        entry->key = memcpy(entry->key_copy, key, key_size);
        must_exist(tsearch(entry, &map->root, compare_entries));
        map->n_entries++;
    }
    void *former = entry->value;
    entry->value = (void *)value;
    return former;
}

void *map_remove(struct map *map, const char *key)
{
    AUTO_FREE struct map_entry *entry = find_entry(map, key);

    if (entry == NULL) {
        return NULL;
    }
    tdelete(entry, &map->root, compare_entries);
    map->n_entries--;
    return entry->value;
}

/* Stores a node's value at *ud and advances it. twalk_r() visits each node once as `postorder` or `leaf`. */
static void append_value(const void *node, VISIT visit, void *ud)
{
    const struct map_entry *const *entry = node;
    void ***next = ud;

    if (visit == postorder || visit == leaf) {
        **next = (*entry)->value;
        *next += 1;
    }
}

void *map_list_values(const struct map *map)
{
    void **values = MUST_NEW(void *, map->n_entries);
    void **next = values;

    twalk_r(map->root, append_value, &next);
    return values;
}

void map_clear(struct map *map, void (*free_value)(void *value))
{
    if (free_value != NULL) {
        AUTO_FREE void **values = map_list_values(map);

        for (size_t i = 0; i < map->n_entries; i++) {
            free_value(values[i]);
        }
    }
    tdestroy(map->root, free);
    *map = (struct map){0};
}
