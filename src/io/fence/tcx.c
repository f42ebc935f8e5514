#include "io/fence/programs.h"

#include <fcntl.h>
#include <sys/syscall.h>

/* Of Linux 6.6, younger than the headers that this is built with: enum bpf_attach_type, flags, and what BPF_PROG_ATTACH takes. */
#define TCX_INGRESS 46
#define TCX_EGRESS 47
#define FLAG_REPLACE (1u << 2)
#define FLAG_BEFORE (1u << 3)
#define FLAG_AFTER (1u << 4)
#define FLAG_ID (1u << 5)

struct attachment
{
    uint32_t ifindex, fd, type, flags, replaced_fd, relative;
    uint64_t revision;
};

#define KNOWN_MAX 64
#define TRIES_MAX 8 /* others may be at work there, too */
#define PREFIX_SERVICES "vipd_balance"

struct program
{
    int fd;
    uint32_t id;
    enum tcx_kind kind;
    bool own; /* of this run */
};

/* The oldest first. */
static struct program known[KNOWN_MAX];
static unsigned n_known;

static enum bpf_attach_type type_of(enum fence_side side)
{
    return (enum bpf_attach_type)(side == FENCE_IN ? TCX_INGRESS : TCX_EGRESS);
}

static const struct program *find_known(uint32_t id, enum tcx_kind kind)
{
    for (unsigned i = 0; i < n_known; i++) {
        if (known[i].id == id && known[i].kind == kind) {
            return &known[i];
        }
    }
    return NULL;
}

bool tcx_knows(uint32_t id, enum tcx_kind kind)
{
    return find_known(id, kind) != NULL;
}

static int know(int fd, bool is_own, struct program *ret)
{
    struct bpf_prog_info info = {0};
    uint32_t len = sizeof info;
    int r = bpf_obj_get_info_by_fd(fd, &info, &len);
    if (r < 0 || strncmp(info.name, FENCE_PROGRAM_PREFIX, strlen(FENCE_PROGRAM_PREFIX)) != 0) {
        return r < 0 ? r : -EINVAL;
    }
    *ret = (struct program){.id = info.id, .own = is_own,
                            .kind = strncmp(info.name, PREFIX_SERVICES, strlen(PREFIX_SERVICES)) == 0 ? TCX_SERVICES : TCX_FENCE};
    const struct program *there = find_known(info.id, ret->kind);
    if (there) {
        *ret = *there;
        return 0;
    }
    ret->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (ret->fd < 0) {
        return -errno;
    }
    if (n_known == KNOWN_MAX) {
        (void)close(known[0].fd);
        memmove(known, known + 1, --n_known * sizeof *known);
    }
    known[n_known++] = *ret;
    return 0;
}

void tcx_know(int fd)
{
    struct program program;
    (void)!know(fd, false, &program);
}

unsigned tcx_own(int *ret_fds, unsigned max)
{
    unsigned n = 0;
    for (unsigned i = n_known; i > 0 && n < max; i--) {
        if (known[i - 1].own) {
            ret_fds[n++] = known[i - 1].fd;
        }
    }
    return n;
}

int tcx_read(int ifindex, enum fence_side side, struct tcx_list *ret)
{
    uint32_t n = TCX_MAX;
    int r = bpf_prog_query(ifindex, type_of(side), 0, NULL, ret->ids, &n);
    ret->n = r == 0 ? n : 0;
    return r == -ENOENT ? 0 : r == -EINVAL ? -EOPNOTSUPP : r;
}

static int find(const struct tcx_list *list, uint32_t id)
{
    for (unsigned i = 0; i < list->n; i++) {
        if (list->ids[i] == id) {
            return (int)i;
        }
    }
    return -1;
}

static int attach(int ifindex, enum fence_side side, int fd, uint32_t after, const struct program *replaced)
{
    struct attachment attachment = {.ifindex = (uint32_t)ifindex, .fd = (uint32_t)fd, .type = type_of(side), .flags = FLAG_BEFORE};
    if (replaced) {
        attachment.flags = FLAG_REPLACE;
        attachment.replaced_fd = (uint32_t)replaced->fd;
    } else if (after) {
        attachment.flags = FLAG_AFTER | FLAG_ID;
        attachment.relative = after;
    }
    return syscall(SYS_bpf, BPF_PROG_ATTACH, &attachment, sizeof attachment) < 0 ? -errno : 0;
}

static int take_all(int ifindex, enum fence_side side, const struct tcx_list *list, enum tcx_kind kind, uint32_t but)
{
    int first = 0;
    for (unsigned i = 0; i < list->n; i++) {
        const struct program *program = list->ids[i] == but ? NULL : find_known(list->ids[i], kind);
        int r = program ? bpf_prog_detach2(program->fd, ifindex, type_of(side)) : 0;
        first = first || r == -ENOENT ? first : r;
    }
    return first;
}

int tcx_put(int ifindex, enum fence_side side, int fd, uint32_t after)
{
    struct program own;
    int r = know(fd, true, &own);
    for (unsigned i = 0; r == 0 && i < TRIES_MAX; i++) {
        struct tcx_list list;
        r = tcx_read(ifindex, side, &list);
        int place = after ? find(&list, after) + 1 : 0, at = find(&list, own.id);
        if (r < 0 || (after && place == 0)) {
            return r < 0 ? r : -ENOENT;
        }
        if (at == place) {
            return take_all(ifindex, side, &list, own.kind, own.id);
        }
        if (at >= 0) { /* a program cannot be there twice */
            r = bpf_prog_detach2(own.fd, ifindex, type_of(side));
        } else {
            r = attach(ifindex, side, own.fd, after, (unsigned)place < list.n ? find_known(list.ids[place], own.kind) : NULL);
        }
        r = r == -ENOENT || r == -EEXIST ? 0 : r; /* somebody was faster */
    }
    return r ? r : -EAGAIN;
}

int tcx_take(int ifindex, enum fence_side side, enum tcx_kind kind)
{
    struct tcx_list list;
    int r = tcx_read(ifindex, side, &list);
    return r == -EOPNOTSUPP ? 0 : r ? r : take_all(ifindex, side, &list, kind, 0);
}

static int inherit_link(const char *dev, unsigned ifindex, void *ud)
{
    struct tcx_list list;
    for (enum fence_side side = 0; side < FENCE_SIDES_N && tcx_read((int)ifindex, side, &list) == 0; side++) {
        FOR_FIRST(id, list.ids, list.n) {
            AUTO_CLOSE int fd = tcx_knows(*id, TCX_FENCE) || tcx_knows(*id, TCX_SERVICES) ? -1 : bpf_prog_get_fd_by_id(*id);
            if (fd >= 0) {
                tcx_know(fd);
            }
        }
    }
    return 0;
}

void tcx_inherit(void)
{
    (void)fence_each_link(inherit_link, NULL);
}
