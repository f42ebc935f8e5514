#include "import/arena.h"

#define BLOCK_SIZE 65536
#define FIRST_ROOM 4 /* elements of an array; then it doubles */

struct arena_block
{
    struct arena_block *next;
    max_align_t bytes[];
};

void *arena_take(struct arena *arena, size_t size)
{
    size_t whole = (size + sizeof(max_align_t) - 1) / sizeof(max_align_t) * sizeof(max_align_t);

    if (arena->left < whole) {
        size_t room = whole > BLOCK_SIZE / 4 ? whole : BLOCK_SIZE;
        struct arena_block *block = calloc(1, sizeof *block + room);

        if (block == NULL || whole < size) {
            abort();
        }
        block->next = arena->blocks;
        arena->blocks = block;
        if (room != BLOCK_SIZE) {
            return block->bytes; /* the block before it still has room */
        }
        arena->next = (char *)block->bytes;
        arena->left = room;
    }
    void *taken = arena->next;
    arena->next += whole;
    arena->left -= whole;
    return taken;
}

void arena_free(struct arena *arena)
{
    for (struct arena_block *block = arena->blocks, *next; block != NULL; block = next) {
        next = block->next;
        free(block);
    }
    *arena = (struct arena){0};
}

char *arena_copy(struct arena *arena, const char *text, size_t len)
{
    char *copy = arena_take(arena, len + 1);

    memcpy(copy, text, len);
    return copy;
}

char *arena_vprint(struct arena *arena, const char *format, va_list args)
{
    va_list again;

    va_copy(again, args);
    int len = vsnprintf(NULL, 0, format, again);
    va_end(again);
    if (len < 0) {
        abort();
    }
    char *text = arena_take(arena, (size_t)len + 1);
    vsnprintf(text, (size_t)len + 1, format, args);
    return text;
}

char *arena_print(struct arena *arena, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    char *text = arena_vprint(arena, format, args);
    va_end(args);
    return text;
}

void *arena_room(struct arena *arena, void *array, size_t n, size_t size)
{
    bool is_full = n == 0 || (n >= FIRST_ROOM && (n & (n - 1)) == 0);

    if (!is_full) {
        return array;
    }
    size_t room = n == 0 ? FIRST_ROOM : 2 * n;
    if (room > SIZE_MAX / size) {
        abort();
    }
    void *larger = arena_take(arena, room * size);
    if (n > 0) {
        memcpy(larger, array, n * size);
    }
    return larger;
}
