/*
 * Attaches and detaches eBPF programs at the tcx hook, and keeps a registry with the descriptors of vipd's
 * eBPF programs. See tcx.h.
 */

#include "io/fence/programs.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

/* These constants and the arguments of BPF_PROG_ATTACH are from Linux 6.6, which is newer than the headers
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

#define REGISTRY_SIZE 64
#define ATTACH_TRIES_MAX 8 /* Attaching is retried, as other processes may change the hook. */
#define PREFIX_SERVICES "vipd_balance"

struct registered_program
{
    int fd;
    uint32_t id;
    enum tcx_kind kind;
    bool own; /* whether this run of the daemon has attached it */
};

/* The registry of vipd's programs, the oldest first. When it is full, the oldest is dropped. */
static struct registered_program registry[REGISTRY_SIZE];
static unsigned n_registered;

static enum bpf_attach_type get_tcx_attach_type(enum fence_side side)
{
    return (enum bpf_attach_type)(side == FENCE_IN ? TCX_INGRESS : TCX_EGRESS);
}

static const struct registered_program *find_registered_program(uint32_t id, enum tcx_kind kind)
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
        .kind = strncmp(info.name, PREFIX_SERVICES, strlen(PREFIX_SERVICES)) == 0 ? TCX_SERVICES : TCX_FENCE};
    const struct registered_program *existing = find_registered_program(info.id, ret->kind);
    if (existing) {
        *ret = *existing;
        return 0;
    }
    ret->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (ret->fd < 0) {
        return -errno;
    }
    if (n_registered == REGISTRY_SIZE) {
        (void)close(registry[0].fd);
        n_registered--;
        memmove(registry, registry + 1, n_registered * sizeof *registry);
    }
    registry[n_registered++] = *ret;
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
    uint32_t n = TCX_MAX;
    int err = bpf_prog_query(ifindex, get_tcx_attach_type(side), 0, NULL, ret->ids, &n);
    ret->n = err == 0 ? n : 0;
    if (err == -ENOENT) {
        return 0;
    }
    return err == -EINVAL ? -EOPNOTSUPP : err;
}

static int find_program_position(const struct tcx_list *list, uint32_t id)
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
    if (replaced) {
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

/*
 * Detaches vipd's registered eBPF programs of one kind (packet fence or load balancer), except the one with
 * the id `kept_id`. Continues after an error, and returns the first error.
 */
static int detach_programs_of_kind(int ifindex, enum fence_side side, const struct tcx_list *list,
                                   enum tcx_kind kind, uint32_t kept_id)
{
    int first_err = 0;

    for (unsigned i = 0; i < list->n; i++) {
        const struct registered_program *program = find_registered_program(list->ids[i], kind);
        if (!program || list->ids[i] == kept_id) {
            continue;
        }
        int err = bpf_prog_detach2(program->fd, ifindex, get_tcx_attach_type(side));
        if (!first_err && err != -ENOENT) {
            first_err = err;
        }
    }
    return first_err;
}

int tcx_attach_program(int ifindex, enum fence_side side, int fd, uint32_t after)
{
    struct registered_program own;

    int err = register_program(fd, true, &own);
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
            int after_position = find_program_position(&list, after);
            if (after_position < 0) {
                return -ENOENT;
            }
            desired_position = after_position + 1;
        }

        int position = find_program_position(&list, own.id);
        if (position == desired_position) {
            return detach_programs_of_kind(ifindex, side, &list, own.kind, own.id);
        }
        if (position >= 0) {
            /* A program cannot be attached twice, so it has to leave the wrong position first. */
            err = bpf_prog_detach2(own.fd, ifindex, get_tcx_attach_type(side));
        } else {
            const struct registered_program *replaced = NULL;
            if ((unsigned)desired_position < list.n) {
                replaced = find_registered_program(list.ids[desired_position], own.kind);
            }
            err = attach_tcx_program(ifindex, side, own.fd, after, replaced);
        }
        /* ENOENT and EEXIST mean that another process has changed the hook since it was read. */
        if (err && err != -ENOENT && err != -EEXIST) {
            return err;
        }
    }
    return -EAGAIN;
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
    return detach_programs_of_kind(ifindex, side, &list, kind, 0);
}

static int register_programs_of_link(const char *dev, unsigned ifindex, void *ud)
{
    for (enum fence_side side = 0; side < FENCE_SIDES_N; side++) {
        struct tcx_list list;
        if (tcx_list_programs((int)ifindex, side, &list) != 0) {
            return 0;
        }
        FOR_FIRST(id, list.ids, list.n) {
            if (tcx_is_registered(*id, TCX_FENCE) || tcx_is_registered(*id, TCX_SERVICES)) {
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

void tcx_register_attached_programs(void)
{
    /* An error is ignored: it only means that no programs of an earlier daemon process are found. */
    (void)fence_each_link(register_programs_of_link, NULL);
}
