/* vipctl node ..., drain, undrain, leader */

#include <stdio.h>
#include <string.h>

#include "cli/cli.h"

/* A witness is there to vote, so the table shows when it does not. */
static const char *role_of(const struct vipd_value *row)
{
    if (!get_bool(row, "witness")) {
        return get_text(row, "role");
    }
    return has_text(row, "role", "voter") ? "witness" : "witness (no vote)";
}

/* While a cluster is upgraded: nodes that have said so run different versions. */
static bool are_mixed(const struct vipd_value *rows)
{
    const char *first = NULL;

    FOR_EACH (row, rows) {
        const char *version = get_text(row, "version");
        if (version[0] != '\0' && first != NULL && !streq(version, first)) {
            return true;
        }
        first = version[0] != '\0' ? version : first;
    }
    return false;
}

static const char *cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    if (streq(key, "role")) {
        return role_of(row);
    }
    if (streq(key, "leader")) {
        return get_bool(row, key) ? "leader" : "";
    }
    if (streq(key, "vips") && get_bool(row, "vips_unknown")) {
        return "unknown";
    }
    if (streq(key, "lease_ms") && get_uint(row, key) == 0) {
        return "-";
    }
    return NULL;
}

#define COLUMNS "NODE:name STATUS:status ROLE:role LEADER:leader >SINCE:since_ms:- >VIPS:vips ADDRESS:address"

void show_nodes(struct cli *cli, const struct vipd_value *rows, bool (*only)(const struct vipd_value *row), unsigned max)
{
    struct table *table = table_open(cli, are_mixed(rows) ? COLUMNS " >+ID:id +LEASE:lease_ms VERSION:version" : COLUMNS " >+ID:id +LEASE:lease_ms +VERSION:version",
                                     rows, cell);

    FOR_EACH (row, rows) {
        if (max > 0 && (only == NULL || only(row))) {
            table_row(table, row);
            max--;
        }
    }
    table_close(table);
}

int run_node_list(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = cli_list(cli, "node.list", NULL, 0, &reply);

    if (r != 0) {
        return r;
    }
    if (is_json(cli)) {
        print_rows(cli, vipd_reply_result(reply));
    } else {
        show_nodes(cli, vipd_reply_result(reply), NULL, UINT32_MAX);
    }
    return 0;
}

static const char *field(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    int64_t since_ms = get_int(row, "since_ms");
    const char *membership = get_text(row, "membership");

    if (streq(key, "role")) {
        snprintf(buf, TEXT_SIZE, "%s%s", role_of(row), get_bool(row, "leader") ? ", leader" : "");
    } else if (streq(key, "membership")) {
        snprintf(buf, TEXT_SIZE, "%s %.60s (%.60s)", streq(membership, "cleared") ? "out of service, since" : membership, AGO(since_ms), TIME(since_ms));
    } else if (streq(key, "vips") && !get_bool(row, "vips_unknown")) {
        snprintf(buf, TEXT_SIZE, "%ju held, %ju owned", get_uint(row, "vips"), get_uint(row, "owns"));
    } else if (streq(key, "version") && has_text(row, key, "")) {
        return "not known yet";
    } else {
        return cell(row, key, buf, ret);
    }
    return buf;
}

static void show_node(struct cli *cli, const struct vipd_value *row)
{
    bool heard = strstr("down fenced unknown", get_text(row, "status")) == NULL;

    fields_show(cli, "name:name id:id address:address role:role status:status why:why membership:membership lease:lease_ms vips:vips version:version", row, field);
    FOR_EACH (link, vipd_get(row, "links")) {
        const char *state = get_bool(link, "up") ? "up" : "down";
        say(cli, "%-12s%s %s %s\n", "interface", get_text(link, "name"), heard ? state : "(state unknown)", JOIN(vipd_get(link, "addresses")));
    }
}

int run_node_show(struct cli *cli)
{
    return cli_show(cli, "node.show", args_named(cli), show_node);
}

/* A change of one node. `done` and `real` are what is said of it, without and with --wait. */
static int change(struct cli *cli, const char *op, struct vipd_args *args, const char *done, const char *real)
{
    return cli_change(cli, op, args, cli->n_args > 0 ? cli->args[0] : NULL, cli->options.wait ? real : done);
}

int run_node_add(struct cli *cli)
{
    return change(cli, "node.add", args_texts("node", cli->args[0], "address", cli->args[1], "credential", arguments_option(cli, "credential"), NULL),
                  "added; now start vipd on it, with the cluster key and join: in its node configuration file", "added, and now up");
}

int run_node_remove(struct cli *cli)
{
    return change(cli, "node.remove", args_texts("node", cli->args[0], NULL), "is being removed (--wait returns when it is gone)",
                  "removed: its data directory is no longer needed");
}

int run_node_set(struct cli *cli)
{
    const char *name = arguments_option(cli, "name"), *renamed = "renamed; now update node: (and peers:, if set) in its node configuration file";
    struct vipd_args *args = args_texts("node", cli->args[0], "address", arguments_option(cli, "address"), "role", arguments_option(cli, "role"), "name", name, NULL);

    return change(cli, "node.set", args, name != NULL ? renamed : "changed", name != NULL ? renamed : "changed and in effect");
}

int run_node_promote(struct cli *cli)
{
    return change(cli, "node.set", args_texts("node", cli->args[0], "role", "voter", NULL), "will be a voter", "a voter");
}

int run_node_demote(struct cli *cli)
{
    return change(cli, "node.set", args_texts("node", cli->args[0], "role", "spare", NULL), "will no longer vote", "no longer votes");
}

int run_drain(struct cli *cli)
{
    return change(cli, "drain", args_texts("node", cli->args[0], NULL), "draining (--wait returns when it holds no VIPs)", "drained: it holds no VIPs");
}

int run_undrain(struct cli *cli)
{
    return change(cli, "undrain", args_texts("node", cli->args[0], NULL), "may hold VIPs again", "up: it can hold VIPs again");
}

int run_leader_transfer(struct cli *cli)
{
    bool named = cli->n_args > 0;

    return change(cli, "leader.transfer", args_texts("node", named ? cli->args[0] : NULL, NULL), "leadership is being handed over",
                  named ? "is now the leader" : "the leadership was handed over");
}

int run_leader(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = cli_call(cli, "leader", NULL, &reply);

    if (r != 0) {
        return r;
    }
    const char *leader = get_text_or(vipd_reply_result(reply), "leader", NULL);
    if (leader == NULL) {
        r = complain(cli, ERROR_NO_QUORUM, "vipctl status shows which nodes are missing", "there is no leader now");
    } else if (is_json(cli)) {
        print_map(cli, vipd_reply_result(reply), NULL);
    } else {
        say(cli, "%s\n", leader);
    }
    return r;
}
