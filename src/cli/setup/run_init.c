/* `vipctl init` makes this host the first node of a new cluster. `vipctl invite` prints an invitation, the
 * token with which further hosts join. */

#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/setup/host.h"

#define LEADER_POLL_INTERVAL_MS 100
#define LEADER_POLLS_MAX 100
#define INVITATION_TTL_MIN_MS 60000
#define INVITATION_TTL_DEFAULT_MS 3600000
#define INVITATION_TTL_MAX_MS 86400000
#define INVITATION_DESCRIPTION "a join token, which lets anyone join the cluster"

static bool parse_invitation_ttl(const char *text, uint64_t *ret_ms)
{
    if (!arguments_duration(text, INVITATION_TTL_MAX_MS, ret_ms)) {
        return false;
    }
    return *ret_ms >= INVITATION_TTL_MIN_MS;
}

/* Requests an invitation from the daemon, valid for the time that --ttl gives. Returns 0 or an exit code. */
static int request_invitation(struct cli *cli, struct vipd_reply **ret)
{
    const char *ttl = arguments_option(cli, "ttl");
    uint64_t ttl_ms = INVITATION_TTL_DEFAULT_MS;

    if (ttl != NULL && !parse_invitation_ttl(ttl, &ttl_ms)) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "use a duration between 1m and 24h, such as 1h",
                        "\"%s\" is not a valid lifetime for a join token", ttl);
    }
    struct vipd_args *args = vipd_args_new();
    args_int(args, "ttl_ms", ttl_ms);
    return cli_call(cli, "invite", args, ret);
}

int run_invite(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int err = request_invitation(cli, &reply);

    if (err != 0) {
        return err;
    }
    const struct vipd_value *result = vipd_reply_result(reply);
    secret_protect_output(INVITATION_DESCRIPTION);
    if (is_json(cli)) {
        print_value(cli, NULL, result);
    } else {
        say(cli, "%s\n", get_text(result, "token"));
        if (isatty(STDOUT_FILENO)) {
            fflush(cli->out);
            fprintf(stderr, "\nuntil %s, run vipctl join on each new host, and paste this token\n",
                    TIME(get_int(result, "until_ms")));
        }
    }
    return 0;
}

static bool cluster_has_leader(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;

    if (cli_ask(cli, "leader", NULL, &reply) != 0) {
        return false;
    }
    return vipd_reply_code(reply) == VIPD_DONE && !vipd_reply_local(reply);
}

/* Waits until the new cluster has bootstrapped, with this node as its leader. Returns 0 or an exit code. */
static int wait_for_bootstrap(struct cli *cli, struct host *host)
{
    for (int n_polls = 0; n_polls < LEADER_POLLS_MAX; n_polls++) {
        if (cluster_has_leader(cli)) {
            return 0;
        }
        int err = host_check_daemon_is_alive(cli, host);
        if (err != 0) {
            return err;
        }
        (void)poll(NULL, 0, LEADER_POLL_INTERVAL_MS);
    }
    return complain(cli, ERROR_TIMEOUT,
                    "vipctl doctor shows what it is waiting for; afterwards, vipctl invite prints the join "
                    "token for the next host",
                    "vipd is running, but is not the leader yet");
}

/* Prints the outcome of `vipctl init`. `invitation` is NULL if vipd was not started. */
static void print_init_result(struct cli *cli, const struct host *host, const struct host_config *config,
                              const struct vipd_value *invitation)
{
    const char *token = get_text_or(invitation, "token", NULL);

    if (token != NULL) {
        secret_protect_output(INVITATION_DESCRIPTION);
    }
    if (is_json(cli)) {
        print_open(cli, NULL, '{');
        print_text(cli, "cluster", config->cluster);
        print_text(cli, "node", host->node);
        print_text(cli, "address", config->listen);
        print_text(cli, "file", host->config);
        print_text(cli, "token", token);
        print_uint(cli, "until_ms", get_uint(invitation, "until_ms"));
        print_bool(cli, "started", token != NULL);
        print_uint(cli, "pid", (uint64_t)host->pid);
        print_close(cli);
    } else if (token != NULL) {
        say(cli,
            "vipd is running. Before %s, run `sudo vipctl join` on each\n"
            "additional host, and paste this secret token:\n\n"
            "    %s\n\n"
            "A cluster of three nodes survives the failure of any one. The third host may only vote\n"
            "(--witness). With two nodes, exclusive VIPs need an arbiter: see docs/start/two-machines.md.\n"
            "The nodes must be able to reach each other on this port, over both TCP and UDP.\n",
            TIME(get_int(invitation, "until_ms")), token);
    } else {
        say(cli, "Then `vipctl invite` prints the join token for the next host.\n");
    }
}

/*
 * Starts vipd, waits until this node is the leader, and prints an invitation with which other hosts can
 * join. Returns the exit code.
 */
static int start_new_cluster(struct cli *cli, struct host *host, const struct host_config *config)
{
    AUTO_REPLY struct vipd_reply *invitation = NULL;
    int err = host_start_daemon(cli, host);

    if (err == HOST_NOT_STARTED) {
        print_init_result(cli, host, config, NULL);
        return 0;
    }
    if (err != 0) {
        return err;
    }
    err = wait_for_bootstrap(cli, host);
    if (err != 0) {
        return err;
    }
    err = request_invitation(cli, &invitation);
    if (err != 0) {
        return err;
    }
    print_init_result(cli, host, config, vipd_reply_result(invitation));
    return 0;
}

int run_init(struct cli *cli)
{
    struct host host;
    char endpoint[HOST_ENDPOINT_SIZE];
    char dev[IF_NAMESIZE];
    int err = host_prepare_node_setup(cli, &host);

    if (err != 0) {
        return err;
    }
    err = host_resolve_endpoint(cli, arguments_option(cli, "address"), endpoint, dev);
    if (err != 0) {
        return err;
    }
    err = host_check_port_is_free(cli, endpoint);
    if (err != 0) {
        return err;
    }
    if (cli->options.dry_run) {
        host_print_dry_run(cli, &host, endpoint);
        return 0;
    }

    const char *cluster = arguments_option(cli, "cluster");
    const struct host_config config = {
        .cluster = cluster != NULL ? cluster : "vipd",
        .listen = endpoint,
        .timing = arguments_option(cli, "timing"),
    };
    err = host_write_files(cli, &host, &config, NULL);
    if (err != 0) {
        return err;
    }
    if (!is_json(cli)) {
        say(cli, "This host is node %s of cluster %s, at %s", host.node, config.cluster, endpoint);
        if (dev[0] != '\0') {
            say(cli, " (%s)", dev);
        }
        say(cli, ".\nThe node configuration file is %s, and the cluster key is in %s.\n", host.config,
            host.key_file);
    }
    return start_new_cluster(cli, &host, &config);
}
