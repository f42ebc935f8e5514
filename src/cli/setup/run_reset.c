/* `vipctl reset` deletes the files that made this host a node, so that the host can bootstrap a new cluster
 * or join one. */

#include <stdio.h>

#include "cli/setup/earlier_node.h"

static void print_files_as_json(struct cli *cli, const struct earlier_node *node)
{
    char path[PATH_MAX];

    print_open(cli, NULL, '{');
    print_bool(cli, "changed", node->n_files > 0 && !cli->options.dry_run);
    print_dry_run_keys(cli, node->n_files > 0);
    print_open(cli, "files", '[');
    FOR_FIRST(file, node->files, node->n_files) {
        print_text(cli, NULL, earlier_node_format_path(node, file, path));
    }
    print_close(cli);
    print_close(cli);
}

static void print_files_to_delete(struct cli *cli, const struct earlier_node *node)
{
    char path[PATH_MAX];

    say(cli, "These files hold the node's configuration, the cluster's key, and its copy of the VIPs:\n");
    FOR_FIRST(file, node->files, node->n_files) {
        say(cli, "  %s\n", earlier_node_format_path(node, file, path));
    }
}

static int reset_with_json_output(struct cli *cli, const struct earlier_node *node)
{
    if (!cli->options.dry_run) {
        int err = earlier_node_delete_files(cli, node);
        if (err != 0) {
            return err;
        }
    }
    print_files_as_json(cli, node);
    return 0;
}

static int delete_files_if_confirmed(struct cli *cli, const struct earlier_node *node)
{
    if (!confirm(cli, "Delete them? If no other node is left, the cluster's configuration is lost.")) {
        return complain(cli, ERROR_NOT_CONFIRMED, NULL, "nothing was deleted");
    }
    int err = earlier_node_delete_files(cli, node);
    if (err != 0) {
        return err;
    }
    say(cli, "The files were deleted. If the cluster still lists this node, run vipctl node remove on a "
             "member.\n");
    return 0;
}

static int reset_with_confirmation(struct cli *cli, const struct earlier_node *node)
{
    const struct host *host = node->host;

    if (node->n_files == 0) {
        say(cli, "There is nothing to delete: %s does not exist, and %s contains no vipd files.\n",
            host->config, host->data);
    } else if (cli->options.dry_run) {
        print_files_to_delete(cli, node);
        say(cli, "Nothing was deleted (--dry-run).\n");
        return 0;
    } else {
        print_files_to_delete(cli, node);
        int err = delete_files_if_confirmed(cli, node);
        if (err != 0) {
            return err;
        }
    }
    if (host_directory_has_node_data(host->data)) {
        say(cli, "%s contains files that vipd did not create. Move them away before vipctl init or join.\n",
            host->data);
    }
    return 0;
}

int run_reset(struct cli *cli)
{
    struct host host;
    struct earlier_node node;

    int err = host_locate_files(cli, &host);
    if (err != 0) {
        return err;
    }
    err = earlier_node_lock_and_list_files(cli, &host, &node);
    if (err == 0) {
        earlier_node_list_saved_documents(&node);
        err = is_json(cli) ? reset_with_json_output(cli, &node) : reset_with_confirmation(cli, &node);
    }
    earlier_node_unlock_data_directory(&node);
    return err;
}
