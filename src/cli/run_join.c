/* vipctl join: all of it, until this host is a node that is up.
 *
 * The invitation is a secret for an hour. It is taken out of this process' arguments at once, goes to vipd through a pipe, and is
 * written nowhere. sudo would log it: so without root's rights vipctl calls sudo itself, and hands it over in a pipe as well. */

#include <poll.h>
#include <unistd.h>

#include "base/secret.h"
#include "cli/host.h"

#define PREFIX SECRET_INVITATION
#define UP_MS 60000
#define PATIENCE_MS 3000 /* then it says what it waits for */
#define VOTER_MS 15000   /* longer, where others are just being promoted */
#define CLOCK_OFF_MS 60000

/* -------------------------------------------------------------------------------------------------------- the token */

#define LINE_LEAST 40   /* characters of a part that is not the last one */
#define OPTION_LONGEST 16 /* of a word that begins with a dash, and is an option: the parts may have dashes, too */

/* Of an invitation that a mail program broke into several lines, pasted into one command: `vipctl join vipd1:AAAA... BBBB...`. */
static bool is_part(const char *word)
{
    size_t len = strlen(word);

    return len > 0 && strspn(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_") == len &&
           (word[0] != '-' || len > OPTION_LONGEST);
}

int arguments_join_parts(int argc, char **argv)
{
    int first = 1, n = 0;
    size_t size = 1;

    while (first < argc && (strstr(argv[first], PREFIX) == NULL || strlen(argv[first]) < LINE_LEAST)) {
        first++;
    }
    while (first + n < argc && (n == 0 || is_part(argv[first + n]))) {
        size += strlen(argv[first + n++]);
    }
    char *whole = n > 1 ? calloc(1, size) : NULL; /* for as long as vipctl runs, as argv */
    if (whole == NULL) {
        return argc;
    }
    for (int i = first; i < first + n; i++) {
        strcat(whole, argv[i]);
        explicit_bzero(argv[i], strlen(argv[i])); /* it is a secret, which `ps` shows */
    }
    argv[first] = whole;
    memmove(&argv[first + 1], &argv[first + n], (size_t)(argc - first - n + 1) * sizeof *argv);
    fprintf(stderr, "vipctl: the word%s behind %s... %s taken for the rest of the invitation\n", n > 2 ? "s" : "", PREFIX, n > 2 ? "are" : "is");
    return argc - n + 1;
}

static const struct secret INVITATION = {
    "invitation", PREFIX, "on a member, vipctl invite prints one, which begins with " PREFIX "; a file that has it will do, too"
};

/* The same command as root. Does not return, unless there is no sudo. */
static void call_sudo(struct cli *cli, const char *token)
{
    const char *words[2 * CLI_OPTIONS_MAX + 8] = { "sudo", "--", own_path((char[PATH_MAX]){ 0 }), "join", "-" };
    int pipe_fds[2];

    options_pass_on(cli, words, 5);
    if (pipe(pipe_fds) == 0 && write(pipe_fds[1], token, strlen(token)) == (ssize_t)strlen(token)) { /* a pipe takes it at once */
        close(pipe_fds[1]);
        dup2(pipe_fds[0], STDIN_FILENO);
        execvp(words[0], (char *const *)(uintptr_t)words);
    }
}

/* ------------------------------------------------------------------------------------------------------- the cluster */

struct answer
{
    char cluster[1024], listen[1024], members[1024], by[1024], keys[HOST_KEYS_SIZE];
    int64_t at_ms;
};

static int ask_cluster(struct cli *cli, const struct host *host, const char *token, struct answer *ret)
{
    const char *address = arguments_option(cli, "address");
    char whom[256], text[8192], line[1024], error[1024], own[HOST_AT_SIZE] = "", dev[IF_NAMESIZE];
    int r = address != NULL ? host_address(cli, address, own, dev) : 0;

    if (r != 0) {
        return r;
    }
    TEXT_PRINT(whom, "%s%s%s", host->node, address != NULL ? "=" : "", own);
    const char *words[] = { host->vipd, "--join", whom, "--data", host->data, NULL };
    r = host_run(words, token, text, sizeof text);
    if (r != 0) {
        const char *hint = host_line(text, "hint", 0, line, sizeof line), *why = host_line(text, "error", 0, error, sizeof error);
        if (r == VIPD_CONFLICT && hint == NULL) {
            TEXT_PRINT(line, "if that was this host, and its data is lost: vipctl node remove %s --wait on a member, and join again; else --name or --address gives it another one", host->node);
            hint = line;
        }
        return complain(cli, r < 0 ? VIPD_FAILED : (enum vipd_code)r, hint, "%s", why != NULL ? why : "vipd could not ask the cluster");
    }
    for (unsigned i = 0; i < 2; i++) {
        const char *key = host_line(text, "key", i, line, sizeof line);
        size_t len = strlen(ret->keys);
        if (key != NULL) {
            snprintf(ret->keys + len, sizeof ret->keys - len, "%s\n", key);
        }
    }
    explicit_bzero(line, sizeof line);
    (void)host_line(text, "members", 0, ret->members, sizeof ret->members);
    (void)host_line(text, "listen", 0, ret->listen, sizeof ret->listen);
    (void)host_line(text, "by", 0, ret->by, sizeof ret->by);
    (void)host_line(text, "cluster", 0, ret->cluster, sizeof ret->cluster);
    const char *at = host_line(text, "at", 0, line, sizeof line);
    ret->at_ms = at != NULL ? strtoll(at, NULL, 10) : 0;
    explicit_bzero(text, sizeof text);
    return 0;
}

static void judge_clock(const struct answer *answer)
{
    int64_t now = wall_ms(), off = now - answer->at_ms;

    if (answer->at_ms != 0 && (off > CLOCK_OFF_MS || off < -CLOCK_OFF_MS)) {
        fprintf(stderr, "vipctl: this host's clock says %s, that of node %s %s: set the wrong one (timedatectl set-ntp true), or logs and history are hard to compare\n",
                TIME(now), answer->by, TIME(answer->at_ms));
    }
}

/* ---------------------------------------------------------------------------------------------------------- waiting */

struct cluster
{
    bool up;   /* this node; it hears the others, too */
    unsigned nodes, voters;
    char role[32];
};

static void look(struct cli *cli, const struct host *host, struct cluster *ret)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = cli_ask(cli, "node.list", NULL, &reply);

    *ret = (struct cluster){ .nodes = 0 };
    if (r == 0 && vipd_reply_code(reply) == VIPD_DONE && !vipd_reply_local(reply)) {
        const struct vipd_value *rows = vipd_get(vipd_reply_result(reply), "rows");
        FOR_EACH (row, rows) {
            const char *role = get_text(row, "role");
            ret->nodes++;
            ret->voters += streq(role, "voter");
            if (has_text(row, "name", host->node)) {
                ret->up = has_text(row, "status", "up");
                TEXT_COPY(ret->role, role);
            }
        }
    }
}

/* By its own word: others may hear a node that hears nobody. */
static bool has_quorum(struct cli *cli)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    bool has = cli_ask(cli, "daemon", NULL, &reply) == 0 && get_bool(vipd_reply_result(reply), "quorum");

    return has;
}

/* Until it is up and, if the cluster is one that makes it a voter, votes: and those before it, which may be promoted after it. */
static int wait_up(struct cli *cli, struct host *host, const char *listen, struct cluster *ret)
{
    uint64_t limit_ms = cli->options.timeout_ms != 0 ? cli->options.timeout_ms : UP_MS, begun = now_ms(), up = 0;
    bool told = false;

    cli->options.timeout_ms = 1000; /* of one look */
    for (;;) {
        int r = host_died(cli, host);
        if (r != 0) {
            return r;
        }
        look(cli, host, ret);
        ret->up = ret->up && has_quorum(cli);
        uint64_t now = now_ms();
        up = ret->up && up == 0 ? now : up;
        if (ret->up && (ret->nodes < 3 || ret->voters >= 3 || now - up > VOTER_MS)) {
            return 0;
        }
        if (!ret->up && !told && now - begun > PATIENCE_MS) { /* the cluster has answered by TCP */
            fprintf(stderr, "vipctl: waiting for heartbeats between this node and the others: firewalls, here and there, have to let UDP pass to port %s\n",
                    strrchr(listen, ':') + 1);
            told = true;
        }
        if (!ret->up && now - begun > limit_ms) {
            return complain(cli, VIPD_TIMEOUT, "look at vipctl doctor here: where it finds no node, a firewall may drop what comes to this port, TCP or UDP",
                            "the cluster has this node, at %s, but they do not hear each other yet", listen);
        }
        (void)poll(NULL, 0, 100);
    }
}

static void show(struct cli *cli, const struct host *host, const struct answer *answer, const struct cluster *cluster)
{
    if (is_json(cli)) {
        print_open(cli, NULL, '{');
        print_text(cli, "cluster", answer->cluster);
        print_text(cli, "node", host->node);
        print_text(cli, "address", answer->listen);
        print_text(cli, "role", cluster->role);
        print_uint(cli, "nodes", cluster->nodes);
        print_uint(cli, "voters", cluster->voters);
        print_uint(cli, "pid", (uint64_t)host->pid);
        print_close(cli);
        return;
    }
    say(cli, "It is up, a %s: %u node%s, of which %u vote%s.\n", has_option(cli, "witness") ? "witness" : cluster->role, cluster->nodes, plural(cluster->nodes), cluster->voters,
           cluster->voters == 1 ? "s" : "");
    if (cluster->nodes == 2) {
        say(cli, "With two nodes, VIPs still depend on one of them: neither is a majority without the other. Join a third host; one that\n"
               "only votes will do (a witness): add --witness to the line of vipctl invite\n");
    }
}

static int join(struct cli *cli, struct host *host, const char *token)
{
    static struct answer answer;
    struct cluster cluster;
    int r = host_lacks_key(cli, host); /* before the cluster adds this host */

    r = r != 0 ? r : host_can_write(cli, host);
    r = r != 0 ? r : ask_cluster(cli, host, token, &answer);
    if (r != 0) {
        return r;
    }
    judge_clock(&answer);
    const struct host_file file = { .cluster = answer.cluster, .listen = answer.listen, .members = answer.members,
                                    .witness = has_option(cli, "witness") };
    r = host_write(cli, host, &file, answer.keys);
    explicit_bzero(answer.keys, sizeof answer.keys);
    if (r != 0) {
        return r;
    }
    if (!is_json(cli)) {
        say(cli, "This host is node %s of cluster %s, at %s.\nIts file is %s, the cluster's key %s.\n", host->node, answer.cluster,
               answer.listen, host->config, host->key_file);
    }
    r = host_start(cli, host);
    if (r == HOST_LEFT) {
        return 0;
    }
    r = r != 0 ? r : wait_up(cli, host, answer.listen, &cluster);
    if (r == 0) {
        show(cli, host, &answer, &cluster);
    }
    return r;
}

int run_join(struct cli *cli)
{
    char token[SECRET_SIZE];
    struct host host;
    int r = secret_take(cli, &INVITATION, cli->n_args > 0 ? cli->args[0] : NULL, token);

    if (r == 0 && geteuid() != 0) {
        call_sudo(cli, token);
    }
    r = r != 0 ? r : host_open(cli, &host);
    if (r == 0 && cli->options.dry_run) {
        r = host_tried(cli, &host, NULL);
    } else {
        r = r != 0 ? r : join(cli, &host, token);
    }
    explicit_bzero(token, sizeof token);
    return r;
}
