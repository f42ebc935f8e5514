#ifndef VIPD_BASE_FILE_H
#define VIPD_BASE_FILE_H

/* Blocking helpers that read and write whole files. A path that a user gives may also be a FIFO. */

#include <stddef.h>
#include <sys/types.h>

/* Reads up to `size` bytes of a file into `ret`. A pipe or FIFO, such as the shell's `<(COMMAND)`, is read
 * until its writer closes it. Returns the number of bytes, -ENOLINK if the file is a FIFO and no writer
 * appears within a few seconds, or another negative errno. */
ssize_t file_read(const char *path, char *ret, size_t size);

/* Writes all `len` bytes to `fd`, continuing after short writes and EINTR. Returns 0 or a negative errno. */
int file_write(int fd, const void *bytes, size_t len);

/* Replaces the file at `path` atomically, by writing and renaming `new_path`, whose mode is 0600. Unless
 * `synced_directory` is NULL, the file and that directory are synced. Returns 0 or a negative errno. */
[[nodiscard]] int file_replace(const char *path, const char *new_path, const void *bytes, size_t len,
                               const char *synced_directory);

/* Returns the message for a positive errno as strerror() does, but explains the ENOLINK of file_read() and
 * the errors of file_text_decode(). */
const char *file_error(int error);

/*
 * If stdin, stdout or stderr is closed, opens /dev/null with `flags` in its place. Otherwise a socket could
 * get that descriptor number and receive the program's output, and libuv would abort when it closes the
 * socket. Returns true if stdout was closed.
 */
bool file_open_missing_stdio(int flags);

#endif
