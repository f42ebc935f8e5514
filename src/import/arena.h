#ifndef VIPD_IMPORT_ARENA_H
#define VIPD_IMPORT_ARENA_H

/* An arena allocator: all memory of one import is freed at once, by arena_free().
 *
 * No allocation returns an error. The importer runs in vipctl and reads files of a few hundred kilobytes, so
 * it aborts if there is no memory for them. */

#include "base/base.h"

struct arena_block;
struct arena_tree;

/* A zeroed struct is an empty arena. */
struct arena
{
    struct arena_block *blocks; /* list of all allocated blocks */
    struct arena_tree *trees;   /* list of all search trees */
    char *next;                 /* start of the free space in the current block */
    size_t free_bytes;          /* size of the free space in the current block */
};

/* Allocates `size` bytes in the arena. Returns zeroed memory that is aligned for any type. */
void *arena_alloc(struct arena *arena, size_t size);

/* Returns the root of an empty tree for tsearch(), whose keys must be in the arena. The arena frees the tree.
 */
void **arena_new_tree(struct arena *arena);

/* Frees everything that was allocated in the arena, which is then empty and can be used again. */
void arena_free(struct arena *arena);

/* Copies exactly `len` bytes into the arena. Returns the copy, which is NUL-terminated. */
char *arena_copy_string(struct arena *arena, const char *text, size_t len);

/* Formats a string like sprintf(). Returns the string, which the arena owns. */
char *arena_printf(struct arena *arena, const char *format, ...) PRINTF(2, 3);
char *arena_vprintf(struct arena *arena, const char *format, va_list args);

/* Makes space for one more element in an array that has `n` elements of `size` bytes. A new array is NULL,
 * with `n` 0. Returns the array itself, or a larger copy if the array was full. */
void *arena_grow_array(struct arena *arena, void *array, size_t n, size_t size);

#endif
