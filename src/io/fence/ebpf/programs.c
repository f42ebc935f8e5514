/* Helpers around libbpf for the packet fence and the load balancer: error messages, map keys and counters. */

#include "io/fence/ebpf/programs.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/fence/ebpf/verifier_log.h"

const struct program_kind_info PROGRAM_KINDS[OWN_PROGRAM_KINDS_N] = {
    [PROGRAM_FENCE] = {.title = "the packet fence", .name_prefix = "vipd_", .handle_base = 0x76697000},
    [PROGRAM_BALANCER] = {.title = "the load balancer",
                          .name_prefix = "vipd_balance",
                          .handle_base = 0x76697100},
};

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

enum program_kind program_classify_name(const char *name)
{
    enum program_kind found = PROGRAM_FOREIGN;

    /* The last match counts, because the load balancer's prefix begins with that of the packet fence. */
    for (enum program_kind kind = 0; kind < OWN_PROGRAM_KINDS_N; kind++) {
        const char *prefix = PROGRAM_KINDS[kind].name_prefix;
        if (strncmp(name, prefix, strlen(prefix)) == 0) {
            found = kind;
        }
    }
    return found;
}

int program_describe(const struct bpf_program *program, struct program *ret)
{
    struct bpf_prog_info info = {0};
    uint32_t len = sizeof info;
    int fd = bpf_program__fd(program);

    int err = bpf_obj_get_info_by_fd(fd, &info, &len);
    if (err) {
        return fence_set_error_if_failed(err, "cannot read the id of the program %s",
                                         bpf_program__name(program));
    }
    *ret = (struct program){.kind = program_classify_name(info.name),
                            .id = info.id,
                            .fd = fd,
                            .name = bpf_program__name(program),
                            .stand_in_fd = -1};
    return 0;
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
