#include "io/process/pages.h"

#include <sys/mman.h>
#include <unistd.h>

#ifndef MADV_POPULATE_WRITE
#define MADV_POPULATE_WRITE 23 /* Linux 5.14 */
#endif

#define HUGE_PAGE (2u << 20)

/* Of the whole pages within it. Where it fails, the memory is as it was. */
static bool advise(void *memory, size_t size, int advice)
{
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);
    uintptr_t begin = ((uintptr_t)memory + page - 1) / page * page;
    uintptr_t end = ((uintptr_t)memory + size) / page * page;

    return end > begin && madvise((void *)begin, end - begin, advice) == 0;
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
    (void)advise(memory, size, MADV_DONTNEED);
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
