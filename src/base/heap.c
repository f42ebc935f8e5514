#include "base/heap.h"

#define FIRST 16 /* items; twice as many whenever it is full */

void *heap_new(size_t n, size_t size)
{
    return calloc(MAX(n, 1), size);
}

bool heap_grow(void *array, size_t n, size_t size)
{
    void **items = array;
    bool is_full = n == 0 || (n >= FIRST && (n & (n - 1)) == 0);
    void *more = is_full ? reallocarray(*items, MAX(2 * n, FIRST), size) : *items;

    *items = more != NULL ? more : *items;
    return more != NULL;
}
