#include "base/buffer.h"
#include "base/data_files.h"
#include "base/heap.h"
#include "io/store/dir.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define WAL_HEADER 32
#define FRAME_HEADER 24
#define PAGE_MAX 65536

/* ------------------------------------------------------------------ directory and lock */

/* So that the directory is still there after a power failure: nothing in it is worth more than its name. */
static int sync_parent(const char *path)
{
    AUTO_CLOSE int fd = open(dirname(FORMAT_TEMP("%s", path)), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0 || fsync(fd) < 0) {
        return -errno;
    }
    return 0;
}

int store_dir_sync_file(const char *path, int fd)
{
    AUTO_CLOSE int directory_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (directory_fd < 0 || fsync(fd) < 0 || fsync(directory_fd) < 0) {
        return -errno;
    }
    return 0;
}

static int make_directory(const char *path, char text[STORE_TEXT_SIZE])
{
    if (strlen(path) >= PATH_MAX - 16) {
        snprintf(text, STORE_TEXT_SIZE, "the path of the data directory is too long");
        return -ENAMETOOLONG;
    }
    int r;
    if (mkdir(path, 0700) < 0) {
        r = -errno;
    } else {
        r = sync_parent(path);
    }
    if (r < 0 && r != -EEXIST) {
        snprintf(text, STORE_TEXT_SIZE, "the data directory %.400s cannot be created: %s", path, strerror(-r));
        return r;
    }
    return 0;
}

/* btrfs needs new blocks for every write, so on a full disk it refuses even writes to the preallocated log. Files that are created in a directory
 * with FS_NOCOW_FL are overwritten in place. Existing files cannot be converted, so a directory with a database stays as it is. */
static void disable_copy_on_write(const char *path)
{
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct statfs disk;
    int flags = 0;

    if (fd < 0 || fstatfs(fd, &disk) < 0 || (uint32_t)disk.f_type != BTRFS_SUPER_MAGIC) {
        return;
    }
    if (faccessat(fd, DATA_FILE_DATABASE, F_OK, 0) == 0 || ioctl(fd, FS_IOC_GETFLAGS, &flags) < 0) {
        return;
    }
    flags = (flags & ~FS_COMPR_FL) | FS_NOCOW_FL; /* btrfs refuses both flags together. */
    (void)ioctl(fd, FS_IOC_SETFLAGS, &flags);     /* After an error, the node works as long as the disk has room. */
}

/* A directory that was made by hand, or came from a backup, may let others in: who can open SQLite's files can lock them, and so end the daemon. */
static int close_to_others(const char *path, char text[STORE_TEXT_SIZE])
{
    static const char *const files[] = {"", "/" DATA_FILE_DATABASE, "/" DATA_FILE_WAL, "/" DATA_FILE_WAL_INDEX, "/" DATA_FILE_LOCK};
    char file[PATH_MAX];

    for (size_t i = 0; i < countof(files); i++) {
        struct stat stat;

        TEXT_PRINT(file, "%s%s", path, files[i]);
        if (lstat(file, &stat) < 0 || S_ISLNK(stat.st_mode) || (stat.st_mode & (S_IRWXG | S_IRWXO)) == 0) {
            continue;
        }
        if (chmod(file, i == 0 ? 0700 : 0600) < 0) {
            int r = -errno;

            snprintf(text, STORE_TEXT_SIZE, "%.400s has mode %04o, which gives other users access, and vipd cannot change it: %s; run: chmod go= %.100s",
                     file, (unsigned)(stat.st_mode & 07777), strerror(-r), file);
            return r;
        }
    }
    return 0;
}

static void read_owner(int fd, char owner[16])
{
    ssize_t n = pread(fd, owner, 15, 0);

    owner[n > 0 ? n : 0] = '\0';
    owner[strspn(owner, "0123456789")] = '\0';
}

static void write_owner(int fd)
{
    char text[16];
    int len = TEXT_PRINT(text, "%d\n", getpid());

    /* To show, never to decide: the lock is the kernel's. The file is never emptied, because a full disk would not give its block back. */
    if (pwrite(fd, text, (size_t)len, 0) == len) {
        (void)!ftruncate(fd, len);
    }
}

/* The lock file has its block already, so this also works on a disk that others have filled. */
int store_dir_rewrite_lock(int fd)
{
    char text[16];
    int len = TEXT_PRINT(text, "%d\n", getpid());

    if (pwrite(fd, text, (size_t)len, 0) < 0 || fdatasync(fd) < 0) {
        return -errno;
    }
    return 0;
}

int store_dir_lock(const char *path, int *ret_fd, char text[STORE_TEXT_SIZE])
{
    char owner[16];

    int r = make_directory(path, text);
    if (r < 0) {
        return r;
    }
    r = close_to_others(path, text);
    if (r < 0) {
        return r;
    }
    disable_copy_on_write(path);
    int fd = open(FORMAT_TEMP("%s/" DATA_FILE_LOCK, path), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) {
        r = -errno;
        snprintf(text, STORE_TEXT_SIZE, "the lock file in the data directory %.400s cannot be opened: %s", path,
                 strerror(-r));
        return r;
    }
    if (flock(fd, LOCK_EX | LOCK_NB) < 0) {
        r = errno == EWOULDBLOCK ? -EBUSY : -errno;
        read_owner(fd, owner);
        snprintf(text, STORE_TEXT_SIZE, "the data directory %.400s is in use by another process%s%s", path,
                 owner[0] != '\0' ? ", pid " : "", owner);
        close(fd);
        return r;
    }
    write_owner(fd);
    *ret_fd = fd;
    return 0;
}

/* ------------------------------------------------------------------ write-ahead log */

struct wal
{
    int fd;
    size_t page;
    bool big_endian; /* of the checksums, not of the fields */
    uint8_t salts[8];
    uint32_t sum[2];
    uint8_t *frames; /* FRAMES_AT_ONCE, of which n are read: from `first` on */
    off_t first, n;
};

#define FRAMES_AT_ONCE 64

static uint32_t get_u32(const uint8_t *at, bool big_endian)
{
    uint32_t a = at[0], b = at[1], c = at[2], d = at[3];

    return big_endian ? a << 24 | b << 16 | c << 8 | d : d << 24 | c << 16 | b << 8 | a;
}

static void add_to_sum(struct wal *wal, const uint8_t *data, size_t len)
{
    for (size_t i = 0; i < len; i += 8) {
        wal->sum[0] += get_u32(data + i, wal->big_endian) + wal->sum[1];
        wal->sum[1] += get_u32(data + i + 4, wal->big_endian) + wal->sum[0];
    }
}

static bool sum_is(const struct wal *wal, const uint8_t *at)
{
    return wal->sum[0] == get_u32(at, true) && wal->sum[1] == get_u32(at + 4, true);
}

/* Nothing was ever written to it: zeros where the header and the first frame's would be. */
static bool is_blank(const struct wal *wal)
{
    static const uint8_t zeros[WAL_HEADER + FRAME_HEADER];
    uint8_t start[sizeof zeros] = {0};

    return pread(wal->fd, start, sizeof start, 0) >= WAL_HEADER && memcmp(start, zeros, sizeof zeros) == 0;
}

static int read_header(struct wal *wal)
{
    uint8_t header[WAL_HEADER];

    if (pread(wal->fd, header, sizeof header, 0) != (ssize_t)sizeof header) {
        return -EIO;
    }
    uint32_t magic = get_u32(header, true);
    wal->page = get_u32(header + 8, true);
    wal->big_endian = (magic & 1) != 0;
    memcpy(wal->salts, header + 16, sizeof wal->salts);
    add_to_sum(wal, header, 24);
    if ((magic | 1) != 0x377f0683) {
        return -EBADMSG;
    }
    if (wal->page < 512 || wal->page > PAGE_MAX) {
        return -EBADMSG;
    }
    if ((wal->page & (wal->page - 1)) != 0) {
        return -EBADMSG;
    }
    if (!sum_is(wal, header + 24)) {
        return -EBADMSG;
    }
    wal->frames = malloc(FRAMES_AT_ONCE * (FRAME_HEADER + wal->page));
    return wal->frames == NULL ? -ENOMEM : 0;
}

/* NULL: it is not there as a whole. */
static const uint8_t *frame_at(struct wal *wal, off_t i)
{
    off_t size = (off_t)(FRAME_HEADER + wal->page);

    if (i >= wal->first + wal->n) {
        ssize_t len = pread(wal->fd, wal->frames, (size_t)(FRAMES_AT_ONCE * size), WAL_HEADER + i * size);
        wal->first = i;
        wal->n = len < 0 ? 0 : len / size;
    }
    return i < wal->first + wal->n ? wal->frames + (i - wal->first) * size : NULL;
}

/* Whether frame i is there; *ret_current: it belongs to this generation of the log, *ret_commit: it ends a transaction,
 * *ret_sound: its checksum continues the chain. */
static bool read_frame(struct wal *wal, off_t i, bool *ret_current, bool *ret_commit, bool *ret_sound)
{
    const uint8_t *frame = frame_at(wal, i);
    uint32_t before[2] = {wal->sum[0], wal->sum[1]};

    if (frame == NULL) {
        return false;
    }
    *ret_current = memcmp(frame + 8, wal->salts, sizeof wal->salts) == 0;
    *ret_commit = get_u32(frame + 4, true) != 0;
    if (!*ret_current) {
        *ret_sound = false; /* of an earlier generation, or nothing: no need to look at all of it */
        return true;
    }
    add_to_sum(wal, frame, 8);
    add_to_sum(wal, frame + FRAME_HEADER, wal->page);
    *ret_sound = sum_is(wal, frame + 16);
    if (!*ret_sound) {
        memcpy(wal->sum, before, sizeof before);
    }
    return true;
}

static int check_frames(struct wal *wal)
{
    bool current, commit, sound;
    bool broken = false, ended = false;

    for (off_t i = 0; read_frame(wal, i, &current, &commit, &sound); i++) {
        if (!sound) {
            broken = true;
        }
        if (!broken || !current) {
            continue; /* in the chain, or left over from an earlier generation */
        }
        if (ended) {
            return -EBADMSG; /* a transaction follows the broken one: that one had been finished */
        }
        ended = commit;
    }
    return 0;
}

int store_dir_check_wal(const char *path)
{
    struct wal wal = {.fd = open(path, O_RDONLY | O_CLOEXEC)};
    struct stat st;
    int r = 0;

    if (wal.fd < 0) {
        return errno == ENOENT ? 0 : -errno;
    }
    if (fstat(wal.fd, &st) < 0) {
        r = -errno;
    } else if (st.st_size >= WAL_HEADER && !is_blank(&wal)) {
        r = read_header(&wal);
    }
    if (r == 0 && wal.frames != NULL) {
        r = check_frames(&wal);
    }
    free(wal.frames);
    close(wal.fd);
    return r;
}

int store_dir_extend_wal(const char *path, size_t size)
{
    static const uint8_t zeros[65536];
    struct stat st;

    AUTO_CLOSE int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
        return -errno;
    }
    if (fstat(fd, &st) < 0) {
        return -errno;
    }
    for (off_t at = st.st_size; at < (off_t)size;) {
        ssize_t n = pwrite(fd, zeros, sizeof zeros, at);
        if (n < 0) {
            return -errno;
        }
        at += n;
    }
    if (fsync(fd) < 0) {
        return -errno;
    }
    return 0;
}

bool store_dir_has_room(const char *path, size_t size)
{
    uint64_t room, all;

    store_dir_room(path, &room, &all);
    return room >= size;
}

void store_dir_room(const char *path, uint64_t *ret_free, uint64_t *ret_all)
{
    struct statvfs disk;
    bool known = statvfs(path, &disk) == 0;

    *ret_free = known ? (uint64_t)disk.f_bavail * disk.f_frsize : 0;
    *ret_all = known ? (uint64_t)disk.f_blocks * disk.f_frsize : 0;
}

static const char *trace(const char *path, char buf[PATH_MAX])
{
    return text_format(buf, PATH_MAX, "%.*s/" DATA_FILE_ALIVE, PATH_MAX - 8, path);
}

void store_dir_touch(const char *path)
{
    char file[PATH_MAX];

    if (utimensat(AT_FDCWD, trace(path, file), NULL, 0) < 0) {
        int fd = open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        if (fd >= 0) {
            close(fd);
        }
    }
}

int64_t store_dir_touched_ms(const char *path)
{
    char file[PATH_MAX];
    struct stat stat_of;

    if (stat(trace(path, file), &stat_of) < 0) {
        return 0;
    }
    return (int64_t)stat_of.st_mtim.tv_sec * 1000 + stat_of.st_mtim.tv_nsec / 1000000;
}
