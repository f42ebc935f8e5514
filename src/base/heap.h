#ifndef VIPD_BASE_HEAP_H
#define VIPD_BASE_HEAP_H

/* Memory and descriptors that end with their block, and arrays that grow. Not for the pure folders. */

#include <unistd.h>

#include "base/base.h"

#define AUTO_FREE CLEANUP(heap_free)  /* of a pointer, or NULL */
#define AUTO_CLOSE CLEANUP(fd_close) /* of a descriptor, or a negative number */

static inline void heap_free(void *pointer)
{
    free(*(void **)pointer);
}

static inline void fd_close(int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
    }
    *fd = -1;
}

/* The descriptor is the caller's from now on. */
static inline int fd_take(int *fd)
{
    int taken = *fd;
    *fd = -1;
    return taken;
}

/* Zeros for n items; NULL: there is no memory. */
#define HEAP_NEW(type, n) ((type *)heap_new(n, sizeof(type)))
void *heap_new(size_t n, size_t size);

/* Makes room for one more item in an array that has n, and is NULL at first. False: there is no memory, and it is as it was. */
#define HEAP_GROW(array, n) heap_grow(&(array), (size_t)(n), sizeof *(array))
NODISCARD bool heap_grow(void *array, size_t n, size_t size);

#endif
