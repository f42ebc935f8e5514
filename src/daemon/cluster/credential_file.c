#include "daemon/cluster/credential_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/data_files.h"
#include "base/heap.h"
#include "io/store/store.h"

#define EXIT_STORE_IN_USE 3

/* Builds the path of a file in the data directory. The string is valid until the enclosing block ends. */
#define DATA_PATH(dir, name) join_path(dir, name, (char[PATH_MAX]){0})

/* Writes "dir/name" to `ret`. Returns `ret`, or "" if the path is too long. */
static const char *join_path(const char *dir, const char *name, char ret[PATH_MAX])
{
    int len = snprintf(ret, PATH_MAX, "%s/%s", dir, name);

    return len < PATH_MAX ? ret : "";
}

static int read_small_file(const char *path, void *ret, size_t size, size_t *ret_len)
{
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0) {
        return -errno;
    }
    ssize_t len = read(fd, ret, size);
    if (len < 0) {
        return -errno;
    }
    *ret_len = (size_t)len;
    return 0;
}

/*
 * Creates a file with mode 0600, writes `bytes` to it and syncs it. The file gets the same owner as the
 * directory. That is vipd's user, or root if systemd has not yet changed the directory's owner to that user.
 */
static int create_private_file(const char *dir, const char *path, const void *bytes, size_t len)
{
    struct stat directory;

    AUTO_CLOSE int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) {
        return -errno;
    }
    if (stat(dir, &directory) < 0) {
        return -errno;
    }
    if (fchown(fd, directory.st_uid, directory.st_gid) < 0) {
        return -errno;
    }
    ssize_t n_written = write(fd, bytes, len);
    if (n_written != (ssize_t)len) {
        return n_written < 0 ? -errno : -EIO;
    }
    if (fsync(fd) < 0) {
        return -errno;
    }
    return 0;
}

/*
 * Writes a file with mode 0600, replacing any that an earlier attempt to join has left. After an error, the
 * file does not exist.
 */
static int replace_private_file(const char *dir, const char *name, const void *bytes, size_t len)
{
    const char *path = DATA_PATH(dir, name);

    unlink(path);
    int err = create_private_file(dir, path, bytes, len);
    if (err < 0) {
        unlink(path);
    }
    return err;
}

/*
 * Loads the key pair from its file in `dir`, and creates `dir` if it is missing. `key_pair` is a scratch
 * buffer that the caller must wipe.
 */
static int load_credential(const char *dir, uint8_t key_pair[CREDENTIAL_PRIVATE_MAX], struct credential **ret)
{
    size_t len = 0;

    if (mkdir(dir, 0700) < 0 && errno != EEXIST) {
        return -errno;
    }
    int err = read_small_file(DATA_PATH(dir, DATA_FILE_CREDENTIAL), key_pair, CREDENTIAL_PRIVATE_MAX, &len);
    if (err != 0) {
        return err;
    }
    return credential_open(ret, key_pair, len);
}

/*
 * Generates a key pair and writes it to its file in `dir`. `key_pair` is a scratch buffer that the caller
 * must wipe.
 */
static int create_credential(const char *dir, uint8_t key_pair[CREDENTIAL_PRIVATE_MAX],
                             struct credential **ret)
{
    size_t len = 0;

    int err = credential_generate_key(key_pair, &len);
    if (err != 0) {
        return err;
    }
    err = replace_private_file(dir, DATA_FILE_CREDENTIAL, key_pair, len);
    if (err != 0) {
        return err;
    }
    return credential_open(ret, key_pair, len);
}

int credential_file_open(const char *dir, struct credential **ret)
{
    uint8_t key_pair[CREDENTIAL_PRIVATE_MAX];
    int err = load_credential(dir, key_pair, ret);

    /*
     * A damaged file results from a power loss while it was being written. No member can know that key yet,
     * so it is safe to replace.
     */
    if (err == -ENOENT || err == -EBADMSG) {
        err = create_credential(dir, key_pair, ret);
    }
    explicit_bzero(key_pair, sizeof key_pair);
    return err;
}

int credential_file_write_voters(const char *dir, const struct member_credential voters[VOTERS_MAX])
{
    return replace_private_file(dir, DATA_FILE_VOTERS, voters, VOTERS_MAX * sizeof *voters);
}

int credential_file_read(const char *dir, uint8_t ret[CREDENTIAL_PRIVATE_MAX], size_t *ret_len,
                         struct member_credential ret_voters[VOTERS_MAX])
{
    size_t voters_size = VOTERS_MAX * sizeof *ret_voters;
    size_t len = 0;

    int err = read_small_file(DATA_PATH(dir, DATA_FILE_VOTERS), ret_voters, voters_size, &len);
    if (err != 0 || len != voters_size) {
        /* A node that joins without an invitation has no file with the voters' keys. */
        memset(ret_voters, 0, voters_size);
    }
    return read_small_file(DATA_PATH(dir, DATA_FILE_CREDENTIAL), ret, CREDENTIAL_PRIVATE_MAX, ret_len);
}

void credential_file_remove(const char *dir)
{
    /*
     * Errors are ignored, because the files are never read again once the key pair is in the node's
     * database.
     */
    unlink(DATA_PATH(dir, DATA_FILE_VOTERS));
    unlink(DATA_PATH(dir, DATA_FILE_CREDENTIAL));
}

/*
 * Reads the key pair from the database of a node that has been started before. Returns 0 or a negative
 * errno. Returns STORE_ABSENT if there is no database, or if it was written by a version of vipd that had no
 * key pairs.
 */
static int read_stored_credential(const struct config *config, struct credential **ret,
                                  char ret_error[STORE_TEXT_SIZE])
{
    struct store_options options = {.path = config->data, .cluster = config->cluster, .node = config->node};
    uint8_t key_pair[CREDENTIAL_PRIVATE_MAX];
    struct store *store = NULL;
    size_t len = 0;

    if (access(DATA_PATH(config->data, DATA_FILE_DATABASE), F_OK) < 0) {
        return STORE_ABSENT;
    }
    int err = store_open(&options, &store, ret_error);
    if (err != 0) {
        return err;
    }
    err = store_get(store, CREDENTIAL_STORE_KEY, key_pair, sizeof key_pair, &len);
    if (err < 0) {
        snprintf(ret_error, STORE_TEXT_SIZE, "%s", store_error(store));
    } else if (err == 0) {
        err = credential_open(ret, key_pair, len);
    }
    explicit_bzero(key_pair, sizeof key_pair);
    store_close(store);
    return err;
}

int credential_file_print_public_key(const struct config *config)
{
    char error[STORE_TEXT_SIZE] = "";
    struct credential *credential = NULL;

    int err = read_stored_credential(config, &credential, error);
    if (err == STORE_ABSENT) {
        err = credential_file_open(config->data, &credential);
    }
    if (err != 0) {
        fprintf(stderr, "vipd: %s: %s%s\n", config->data, error[0] != '\0' ? error : strerror(-err),
                err == -EBUSY ? "; the log of the running vipd shows the credential" : "");
        return err == -EBUSY ? EXIT_STORE_IN_USE : 1;
    }
    int n_printed = printf("%s\n", CREDENTIAL_TEXT(credential));
    credential_close(credential);
    if (n_printed < 0 || fflush(stdout) != 0) {
        return 1;
    }
    return 0;
}
