#ifndef VIPD_KUBERNETES_SUPPORT_MEMORY_H
#define VIPD_KUBERNETES_SUPPORT_MEMORY_H

/* Allocation that ends the process instead of failing. The supervisor then starts a new controller. */

#include "base/heap.h"

/* Returns a zeroed array of `n` elements, which the caller frees. `n` may be 0. */
#define MUST_NEW(type, n) ((type *)must_exist(heap_alloc_array(n, sizeof(type))))

/* Appends a zeroed element to an array that began as NULL, and counts it in `n`. Returns the element. */
#define MUST_APPEND(array, n) ((__typeof__(array))must_append(&(array), &(n), sizeof *(array)))
void *must_append(void *array, size_t *n, size_t size);

/* Returns the result of an allocation, unless it is NULL. */
void *must_exist(void *allocated) __attribute__((returns_nonnull));

/* Returns a copy of `text`, which the caller frees. */
char *must_copy(const char *text);

/* Formats a string as printf() does. The caller frees it. */
char *must_format(const char *format, ...) PRINTF(1, 2);

#endif
