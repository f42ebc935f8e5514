#ifndef VIPD_IO_PROGRAM_H
#define VIPD_IO_PROGRAM_H

/* Finds the daemon's own helper programs, and verifies that a hook or check program is safe to execute. */

#include <limits.h>

#include "base/base.h"

/* Verifies that only root or this process's user can modify the program at `path`, and that no other user can
 * redirect the path by replacing one of its directories or symbolic links.
 *
 * Returns 0, or -errno with a message of at most `size` bytes in `ret_why`. The function may block on a slow
 * file system. */
NODISCARD int program_verify_trusted(const char *path, char *ret_why, size_t size);

/* Writes the path of the helper program `name` to `ret_path`. The program is in the directory of the daemon's
 * executable, as after a build, or in ../libexec/vipd. The function may block on a slow file system. */
void program_find_helper(const char *name, char ret_path[PATH_MAX]);

#endif
