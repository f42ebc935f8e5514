#ifndef VIPD_IMPORT_ARENA_H
#define VIPD_IMPORT_ARENA_H

/* Memory that lives as long as one import and is given back at once. There is no failure to handle: a program that reads files
 * of a few hundred kilobytes and finds no memory for them ends. */

#include "base/base.h"

struct arena_block;

struct arena
{
    struct arena_block *blocks;
    char *next;
    size_t left;
};

void *arena_take(struct arena *arena, size_t size); /* zeroed, aligned for anything */
void arena_free(struct arena *arena);

char *arena_copy(struct arena *arena, const char *text, size_t len); /* with a NUL behind it */
char *arena_print(struct arena *arena, const char *format, ...) PRINTF(2, 3);
char *arena_vprint(struct arena *arena, const char *format, va_list args);

/* An array of n elements of that size, with room for one more: itself, or a copy. Arrays begin as NULL with n 0. */
void *arena_room(struct arena *arena, void *array, size_t n, size_t size);

#endif
