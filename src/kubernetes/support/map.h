#ifndef VIPD_KUBERNETES_SUPPORT_MAP_H
#define VIPD_KUBERNETES_SUPPORT_MAP_H

/* A map from strings to pointers. It copies its keys. A zeroed map is empty. */

#include "base/base.h"

struct map
{
    void *root; /* a tree of tsearch() */
    size_t n_entries;
};

/* Returns the value of `key`, or NULL. */
void *map_get(const struct map *map, const char *key);

/* Sets the value of `key`, which must not be NULL. Returns the former value, or NULL. */
void *map_put(struct map *map, const char *key, const void *value);

/* Removes `key`. Returns its value, or NULL. */
void *map_remove(struct map *map, const char *key);

/* Returns an array of the map's `n_entries` values, in no particular order. The caller frees the array. */
void *map_list_values(const struct map *map);

/* Empties the map. Each value is passed to `free_value`, unless that is NULL. */
void map_clear(struct map *map, void (*free_value)(void *value));

#endif
