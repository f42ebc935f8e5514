/* The credential of a host that is to be added. The host makes it before that, because the log entry that adds the node contains the public
 * key (docs/design/identities.md). It is in a file of the data directory until vipd starts there for the first time, and so are those of the
 * voters, which the answer to an invitation has.
 *
 * Failure modes: an earlier attempt to join failed: its file still exists, and is used again. */

#include "base/heap.h"
#include "daemon/cluster/credential_file.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "io/store/store.h"

#define NAME "credential"
#define VOTERS "voters"

/* Of a file in the data directory, which lives as long as the caller's block. */
#define PATH_OF(dir, name) path_of(dir, name, (char[PATH_MAX]){0})

static const char *path_of(const char *dir, const char *name, char ret[PATH_MAX])
{
    return snprintf(ret, PATH_MAX, "%s/%s", dir, name) < PATH_MAX ? ret : "";
}

static int read_file(const char *path, void *ret, size_t size, size_t *ret_len)
{
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    ssize_t n = fd < 0 ? -1 : read(fd, ret, size);

    *ret_len = (size_t)MAX(n, 0);
    return n < 0 ? -errno : 0;
}

/* In the place of what an earlier attempt left. It belongs to whom the directory belongs to: vipd's user, or root until the unit gives him all of it. */
static int write_file(const char *dir, const char *name, const void *bytes, size_t len)
{
    const char *path = PATH_OF(dir, name);
    struct stat owner;

    unlink(path);
    AUTO_CLOSE int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd >= 0 && stat(dir, &owner) == 0 && fchown(fd, owner.st_uid, owner.st_gid) == 0 && write(fd, bytes, len) == (ssize_t)len && fsync(fd) == 0) {
        return 0;
    }
    int rv = errno ? -errno : -EIO;
    unlink(path);
    return rv;
}

int credential_file_make(const char *dir, struct credential **ret)
{
    uint8_t own[CREDENTIAL_PRIVATE_MAX];
    size_t len = 0;
    int rv = mkdir(dir, 0700) < 0 && errno != EEXIST ? -errno : read_file(PATH_OF(dir, NAME), own, sizeof own, &len);

    rv = rv ? rv : credential_open(ret, own, len);
    if (rv == -ENOENT || rv == -EBADMSG) { /* or the power went while it was written: it was told to nobody */
        rv = credential_make(own, &len);
        rv = rv ? rv : write_file(dir, NAME, own, len);
        rv = rv ? rv : credential_open(ret, own, len);
    }
    explicit_bzero(own, sizeof own);
    return rv;
}

int credential_file_introduce(const char *dir, const struct member_credential voters[VOTERS_MAX])
{
    return write_file(dir, VOTERS, voters, VOTERS_MAX * sizeof *voters);
}

int credential_file_read(const char *dir, uint8_t ret[CREDENTIAL_PRIVATE_MAX], size_t *ret_len, struct member_credential ret_voters[VOTERS_MAX])
{
    size_t len = 0;

    if (read_file(PATH_OF(dir, VOTERS), ret_voters, VOTERS_MAX * sizeof *ret_voters, &len) || len != VOTERS_MAX * sizeof *ret_voters) {
        memset(ret_voters, 0, VOTERS_MAX * sizeof *ret_voters); /* it joins without an invitation */
    }
    return read_file(PATH_OF(dir, NAME), ret, CREDENTIAL_PRIVATE_MAX, ret_len);
}

void credential_file_remove(const char *dir)
{
    unlink(PATH_OF(dir, VOTERS)); /* one that stays is read by nobody */
    unlink(PATH_OF(dir, NAME));
}

/* ----------------------------------------------------------------
 * vipd --credential: what `vipctl node add --credential` wants, so that nobody else can take the new node's place (docs/design/identities.md).
 *
 * Happy path: vipd was never started here, and the credential is made in its file; or it is in the data directory. Failure modes: the daemon
 * runs, and has the directory to itself: its log says the credential, and so does `vipctl status` until the node has joined. */

/* That of a node which was started before. STORE_ABSENT: it was not, or by a version that had none. */
static int read_store(const struct config *config, struct credential **ret, char text[STORE_TEXT_SIZE])
{
    struct store_options options = {.path = config->data, .cluster = config->cluster, .node = config->node};
    uint8_t own[CREDENTIAL_PRIVATE_MAX];
    struct store *store = NULL;
    size_t len = 0;
    if (access(PATH_OF(config->data, "vipd.db"), F_OK) < 0) {
        return STORE_ABSENT;
    }
    int rv = store_open(&options, &store, text);
    if (rv) {
        return rv;
    }
    rv = store_get(store, CREDENTIAL_KEPT, own, sizeof own, &len);
    if (rv < 0) {
        snprintf(text, STORE_TEXT_SIZE, "%s", store_error(store));
    }
    rv = rv ? rv : credential_open(ret, own, len);
    explicit_bzero(own, sizeof own);
    store_close(store);
    return rv;
}

int credential_show(const struct config *config)
{
    char error[STORE_TEXT_SIZE] = "";
    struct credential *credential = NULL;
    int rv = read_store(config, &credential, error);
    if (rv == STORE_ABSENT) {
        rv = credential_file_make(config->data, &credential);
    }
    if (rv) {
        fprintf(stderr, "vipd: %s: %s%s\n", config->data, error[0] ? error : strerror(-rv),
                rv == -EBUSY ? "; its log has the credential" : "");
        return rv == -EBUSY ? 3 : 1;
    }
    const char *text = CREDENTIAL_TEXT(credential);
    credential_close(credential);
    return printf("%s\n", text) < 0 || fflush(stdout) ? 1 : 0;
}
