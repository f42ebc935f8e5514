#include "io/process/confine.h"

#include <errno.h>
#include <sched.h>

#include <seccomp.h>

static const char *const REFUSED[] = {
    /* mounts and roots */
    "mount", "umount", "umount2", "pivot_root", "chroot", "move_mount", "open_tree", "fsopen", "fsconfig", "fsmount",
    "fspick", "mount_setattr", "quotactl", "quotactl_fd",
    /* the kernel itself */
    "init_module", "finit_module", "delete_module", "kexec_load", "kexec_file_load", "reboot", "swapon", "swapoff",
    "acct", "syslog", "iopl", "ioperm",
    /* clocks: leases are measured with them (how they are slewed is asked by adjtimex(2), which sets nothing without a
     * capability that this process does not have) */
    "settimeofday", "stime", "clock_settime", "clock_settime64",
    /* other processes, and their secrets */
    "process_vm_readv", "process_vm_writev", "process_madvise", "kcmp", "pidfd_getfd", "perf_event_open",
    "userfaultfd", "add_key", "request_key", "keyctl",
#ifndef __SANITIZE_ADDRESS__ /* its leak check traces the process */
    "ptrace",
#endif
    /* namespaces: the VIPs belong to the one that it was started in */
    "setns", "unshare",
    /* past the permissions of files */
    "open_by_handle_at", "sethostname", "setdomainname", "vhangup",
};

static int refuse_all(scmp_filter_ctx filter)
{
    for (size_t i = 0; i < countof(REFUSED); i++) {
        int call = seccomp_syscall_resolve_name(REFUSED[i]);
        if (call == __NR_SCMP_ERROR) {
            continue;
        }
        int err = seccomp_rule_add(filter, SCMP_ACT_ERRNO(EPERM), call, 0);
        if (err < 0 && err != -EDOM) { /* -EDOM: not a call of this architecture */
            return err;
        }
    }
    return 0;
}

#ifdef __s390x__
#define CLONE_FLAGS SCMP_A1
#else
#define CLONE_FLAGS SCMP_A0
#endif

/* Threads and children as ever, but not in namespaces of their own. What clone3() is asked is in memory, where a filter does not see it: the
 * C library then uses clone(). */
static int refuse_namespaces(scmp_filter_ctx filter)
{
    static const scmp_datum_t flags[] = {CLONE_NEWNS, CLONE_NEWCGROUP, CLONE_NEWUTS, CLONE_NEWIPC, CLONE_NEWUSER, CLONE_NEWPID, CLONE_NEWNET};
    int call = seccomp_syscall_resolve_name("clone3");

    if (call != __NR_SCMP_ERROR) {
        int err = seccomp_rule_add(filter, SCMP_ACT_ERRNO(ENOSYS), call, 0);
        if (err < 0) {
            return err;
        }
    }
    for (size_t i = 0; i < countof(flags); i++) {
        int err = seccomp_rule_add(filter, SCMP_ACT_ERRNO(EPERM), SCMP_SYS(clone), 1, CLONE_FLAGS(SCMP_CMP_MASKED_EQ, flags[i], flags[i]));
        if (err < 0) {
            return err;
        }
    }
    return 0;
}

static int build_and_load_filter(scmp_filter_ctx filter)
{
    int err = seccomp_attr_set(filter, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_ERRNO(EPERM));

    if (err < 0) {
        return err;
    }
    err = refuse_all(filter);
    if (err < 0) {
        return err;
    }
    err = refuse_namespaces(filter);
    if (err < 0) {
        return err;
    }
    return seccomp_load(filter);
}

int confine_calls(void)
{
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);

    if (filter == NULL) {
        return -ENOMEM;
    }
    int err = build_and_load_filter(filter);
    seccomp_release(filter);
    return err;
}
