/* A hash table with chaining. See map.h. */

#include "kubernetes/support/map.h"

#include "base/fnv.h"
#include "kubernetes/support/memory.h"

#define BUCKETS_MIN 16

struct map_entry
{
    struct map_entry *next;
    void *value;
    char key[];
};

/* Returns the link that points to the entry of `key`, or the last link of its bucket. */
static struct map_entry **find_link(const struct map *map, const char *key)
{
    uint64_t hash = fnv64_update(FNV64_OFFSET_BASIS, key, strlen(key));
    struct map_entry **link = &map->buckets[(hash ^ hash >> 32) % map->n_buckets];

    while (*link != NULL && !streq((*link)->key, key)) {
        link = &(*link)->next;
    }
    return link;
}

static void grow_map(struct map *map)
{
    struct map old = *map;

    map->n_buckets = MAX(2 * old.n_buckets, BUCKETS_MIN);
    map->buckets = MUST_NEW(struct map_entry *, map->n_buckets);
    for (size_t i = 0; i < old.n_buckets; i++) {
        while (old.buckets[i] != NULL) {
            struct map_entry *entry = old.buckets[i];

            old.buckets[i] = entry->next;
            entry->next = NULL;
            *find_link(map, entry->key) = entry;
        }
    }
    free(old.buckets);
}

void *map_get(const struct map *map, const char *key)
{
    if (map->n_buckets == 0) {
        return NULL;
    }
    const struct map_entry *entry = *find_link(map, key);
    return entry != NULL ? entry->value : NULL;
}

void *map_put(struct map *map, const char *key, const void *value)
{
    if (map->n_entries >= map->n_buckets) {
        grow_map(map);
    }
    struct map_entry **link = find_link(map, key);
    if (*link == NULL) {
        size_t key_size = strlen(key) + 1;

        *link = must_exist(calloc(1, sizeof **link + key_size));
        memcpy((*link)->key, key, key_size);
        map->n_entries++;
    }
    void *former = (*link)->value;
    (*link)->value = (void *)value;
    return former;
}

void *map_remove(struct map *map, const char *key)
{
    if (map->n_buckets == 0) {
        return NULL;
    }
    struct map_entry **link = find_link(map, key);
    struct map_entry *entry = *link;
    if (entry == NULL) {
        return NULL;
    }
    void *value = entry->value;
    *link = entry->next;
    map->n_entries--;
    free(entry);
    return value;
}

void *map_list_values(const struct map *map)
{
    void **values = MUST_NEW(void *, map->n_entries);
    size_t n_values = 0;

    for (size_t i = 0; i < map->n_buckets; i++) {
        for (const struct map_entry *entry = map->buckets[i]; entry != NULL; entry = entry->next) {
            values[n_values++] = entry->value;
        }
    }
    return values;
}

void map_clear(struct map *map, void (*free_value)(void *value))
{
    for (size_t i = 0; i < map->n_buckets; i++) {
        while (map->buckets[i] != NULL) {
            struct map_entry *entry = map->buckets[i];

            map->buckets[i] = entry->next;
            if (free_value != NULL) {
                free_value(entry->value);
            }
            free(entry);
        }
    }
    free(map->buckets);
    *map = (struct map){0};
}
