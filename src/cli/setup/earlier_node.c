#include "cli/setup/earlier_node.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/data_files.h"
#include "base/heap.h"

/* The data directory belongs to the user vipd, so root follows no symbolic link in it. */
#define SUBDIRECTORY_FLAGS (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)

static_assert(countof(DATA_FILES) + 2 <= EARLIER_NODE_FILES_MAX, "the configuration and the key need room");

/* The files that `vipd --join` creates. */
static const char *const JOIN_FILES[] = {DATA_FILE_CREDENTIAL, DATA_FILE_VOTERS};

static int report_daemon_is_running(struct cli *cli, const struct host *host)
{
    const char *hint = FORMAT_TEMP("check with vipctl status that this is the right host, then %s",
                                   host->uses_systemd ? "systemctl stop vipd" : "stop vipd");

    return complain(cli, ERROR_DAEMON_RUNNING, hint, "vipd is running on this host, so nothing was deleted");
}

/* Returns whether a daemon listens on the control socket. This detects a daemon that uses another data
 * directory, and so does not hold the lock of the one that is to be deleted. */
static bool is_daemon_listening(const struct host *host)
{
    struct vipd_client *client = NULL;
    int err = vipd_client_open(host->socket, &client);

    if (err == 0) {
        vipd_client_close(client);
    }
    return err == 0 || err == -EAGAIN;
}

static int lock_data_directory(struct cli *cli, struct earlier_node *node)
{
    const char *data = node->host->data;

    node->data_fd = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (node->data_fd >= 0) {
        node->lock_fd = openat(node->data_fd, DATA_FILE_LOCK, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    }
    if (node->lock_fd < 0 && errno == ENOENT) {
        return 0;
    }
    if (node->lock_fd >= 0 && flock(node->lock_fd, LOCK_EX | LOCK_NB) == 0) {
        return 0;
    }
    if (errno == EWOULDBLOCK) {
        return report_daemon_is_running(cli, node->host);
    }
    return complain(cli, ERROR_FILE_ERROR, NULL, "%s cannot be locked: %s", data, strerror(errno));
}

static void add_file_to_list_if_present(struct earlier_node *node, const struct earlier_file *file)
{
    struct stat status;

    if (fstatat(node->data_fd, file->name, &status, AT_SYMLINK_NOFOLLOW) == 0) {
        node->files[node->n_files++] = (struct earlier_file){
            .name = file->name,
            .is_directory = file->is_directory && S_ISDIR(status.st_mode),
        };
    }
}

int earlier_node_lock_and_list_files(struct cli *cli, const struct host *host, struct earlier_node *ret)
{
    *ret = (struct earlier_node){.host = host, .data_fd = -1, .lock_fd = -1};
    if (has_option(cli, "config") != has_option(cli, "data")) {
        return complain(
            cli, ERROR_INVALID_ARGUMENT, "give both options, or neither",
            "with only one of --config and --data, the files of two different nodes could be deleted");
    }
    if (is_daemon_listening(host)) {
        return report_daemon_is_running(cli, host);
    }
    int err = lock_data_directory(cli, ret);
    if (err != 0) {
        return err;
    }

    /* The configuration file is deleted first, so that systemd does not start vipd on a partly deleted data
     * directory. */
    add_file_to_list_if_present(ret, &(struct earlier_file){.name = host->config});
    add_file_to_list_if_present(ret, &(struct earlier_file){.name = host->key_file});
    FOR_ALL(file, DATA_FILES) {
        add_file_to_list_if_present(ret, &(struct earlier_file){file->name, file->is_directory});
    }
    return 0;
}

static int is_saved_document(const struct dirent *entry)
{
    return fnmatch(DATA_FILE_SPLIT_BRAIN("+([0-9])"), entry->d_name, FNM_EXTMATCH) == 0 ||
           fnmatch(DATA_FILE_SUPERSEDED("+([0-9])"), entry->d_name, FNM_EXTMATCH) == 0;
}

void earlier_node_list_saved_documents(struct earlier_node *node)
{
    /* After an error the number is -1, and the caller reports the files that are left. */
    node->n_saved_documents =
        scandirat(node->data_fd, ".", &node->saved_documents, is_saved_document, alphasort);
    for (int i = 0; i < node->n_saved_documents && node->n_files < EARLIER_NODE_FILES_MAX; i++) {
        add_file_to_list_if_present(node, &(struct earlier_file){.name = node->saved_documents[i]->d_name});
    }
}

void earlier_node_unlock_data_directory(struct earlier_node *node)
{
    for (int i = 0; i < node->n_saved_documents; i++) {
        free(node->saved_documents[i]);
    }
    free(node->saved_documents);
    fd_close(&node->lock_fd);
    fd_close(&node->data_fd);
}

const char *earlier_node_format_path(const struct earlier_node *node, const struct earlier_file *file,
                                     char ret[PATH_MAX])
{
    if (file->name[0] == '/') {
        return text_format(ret, PATH_MAX, "%s", file->name);
    }
    return text_format(ret, PATH_MAX, "%s/%s", node->host->data, file->name);
}

/* Deletes a subdirectory and the files directly in it. Returns 0, or -1 with errno set. */
static int delete_subdirectory(int parent_fd, const char *name)
{
    int fd = openat(parent_fd, name, SUBDIRECTORY_FLAGS);
    if (fd < 0) {
        return -1;
    }
    DIR *dir = fdopendir(fd);
    if (dir == NULL) {
        close(fd);
        return -1;
    }
    for (const struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        (void)unlinkat(fd, entry->d_name, 0); /* If a file stays, removing the directory fails. */
    }
    closedir(dir);
    return unlinkat(parent_fd, name, AT_REMOVEDIR);
}

static int delete_file(struct cli *cli, const struct earlier_node *node, const struct earlier_file *file)
{
    static const char *const STOP_BIRD_ARGV[] = {"systemctl", "stop", "vipd-bgp.service", NULL};
    char path[PATH_MAX];

    if (node->host->uses_systemd && streq(file->name, DATA_DIRECTORY_BGP)) {
        /* BIRD is stopped, because it would keep the old cluster's BGP sessions. An error is ignored: BIRD's
         * unit may not be installed. */
        (void)host_run_program(STOP_BIRD_ARGV, NULL, NULL, 0);
    }
    int result = file->is_directory ? delete_subdirectory(node->data_fd, file->name)
                                    : unlinkat(node->data_fd, file->name, 0);
    if (result < 0 && errno != ENOENT) {
        const char *reason = strerror(errno);
        return complain(cli, ERROR_FILE_ERROR, NULL, "%s cannot be deleted: %s",
                        earlier_node_format_path(node, file, path), reason);
    }
    return 0;
}

int earlier_node_delete_files(struct cli *cli, const struct earlier_node *node)
{
    FOR_FIRST(file, node->files, node->n_files) {
        int err = delete_file(cli, node, file);
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

/* Creates the subdirectory in which `vipd --join` writes the new node's files. It gets the owner of the data
 * directory, because `vipd --join` gives each file the owner of the file's directory. Returns 0, or -1 with
 * errno set. */
static int make_join_directory(const struct earlier_node *node)
{
    struct stat data;

    /* A directory from an earlier attempt is used again, because a member may know the credential in it. */
    if (mkdirat(node->data_fd, DATA_DIRECTORY_JOIN, 0700) < 0 && errno != EEXIST) {
        return -1;
    }
    AUTO_CLOSE int fd = openat(node->data_fd, DATA_DIRECTORY_JOIN, SUBDIRECTORY_FLAGS);
    if (fd < 0 || fstat(node->data_fd, &data) < 0) {
        return -1;
    }
    return fchown(fd, data.st_uid, data.st_gid);
}

int earlier_node_make_join_directory(struct cli *cli, const struct earlier_node *node, char ret[PATH_MAX])
{
    if (node->data_fd < 0) {
        text_format(ret, PATH_MAX, "%s", node->host->data); /* `vipd --join` creates the data directory. */
        return 0;
    }
    text_format(ret, PATH_MAX, "%s/" DATA_DIRECTORY_JOIN, node->host->data);
    if (make_join_directory(node) < 0) {
        return complain(cli, ERROR_FILE_ERROR, NULL, "%s cannot be created: %s", ret, strerror(errno));
    }
    return 0;
}

/* Moves the new node's files into the data directory. Returns 0, or -1 with errno set. */
static int move_join_files(const struct earlier_node *node)
{
    AUTO_CLOSE int fd = openat(node->data_fd, DATA_DIRECTORY_JOIN, SUBDIRECTORY_FLAGS);
    if (fd < 0) {
        return -1;
    }
    FOR_ALL(name, JOIN_FILES) {
        if (renameat(fd, *name, node->data_fd, *name) < 0 && errno != ENOENT) {
            return -1;
        }
    }
    if (unlinkat(node->data_fd, DATA_DIRECTORY_JOIN, AT_REMOVEDIR) < 0) {
        return -1;
    }
    return fsync(node->data_fd);
}

int earlier_node_replace_files(struct cli *cli, const struct earlier_node *node)
{
    FOR_FIRST(file, node->files, node->n_files) {
        if (streq(file->name, DATA_DIRECTORY_JOIN)) {
            continue;
        }
        int err = delete_file(cli, node, file);
        if (err != 0) {
            return err;
        }
    }
    if (node->data_fd >= 0 && move_join_files(node) < 0) {
        return complain(cli, ERROR_FILE_ERROR, NULL, "the new credential cannot be moved into %s: %s",
                        node->host->data, strerror(errno));
    }
    return 0;
}
