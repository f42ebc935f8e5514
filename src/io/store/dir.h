#ifndef VIPD_IO_STORE_DIR_H
#define VIPD_IO_STORE_DIR_H

/* The data directory itself: made, locked, and its write-ahead log looked at before SQLite silently repairs it. */

#include "io/store/store.h"

/* Makes the directory if it is missing and locks it. *ret_fd holds the lock until it is closed, also by the end of the
 * process in any way. -EBUSY: another process has it. */
[[nodiscard]] int store_dir_lock(const char *path, int *ret_fd, char text[STORE_TEXT_SIZE]);

/* Looks at SQLite's write-ahead log (https://www.sqlite.org/fileformat2.html#walformat). SQLite takes the log to end at
 * the first frame whose checksum is wrong, which is right for a last transaction that was not finished, and drops
 * whatever was committed behind it when it is not. Each transaction is synced before the next begins, so at most
 * one may be unfinished: 0; anything beyond is damage: -EBADMSG. No file is fine. */
[[nodiscard]] int store_dir_check_wal(const char *path);

/* Fills the log up with zeros, behind whatever is in it, to `size` bytes: a sync after writing over what is allocated
 * takes a tenth of a millisecond, one after growing the file also waits for the file system's own journal, which
 * takes several. SQLite and the check above take zeros for the end. */
[[nodiscard]] int store_dir_extend_wal(const char *path, size_t size);

/* Leaves a trace that this node was alive now; when there was one last, Unix ms, 0: never. It may be lost with a power failure: it is for people. */
void store_dir_touch(const char *path);
int64_t store_dir_touched_ms(const char *path);

/* The bytes that are left on the disk, and all that it has. */
void store_dir_room(const char *path, uint64_t *ret_free, uint64_t *ret_all);

/* Whether the disk has so many bytes left. */
bool store_dir_has_room(const char *path, size_t size);

/* Syncs a new file, and its name in the directory `path`. Returns 0 or -errno. */
[[nodiscard]] int store_dir_sync_file(const char *path, int fd);

/* Writes the lock file's content again and syncs it. Returns 0 or -errno. */
[[nodiscard]] int store_dir_rewrite_lock(int fd);

#endif
