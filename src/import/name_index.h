#ifndef VIPD_IMPORT_NAME_INDEX_H
#define VIPD_IMPORT_NAME_INDEX_H

/* A search tree in an arena that maps a name to a number, usually a position in an array. Each name belongs
 * to a scope, so one index can serve several name spaces. */

#include "import/arena.h"

#define NAME_INDEX_NONE SIZE_MAX

/* A zeroed struct is an empty index. */
struct name_index
{
    void **tree; /* from arena_new_tree(), or NULL */
};

/* Returns the number of a name, or NAME_INDEX_NONE if the index does not have the name. */
size_t name_index_find(const struct name_index *index, const char *scope, const char *name);

/* Adds a name, or changes its number. Both strings are copied into the arena. */
void name_index_set(struct arena *arena, struct name_index *index, const char *scope, const char *name,
                    size_t number);

/* Adds a name, unless the index has it already. Returns whether the name was added. */
bool name_index_add(struct arena *arena, struct name_index *index, const char *scope, const char *name,
                    size_t number);

#endif
