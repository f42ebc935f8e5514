/* Helpers around libbpf for the packet fence and the load balancer: error messages, map keys, counters and tc
 * filters. */

#include "io/fence/ebpf/programs.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/fence/ebpf/verifier_log.h"

static _Thread_local char error_text[512];
/* libbpf's first warning, or why the verifier rejected a program */
static _Thread_local char libbpf_text[256];
static _Thread_local bool is_from_verifier;

const char *fence_error(void)
{
    return error_text;
}

int fence_set_error(int err, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(error_text, sizeof error_text, format, args);
    va_end(args);
    return err;
}

int fence_set_error_if_failed(int err, const char *format, ...)
{
    char what[sizeof error_text];
    va_list args;

    if (err >= 0) {
        return err;
    }
    va_start(args, format);
    (void)vsnprintf(what, sizeof what, format, args);
    va_end(args);
    return fence_set_error(err, "%s: %s", what, strerror(-err));
}

/* Keeps libbpf's first warning, unless a later one contains the verifier's reason for a rejection. */
PRINTF(2, 0)
static int capture_libbpf_warning(enum libbpf_print_level level, const char *format, va_list args)
{
    char *warning = NULL;

    if (level != LIBBPF_WARN || vasprintf(&warning, format, args) < 0) {
        return 0;
    }
    if (verifier_log_find_reason(warning, libbpf_text, sizeof libbpf_text)) {
        is_from_verifier = true;
    } else if (libbpf_text[0] == '\0') {
        warning[strcspn(warning, "\n")] = '\0';
        TEXT_COPY(libbpf_text, warning);
    }
    free(warning);
    return 0;
}

const char *fence_get_libbpf_warning(void)
{
    return libbpf_text;
}

bool fence_verifier_has_rejected(void)
{
    return is_from_verifier;
}

void fence_capture_libbpf_warnings(void)
{
    libbpf_text[0] = '\0';
    is_from_verifier = false;
    (void)libbpf_set_print(capture_libbpf_warning);
}

struct fence_key fence_key_from_addr(const struct addr *addr)
{
    struct fence_key key = {.family = addr->family};
    memcpy(key.addr, addr->bytes, addr_size(addr));
    return key;
}

struct addr fence_key_to_addr(const struct fence_key *key)
{
    struct addr addr = {.family = (uint8_t)key->family};
    memcpy(addr.bytes, key->addr, sizeof addr.bytes);
    return addr;
}

int fence_get_program_id(const struct bpf_program *program, int *ret_fd, uint32_t *ret_id)
{
    struct bpf_prog_info info = {0};
    uint32_t len = sizeof info;

    *ret_fd = bpf_program__fd(program);
    int err = bpf_obj_get_info_by_fd(*ret_fd, &info, &len);
    *ret_id = info.id;
    return fence_set_error_if_failed(err, "cannot read the id of the program %s", bpf_program__name(program));
}

int fence_sum_per_cpu_counters(int fd, const void *key, uint64_t *sums, size_t n)
{
    const size_t n_values = n * (size_t)MAX(libbpf_num_possible_cpus(), 0);
    AUTO_FREE uint64_t *per_cpu = NULL;

    if (n_values > 0) {
        per_cpu = HEAP_NEW(uint64_t, n_values);
    }
    if (!per_cpu) {
        return fence_set_error_if_failed(-ENOMEM, "cannot read the kernel's counters");
    }
    int err = bpf_map_lookup_elem(fd, key, per_cpu);
    if (err == -ENOENT) {
        return 0;
    }
    if (err) {
        return fence_set_error_if_failed(err, "cannot read the kernel's counters");
    }
    for (size_t i = 0; i < n_values; i++) {
        sums[i % n] += per_cpu[i];
    }
    return 0;
}

int fence_each_link(int (*each)(const char *dev, unsigned ifindex, void *ud), void *ud)
{
    struct if_nameindex *links = if_nameindex();
    int first_err = 0;

    if (!links) {
        return fence_set_error_if_failed(-errno, "cannot list the interfaces");
    }
    for (const struct if_nameindex *link = links; link->if_index != 0; link++) {
        int err = each(link->if_name, link->if_index, ud);
        if (!first_err) {
            first_err = err;
        }
    }
    if_freenameindex(links);
    return first_err;
}

#define TC_HOOK(index, sides)                                                                                \
    (&(struct bpf_tc_hook){                                                                                  \
        .sz = sizeof(struct bpf_tc_hook), .ifindex = (int)(index), .attach_point = (sides)})
#define TC_SIDE(side) ((side) == FENCE_IN ? BPF_TC_INGRESS : BPF_TC_EGRESS)

int fence_filter_add(unsigned ifindex, enum fence_side side, const struct fence_filter *filter, int prog_fd)
{
    LIBBPF_OPTS(bpf_tc_opts, opts, .prog_fd = prog_fd, .flags = filter->prog_id ? BPF_TC_F_REPLACE : 0,
                .handle = filter->handle, .priority = filter->priority);
    return bpf_tc_attach(TC_HOOK(ifindex, TC_SIDE(side)), &opts);
}

int fence_filter_remove(unsigned ifindex, enum fence_side side, const struct fence_filter *filter)
{
    LIBBPF_OPTS(bpf_tc_opts, opts, .handle = filter->handle, .priority = filter->priority);
    int err = bpf_tc_detach(TC_HOOK(ifindex, TC_SIDE(side)), &opts);
    return err == -ENOENT ? 0 : err;
}

int fence_filter_choose(const char *dev, const struct fence_hook *hook, uint32_t handle, unsigned priority,
                        struct fence_filter *ret)
{
    unsigned number = 0;

    while (number < FENCE_HANDLES_MAX && has_bit(hook->handles_taken, (int)number)) {
        number++;
    }
    while (priority <= FENCE_PRIORITIES_MAX && has_bit(hook->priorities_taken, (int)priority - 1)) {
        priority++;
    }
    if (number == FENCE_HANDLES_MAX || priority > FENCE_PRIORITIES_MAX) {
        return fence_set_error(-ENOSPC, "%s: other programs' tc filters use the first %d priorities", dev,
                               FENCE_PRIORITIES_MAX);
    }
    *ret = (struct fence_filter){.handle = handle | number << 1, .priority = (uint16_t)priority};
    return 0;
}

int fence_qdisc_create(unsigned ifindex)
{
    return bpf_tc_hook_create(TC_HOOK(ifindex, BPF_TC_INGRESS | BPF_TC_EGRESS));
}

int fence_qdisc_remove(unsigned ifindex)
{
    int err = bpf_tc_hook_destroy(TC_HOOK(ifindex, BPF_TC_INGRESS | BPF_TC_EGRESS));
    return err == -ENOENT ? 0 : err;
}
