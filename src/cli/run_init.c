/* vipctl init, invite */

#include <poll.h>
#include <unistd.h>

#include "cli/host.h"

#define FOUNDED_LOOKS 100 /* 100 ms apart */
#define TTL_MAX_MS 86400000

/* ----------------------------------------------------------------------------------------------------------- invite */

static int invite(struct cli *cli, struct vipd_reply **ret)
{
    const char *ttl = arguments_option(cli, "ttl");
    uint64_t ttl_ms = 3600000;

    if (ttl != NULL && (!arguments_duration(ttl, TTL_MAX_MS, &ttl_ms) || ttl_ms < 60000)) {
        return complain(cli, VIPD_USAGE, "for example 1h: 1m to 24h", "\"%s\" is no time for which an invitation can be good", ttl);
    }
    struct vipd_args *args = vipd_args_new();

    args_int(args, "ttl_ms", ttl_ms);
    return cli_call(cli, "invite", args, ret);
}

int run_invite(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = invite(cli, &reply);

    if (r != 0) {
        return r;
    }
    const struct vipd_value *result = vipd_reply_result(reply);
    if (is_json(cli)) {
        print_value(cli, NULL, result);
    } else {
        say(cli, "%s\n", get_text(result, "token"));
        if (isatty(STDOUT_FILENO)) {
            fflush(cli->out);
            fprintf(stderr, "\non each new host, until %s:  vipctl join %s\n", TIME(get_int(result, "until_ms")), get_text(result, "token"));
        }
    }
    secret_printed("an invitation, with which everybody can join");
    return 0;
}

/* ------------------------------------------------------------------------------------------------------------- init */

/* Until the cluster is founded: this node leads alone. */
static int wait_founded(struct cli *cli, struct host *host)
{
    for (int looks = 0; looks < FOUNDED_LOOKS; looks++) {
        struct vipd_reply *reply = NULL;
        int r = cli_ask(cli, "leader", NULL, &reply);
        bool done = r == 0 && vipd_reply_code(reply) == VIPD_DONE && !vipd_reply_local(reply);
        vipd_reply_free(reply);
        r = done ? 0 : host_died(cli, host);
        if (done || r != 0) {
            return r;
        }
        (void)poll(NULL, 0, 100);
    }
    return complain(cli, VIPD_TIMEOUT, "vipctl doctor tells what it waits for; then vipctl invite prints the line for the next host",
                    "vipd runs, but does not lead yet");
}

static int show(struct cli *cli, const struct host *host, const struct host_file *file, const struct vipd_value *invitation)
{
    const char *token = get_text_or(invitation, "token", NULL);

    if (is_json(cli)) {
        print_open(cli, NULL, '{');
        print_text(cli, "cluster", file->cluster);
        print_text(cli, "node", host->node);
        print_text(cli, "address", file->listen);
        print_text(cli, "file", host->config);
        print_text(cli, "token", token);
        print_uint(cli, "until_ms", get_uint(invitation, "until_ms"));
        print_bool(cli, "started", token != NULL);
        print_uint(cli, "pid", (uint64_t)host->pid);
        print_close(cli);
    } else if (token != NULL) {
        say(cli, "vipd runs. On each further host, until %s:\n\n    vipctl join %s\n\n"
               "Three nodes make a cluster that survives the death of any of them. With two, let a third host only vote:\n"
               "join it with --witness. Nodes reach each other at this port, TCP and UDP.\n",
               TIME(get_int(invitation, "until_ms")), token);
    } else {
        say(cli, "Then `vipctl invite` prints what the next host needs to join.\n");
    }
    return 0;
}

int run_init(struct cli *cli)
{
    struct host host;
    char at[HOST_AT_SIZE], dev[IF_NAMESIZE];
    const char *cluster = arguments_option(cli, "cluster");
    struct host_file file = { .cluster = cluster != NULL ? cluster : "vipd", .listen = at, .timing = arguments_option(cli, "timing") };
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = host_open(cli, &host);

    r = r != 0 ? r : host_address(cli, arguments_option(cli, "address"), at, dev);
    r = r != 0 ? r : host_port_is_free(cli, at);
    if (r == 0 && cli->options.dry_run) {
        return host_tried(cli, &host, at);
    }
    r = r != 0 ? r : host_write(cli, &host, &file, NULL);
    if (r != 0) {
        return r;
    }
    if (!is_json(cli)) {
        say(cli, "This host is node %s of cluster %s, at %s%s%s%s.\nIts file is %s, the cluster's key %s.\n", host.node, file.cluster, at,
               dev[0] != '\0' ? " (" : "", dev, dev[0] != '\0' ? ")" : "", host.config, host.key_file);
    }
    r = host_start(cli, &host);
    if (r == HOST_LEFT) {
        return show(cli, &host, &file, NULL);
    }
    r = r != 0 ? r : wait_founded(cli, &host);
    r = r != 0 ? r : invite(cli, &reply);
    r = r != 0 ? r : show(cli, &host, &file, vipd_reply_result(reply));
    if (r == 0) {
        secret_printed("an invitation, with which everybody can join");
    }
    return r;
}
