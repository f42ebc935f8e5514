/* `vipctl join` adds this host to a cluster, starts vipd, and waits until the new node is up.
 *
 * The invitation is a secret for as long as it is valid (an hour by default). It is erased from the arguments
 * of this process at once, passed to vipd through a pipe, and never written to a file. sudo would log an
 * invitation on its command line, so an unprivileged vipctl runs sudo itself and passes the invitation
 * through a pipe, too. */

#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/secret.h"
#include "cli/setup/earlier_node.h"
#include "cli/setup/host.h"

#define NODE_UP_TIMEOUT_MS 60000
/* vipctl prints a hint about firewalls if the node is not up by then. */
#define FIREWALL_HINT_DELAY_MS 3000
/* time to wait until the cluster has promoted enough nodes to have three voters */
#define PROMOTION_TIMEOUT_MS 15000
#define STATUS_REQUEST_TIMEOUT_MS 1000
#define STATUS_POLL_INTERVAL_MS 100
#define CLOCK_SKEW_WARNING_MS 60000
#define REDUNDANT_VOTERS_MIN 3

#define WRAPPED_LINE_CHARS_MIN 40 /* minimum length of the first line of a line-wrapped invitation */
/* A longer argument with a leading dash is part of an invitation, not an option. */
#define OPTION_CHARS_MAX 16

#define JOIN_OUTPUT_SIZE 8192 /* bytes kept of the output of `vipd --join` */
#define JOIN_VALUE_SIZE 1024  /* bytes kept of one line of the output of `vipd --join` */
#define CLUSTER_KEYS_MAX 2    /* A cluster has two keys while its key is being rotated. */

/* The cluster's reply to a join request, as `vipd --join` prints it. */
struct join_reply
{
    char cluster[JOIN_VALUE_SIZE];
    char listen[JOIN_VALUE_SIZE];
    char members[JOIN_VALUE_SIZE];
    char replying_node[JOIN_VALUE_SIZE];
    char keys[HOST_KEYS_SIZE];
    int64_t remote_time_ms; /* Unix time on the replying node, or 0 if unknown */
};

/* The state of the cluster while vipctl waits for the new node to come up. */
struct join_progress
{
    bool is_up; /* the leader reports this node as up, and this node reports a quorum */
    unsigned n_nodes;
    unsigned n_voters;
    char role[32];
};

static const struct secret INVITATION = {
    .what = "join token",
    .mark = SECRET_INVITATION,
    .hint = "vipctl invite on a member prints a token, which begins with " SECRET_INVITATION
            "; you can also name a file that contains the token",
};

static bool is_start_of_wrapped_invitation(const char *word)
{
    return strstr(word, SECRET_INVITATION) != NULL && strlen(word) >= WRAPPED_LINE_CHARS_MIN;
}

/* Returns whether an argument can be the continuation of an invitation that a mail program has wrapped into
 * several lines, as in `vipctl join vipd1:AAAA... BBBB...`. */
static bool is_invitation_continuation(const char *word)
{
    size_t len = strlen(word);

    return len > 0 &&
           strspn(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_") == len &&
           (word[0] != '-' || len > OPTION_CHARS_MAX);
}

int arguments_merge_wrapped_invitation(int argc, char **argv)
{
    int first = 1;

    while (first < argc && !is_start_of_wrapped_invitation(argv[first])) {
        first++;
    }
    if (first >= argc) {
        return argc;
    }
    int n_parts = 1;
    size_t size = strlen(argv[first]) + 1;
    while (first + n_parts < argc && is_invitation_continuation(argv[first + n_parts])) {
        size += strlen(argv[first + n_parts]);
        n_parts++;
    }
    if (n_parts == 1) {
        return argc;
    }

    /* The concatenated invitation becomes a part of argv, so it lasts as long as the process. */
    static char *invitation;
    invitation = calloc(1, size);
    if (invitation == NULL) {
        return argc;
    }
    for (int i = first; i < first + n_parts; i++) {
        strcat(invitation, argv[i]);
        explicit_bzero(argv[i], strlen(argv[i])); /* `ps` would show the secret in the original arguments. */
    }
    argv[first] = invitation;
    memmove(&argv[first + 1], &argv[first + n_parts], (size_t)(argc - first - n_parts + 1) * sizeof *argv);
    fprintf(stderr, "vipctl: the word%s after %s... %s treated as the rest of the join token\n",
            n_parts > 2 ? "s" : "", SECRET_INVITATION, n_parts > 2 ? "are" : "is");
    return argc - n_parts + 1;
}

/* Replaces this process with `sudo vipctl join -`, which reads the invitation from its standard input.
 * Returns only if sudo cannot be run. */
static void reexec_with_sudo(struct cli *cli, const char *token)
{
    char vipctl_path[PATH_MAX];
    const char *argv[2 * CLI_OPTIONS_MAX + 8] = {"sudo", "--", get_own_executable_path(vipctl_path), "join",
                                                 "-"};
    int pipe_fds[2];

    options_pass_on(cli, argv, 5);
    if (pipe(pipe_fds) != 0) {
        return;
    }
    /* The invitation fits into the pipe's buffer, so this write does not block. */
    if (write(pipe_fds[1], token, strlen(token)) != (ssize_t)strlen(token)) {
        return;
    }
    close(pipe_fds[1]);
    dup2(pipe_fds[0], STDIN_FILENO);
    execvp(argv[0], (char *const *)(uintptr_t)argv);
}

/* Prints the error and the hint from the output of a `vipd --join` that exited with `status`. Returns the
 * exit code. */
static int report_join_failure(struct cli *cli, const struct host *host, int status, const char *output)
{
    char hint_buffer[JOIN_VALUE_SIZE];
    char error_buffer[JOIN_VALUE_SIZE];
    char cause_buffer[JOIN_VALUE_SIZE];
    const char *cause = host_find_output_value(output, "cause", 0, cause_buffer, sizeof cause_buffer);
    const char *hint = host_find_output_value(output, "hint", 0, hint_buffer, sizeof hint_buffer);
    const char *error = host_find_output_value(output, "error", 0, error_buffer, sizeof error_buffer);

    if (status == VIPD_CONFLICT && hint == NULL) {
        TEXT_PRINT(hint_buffer,
                   "if that node was this host and its data is lost, run vipctl node remove %s --wait and "
                   "then vipctl invite on a member, and join with the new token; otherwise choose another "
                   "--name or --address",
                   host->node);
        hint = hint_buffer;
    }
    return complain(cli, error_cause_parse(cause, status), hint, "%s",
                    error != NULL ? error : "vipd could not contact the cluster");
}

/* Parses the output of a successful `vipd --join`. A field whose line is missing keeps its value. */
static void parse_join_reply(const char *output, struct join_reply *reply)
{
    char value[JOIN_VALUE_SIZE];

    for (unsigned i = 0; i < CLUSTER_KEYS_MAX; i++) {
        const char *key = host_find_output_value(output, "key", i, value, sizeof value);
        size_t len = strlen(reply->keys);
        if (key != NULL) {
            snprintf(reply->keys + len, sizeof reply->keys - len, "%s\n", key);
        }
    }
    explicit_bzero(value, sizeof value);
    (void)host_find_output_value(output, "members", 0, reply->members, sizeof reply->members);
    (void)host_find_output_value(output, "listen", 0, reply->listen, sizeof reply->listen);
    (void)host_find_output_value(output, "by", 0, reply->replying_node, sizeof reply->replying_node);
    (void)host_find_output_value(output, "cluster", 0, reply->cluster, sizeof reply->cluster);
    const char *remote_time = host_find_output_value(output, "at", 0, value, sizeof value);
    if (remote_time != NULL) {
        reply->remote_time_ms = strtoll(remote_time, NULL, 10);
    }
}

/* Runs `vipd --join`, which presents the invitation to a member and has this host added to the cluster.
 * The node's credential is created in `credential_dir`. *reply must be zeroed. Returns 0 or an exit code. */
static int send_join_request(struct cli *cli, const struct host *host, const char *token,
                             const char *credential_dir, struct join_reply *reply)
{
    const char *address = arguments_option(cli, "address");
    char node_argument[256];
    char output[JOIN_OUTPUT_SIZE];

    if (address == NULL) {
        TEXT_COPY(node_argument, host->node);
    } else {
        char endpoint[HOST_ENDPOINT_SIZE];
        char dev[IF_NAMESIZE];
        int err = host_resolve_endpoint(cli, address, endpoint, dev);
        if (err != 0) {
            return err;
        }
        TEXT_PRINT(node_argument, "%s=%s", host->node, endpoint);
    }

    const char *argv[] = {host->vipd, "--join", node_argument, "--data", credential_dir, NULL};
    int status = host_run_program(argv, token, output, sizeof output);
    if (status != 0) {
        return report_join_failure(cli, host, status, output);
    }
    parse_join_reply(output, reply);
    explicit_bzero(output, sizeof output);
    return 0;
}

static void warn_about_clock_skew(const struct join_reply *reply)
{
    int64_t local_time_ms = wall_ms();
    int64_t skew_ms = local_time_ms - reply->remote_time_ms;

    if (reply->remote_time_ms != 0 && (skew_ms > CLOCK_SKEW_WARNING_MS || skew_ms < -CLOCK_SKEW_WARNING_MS)) {
        fprintf(stderr,
                "vipctl: this host's clock shows %s, but the clock of node %s shows %s: correct the wrong "
                "one (timedatectl set-ntp true), or logs and history will be hard to compare\n",
                TIME(local_time_ms), reply->replying_node, TIME(reply->remote_time_ms));
    }
}

/*
 * Returns whether the local daemon reports a quorum. The leader's view is not enough: a node's heartbeats
 * may reach the other nodes while it receives nothing from them.
 */
static bool local_node_has_quorum(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;

    if (cli_ask(cli, "daemon", NULL, &reply) != 0) {
        return false;
    }
    return get_bool(vipd_reply_result(reply), "quorum");
}

/* Fills in *ret from the leader's list of nodes. *ret is all zero if no leader replies. */
static void query_join_progress(struct cli *cli, const struct host *host, struct join_progress *ret)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int err = cli_ask(cli, "node.list", NULL, &reply);

    *ret = (struct join_progress){.is_up = false};
    if (err != 0 || vipd_reply_code(reply) != VIPD_DONE || vipd_reply_local(reply)) {
        return;
    }
    FOR_EACH(row, vipd_get(vipd_reply_result(reply), "rows")) {
        const char *role = get_text(row, "role");
        ret->n_nodes++;
        if (streq(role, "voter")) {
            ret->n_voters++;
        }
        if (has_text(row, "name", host->node)) {
            ret->is_up = has_text(row, "status", "up");
            TEXT_COPY(ret->role, role);
        }
    }
    if (ret->is_up) {
        ret->is_up = local_node_has_quorum(cli);
    }
}

/* Waits until the new node is up. It also waits until a pair has two voters, or a larger cluster three,
 * because nodes that joined earlier may be promoted after this one. Returns 0 or an exit code. */
static int wait_until_node_is_up(struct cli *cli, struct host *host, const char *listen,
                                 struct join_progress *ret)
{
    uint64_t timeout_ms = cli->options.timeout_ms != 0 ? cli->options.timeout_ms : NODE_UP_TIMEOUT_MS;
    uint64_t start_ms = now_ms();
    uint64_t first_up_ms = 0;
    bool printed_firewall_hint = false;

    cli->options.timeout_ms = STATUS_REQUEST_TIMEOUT_MS;
    for (;;) {
        int err = host_check_daemon_is_alive(cli, host);
        if (err != 0) {
            return err;
        }
        query_join_progress(cli, host, ret);
        uint64_t now = now_ms();
        if (ret->is_up) {
            if (first_up_ms == 0) {
                first_up_ms = now;
            }
            bool is_lone_witness = ret->n_nodes < REDUNDANT_VOTERS_MIN && has_option(cli, "witness");
            bool expects_promotions =
                ret->n_voters < MIN(ret->n_nodes, REDUNDANT_VOTERS_MIN) && !is_lone_witness;
            if (!expects_promotions || now - first_up_ms > PROMOTION_TIMEOUT_MS) {
                return 0;
            }
        } else {
            if (!printed_firewall_hint && now - start_ms > FIREWALL_HINT_DELAY_MS) {
                /* The join request has already got through over TCP, so the hint mentions only UDP. */
                fprintf(stderr,
                        "vipctl: waiting for heartbeats between this node and the others: firewalls on all "
                        "nodes must allow UDP to port %s\n",
                        strrchr(listen, ':') + 1);
                printed_firewall_hint = true;
            }
            if (now - start_ms > timeout_ms) {
                return complain(cli, ERROR_TIMEOUT,
                                "run vipctl doctor here: if it reaches no other node, a firewall may be "
                                "blocking this port (TCP or UDP)",
                                "this node has joined the cluster at %s, but is not exchanging heartbeats "
                                "with the other nodes yet",
                                listen);
            }
        }
        (void)poll(NULL, 0, STATUS_POLL_INTERVAL_MS);
    }
}

static void print_join_result(struct cli *cli, const struct host *host, const struct join_reply *reply,
                              const struct join_progress *progress)
{
    if (is_json(cli)) {
        print_open(cli, NULL, '{');
        print_text(cli, "cluster", reply->cluster);
        print_text(cli, "node", host->node);
        print_text(cli, "address", reply->listen);
        print_text(cli, "role", progress->role);
        print_uint(cli, "nodes", progress->n_nodes);
        print_uint(cli, "voters", progress->n_voters);
        print_uint(cli, "pid", (uint64_t)host->pid);
        print_close(cli);
        return;
    }
    say(cli, "The node is up as a %s. The cluster has %u node%s, of which %u vote%s.\n",
        has_option(cli, "witness") ? "witness" : progress->role, progress->n_nodes, plural(progress->n_nodes),
        progress->n_voters, progress->n_voters == 1 ? "s" : "");
}

static void print_advice_for_pair(struct cli *cli)
{
    say(cli, "Two nodes fail stateless VIPs over without further setup (vipctl vip add --stateless yes).\n"
             "Exclusive VIPs need a tie-breaker: a third host that joins with --witness, or an arbiter\n"
             "(docs/start/two-machines.md).\n");
}

/* Starts vipd on a host that the cluster has added, and waits until the node is up. Returns the exit code. */
static int start_joined_node(struct cli *cli, struct host *host, const struct join_reply *reply)
{
    struct join_progress progress = {.is_up = false};
    int err = host_start_daemon(cli, host);

    if (err == HOST_NOT_STARTED) {
        return 0;
    }
    if (err != 0) {
        return err;
    }
    err = wait_until_node_is_up(cli, host, reply->listen, &progress);
    if (err != 0) {
        return err;
    }
    print_join_result(cli, host, reply, &progress);
    if (progress.n_nodes == 2 && !is_json(cli)) {
        print_advice_for_pair(cli);
    }
    return 0;
}

/* Has the cluster add this host, which has no files of a node. Returns 0 or an exit code. */
static int join_as_new_host(struct cli *cli, const struct host *host, const char *token,
                            struct join_reply *reply)
{
    /* The local checks come first, so that the cluster does not add a host that cannot write its files. */
    int err = host_check_no_key_file(cli, host);
    if (err != 0) {
        return err;
    }
    err = host_check_config_is_writable(cli, host);
    if (err != 0) {
        return err;
    }
    return send_join_request(cli, host, token, host->data, reply);
}

/* Has the cluster add this host, and only then deletes the earlier node's files, so that a refused invitation
 * loses nothing. Returns 0 or an exit code. */
static int join_and_replace_earlier_node(struct cli *cli, const struct earlier_node *earlier,
                                         const char *token, struct join_reply *reply)
{
    char credential_dir[PATH_MAX];

    int err = host_check_config_is_writable(cli, earlier->host);
    if (err != 0) {
        return err;
    }
    err = earlier_node_make_join_directory(cli, earlier, credential_dir);
    if (err != 0) {
        return err;
    }
    err = send_join_request(cli, earlier->host, token, credential_dir, reply);
    if (err != 0) {
        return err;
    }
    return earlier_node_replace_files(cli, earlier);
}

static int join_as_replacement(struct cli *cli, const struct host *host, const char *token,
                               struct join_reply *reply)
{
    struct earlier_node earlier;

    int err = earlier_node_lock_and_list_files(cli, host, &earlier);
    if (err == 0) {
        err = join_and_replace_earlier_node(cli, &earlier, token, reply);
    }
    if (err == 0 && earlier.n_files > 0 && !is_json(cli)) {
        say(cli, "The files of this host's previous node were deleted.\n");
    }
    earlier_node_unlock_data_directory(&earlier);
    return err;
}

static int join_cluster(struct cli *cli, const char *token)
{
    struct host host;
    struct join_reply reply = {.remote_time_ms = 0};
    int err = host_prepare_node_setup(cli, &host);

    if (err != 0) {
        return err;
    }
    if (cli->options.dry_run) {
        host_print_dry_run(cli, &host, NULL);
        if (has_option(cli, "replace") && !is_json(cli)) {
            say(cli, "--replace would delete the files that vipctl reset --dry-run lists.\n");
        }
        return 0;
    }
    if (has_option(cli, "replace")) {
        err = join_as_replacement(cli, &host, token, &reply);
    } else {
        err = join_as_new_host(cli, &host, token, &reply);
    }
    if (err != 0) {
        return err;
    }
    warn_about_clock_skew(&reply);

    const struct host_config config = {
        .cluster = reply.cluster,
        .listen = reply.listen,
        .members = reply.members,
        .witness = has_option(cli, "witness"),
    };
    err = host_write_files(cli, &host, &config, reply.keys);
    explicit_bzero(reply.keys, sizeof reply.keys);
    if (err != 0) {
        return err;
    }
    if (!is_json(cli)) {
        say(cli,
            "This host is node %s of cluster %s, at %s.\nThe node configuration file is %s, and the cluster "
            "key is in %s.\n",
            host.node, reply.cluster, reply.listen, host.config, host.key_file);
    }
    return start_joined_node(cli, &host, &reply);
}

int run_join(struct cli *cli)
{
    char token[SECRET_SIZE];
    int err = secret_read_argument(cli, &INVITATION, cli->n_args > 0 ? cli->args[0] : NULL, token);

    if (err == 0) {
        if (geteuid() != 0) {
            reexec_with_sudo(cli, token);
        }
        err = join_cluster(cli, token);
    }
    explicit_bzero(token, sizeof token);
    return err;
}
