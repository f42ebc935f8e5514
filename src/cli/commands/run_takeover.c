/* `vipctl takeover NODE...` lets the cluster continue without these nodes, after the user has confirmed that
 * they are powered off. */

#include "base/buffer.h"
#include "cli/cli.h"

#define NAMES_SIZE 4096

static const char *join_named_nodes(const struct cli *cli, char ret[NAMES_SIZE])
{
    struct buffer text = buffer_from_array(ret, NAMES_SIZE);

    for (int i = 0; i < cli->n_args; i++) {
        buffer_print(&text, "%s%.63s", i > 0 ? ", " : "", CLEAN(cli->args[i]));
    }
    return ret;
}

static bool confirm_that_nodes_are_off(struct cli *cli)
{
    char names[NAMES_SIZE];
    char question[2 * NAMES_SIZE];

    /* The warning is not part of the question, which is skipped with --yes and without a terminal. */
    fputs("warning: without a quorum, a takeover loses changes that no running node has\n", stderr);
    TEXT_PRINT(question, "If a named node still runs, two nodes may hold the same VIPs. %s %s switched off?",
               cli->n_args > 1 ? "Are" : "Is", join_named_nodes(cli, names));
    return confirm(cli, question);
}

static void print_takeover_result(struct cli *cli, const struct vipd_value *result)
{
    const char *self = get_text(result, "node");
    char names[NAMES_SIZE];
    const char *peer = cli->n_args > 1 ? join_named_nodes(cli, names) : get_text(result, "peer");
    int64_t last_event_ms = get_int(result, "last_event_ms");

    if (!get_bool(result, "changed")) {
        say(cli, "Node %s is already the only voter.\n", self);
    } else if (cli->options.dry_run) {
        say(cli, "Node %s would take over from %s (--dry-run).\n", self, peer);
    } else {
        say(cli, "Node %s is now the only voter, and takes over the VIPs of %s.\n", self, peer);
        if (cli->n_args > 1) {
            say(cli, "You can start them again in any order. They rejoin automatically.\n");
        } else {
            say(cli, "When you start %s again, it rejoins automatically.\n", peer);
        }
        say(cli, "A returning vipd may exit once. Without systemd, start it again yourself.\n");
    }
    if (last_event_ms != 0) {
        say(cli, "Node %s may lack changes that were made after %s.\n", self, TIME(last_event_ms));
        say(cli, "A node that returns with such changes saves them in its data directory.\n");
    }
}

int run_takeover(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;

    if (!cli->options.dry_run && !confirm_that_nodes_are_off(cli)) {
        return complain(cli, ERROR_NOT_CONFIRMED, NULL, "nothing was changed");
    }
    struct vipd_args *args = args_texts("peer", cli->args[0], NULL);
    if (cli->n_args > 1) {
        args_put_texts(args, "peers", cli->args, cli->n_args);
    }
    int err = cli_call(cli, "takeover", args, &reply);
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
