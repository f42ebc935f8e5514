#ifndef VIPD_BASE_FILE_H
#define VIPD_BASE_FILE_H

/* A whole file that a user names. */

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#define FILE_WRITER_MS 3000 /* for a program to open the other end of a FIFO */

/* Up to `size` bytes of it; their number, or -errno. The output of a program, `<(COMMAND)` or a FIFO, is read to its end; -ENOLINK: nobody
 * writes into the FIFO. */
ssize_t file_read(const char *path, char *ret, size_t size);

/* All of the bytes: 0, or -errno. */
int file_write(int fd, const void *bytes, size_t len);
/* Why that failed. */
const char *file_error(int error);

/* Where whoever started this program closed one of the first three descriptors, a socket would get its number, and with it what is meant for
 * a reader; libuv ends a program that closes it. /dev/null is put there, opened as `flags` says. Whether standard output was one of them. */
bool file_fill_descriptors(int flags);

#endif
