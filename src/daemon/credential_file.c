/* The credential of a host that is to be added. The host makes it before that, because the log entry that adds the node contains the public
 * key (docs/design/identities.md). It is in a file of the data directory until vipd starts there for the first time, and so are those of the
 * voters, which the answer to an invitation has.
 *
 * Failure modes: an earlier attempt to join failed: its file still exists, and is used again. */

#include "daemon/credential_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/store/store.h"

#define NAME "credential"
#define VOTERS "voters"

static int read_file(const char *path, void *ret, size_t size, size_t *ret_len)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0) {
        return -errno;
    }
    ssize_t n = read(fd, ret, size);
    int rv = n < 0 ? -errno : 0;
    close(fd);
    *ret_len = n < 0 ? 0 : (size_t)n;
    return rv;
}

/* It belongs to whom the directory belongs to: vipd's user, or root until the unit gives him all of it. */
static int write_file(const char *dir, const char *path, const void *bytes, size_t len)
{
    struct stat owner;
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) {
        return -errno;
    }
    bool good = stat(dir, &owner) == 0 && fchown(fd, owner.st_uid, owner.st_gid) == 0 && write(fd, bytes, len) == (ssize_t)len &&
                fsync(fd) == 0;
    int rv = good ? 0 : errno ? -errno : -EIO;
    close(fd);
    if (rv) {
        unlink(path);
    }
    return rv;
}

int credential_file_make(const char *dir, struct credential **ret)
{
    uint8_t own[CREDENTIAL_PRIVATE_MAX];
    char path[PATH_MAX];
    size_t len = 0;
    if (snprintf(path, sizeof path, "%s/" NAME, dir) >= (int)sizeof path) {
        return -ENAMETOOLONG;
    }
    if (mkdir(dir, 0700) < 0 && errno != EEXIST) {
        return -errno;
    }
    int rv = read_file(path, own, sizeof own, &len);
    rv = rv ? rv : credential_open(ret, own, len);
    if (rv == -EBADMSG) { /* the power went while it was written: it was told to nobody */
        unlink(path);
        rv = -ENOENT;
    }
    if (rv == -ENOENT) {
        rv = credential_make(own, &len);
        rv = rv ? rv : write_file(dir, path, own, len);
        rv = rv ? rv : credential_open(ret, own, len);
    }
    explicit_bzero(own, sizeof own);
    return rv;
}

int credential_file_introduce(const char *dir, const struct member_credential voters[VOTERS_MAX])
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" VOTERS, dir);
    unlink(path); /* of an earlier attempt */
    return write_file(dir, path, voters, VOTERS_MAX * sizeof *voters);
}

int credential_file_read(const char *dir, uint8_t ret[CREDENTIAL_PRIVATE_MAX], size_t *ret_len, struct member_credential ret_voters[VOTERS_MAX])
{
    char path[PATH_MAX];
    size_t len = 0;
    snprintf(path, sizeof path, "%s/" VOTERS, dir);
    if (read_file(path, ret_voters, VOTERS_MAX * sizeof *ret_voters, &len) || len != VOTERS_MAX * sizeof *ret_voters) {
        memset(ret_voters, 0, VOTERS_MAX * sizeof *ret_voters); /* it joins without an invitation */
    }
    return snprintf(path, sizeof path, "%s/" NAME, dir) >= (int)sizeof path ? -ENAMETOOLONG : read_file(path, ret, CREDENTIAL_PRIVATE_MAX, ret_len);
}

void credential_file_remove(const char *dir)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" VOTERS, dir);
    unlink(path); /* one that stays is read by nobody */
    snprintf(path, sizeof path, "%s/" NAME, dir);
    unlink(path);
}

/* ----------------------------------------------------------------
 * vipd --credential: what `vipctl node add --credential` wants, so that nobody else can take the new node's place (docs/design/identities.md).
 *
 * Happy path: vipd was never started here, and the credential is made in its file; or it is in the data directory. Failure modes: the daemon
 * runs, and has the directory to itself: its log says the credential, and so does `vipctl status` until the node has joined. */

void credential_text(const struct credential *credential, char ret[CREDENTIAL_TEXT_SIZE])
{
    const uint8_t *bytes = credential_public(credential);
    for (size_t i = 0; i < CREDENTIAL_SIZE; i++) {
        snprintf(ret + 2 * i, 3, "%02x", bytes[i]);
    }
}

/* That of a node which was started before. STORE_ABSENT: it was not, or by a version that had none. */
static int read_store(const struct config *config, struct credential **ret, char text[STORE_TEXT_SIZE])
{
    struct store_options options = {.path = config->data, .cluster = config->cluster, .node = config->node};
    uint8_t own[CREDENTIAL_PRIVATE_MAX];
    char path[PATH_MAX];
    struct store *store = NULL;
    size_t len = 0;
    if (snprintf(path, sizeof path, "%s/vipd.db", config->data) >= (int)sizeof path || access(path, F_OK) < 0) {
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
    char error[STORE_TEXT_SIZE] = "", text[CREDENTIAL_TEXT_SIZE];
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
    credential_text(credential, text);
    credential_close(credential);
    return printf("%s\n", text) < 0 || fflush(stdout) ? 1 : 0;
}
