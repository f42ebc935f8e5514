#include "io/process/privilege.h"

#include <errno.h>
#include <grp.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cap-ng.h>

#include "base/file.h"

struct need
{
    unsigned capability;
    const char *name;
    unsigned privilege;
};

static const struct need NEEDS[] = {
    {CAP_NET_ADMIN, "CAP_NET_ADMIN", PRIVILEGE_NETWORK},
    {CAP_NET_RAW, "CAP_NET_RAW", PRIVILEGE_NETWORK},
    {CAP_BPF, "CAP_BPF", PRIVILEGE_BPF},
};

/* Children get nothing: those of root what the bounding set leaves, which is emptied, those of another user what is
 * ambient. */
static int apply(uint64_t capabilities)
{
    /* only who has CAP_SETPCAP can shrink the bounding set; without it no_new_privs does the same for the children */
    bool setpcap = capng_have_capability(CAPNG_EFFECTIVE, CAP_SETPCAP);

    capng_clear(CAPNG_SELECT_BOTH);
    FOR_BITS(capability, capabilities) {
        if (capng_update(CAPNG_ADD, CAPNG_PERMITTED | CAPNG_EFFECTIVE, (unsigned)capability)) {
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

/* A user namespace that an ordinary user has made does not let its root change the groups. */
static bool may_set_groups(void)
{
    char policy[sizeof "deny"] = "";

    (void)!file_read("/proc/self/setgroups", policy, strlen("deny")); /* Without user namespaces the file is missing. */
    return capng_have_capability(CAPNG_EFFECTIVE, CAP_SETGID) && !streq(policy, "deny");
}

int privilege_drop(unsigned required, unsigned useful, gid_t group, const char **ret_missing)
{
    uint64_t kept = 0;

    if (capng_get_caps_process()) {
        return -EIO;
    }
    FOR_ALL(need, NEEDS) {
        bool is_permitted = capng_have_capability(CAPNG_PERMITTED, need->capability);
        if (!is_permitted && (need->privilege & required) != 0) {
            *ret_missing = need->name;
            return PRIVILEGE_MISSING;
        }
        if (is_permitted && (need->privilege & (required | useful)) != 0) {
            kept |= UINT64_C(1) << need->capability;
        }
    }
    size_t n_groups = group != (gid_t)-1 ? 1 : 0;
    if (may_set_groups() && setgroups(n_groups, &group) < 0) {
        return -errno;
    }
    int err = apply(kept);
    if (err < 0) {
        return err;
    }
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0) {
        return -errno;
    }
    return no_dumps();
}

bool privilege_has_network_capabilities(void)
{
    return capng_get_caps_process() == 0 && capng_have_capability(CAPNG_EFFECTIVE, CAP_NET_ADMIN) &&
           capng_have_capability(CAPNG_EFFECTIVE, CAP_NET_RAW);
}

bool privilege_has_bpf_capability(void)
{
    return capng_get_caps_process() == 0 && capng_have_capability(CAPNG_EFFECTIVE, CAP_BPF);
}

bool privilege_is_in_user_namespace(void)
{
    /* The first user namespace maps all ids to themselves. The kernel prints each number in ten columns. */
    static const char IDENTITY[] = "         0          0 4294967295\n";
    char map[sizeof IDENTITY] = "";

    return file_read("/proc/self/uid_map", map, strlen(IDENTITY)) >= 0 && !streq(map, IDENTITY);
}

int privilege_leave(void)
{
    if (capng_get_caps_process() != 0) {
        return -EIO;
    }
    return apply(0);
}
