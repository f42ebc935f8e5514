/* The arena allocator of the importer: small allocations are cut from shared blocks, and a large allocation
 * gets a block of its own. */

#include "import/arena.h"

#include <search.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BLOCK_BYTES 65536
#define LARGE_ALLOCATION_BYTES (BLOCK_BYTES / 4)
/* A new array has room for this many elements. The capacity doubles whenever the array is full. */
#define ARRAY_FIRST_CAPACITY 4

struct arena_block
{
    struct arena_block *next;
    max_align_t bytes[];
};

struct arena_tree
{
    struct arena_tree *next;
    void *root;
};

void *arena_alloc(struct arena *arena, size_t size)
{
    size_t aligned_size = (size + sizeof(max_align_t) - 1) / sizeof(max_align_t) * sizeof(max_align_t);

    if (arena->free_bytes < aligned_size) {
        size_t capacity = aligned_size > LARGE_ALLOCATION_BYTES ? aligned_size : BLOCK_BYTES;
        struct arena_block *block = calloc(1, sizeof *block + capacity);

        if (block == NULL || aligned_size < size) {
            abort();
        }
        block->next = arena->blocks;
        arena->blocks = block;
        if (capacity != BLOCK_BYTES) {
            /* Later allocations go on using the free space of the current block. */
            return block->bytes;
        }
        arena->next = (char *)block->bytes;
        arena->free_bytes = capacity;
    }
    void *memory = arena->next;
    arena->next += aligned_size;
    arena->free_bytes -= aligned_size;
    return memory;
}

void **arena_new_tree(struct arena *arena)
{
    struct arena_tree *tree = arena_alloc(arena, sizeof *tree);

    tree->next = arena->trees;
    arena->trees = tree;
    return &tree->root;
}

static void keep_key(void *key)
{
}

void arena_free(struct arena *arena)
{
    struct arena_block *block = arena->blocks;

    for (const struct arena_tree *tree = arena->trees; tree != NULL; tree = tree->next) {
        tdestroy(tree->root, keep_key);
    }
    while (block != NULL) {
        struct arena_block *next = block->next;

        free(block);
        block = next;
    }
    *arena = (struct arena){0};
}

char *arena_copy_string(struct arena *arena, const char *text, size_t len)
{
    char *copy = arena_alloc(arena, len + 1);

    memcpy(copy, text, len);
    return copy;
}

char *arena_vprintf(struct arena *arena, const char *format, va_list args)
{
    va_list args_copy;

    va_copy(args_copy, args);
    int len = vsnprintf(NULL, 0, format, args_copy);
    va_end(args_copy);
    if (len < 0) {
        abort();
    }
    char *text = arena_alloc(arena, (size_t)len + 1);
    vsnprintf(text, (size_t)len + 1, format, args);
    return text;
}

char *arena_printf(struct arena *arena, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    char *text = arena_vprintf(arena, format, args);
    va_end(args);
    return text;
}

void *arena_grow_array(struct arena *arena, void *array, size_t n, size_t size)
{
    /* An array's capacity is not stored: it is always a power of two. */
    bool is_full = n == 0 || (n >= ARRAY_FIRST_CAPACITY && (n & (n - 1)) == 0);

    if (!is_full) {
        return array;
    }
    size_t capacity = n == 0 ? ARRAY_FIRST_CAPACITY : 2 * n;
    size_t n_bytes;
    if (ckd_mul(&n_bytes, capacity, size)) {
        abort();
    }
    void *larger = arena_alloc(arena, n_bytes);
    if (n > 0) {
        memcpy(larger, array, n * size);
    }
    return larger;
}
