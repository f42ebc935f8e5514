/* Reads the names in a directory on a worker. See listing.h. */

#include "daemon/programs/listing.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fnv.h"
#include "base/heap.h"
#include "io/process/worker.h"

#define NAMES_BYTES 4096
#define CURRENT_FOR_MS 3000 /* An older list counts as unknown. */
#define DIGESTS_MAX 128
/* A digest covers the size of a file and this much of it, because other jobs wait for the worker. */
#define DIGESTED_BYTES_MAX (1 << 20)

struct file_digest
{
    uint64_t version; /* This hash of the file's metadata changes with its content. */
    uint64_t content;
};

struct name_list
{
    char bytes[NAMES_BYTES]; /* the names, each with its NUL */
    size_t len;
    unsigned n;
    struct file_digest digests[DIGESTS_MAX];
    bool is_complete;
};

struct listing
{
    const struct context *context;
    struct name_list names;
    uint64_t listed_ms; /* when the job that has read `names` was queued */
    uint64_t queued_ms;

    struct job job;
    const char *path;       /* the job's input */
    int mode;               /* the job's input */
    struct name_list found; /* the job's output */
};

/* Returns 0 if the file cannot be read. */
static uint64_t digest_content(int dir_fd, const char *name, uint64_t size)
{
    AUTO_CLOSE int fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    char bytes[4096];
    uint64_t hash = FNV64_OFFSET_BASIS ^ size;
    ssize_t len = fd < 0 ? -1 : 1;

    for (ssize_t total = 0; len > 0 && total < DIGESTED_BYTES_MAX; total += len) {
        len = read(fd, bytes, sizeof bytes);
        hash = fnv64_update(hash, bytes, len > 0 ? (size_t)len : 0);
    }
    return len < 0 ? 0 : hash;
}

/* Reads the file only if it is not the one from which *digest was computed. */
static void update_digest(struct file_digest *digest, int dir_fd, const char *name)
{
    struct stat file;

    if (fstatat(dir_fd, name, &file, 0) != 0 || !S_ISREG(file.st_mode)) {
        *digest = (struct file_digest){0};
        return;
    }
    const uint64_t metadata[] = {file.st_dev, file.st_ino, (uint64_t)file.st_size,
                                 (uint64_t)file.st_ctim.tv_sec, (uint64_t)file.st_ctim.tv_nsec};
    uint64_t version = FNV64_OFFSET_BASIS;
    FOR_ALL(number, metadata) {
        version = (version ^ *number) * FNV64_PRIME;
    }
    if (digest->version != version || digest->content == 0) {
        *digest = (struct file_digest){version, digest_content(dir_fd, name, (uint64_t)file.st_size)};
    }
}

/* Returns false if the names do not fit. */
static bool append_entries(struct listing *listing, int dir_fd, const char *entries, size_t len)
{
    struct name_list *list = &listing->found;

    for (size_t offset = 0; offset < len;) {
        const char *name = entries + offset + offsetof(struct dirent64, d_name);
        size_t size = strlen(name) + 1;
        unsigned short entry_len;

        memcpy(&entry_len, entries + offset + offsetof(struct dirent64, d_reclen), sizeof entry_len);
        offset += entry_len;
        if (name[0] == '.' || (listing->mode != F_OK && faccessat(dir_fd, name, listing->mode, 0) != 0)) {
            continue;
        }
        if (size > sizeof list->bytes - list->len) {
            return false;
        }
        memcpy(list->bytes + list->len, name, size);
        list->len += size;
        if (listing->mode == X_OK && list->n < DIGESTS_MAX) {
            update_digest(&list->digests[list->n], dir_fd, name);
        }
        list->n++;
    }
    return true;
}

/* Runs on the worker. It avoids opendir(), whose malloc() would give the thread a heap of its own. */
static void read_directory(void *data)
{
    struct listing *listing = data;
    struct name_list *list = &listing->found;
    char entries[2048];
    int fd = open(listing->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    list->len = 0;
    list->n = 0;
    if (fd < 0) {
        list->is_complete = errno == ENOENT;
        return;
    }
    ssize_t len;
    do {
        len = getdents64(fd, entries, sizeof entries);
    } while (len > 0 && append_entries(listing, fd, entries, (size_t)len));
    list->is_complete = len == 0;
    close(fd);
}

static void store_names(void *ud)
{
    struct listing *listing = ud;

    listing->names = listing->found;
    listing->listed_ms = listing->queued_ms;
}

struct listing *listing_new(const struct context *context, const char *path, int mode)
{
    struct listing *listing = daemon_alloc(sizeof *listing);

    listing->context = context;
    listing->path = path;
    listing->mode = mode;
    listing->job = (struct job){.work = read_directory, .data = listing, .done = store_names, .ud = listing};
    return listing;
}

void listing_free(struct listing *listing)
{
    free(listing);
}

void listing_refresh(struct listing *listing)
{
    if (job_is_pending(&listing->job) || context_is_closed(listing->context)) {
        return;
    }
    listing->queued_ms = daemon_now_ms();
    worker_queue(listing->context->workers[WORKER_BGP], &listing->job);
}

bool listing_is_read_since(const struct listing *listing, uint64_t since_ms)
{
    return listing->listed_ms >= since_ms;
}

unsigned listing_get_names(const void *ud, const char **ret, unsigned max)
{
    const struct listing *listing = ud;
    const struct name_list *list = &listing->names;
    unsigned n = 0;

    if (!list->is_complete || daemon_now_ms() > listing->listed_ms + CURRENT_FOR_MS) {
        return max;
    }
    for (size_t offset = 0; offset < list->len && n < max; offset += strlen(list->bytes + offset) + 1) {
        ret[n++] = list->bytes + offset;
    }
    return n;
}

uint64_t listing_get_digest(const void *ud, unsigned index)
{
    const struct listing *listing = ud;

    return index < DIGESTS_MAX ? listing->names.digests[index].content : 0;
}
