/* Allocation of zeroed and of growable arrays. */

#include "base/heap.h"

#include <stdlib.h>

/* A growable array starts with this many elements, and doubles whenever it is full. */
#define INITIAL_CAPACITY 16

void *heap_alloc_array(size_t n, size_t size)
{
    return calloc(MAX(n, 1), size);
}

bool heap_grow_array(void *array, size_t n, size_t size)
{
    void **items = array;
    bool is_power_of_two = (n & (n - 1)) == 0;
    bool is_full = n == 0 || (n >= INITIAL_CAPACITY && is_power_of_two);

    if (!is_full) {
        return *items != NULL;
    }

    void *grown = reallocarray(*items, MAX(2 * n, INITIAL_CAPACITY), size);
    if (grown == NULL) {
        return false;
    }
    *items = grown;
    return true;
}
