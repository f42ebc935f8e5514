/* Reads the names in a directory on a worker. See listing.h. */

#include "daemon/programs/listing.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "io/process/worker.h"

#define NAMES_BYTES 4096
#define CURRENT_FOR_MS 3000 /* An older list counts as unknown. */

struct name_list
{
    char bytes[NAMES_BYTES]; /* the names, each with its NUL */
    size_t len;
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
