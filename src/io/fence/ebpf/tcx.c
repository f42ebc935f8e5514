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
    enum tcx_kind kind;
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

static struct registered_program *find_registered_program(uint32_t id, enum tcx_kind kind)
{
    for (unsigned i = 0; i < n_registered; i++) {
        if (registry[i].id == id && registry[i].kind == kind) {
            return &registry[i];
        }
    }
    return NULL;
}

bool tcx_is_registered(uint32_t id, enum tcx_kind kind)
{
    return find_registered_program(id, kind) != NULL;
}

static const struct registered_program *find_program_of_any_kind(uint32_t id)
{
    const struct registered_program *fence = find_registered_program(id, TCX_FENCE);

    return fence != NULL ? fence : find_registered_program(id, TCX_SERVICES);
}

static bool is_registered_as_any_kind(uint32_t id)
{
    return find_program_of_any_kind(id) != NULL;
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
    if (strncmp(info.name, FENCE_PROGRAM_PREFIX, strlen(FENCE_PROGRAM_PREFIX)) != 0) {
        return -EINVAL;
    }
    *ret = (struct registered_program){
        .id = info.id,
        .own = is_own,
        .kind = strncmp(info.name, BALANCE_PROGRAM_PREFIX, strlen(BALANCE_PROGRAM_PREFIX)) == 0 ? TCX_SERVICES
                                                                                                : TCX_FENCE};
    const struct registered_program *existing = find_registered_program(info.id, ret->kind);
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

int tcx_list_programs(int ifindex, enum fence_side side, struct tcx_list *ret)
{
    struct tcx_query_args query = {.ifindex = (uint32_t)ifindex,
                                   .type = get_tcx_attach_type(side),
                                   .ids = (uintptr_t)ret->ids,
                                   .count = TCX_MAX};

    *ret = (struct tcx_list){0};
    if (syscall(SYS_bpf, BPF_PROG_QUERY, &query, sizeof query) < 0) {
        if (errno == ENOENT) {
            return 0;
        }
        return errno == EINVAL ? -EOPNOTSUPP : -errno;
    }
    ret->n = query.count;
    ret->revision = query.revision;
    return 0;
}

bool tcx_is_supported(void)
{
    struct tcx_list list;
    return tcx_list_programs(LO_IFINDEX, FENCE_IN, &list) != -EOPNOTSUPP;
}

int tcx_find_position(const struct tcx_list *list, uint32_t id)
{
    for (unsigned i = 0; i < list->n; i++) {
        if (list->ids[i] == id) {
            return (int)i;
        }
    }
    return -1;
}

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
static int detach_at_position(int ifindex, enum fence_side side, const struct tcx_list *list, int position)
{
    struct tcx_attach_args detachment = {.ifindex = (uint32_t)ifindex,
                                         .type = get_tcx_attach_type(side),
                                         .flags = TCX_FLAG_BEFORE,
                                         .revision = list->revision};

    assert(position >= 0 && (unsigned)position < list->n);
    if (position > 0) {
        detachment.flags = TCX_FLAG_AFTER | TCX_FLAG_ID;
        detachment.relative = list->ids[position - 1];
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

static int find_position_of_kind(const struct tcx_list *list, enum tcx_kind kind, uint32_t ignored_id)
{
    for (unsigned i = 0; i < list->n; i++) {
        if (list->ids[i] != ignored_id && tcx_is_registered(list->ids[i], kind)) {
            return (int)i;
        }
    }
    return -1;
}

bool tcx_has_program(int ifindex, enum fence_side side, enum tcx_kind kind)
{
    struct tcx_list list;
    return tcx_list_programs(ifindex, side, &list) == 0 && find_position_of_kind(&list, kind, 0) >= 0;
}

/* Detaches vipd's registered eBPF programs of one kind, except the one with the id `kept_id`. */
static int detach_programs_of_kind(int ifindex, enum fence_side side, enum tcx_kind kind, uint32_t kept_id)
{
    for (unsigned i = 0; i < TCX_MAX + ATTACH_TRIES_MAX; i++) {
        struct tcx_list list;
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

int tcx_attach_program(int ifindex, enum fence_side side, int fd, uint32_t after)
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
    /*
     * Each iteration lists the programs at the tcx hook and makes one change, until the program is in the
     * requested position.
     */
    for (unsigned i = 0; i < ATTACH_TRIES_MAX; i++) {
        struct tcx_list list;
        err = tcx_list_programs(ifindex, side, &list);
        if (err < 0) {
            return err;
        }
        int desired_position = 0;
        if (after) {
            int after_position = tcx_find_position(&list, after);
            if (after_position < 0) {
                return -ENOENT;
            }
            desired_position = after_position + 1;
        }

        int position = tcx_find_position(&list, own.id);
        if (position == desired_position) {
            return detach_programs_of_kind(ifindex, side, own.kind, own.id);
        }
        if (position >= 0) {
            /* A program cannot be attached twice, so it has to leave the wrong position first. */
            err = detach_at_position(ifindex, side, &list, position);
        } else {
            struct registered_program *replaced = NULL;
            if ((unsigned)desired_position < list.n) {
                replaced = find_registered_program(list.ids[desired_position], own.kind);
            }
            err = attach_tcx_program(ifindex, side, own.fd, after, replaced);
            if (err == 0 && replaced != NULL && replaced->fd >= 0 && !replaced->own) {
                replaced->successor_id = own.id;
            }
        }
        if (err && !is_concurrent_change(err)) {
            return err;
        }
    }
    return -EAGAIN;
}

static bool begins_with_fence(const struct tcx_list *list)
{
    return list->n > 0 && tcx_is_registered(list->ids[0], TCX_FENCE);
}

bool tcx_is_fence_first(int ifindex)
{
    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        struct tcx_list list;
        if (tcx_list_programs(ifindex, side, &list) != 0 || !begins_with_fence(&list)) {
            return false;
        }
    }
    return true;
}

/* A successor needs no new record, because it has got one when it was first attached. */
static bool repeat_replacements_on_side(int ifindex, enum fence_side side)
{
    struct tcx_list list;

    if (tcx_list_programs(ifindex, side, &list) != 0 || !begins_with_fence(&list)) {
        return false;
    }
    FOR_FIRST(id, list.ids, list.n) {
        const struct registered_program *earlier = find_program_of_any_kind(*id);
        if (earlier == NULL) {
            continue;
        }
        const struct registered_program *successor =
            find_registered_program(earlier->successor_id, earlier->kind);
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
        struct tcx_list list;
        if (tcx_list_programs(ifindex, side, &list) != 0) {
            return 0;
        }
        FOR_FIRST(id, list.ids, list.n) {
            if (is_registered_as_any_kind(*id)) {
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

int tcx_detach_programs(int ifindex, enum fence_side side, enum tcx_kind kind)
{
    struct tcx_list list;

    int err = tcx_list_programs(ifindex, side, &list);
    /* Where bpf() is refused, vipd cannot have attached a program either. */
    if (err == -EOPNOTSUPP || err == -EPERM || err == -ENOSYS) {
        return 0;
    }
    if (err) {
        return err;
    }
    return detach_programs_of_kind(ifindex, side, kind, 0);
}

static int register_programs_of_link(const char *dev, unsigned ifindex, void *ud)
{
    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        struct tcx_list list;
        if (tcx_list_programs((int)ifindex, side, &list) != 0) {
            return 0;
        }
        FOR_FIRST(id, list.ids, list.n) {
            if (is_registered_as_any_kind(*id)) {
                continue;
            }
            AUTO_CLOSE int fd = bpf_prog_get_fd_by_id(*id);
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
        if (!is_registered_as_any_kind(record->id)) {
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
