#include "io/process/pages.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "io/process/resident.h"

#ifndef MADV_POPULATE_WRITE
#define MADV_POPULATE_WRITE 23 /* Linux 5.14 */
#endif

#define HUGE_PAGE (2u << 20)

/* Returns the size of the whole pages within the memory, which may be 0, and their start in *ret_begin. */
static size_t find_whole_pages(void *memory, size_t size, void **ret_begin)
{
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);
    uintptr_t begin = ((uintptr_t)memory + page - 1) / page * page;
    uintptr_t end = ((uintptr_t)memory + size) / page * page;

    *ret_begin = (void *)begin;
    return end > begin ? end - begin : 0;
}

/* Of the whole pages within it. Where it fails, the memory is as it was. */
static bool advise(void *memory, size_t size, int advice)
{
    void *begin;
    size_t whole = find_whole_pages(memory, size, &begin);

    return whole > 0 && madvise(begin, whole, advice) == 0;
}

void *pages_sparse(size_t size)
{
    void *memory = calloc(1, size);

    if (memory && size >= HUGE_PAGE) {
        (void)advise(memory, size, MADV_NOHUGEPAGE);
    }
    return memory;
}

void pages_give_back(void *memory, size_t size)
{
    void *begin;
    size_t whole = find_whole_pages(memory, size, &begin);

    if (whole > 0) {
        resident_discard_pages(begin, whole);
    }
}

void pages_take(void *memory, size_t size)
{
    (void)advise(memory, size, MADV_POPULATE_WRITE);
}

void pages_take_large(void *memory, size_t size)
{
    (void)advise(memory, size, MADV_HUGEPAGE);
    pages_take(memory, size);
    (void)advise(memory, size, MADV_NOHUGEPAGE); /* what is there stays; what comes later comes in small ones */
}
