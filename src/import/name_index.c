/* The importer's hash table. It uses linear probing, and is at most half full. */

#include "import/name_index.h"

#include <string.h>

#include "base/fnv.h"

#define FIRST_CAPACITY 4

struct name_index_slot
{
    const char *scope; /* NULL if the slot is free */
    const char *name;
    size_t number;
};

/* Returns the slot that has the name, or else the free slot in which it belongs. */
static struct name_index_slot *find_slot(const struct name_index *index, const char *scope, const char *name)
{
    uint64_t hash = fnv64_update(FNV64_OFFSET_BASIS, scope, strlen(scope) + 1);

    hash = fnv64_update(hash, name, strlen(name));
    for (size_t i = (size_t)(hash ^ (hash >> 32));; i++) {
        struct name_index_slot *slot = &index->slots[i & (index->capacity - 1)];

        if (slot->scope == NULL || (streq(slot->name, name) && streq(slot->scope, scope))) {
            return slot;
        }
    }
}

static void grow_index(struct arena *arena, struct name_index *index)
{
    struct name_index larger = {.capacity = MAX(2 * index->capacity, FIRST_CAPACITY),
                                .n_names = index->n_names};

    larger.slots = arena_alloc(arena, larger.capacity * sizeof *larger.slots);
    for (size_t i = 0; i < index->capacity; i++) {
        const struct name_index_slot *slot = &index->slots[i];

        if (slot->scope != NULL) {
            *find_slot(&larger, slot->scope, slot->name) = *slot;
        }
    }
    *index = larger;
}

size_t name_index_find(const struct name_index *index, const char *scope, const char *name)
{
    if (index->capacity == 0) {
        return NAME_INDEX_NONE;
    }
    const struct name_index_slot *slot = find_slot(index, scope, name);
    return slot->scope != NULL ? slot->number : NAME_INDEX_NONE;
}

void name_index_set(struct arena *arena, struct name_index *index, const char *scope, const char *name,
                    size_t number)
{
    if (2 * index->n_names >= index->capacity) {
        grow_index(arena, index);
    }
    struct name_index_slot *slot = find_slot(index, scope, name);
    if (slot->scope == NULL) {
        slot->scope = arena_copy_string(arena, scope, strlen(scope));
        slot->name = arena_copy_string(arena, name, strlen(name));
        index->n_names++;
    }
    slot->number = number;
}

bool name_index_add(struct arena *arena, struct name_index *index, const char *scope, const char *name,
                    size_t number)
{
    if (name_index_find(index, scope, name) != NAME_INDEX_NONE) {
        return false;
    }
    name_index_set(arena, index, scope, name, number);
    return true;
}
