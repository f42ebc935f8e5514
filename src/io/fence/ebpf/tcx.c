/*
 * Attaches and detaches eBPF programs at the tcx hook, and keeps a registry with the descriptors of vipd's
 * eBPF programs. See tcx.h.
 */

#include "io/fence/ebpf/programs.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "io/fence/ebpf/stand_in.h"
#include "io/fence/ebpf/tcx_record.h"

/* These constants and the arguments of bpf() are from Linux 6.6, which is newer than the headers
 * that vipd is built with. */
#define TCX_INGRESS 46
#define TCX_EGRESS 47
#define TCX_FLAG_REPLACE (1u << 2)
#define TCX_FLAG_BEFORE (1u << 3)
#define TCX_FLAG_AFTER (1u << 4)
#define TCX_FLAG_ID (1u << 5)

struct tcx_attach_args
{
    uint32_t ifindex, fd, type, flags, replaced_fd, relative;
    uint64_t revision;
};

struct tcx_query_args
{
    uint32_t ifindex, type, query_flags, attach_flags;
    uint64_t ids;
    uint32_t count, padding;
    uint64_t program_flags, link_ids, link_flags, revision;
};

#define REGISTRY_SIZE 64
#define ATTACH_TRIES_MAX 8 /* A change is retried, as other processes may change the hook. */

struct registered_program
{
    int fd; /* -1 if the program is known only from its record */
    uint32_t id;
    enum program_kind kind;
    bool own;              /* whether this run of the daemon has attached it */
    uint32_t successor_id; /* the own program that has replaced this earlier one on an interface, or 0 */
};

/* The registry of vipd's programs, the oldest first. When it is full, the oldest is dropped. */
static struct registered_program registry[REGISTRY_SIZE];
static unsigned n_registered;

static enum bpf_attach_type get_tcx_attach_type(enum fence_side side)
{
    return (enum bpf_attach_type)(side == FENCE_IN ? TCX_INGRESS : TCX_EGRESS);
}

static struct registered_program *find_registered_program(uint32_t id)
{
    FOR_FIRST(program, registry, n_registered) {
        if (program->id == id) {
            return program;
        }
    }
    return nullptr;
}

static void append_to_registry(const struct registered_program *program)
{
    if (n_registered == REGISTRY_SIZE) {
        fd_close(&registry[0].fd);
        n_registered--;
        memmove(registry, registry + 1, n_registered * sizeof *registry);
    }
    registry[n_registered++] = *program;
}

/* Adds a program to the registry, unless it is there already, and copies its entry to `ret`. Returns 0,
 * -EINVAL if the program is not vipd's, or another negative errno. */
static int register_program(int fd, bool is_own, struct registered_program *ret)
{
    struct bpf_prog_info info = {0};
    uint32_t len = sizeof info;
    int err = bpf_obj_get_info_by_fd(fd, &info, &len);
    if (err < 0) {
        return err;
    }
    *ret =
        (struct registered_program){.id = info.id, .own = is_own, .kind = program_classify_name(info.name)};
    if (ret->kind == PROGRAM_FOREIGN) {
        return -EINVAL;
    }
    const struct registered_program *existing = find_registered_program(info.id);
    if (existing) {
        *ret = *existing;
        return 0;
    }
    ret->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (ret->fd < 0) {
        return -errno;
    }
    append_to_registry(ret);
    return 0;
}

void tcx_register_program(int fd)
{
    struct registered_program program;
    (void)!register_program(fd, false, &program); /* A foreign or unreadable program is ignored. */
}

unsigned tcx_get_own_programs(int *ret_fds, unsigned max)
{
    unsigned n = 0;
    for (unsigned i = n_registered; i > 0 && n < max; i--) {
        if (registry[i - 1].own) {
            ret_fds[n++] = registry[i - 1].fd;
        }
    }
    return n;
}

int tcx_list_programs(int ifindex, enum fence_side side, struct hook_list *ret)
{
    uint32_t ids[HOOK_PROGRAMS_MAX] = {};
    struct tcx_query_args query = {.ifindex = (uint32_t)ifindex,
                                   .type = get_tcx_attach_type(side),
                                   .ids = (uintptr_t)ids,
                                   .count = countof(ids)};

    *ret = (struct hook_list){};
    if (syscall(SYS_bpf, BPF_PROG_QUERY, &query, sizeof query) < 0) {
        if (errno == ENOENT) {
            return 0;
        }
        return errno == EINVAL ? -EOPNOTSUPP : -errno;
    }
    FOR_FIRST(id, ids, query.count) {
        const struct registered_program *program = find_registered_program(*id);
        ret->items[ret->n++] =
            (struct attached_program){.kind = program ? program->kind : PROGRAM_FOREIGN, .id = *id};
    }
    ret->revision = query.revision;
    return 0;
}

bool tcx_is_supported(void)
{
    struct tcx_query_args query = {.ifindex = LO_IFINDEX, .type = TCX_INGRESS};

    return syscall(SYS_bpf, BPF_PROG_QUERY, &query, sizeof query) == 0 || errno != EINVAL;
}

static int find_position(const struct hook_list *list, uint32_t id)
{
    for (unsigned i = 0; i < list->n; i++) {
        if (list->items[i].id == id) {
            return (int)i;
        }
    }
    return -1;
}

/* Replaces `replaced` if its descriptor is known. Otherwise attaches the program after the one with the id
 * `after`, or first if that is 0. */
static int attach_tcx_program(int ifindex, enum fence_side side, int fd, uint32_t after,
                              const struct registered_program *replaced)
{
    struct tcx_attach_args attachment = {.ifindex = (uint32_t)ifindex,
                                         .fd = (uint32_t)fd,
                                         .type = get_tcx_attach_type(side),
                                         .flags = TCX_FLAG_BEFORE};
    if (replaced && replaced->fd >= 0) {
        attachment.flags = TCX_FLAG_REPLACE;
        attachment.replaced_fd = (uint32_t)replaced->fd;
    } else if (after) {
        attachment.flags = TCX_FLAG_AFTER | TCX_FLAG_ID;
        attachment.relative = after;
    }
    if (syscall(SYS_bpf, BPF_PROG_ATTACH, &attachment, sizeof attachment) < 0) {
        return -errno;
    }
    return 0;
}

/* Detaches the program at a position of `list`, which needs no descriptor. Returns 0, -ESTALE or -ENOENT if
 * the hook has changed since it was listed, or another negative errno. */
static int detach_at_position(int ifindex, enum fence_side side, const struct hook_list *list, int position)
{
    struct tcx_attach_args detachment = {.ifindex = (uint32_t)ifindex,
                                         .type = get_tcx_attach_type(side),
                                         .flags = TCX_FLAG_BEFORE,
                                         .revision = list->revision};

    assert(position >= 0 && (unsigned)position < list->n);
    if (position > 0) {
        detachment.flags = TCX_FLAG_AFTER | TCX_FLAG_ID;
        detachment.relative = list->items[position - 1].id;
    }
    if (syscall(SYS_bpf, BPF_PROG_DETACH, &detachment, sizeof detachment) < 0) {
        return -errno;
    }
    return 0;
}

/* Returns whether an error means that another process has changed the hook since it was listed. */
static bool is_concurrent_change(int err)
{
    return err == -ESTALE || err == -ENOENT || err == -EEXIST;
}

static int find_position_of_kind(const struct hook_list *list, enum program_kind kind, uint32_t ignored_id)
{
    for (unsigned i = 0; i < list->n; i++) {
        if (list->items[i].kind == kind && list->items[i].id != ignored_id) {
            return (int)i;
        }
    }
    return -1;
}

/* Detaches vipd's registered eBPF programs of one kind, except the one with the id `kept_id`. */
static int detach_programs_of_kind(int ifindex, enum fence_side side, enum program_kind kind,
                                   uint32_t kept_id)
{
    for (unsigned i = 0; i < HOOK_PROGRAMS_MAX + ATTACH_TRIES_MAX; i++) {
        struct hook_list list;
        int err = tcx_list_programs(ifindex, side, &list);
        if (err) {
            return err;
        }
        int position = find_position_of_kind(&list, kind, kept_id);
        if (position < 0) {
            return 0;
        }
        err = detach_at_position(ifindex, side, &list, position);
        if (err && !is_concurrent_change(err)) {
            return err;
        }
    }
    return -EAGAIN;
}

/* Attaches a program that is not at the hook yet. One of its kind in that position is replaced. */
static int insert_program(int ifindex, enum fence_side side, const struct hook_list *list, int place,
                          const struct registered_program *own)
{
    uint32_t after = place > 0 ? list->items[place - 1].id : 0;
    struct registered_program *replaced = nullptr;

    if ((unsigned)place < list->n && list->items[place].kind == own->kind) {
        replaced = find_registered_program(list->items[place].id);
    }
    int err = attach_tcx_program(ifindex, side, own->fd, after, replaced);
    if (err == 0 && replaced && replaced->fd >= 0 && !replaced->own) {
        replaced->successor_id = own->id;
    }
    return err;
}

static int place_program(const struct hook_link *link, enum fence_side side, int fd)
{
    struct registered_program own;

    int err = register_program(fd, true, &own);
    if (err) {
        return err;
    }
    /* The record comes first, so that a crash leaves no program that the next process does not know. */
    err = tcx_record_add(&(struct tcx_record){.kind = own.kind, .id = own.id});
    if (err) {
        return err;
    }
    /* Each iteration lists the programs and makes one change, until the program is in its place. */
    for (unsigned i = 0; i < ATTACH_TRIES_MAX; i++) {
        struct hook_list list;
        err = tcx_list_programs(link->ifindex, side, &list);
        if (err) {
            return err;
        }
        int place = hook_find_place(link, &list, own.kind);
        if (place < 0) {
            return -ENOENT;
        }
        int position = find_position(&list, own.id);
        if (position == place) {
            return detach_programs_of_kind(link->ifindex, side, own.kind, own.id);
        }
        if (position >= 0) {
            /* A program cannot be attached twice, so it has to leave the wrong position first. */
            err = detach_at_position(link->ifindex, side, &list, position);
        } else {
            err = insert_program(link->ifindex, side, &list, place, &own);
        }
        if (err && !is_concurrent_change(err)) {
            return err;
        }
    }
    return -EAGAIN;
}

static int place_stand_in_if_needed(const struct hook_link *link, enum fence_side side,
                                    struct program *program)
{
    struct hook_list list;

    if (program->stand_in_source == nullptr) {
        return 0;
    }
    int err = tcx_list_programs(link->ifindex, side, &list);
    if (err) {
        return err;
    }
    int position = find_position(&list, program->id);
    if (position < 0 || position == hook_find_place(link, &list, program->kind)) {
        return 0;
    }
    err = stand_in_load(program);
    if (err) {
        return err;
    }
    return place_program(link, side, program->stand_in_fd);
}

static int attach_program(const struct hook_link *link, enum fence_side side, struct program *program)
{
    int err = place_stand_in_if_needed(link, side, program);
    if (err == 0) {
        err = place_program(link, side, program->fd);
    }
    return fence_set_error_if_failed(err, "%s: cannot attach %s by tcx", link->dev,
                                     PROGRAM_KINDS[program->kind].title);
}

static int detach_programs(const struct hook_link *link, enum program_kind kind)
{
    struct hook_list list;

    int err = tcx_list_programs(link->ifindex, FENCE_IN, &list);
    /* Where bpf() is refused, vipd cannot have attached a program either. */
    if (err == -EOPNOTSUPP || err == -EPERM || err == -ENOSYS) {
        return 0;
    }
    for (enum fence_side side = 0; side < FENCE_SIDES_N && err == 0; side++) {
        err = detach_programs_of_kind(link->ifindex, side, kind, 0);
    }
    return fence_set_error_if_failed(err, "%s: cannot detach %s", link->dev, PROGRAM_KINDS[kind].title);
}

static int list_programs(const struct hook_link *link, enum fence_side side, struct hook_list *ret)
{
    int err = tcx_list_programs(link->ifindex, side, ret);

    return fence_set_error_if_failed(err, "%s: cannot read its tcx programs", link->dev);
}

const struct hook_ops TCX_HOOK_OPS = {
    .noun = "tcx program", .list = list_programs, .attach = attach_program, .detach = detach_programs};

/* A successor needs no new record, because it has got one when it was first attached. */
static bool repeat_replacements_on_side(int ifindex, enum fence_side side)
{
    struct hook_list list;

    if (tcx_list_programs(ifindex, side, &list) != 0 || hook_find_kind(&list, PROGRAM_FENCE) != 0) {
        return false;
    }
    FOR_FIRST(program, list.items, list.n) {
        const struct registered_program *earlier = find_registered_program(program->id);
        if (earlier == NULL) {
            continue;
        }
        const struct registered_program *successor = find_registered_program(earlier->successor_id);
        if (successor == NULL || attach_tcx_program(ifindex, side, successor->fd, 0, earlier) != 0) {
            return false;
        }
    }
    return true;
}

bool tcx_repeat_replacements(int ifindex)
{
    return repeat_replacements_on_side(ifindex, FENCE_IN) && repeat_replacements_on_side(ifindex, FENCE_OUT);
}

unsigned tcx_count_programs(int ifindex)
{
    unsigned n_programs = 0;

    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        struct hook_list list;
        if (tcx_list_programs(ifindex, side, &list) != 0) {
            return 0;
        }
        FOR_FIRST(program, list.items, list.n) {
            if (program->kind != PROGRAM_FOREIGN) {
                n_programs++;
            }
        }
    }
    return n_programs;
}

bool tcx_may_open_programs(void)
{
    /* No program has the id 0, but the kernel checks the capability first. */
    return bpf_prog_get_fd_by_id(0) != -EPERM;
}

static int register_programs_of_link(const char *dev, unsigned ifindex, void *ud)
{
    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        struct hook_list list;
        if (tcx_list_programs((int)ifindex, side, &list) != 0) {
            return 0;
        }
        FOR_FIRST(program, list.items, list.n) {
            if (program->kind != PROGRAM_FOREIGN) {
                continue;
            }
            AUTO_CLOSE int fd = bpf_prog_get_fd_by_id(program->id);
            if (fd >= 0) {
                tcx_register_program(fd);
            }
        }
    }
    return 0;
}

static void register_recorded_programs(void)
{
    struct tcx_records records;

    if (tcx_record_read_all(&records) != 0) {
        return;
    }
    FOR_FIRST(record, records.items, records.n) {
        if (!find_registered_program(record->id)) {
            append_to_registry(
                &(struct registered_program){.fd = -1, .id = record->id, .kind = record->kind});
        }
    }
}

void tcx_register_attached_programs(void)
{
    /* An error is ignored: it only means that no programs of an earlier daemon process are found. */
    (void)fence_each_link(register_programs_of_link, NULL);
    register_recorded_programs();
}
