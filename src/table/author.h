#ifndef VIPD_TABLE_AUTHOR_H
#define VIPD_TABLE_AUTHOR_H

/* The author of a change is stored as one string, such as "uid 0 on a", or "uid 0 on a (alice)" after sudo.
 */

#include <stdbool.h>
#include <stdint.h>

#include "table/limits.h"

#define SUDO_USER_FORMAT 7 /* the first data format in which the user behind sudo is recorded */

struct author
{
    char who[WHO_SIZE];
    char sudo_user[WHO_SIZE]; /* "" if there is none */
};

/* Returns whether a user's name is short and plain enough to be recorded. */
bool author_is_valid_user(const char *user);

/* Formats an author, and shortens the names if they do not fit. `sudo_user` may be NULL. It is recorded only
 * for root, because other users must not be able to blame someone else. */
void author_format(uint32_t uid, const char *node, const char *sudo_user, char ret[WHO_SIZE]);

/* Splits a stored author into its two parts. */
struct author author_split(const char *stored);

#endif
