/* Locks the segments of the program and its libraries in memory; see resident.h. */

#include "io/process/resident.h"

#include <link.h>
#include <sys/mman.h>

struct lock_progress
{
    unsigned n_objects; /* The first object is the program. */
    int err;
};

static int lock_object(struct dl_phdr_info *object, size_t size, void *ud)
{
    struct lock_progress *progress = ud;

    for (unsigned i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        if (segment->p_type != PT_LOAD) {
            continue;
        }
        bool is_own_code = progress->n_objects == 0 && (segment->p_flags & PF_W) == 0;
        unsigned flags = is_own_code ? 0 : MLOCK_ONFAULT;
        if (mlock2((void *)(object->dlpi_addr + segment->p_vaddr), segment->p_memsz, flags) < 0 && progress->err == 0) {
            progress->err = -errno;
        }
    }
    progress->n_objects++;
    return 0;
}

int resident_lock_program(void)
{
    struct lock_progress progress = {0};

    dl_iterate_phdr(lock_object, &progress);
    return progress.err;
}
