#include "io/control/access.h"

#include <grp.h>
#include <stdlib.h>

#include "io/control/control.h"

gid_t access_group(const char *name)
{
    char *end;
    unsigned long number = strtoul(name, &end, 10);

    if (*name && !*end) {
        return number < ACCESS_NO_GROUP ? (gid_t)number : ACCESS_NO_GROUP;
    }
    const struct group *group = getgrnam(name);
    return group ? group->gr_gid : ACCESS_NO_GROUP;
}

static bool member(gid_t group, bool (*in)(void *ud, gid_t group), void *ud)
{
    return group != ACCESS_NO_GROUP && in(ud, group);
}

const char *access_refusal(const struct access *access, uid_t uid, bool (*in)(void *ud, gid_t group), void *ud,
                           bool changes, const char **ret_hint)
{
    bool admin = uid == 0 || member(access->admin, in, ud), reader = uid == CONTROL_PROGRAM || member(access->control, in, ud);

    if (admin || (!changes && reader)) {
        return NULL;
    }
    if (reader) {
        *ret_hint = uid == CONTROL_PROGRAM ? "programs that vipd starts cannot make changes; for tasks that need root, see docs/configure/hooks.md"
                                           : "run the command as root, or as a member of the admin group (vipd-admin)";
        return "this user has read-only access";
    }
    *ret_hint = "run the command as root, or as a member of the control group (vipd)";
    return "this user has no access to vipd";
}
