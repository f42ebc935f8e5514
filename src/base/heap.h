#ifndef VIPD_BASE_HEAP_H
#define VIPD_BASE_HEAP_H

/*
 * Automatic release of memory and file descriptors, and growable arrays. The pure layers, which do no I/O,
 * must not use this header.
 */

#include <unistd.h>

#include "base/base.h"

/* A pointer variable with AUTO_FREE is freed when it goes out of scope. It may be NULL. */
#define AUTO_FREE CLEANUP(heap_free)

/* A descriptor variable with AUTO_CLOSE is closed when it goes out of scope, unless it is negative. */
#define AUTO_CLOSE CLEANUP(fd_close)

/* Implements AUTO_FREE. `variable` is the address of a pointer of any type. */
static inline void heap_free(void *variable)
{
    free(*(void **)variable);
}

/* Closes *fd unless it is negative, and sets it to -1. */
static inline void fd_close(int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd); /* Linux releases the descriptor even if close() fails. */
    }
    *fd = -1;
}

/* Sets *fd to -1, so that AUTO_CLOSE does not close it. Returns the descriptor, which the caller now owns. */
static inline int fd_take_ownership(int *fd)
{
    int taken = *fd;
    *fd = -1;
    return taken;
}

/* Allocates a zeroed array of `n` elements; `n` may be 0. Returns the array, which the caller frees, or NULL
 * if there is no memory. */
#define HEAP_NEW(type, n) ((type *)heap_alloc_array(n, sizeof(type)))
void *heap_alloc_array(size_t n, size_t size);

/* Ensures capacity for one more element in an array that has `n` elements. The array starts as NULL, and its
 * capacity is derived from `n`, so call this before every append. Returns false, and leaves the array
 * unchanged, if there is no memory. */
#define HEAP_GROW(array, n) heap_grow_array(&(array), (size_t)(n), sizeof *(array))
[[nodiscard]] bool heap_grow_array(void *array, size_t n, size_t size);

#endif
