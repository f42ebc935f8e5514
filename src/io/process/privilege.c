#include "io/process/privilege.h"

#include <errno.h>
#include <grp.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cap-ng.h>

struct need
{
    unsigned capability;
    const char *name;
};

static const struct need NEEDS[] = {
    {CAP_NET_ADMIN, "CAP_NET_ADMIN"},
    {CAP_NET_RAW, "CAP_NET_RAW"},
    {CAP_BPF, "CAP_BPF"}, /* the last: left out without the fence */
};

/* Children get nothing: those of root what the bounding set leaves, which is emptied, those of another user what is
 * ambient. */
static int apply(int n)
{
    /* only who has CAP_SETPCAP can shrink the bounding set; without it no_new_privs does the same for the children */
    bool setpcap = capng_have_capability(CAPNG_EFFECTIVE, CAP_SETPCAP);

    capng_clear(CAPNG_SELECT_BOTH);
    FOR_FIRST(need, NEEDS, n) {
        if (capng_updatev(CAPNG_ADD, CAPNG_PERMITTED | CAPNG_EFFECTIVE, need->capability, -1)) {
            return -EINVAL;
        }
    }
    if (prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0) < 0 && errno != EINVAL) {
        return -errno;
    }
    if (capng_apply(setpcap ? CAPNG_SELECT_BOTH : CAPNG_SELECT_CAPS) != 0) {
        return -EPERM;
    }
    return 0;
}

static int no_dumps(void)
{
#ifndef __SANITIZE_ADDRESS__ /* its leak check traces the process */
    if (prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0) {
        return -errno;
    }
#endif
    return 0;
}

int privilege_drop(bool bpf, gid_t group, const char **ret_missing)
{
    int n = bpf ? (int)LENGTH(NEEDS) : (int)LENGTH(NEEDS) - 1;

    if (capng_get_caps_process()) {
        return -EIO;
    }
    FOR_FIRST(need, NEEDS, n) {
        if (!capng_have_capability(CAPNG_PERMITTED, need->capability)) {
            *ret_missing = need->name;
            return PRIVILEGE_MISSING;
        }
    }
    size_t n_groups = group != (gid_t)-1 ? 1 : 0;
    if (capng_have_capability(CAPNG_EFFECTIVE, CAP_SETGID) && setgroups(n_groups, &group) < 0) {
        return -errno;
    }
    int err = apply(n);
    if (err < 0) {
        return err;
    }
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0) {
        return -errno;
    }
    return no_dumps();
}

int privilege_leave(void)
{
    if (capng_get_caps_process() != 0) {
        return -EIO;
    }
    return apply(0);
}
