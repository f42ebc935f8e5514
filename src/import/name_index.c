/* The importer's index of names, on the C library's balanced trees. */

#include "import/name_index.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

struct name_entry
{
    const char *scope;
    const char *name;
    size_t number;
};

static int compare_entries(const void *a, const void *b)
{
    const struct name_entry *first = a;
    const struct name_entry *second = b;
    int order = strcmp(first->name, second->name);

    return order != 0 ? order : strcmp(first->scope, second->scope);
}

static struct name_entry *find_entry(const struct name_index *index, const char *scope, const char *name)
{
    if (index->tree == NULL) {
        return NULL;
    }
    struct name_entry **node =
        tfind(&(struct name_entry){.scope = scope, .name = name}, index->tree, compare_entries);
    return node != NULL ? *node : NULL;
}

size_t name_index_find(const struct name_index *index, const char *scope, const char *name)
{
    const struct name_entry *entry = find_entry(index, scope, name);

    return entry != NULL ? entry->number : NAME_INDEX_NONE;
}

void name_index_set(struct arena *arena, struct name_index *index, const char *scope, const char *name,
                    size_t number)
{
    if (index->tree == NULL) {
        index->tree = arena_new_tree(arena);
    }
    struct name_entry *entry = find_entry(index, scope, name);
    if (entry == NULL) {
        entry = arena_alloc(arena, sizeof *entry);
        entry->scope = arena_copy_string(arena, scope, strlen(scope));
        entry->name = arena_copy_string(arena, name, strlen(name));
        if (tsearch(entry, index->tree, compare_entries) == NULL) {
            abort();
        }
    }
    entry->number = number;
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
