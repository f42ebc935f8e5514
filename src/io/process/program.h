#ifndef VIPD_IO_PROGRAM_H
#define VIPD_IO_PROGRAM_H

/* Verifies that a hook or check program is safe for the daemon to execute. */

#include "base/base.h"

/* Verifies that only root or this process's user can modify the program at `path`, and that no other user can
 * redirect the path by replacing one of its directories or symbolic links.
 *
 * Returns 0, or -errno with a message of at most `size` bytes in `ret_why`. The function may block on a slow
 * file system. */
NODISCARD int program_verify_trusted(const char *path, char *ret_why, size_t size);

#endif
