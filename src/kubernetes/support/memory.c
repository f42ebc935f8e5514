/* Allocation that cannot fail. See memory.h. */

#include "kubernetes/support/memory.h"

void *must_exist(void *allocated)
{
    if (allocated == NULL) {
        fputs("vipd-kubernetes: out of memory\n", stderr);
        abort();
    }
    return allocated;
}

void *must_append(void *array, size_t *n, size_t size)
{
    char **items = array;

    if (!heap_grow_array(array, *n, size)) {
        return must_exist(NULL);
    }
    char *item = *items + *n * size;
    *n += 1;
    return memset(item, 0, size);
}

char *must_copy(const char *text)
{
    return must_exist(strdup(text));
}

char *must_format(const char *format, ...)
{
    char *text = NULL;
    va_list arguments;

    va_start(arguments, format);
    int len = vasprintf(&text, format, arguments);
    va_end(arguments);
    return must_exist(len < 0 ? NULL : text);
}
