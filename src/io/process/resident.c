/* Locks the daemon in memory; see resident.h. */

#include "io/process/resident.h"

#include <errno.h>
#include <link.h>
#include <malloc.h>
#include <sys/mman.h>
#include <sys/resource.h>

#define MLOCKALL_FLAGS (MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT)

/* `locks_all_memory` is set before the first thread starts, so it needs no lock. */
static bool locks_all_memory;

struct lock_progress
{
    /*
     * The number of ELF objects visited so far. dl_iterate_phdr() visits the executable first, and then the
     * libraries.
     */
    unsigned n_objects;
    int err;
};

/* Returns how many bytes at the start of a segment of the executable are read and locked at once. That is
 * all code and constants, but not the unwind tables that follow them, which only debuggers read. */
static size_t count_bytes_to_prefetch(const struct dl_phdr_info *object, const ElfW(Phdr) * segment)
{
    if ((segment->p_flags & PF_W) != 0) {
        return 0;
    }
    if ((segment->p_flags & PF_X) != 0) {
        return segment->p_memsz; /* Some linkers put code after the unwind tables. */
    }
    FOR_FIRST(unwind, object->dlpi_phdr, object->dlpi_phnum) {
        if (unwind->p_type == PT_GNU_EH_FRAME && unwind->p_vaddr >= segment->p_vaddr &&
            unwind->p_vaddr < segment->p_vaddr + segment->p_memsz) {
            return unwind->p_vaddr - segment->p_vaddr;
        }
    }
    return segment->p_memsz;
}

static void lock_range(struct lock_progress *progress, uintptr_t start, size_t size, unsigned flags)
{
    if (size > 0 && mlock2((void *)start, size, flags) < 0 && progress->err == 0) {
        progress->err = -errno;
    }
}

static int lock_elf_segments(struct dl_phdr_info *object, size_t size, void *ud)
{
    struct lock_progress *progress = ud;

    FOR_FIRST(segment, object->dlpi_phdr, object->dlpi_phnum) {
        if (segment->p_type != PT_LOAD) {
            continue;
        }
        uintptr_t start = object->dlpi_addr + segment->p_vaddr;
        lock_range(progress, start, segment->p_memsz, MLOCK_ONFAULT);
        if (progress->n_objects == 0) {
            lock_range(progress, start, count_bytes_to_prefetch(object, segment), 0);
        }
    }
    progress->n_objects++;
    return 0;
}

int resident_lock_program(void)
{
    const struct rlimit unlimited = {RLIM_INFINITY, RLIM_INFINITY};
    struct lock_progress progress = {0};

    /*
     * Future allocations are locked only if RLIMIT_MEMLOCK can be lifted, because any limit could make an
     * allocation fail.
     */
    if (setrlimit(RLIMIT_MEMLOCK, &unlimited) == 0) {
        locks_all_memory = mlockall(MLOCKALL_FLAGS) == 0;
    }
    dl_iterate_phdr(lock_elf_segments, &progress);
    return progress.err;
}

/* The functions that return memory to the kernel ignore errors: a failed call only leaves more memory in use,
 * or less of it locked. */

void resident_discard_pages(void *pages, size_t size)
{
    if (locks_all_memory) {
        (void)munlock(pages, size);
    }
    (void)madvise(pages, size, MADV_DONTNEED);
    if (locks_all_memory) {
        (void)mlock2(pages, size, MLOCK_ONFAULT);
    }
}

void resident_trim_heap(void)
{
    if (locks_all_memory) {
        (void)munlockall();
    }
    (void)malloc_trim(0);
    if (locks_all_memory) {
        (void)mlockall(MLOCKALL_FLAGS);
    }
}
