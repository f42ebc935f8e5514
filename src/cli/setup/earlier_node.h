#ifndef VIPD_CLI_EARLIER_NODE_H
#define VIPD_CLI_EARLIER_NODE_H

/* Deletes the files of the node that this host was, for `vipctl reset` and `vipctl join --replace`: the
 * configuration file, the cluster's key, and vipd's files in the data directory. Any other file stays, so a
 * mistyped --data does no damage.
 *
 * Where a function here returns an exit code, it has already printed the error. */

#include "cli/setup/host.h"

#define EARLIER_NODE_FILES_MAX 256

/* A file or directory that is left from the time when this host was a node. */
struct earlier_file
{
    const char *name; /* an absolute path, or a name in the data directory */
    bool is_directory;
};

struct earlier_node
{
    const struct host *host;
    int data_fd; /* the data directory, or -1 if there is none */
    int lock_fd; /* holds the lock of the data directory, so that no vipd starts with it; or -1 */
    struct earlier_file files[EARLIER_NODE_FILES_MAX]; /* in the order in which they are deleted */
    unsigned n_files;
    struct dirent **saved_documents; /* the result of scandirat(), to which `files` points */
    int n_saved_documents;
};

/* Lists the files and locks the data directory. Returns 0, or an exit code if vipd is running. In both cases
 * the caller calls earlier_node_unlock_data_directory(). */
int earlier_node_lock_and_list_files(struct cli *cli, const struct host *host, struct earlier_node *ret);

/* Also lists the cluster configurations that the node saved after a split brain. They contain secrets. `join
 * --replace` keeps them, because it is how such a node returns, and the user has yet to review them. */
void earlier_node_list_saved_documents(struct earlier_node *node);

/* Releases the lock and the list. */
void earlier_node_unlock_data_directory(struct earlier_node *node);

/* Writes the absolute path of one of the listed files to `ret`, and returns `ret`. */
const char *earlier_node_format_path(const struct earlier_node *node, const struct earlier_file *file,
                                     char ret[PATH_MAX]);

/* Deletes the listed files. Returns 0 or an exit code. */
int earlier_node_delete_files(struct cli *cli, const struct earlier_node *node);

/* Makes a subdirectory of the data directory, in which `vipd --join` can create the new node's credential
 * while the earlier node's files still exist. Writes its path to `ret`. Returns 0 or an exit code. */
int earlier_node_make_join_directory(struct cli *cli, const struct earlier_node *node, char ret[PATH_MAX]);

/* Deletes the old node's files, and moves the new node's files into the data directory from the subdirectory
 * that earlier_node_make_join_directory() has made. Returns 0 or an exit code. */
int earlier_node_replace_files(struct cli *cli, const struct earlier_node *node);

#endif
