#ifndef VIPD_TABLE_AUTHOR_H
#define VIPD_TABLE_AUTHOR_H

/* The author of a change is stored as two strings: `who`, such as "uid 0 on a", and the user behind sudo.
 * Format 7 has both in `who`, as in "uid 0 on a (alice)", and the history keeps such entries. */

#include <stdint.h>

#include "table/limits.h"

struct author
{
    char who[WHO_SIZE];
    char sudo_user[WHO_SIZE]; /* "" if there is none */
};

/* Returns whether a user's name is short and plain enough to be recorded. */
bool author_is_valid_user(const char *user);

/* Returns an author as it is stored, with shortened names if they do not fit. `sudo_user` may be
 * NULL. It is recorded only for root, because other users must not be able to blame someone else. */
struct author author_make_stored(uint32_t uid, const char *node, const char *sudo_user);

/* Returns the two parts of an author that was stored in any format. */
struct author author_from_stored(const char *who, const char *sudo_user);

#endif
