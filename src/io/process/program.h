#ifndef VIPD_IO_PROGRAM_H
#define VIPD_IO_PROGRAM_H

/* Finds the daemon's own helper programs, and verifies that a hook or check program is safe to execute. */

#include <limits.h>

#include "base/base.h"
#include "base/included_programs.h"

/* Verifies that only root or this process's user can modify the program at `path`, and that no other user can
 * redirect the path by replacing one of its directories or symbolic links.
 *
 * Returns 0, or -errno with a message of at most `size` bytes in `ret_why`. The function may block on a slow
 * file system. */
[[nodiscard]] int program_verify_trusted(const char *path, char *ret_why, size_t size);

/* Writes the path of the helper program `name` to `ret_path`. The program is in the directory of the daemon's
 * executable, as after a build, or in ../libexec/vipd. The function may block on a slow file system. */
void program_find_helper(const char *name, char ret_path[PATH_MAX]);

/* Returns whether nothing exists at `path`, and vipd includes a program of that name and purpose. Its path is
 * then in `ret_path`. The function may block on a slow file system. */
bool program_find_included(const char *path, enum program_purpose purpose, char ret_path[PATH_MAX]);

/* Returns whether nothing exists at `path`. The function may block on a slow file system. */
bool program_is_missing(const char *path);

/* Verifies the settings file of an included program like program_verify_trusted(), because a shell script
 * executes its settings. */
[[nodiscard]] int program_verify_settings(const char *path, char *ret_why, size_t size);

#endif
