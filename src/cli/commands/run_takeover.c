/* `vipctl takeover NODE` lets the cluster continue without NODE, after the user has confirmed that NODE is
 * powered off. */

#include "cli/cli.h"

static bool confirm_that_node_is_off(struct cli *cli, const char *node)
{
    char question[TEXT_SIZE];

    TEXT_PRINT(question, "If %.63s still runs, both nodes may hold the same VIPs. Is %.63s switched off?",
               CLEAN(node), CLEAN(node));
    return confirm(cli, question);
}

static void print_takeover_result(struct cli *cli, const struct vipd_value *result)
{
    const char *self = get_text(result, "node");
    const char *peer = get_text(result, "peer");

    if (get_bool(result, "long_lease")) {
        say(cli, "The cluster %s waiting for the long lease of %s.\n",
            cli->options.dry_run ? "would stop" : "has stopped", peer);
    } else if (!get_bool(result, "changed")) {
        say(cli, "Node %s is already the only voter.\n", self);
    } else if (cli->options.dry_run) {
        say(cli, "Node %s would take over from %s (--dry-run).\n", self, peer);
    } else {
        say(cli, "Node %s is now the only voter, and takes over the VIPs of %s.\n", self, peer);
        say(cli, "When %s starts again, it rejoins automatically.\n", peer);
    }
}

int run_takeover(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    const char *node = cli->args[0];

    if (!cli->options.dry_run && !confirm_that_node_is_off(cli, node)) {
        return complain(cli, ERROR_NOT_CONFIRMED, NULL, "nothing was changed");
    }
    int err = cli_call(cli, "takeover", args_texts("peer", node, NULL), &reply);
    if (err != 0) {
        return err;
    }
    if (is_json(cli)) {
        print_map(cli, vipd_reply_result(reply), NULL);
    } else {
        print_takeover_result(cli, vipd_reply_result(reply));
    }
    return 0;
}
