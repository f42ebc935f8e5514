#ifndef VIPD_IO_PRIVILEGE_H
#define VIPD_IO_PRIVILEGE_H

/* What this process may: the capabilities that it needs, and none besides. */

#include <sys/types.h>

#include "base/base.h"

#define PRIVILEGE_MISSING 1

#define PRIVILEGE_NETWORK 1u /* CAP_NET_ADMIN and CAP_NET_RAW */
#define PRIVILEGE_BPF 2u     /* CAP_BPF */

/* Keeps the `required` capabilities, and those of the `useful` ones that the process has; gives up all others for good and leaves its children none,
 * sets no_new_privs and forbids core dumps. As root its groups become `group` alone ((gid_t)-1: none), which lets it give
 * files to that group without CAP_CHOWN. Before the first thread: capabilities are a thread's. PRIVILEGE_MISSING: one that
 * is needed is not there, *ret_missing names it (static memory), nothing was changed. -errno. */
[[nodiscard]] int privilege_drop(unsigned required, unsigned useful, gid_t group, const char **ret_missing);

/* Returns whether the calling thread has the capabilities of PRIVILEGE_NETWORK. */
bool privilege_has_network_capabilities(void);

/* Returns whether the calling thread has the capability of PRIVILEGE_BPF. */
bool privilege_has_bpf_capability(void);

/* Returns whether the process runs in a user namespace other than the first one, as in an unprivileged container. */
bool privilege_is_in_user_namespace(void);

/* For a process that needs none of them: gives up all capabilities for good. -errno. */
[[nodiscard]] int privilege_leave(void);

#endif
