#ifndef VIPD_TESTS_FENCE_BED_H
#define VIPD_TESTS_FENCE_BED_H

/* Where the tests of the kernel fence run: nameless network namespaces, which end with the process whatever happens. */

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include "ipv6_addresses.h"
#include "skip.h"

#define BED_PATIENCE_NS (10 * 1000000000ull) /* how long a condition may take before the test fails */
#define BED_MS 1000000ull

/* For cmocka tests: a call of the fence that must return 0, else its own words. */
#define assert_done(expression)                                                                                        \
    do {                                                                                                               \
        int done_result = (expression);                                                                                \
        if (done_result != 0) {                                                                                        \
            fail_msg("%s: %d: %s", #expression, done_result, fence_error());                                           \
        }                                                                                                              \
    } while (0)

static inline uint64_t bed_now(void)
{
    struct timespec now;
    if (clock_gettime(CLOCK_BOOTTIME, &now) != 0) {
        abort();
    }
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

/* The calling thread enters a network namespace of its own, and gets a descriptor of it; -errno. Its interfaces detect no duplicate
 * addresses: that takes up to three seconds, in which a router asks for no neighbour, and calls it unreachable. */
static inline int bed_new_namespace(void)
{
    if (unshare(CLONE_NEWNET) != 0) {
        return -errno;
    }
    int dad = open("/proc/sys/net/ipv6/conf/default/accept_dad", O_WRONLY | O_CLOEXEC);
    if (dad >= 0) {
        (void)!write(dad, "0", 1);
        (void)close(dad);
    }
    int fd = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

static inline void bed_enter(int namespace)
{
    if (setns(namespace, CLONE_NEWNET) != 0) {
        perror("setns");
        abort();
    }
}

/* One shell command in the caller's namespace; its exit status. */
__attribute__((format(printf, 1, 2))) static inline int bed_run(const char *format, ...)
{
    char command[4096];
    va_list args;
    va_start(args, format);
    int n = vsnprintf(command, sizeof(command), format, args);
    va_end(args);
    if (n < 0 || (size_t)n >= sizeof(command)) {
        abort();
    }
    return run_and_await_ipv6_addresses(command);
}

#define BED_BPF_PROG_QUERY 16 /* This command of bpf() lists the programs at a hook. */

/* Makes the kernel look like one before Linux 6.6, which has no tcx hook, for the rest of this process. Returns 0 or -1. */
static inline int bed_hide_tcx(void)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_bpf, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args) + (__BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? 4 : 0)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, BED_BPF_PROG_QUERY, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EINVAL),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog program = {.len = sizeof code / sizeof code[0], .filter = code};

    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program);
}

/* Why these tests cannot run here, or NULL; the caller is then in a fresh namespace. */
static inline const char *bed_missing(void)
{
    if (geteuid() != 0) {
        return "needs root (network namespaces and bpf)";
    }
    int namespace = bed_new_namespace();
    if (namespace < 0) {
        return "cannot make a network namespace";
    }
    (void)close(namespace);
    if (bed_run("ip link add probe0 type veth peer name probe1") != 0) {
        return "cannot make a veth pair (ip of iproute2 and a kernel with veth are needed)";
    }
    return bed_run("ip link del probe0") == 0 ? NULL : "cannot delete a veth pair";
}

#endif
