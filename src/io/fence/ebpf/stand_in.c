/* Loads a second copy of one of the packet fence's programs; see stand_in.h. */

#include "io/fence/ebpf/stand_in.h"

#include <errno.h>
#include <fcntl.h>

#include "io/fence/ebpf/programs.h"

#include "fence.skel.h"
#include "io/process/priority.h"

/* Both objects come from the same file, so they list their maps in the same order. */
static int share_maps(struct bpf_object *copy, const struct bpf_object *original)
{
    const struct bpf_map *shared = nullptr;
    struct bpf_map *map = nullptr;

    bpf_object__for_each_map(map, copy)
    {
        shared = bpf_object__next_map(original, shared);
        if (bpf_map__fd(shared) < 0) {
            continue; /* libbpf has left out a map that this kernel does not support. */
        }
        int err = bpf_map__reuse_fd(map, bpf_map__fd(shared));
        if (err) {
            return err;
        }
    }
    return 0;
}

/* Loads only that one program of the object. Returns a new descriptor of it, or a negative errno. */
static int load_program(struct bpf_object *copy, const struct program *original)
{
    struct bpf_program *wanted = bpf_object__find_program_by_name(copy, original->name);
    struct bpf_program *program = nullptr;

    int err = share_maps(copy, original->stand_in_source);
    if (err) {
        return err;
    }
    bpf_object__for_each_program(program, copy)
    {
        (void)bpf_program__set_autoload(program, program == wanted); /* It fails only after the loading. */
    }
    err = bpf_object__load(copy);
    if (err) {
        return err;
    }
    int fd = fcntl(bpf_program__fd(wanted), F_DUPFD_CLOEXEC, 0);
    return fd >= 0 ? fd : -errno;
}

static int load_copy(const struct program *original)
{
    struct fence_bpf *skeleton = fence_bpf__open();
    if (skeleton == nullptr) {
        return -errno;
    }
    int fd = load_program(skeleton->obj, original);
    fence_bpf__destroy(skeleton);
    return fd;
}

int stand_in_load(struct program *program)
{
    int fd = -EAGAIN; /* A signal interrupts the verifier. */

    if (program->stand_in_fd >= 0) {
        return 0;
    }
    priority_lower(); /* The verifier would keep the event loop from a processor. */
    for (int i = 0; fd == -EAGAIN && i < LOAD_TRIES; i++) {
        fd = load_copy(program);
    }
    priority_restore();
    if (fd < 0) {
        return fd;
    }
    program->stand_in_fd = fd;
    return 0;
}
