/* Drops the privileges of a web server that root has started. */

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "vipd/client.h"
#include "web/rights.h"

#define NOBODY_ID 65534 /* the user id and the group id of nobody */
#define CONTROL_GROUP_NAME "vipd"

/*
 * Returns the group that owns the daemon's socket. If the socket does not exist yet, it returns the group
 * that the daemon gives it by default: CONTROL_GROUP_NAME, or 0 if there is no such group.
 */
static gid_t get_socket_group(const char *socket)
{
    struct stat status;

    if (stat(socket, &status) == 0) {
        return status.st_gid;
    }
    const struct group *group = getgrnam(CONTROL_GROUP_NAME);
    return group != NULL ? group->gr_gid : 0;
}

static bool set_effective_ids_to_nobody(gid_t group)
{
    if (setegid(group) != 0) {
        return false;
    }
    return seteuid(NOBODY_ID) == 0;
}

/* Returns whether the user nobody, as a member of `group`, may use the socket. If the socket does not exist
 * yet, it is enough that the user may search its directory. The test switches the effective ids temporarily.
 */
static bool can_user_nobody_access_socket(const char *socket, gid_t group)
{
    bool is_accessible = false;

    if (set_effective_ids_to_nobody(group)) {
        is_accessible = faccessat(AT_FDCWD, socket, R_OK | W_OK, AT_EACCESS) == 0 || errno == ENOENT;
    }
    if (seteuid(0) != 0) {
        return false;
    }
    if (setegid(0) != 0) {
        return false;
    }
    return is_accessible;
}

int rights_drop_privileges(const char *socket)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct no_capabilities[_LINUX_CAPABILITY_U32S_3] = {{0}};
    const char *path = socket != NULL ? socket : VIPD_SOCKET_DEFAULT;

    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0) {
        return -errno;
    }
    if (geteuid() != 0) {
        return 0;
    }
    gid_t group = get_socket_group(path);
    if (setgroups(0, NULL) < 0) {
        return -errno;
    }
    /*
     * If the group that should own the control socket does not exist, the socket belongs to group 0. Only
     * root is meant to use it then, so the process stays root.
     */
    bool can_become_nobody = group != 0 && can_user_nobody_access_socket(path, group);
    if (can_become_nobody) {
        if (setresgid(group, group, group) < 0) {
            return -errno;
        }
        if (setresuid(NOBODY_ID, NOBODY_ID, NOBODY_ID) < 0) {
            return -errno;
        }
    }
    if (syscall(SYS_capset, &header, no_capabilities) < 0) {
        return -errno;
    }
    return can_become_nobody ? 0 : RIGHTS_STILL_ROOT;
}
