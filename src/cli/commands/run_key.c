/* vipctl key list, key rotate: the cluster's key on each node, and its change while all of them run.
 *
 * The daemons do what they are told one by one (key.accept, key.use, key.renew, key.drop); the order is kept here: no node
 * uses a key before all accept it, and none drops the old one before every connection is of the new one. Each step may
 * be repeated, so after any failure the same command goes on where this one ended. Every node reads the keys from its own
 * file, except that --new sends it a key (key.offer). */

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "cli/cli.h"

#define NODES 64
#define ID_SIZE 17
#define LOOK_EVERY_MS 100
#define RENEW_EVERY 10 /* looks */
#define RENEW_MS 30000

struct holder
{
    char name[64];
    bool reached;
    bool is_superseded;        /* The node has refused the last step, because a later rotation has begun. */
    bool is_left_out;          /* It was not reached at the beginning, and --force goes on without it. */
    char trouble[256];         /* why it was not reached, or what is wrong with its file */
    struct vipd_reply *answer; /* the latest, as key.show has it; or NULL */
    const struct vipd_value *keys, *file; /* of it */
};

struct holders
{
    unsigned n;
    const char *secret; /* the new key while it is offered, else NULL */
    uint64_t rotation;  /* the number of this rotation, or 0 */
    struct holder node[NODES];
};

static void forget(struct holders *holders)
{
    for (unsigned i = 0; holders != NULL && i < holders->n; i++) {
        vipd_reply_free(holders->node[i].answer);
    }
    free(holders);
}

static const struct vipd_value *answer_of(const struct holder *holder)
{
    return result_of(holder->answer);
}

static uint64_t other_of(const struct holder *holder)
{
    return get_uint(answer_of(holder), "connections_other_key");
}

static bool has(const struct vipd_value *ids, const char *id)
{
    FOR_EACH (one, ids) {
        if (streq(vipd_text(one, ""), id)) {
            return true;
        }
    }
    return false;
}

/* Asks one node; its answer, or its trouble, is noted. 0, or a negative errno: this host's daemon is gone. */
static int ask(struct cli *cli, const struct holders *holders, struct holder *holder, const char *op, const char *key)
{
    struct vipd_args *args = args_texts("node", holder->name, "key", key, "secret", holders->secret, NULL);
    struct vipd_options options = { .timeout_ms = 5000 };
    struct vipd_reply *reply;

    args_int(args, "rotation", holders->rotation);
    int r = vipd_call(cli->client, op, args, &options, &reply);
    vipd_args_free(args);
    if (r < 0) {
        return r;
    }
    holder->reached = vipd_reply_code(reply) == VIPD_DONE;
    holder->is_superseded = vipd_reply_code(reply) == VIPD_CONFLICT;
    TEXT_COPY(holder->trouble, holder->reached ? get_text(vipd_reply_result(reply), "file_error") : vipd_reply_error(reply));
    if (holder->reached) {
        vipd_reply_free(holder->answer);
        holder->answer = reply;
        holder->keys = vipd_get(answer_of(holder), "keys");
        holder->file = vipd_get(answer_of(holder), "file");
    } else {
        vipd_reply_free(reply);
    }
    return 0;
}

/* Each node once, that is not left out; 0 or an exit code. */
static int ask_all(struct cli *cli, struct holders *holders, const char *op, const char *key)
{
    FOR_FIRST(holder, holders->node, holders->n) {
        bool is_first_look = streq(op, "key.show") && holder->answer == NULL;

        if (holder->is_left_out) {
            continue;
        }
        int r = ask(cli, holders, holder, op, key);
        if (r < 0) {
            return complain(cli, ERROR_FAILED, "run the command again: it continues where it stopped", "local daemon error: %s", strerror(-r));
        }
        if (holder->is_superseded) {
            return complain(cli, ERROR_CHANGED_MEANWHILE, "that one goes on; vipctl key list shows its result", "%s", holder->trouble);
        }
        holder->is_left_out = is_first_look && !holder->reached;
        if (!is_first_look && !holder->reached) {
            return complain(cli, ERROR_FAILED, "every node still accepts the key that the others use; run the command again", "%s", holder->trouble);
        }
    }
    return 0;
}

static int look(struct cli *cli, struct holders *holders)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = cli_list(cli, "node.list", NULL, 0, &reply);

    if (r != 0) {
        return r;
    }
    FOR_EACH (row, vipd_reply_result(reply)) {
        if (holders->n < NODES) {
            snprintf(holders->node[holders->n++].name, sizeof holders->node[0].name, "%s", get_text(row, "name"));
        }
    }
    return ask_all(cli, holders, "key.show", NULL);
}

/* ------------------------------------------------------------------------------------------------------------ showing */

static const char *cell(const struct vipd_value *row, const char *key, char buf[TEXT_SIZE], enum colour *ret)
{
    const struct vipd_value *keys = vipd_get(row, "keys"), *first = vipd_first(keys);
    uint64_t other = get_uint(row, "connections_other_key");

    if (streq(key, "trouble")) {
        *ret = COLOUR_BAD;
    } else if (streq(key, "connections") && other > 0) {
        *ret = COLOUR_WARN;
    }
    if (streq(key, "uses")) {
        return vipd_text(first, "-");
    }
    if (streq(key, "keys")) {
        return vipd_text(vipd_next(first), "-");
    }
    if (streq(key, "file") && vipd_count(vipd_get(row, key)) == 0) {
        return "-";
    }
    if (!streq(key, "connections") || other == 0) {
        return streq(key, "connections") && !get_bool(row, "reached") ? "-" : NULL;
    }
    return text_format(buf, TEXT_SIZE, "%ju, %ju with another key", get_uint(row, key), other);
}

static struct vipd_value *ids_of(struct vipd_args *args, const struct vipd_value *ids)
{
    struct vipd_value *list = vipd_new_array(args);

    FOR_EACH (id, ids) {
        vipd_push(args, list, vipd_new_text(args, vipd_text(id, "?")));
    }
    return list;
}

static void show_holders(struct cli *cli, const struct holders *holders, bool is_dry_run)
{
    struct vipd_args *args = vipd_args_new();
    struct vipd_value *rows = vipd_new_array(args);

    FOR_FIRST(holder, holders->node, holders->n) {
        struct vipd_value *row = vipd_new_map(args);
        args_put_text(args, row, "name", holder->name);
        vipd_put(args, row, "reached", vipd_new_bool(args, holder->reached));
        vipd_put(args, row, "keys", ids_of(args, holder->keys));
        vipd_put(args, row, "file", ids_of(args, holder->file));
        vipd_put(args, row, "connections", vipd_new_int(args, get_int(answer_of(holder), "connections")));
        vipd_put(args, row, "connections_other_key", vipd_new_int(args, (int64_t)other_of(holder)));
        vipd_put(args, row, "trouble", vipd_new_text(args, holder->trouble[0] != '\0' ? holder->trouble : NULL));
        if (is_dry_run) {
            vipd_put(args, row, "would_change", vipd_new_bool(args, true));
        }
        if (cli->local) {
            vipd_put(args, row, "local", vipd_new_bool(args, true));
        }
        vipd_push(args, rows, row);
    }
    show_rows(cli, rows, "there are no nodes", "NODE:name USES:uses ALSO_ACCEPTS:keys IN_KEY_FILE:file CONNECTIONS:connections ?ERROR:trouble", cell);
    vipd_args_free(args);
}

int run_key_list(struct cli *cli)
{
    struct holders *holders = calloc(1, sizeof *holders);

    if (holders == NULL) {
        return complain(cli, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
    }
    int err = look(cli, holders);
    if (err == 0) {
        show_holders(cli, holders, false);
    }
    forget(holders);
    return err;
}

/* ----------------------------------------------------------------------------------------------------------- changing */

/* Every node can be asked and can read its file; or --force. */
static int check_reached(struct cli *cli, const struct holders *holders)
{
    FOR_FIRST(holder, holders->node, holders->n) {
        if (!holder->reached && has_option(cli, "new")) {
            return complain(cli, ERROR_UNSAFE, "start or remove that node first, because it would never get the new key", "%s", holder->trouble);
        }
        if (!holder->reached && !cli->options.force) {
            return complain(cli, ERROR_UNSAFE, "use --force to continue without that node; it is then cut off until its key-file contains the new key",
                            "%s", holder->trouble);
        }
        if (holder->reached && holder->trouble[0] != '\0') {
            return complain(cli, ERROR_FAILED, "see that node's log (journalctl -u vipd)", "node %s: %s", holder->name, holder->trouble);
        }
    }
    return 0;
}

/* Stops any other rotation, and then reads the keys again, which that one may have changed. The random part keeps two numbers apart.
 * Returns 0 or an exit code. */
static int claim_nodes(struct cli *cli, struct holders *holders)
{
    uint32_t step;

    FOR_FIRST(holder, holders->node, holders->n) {
        holders->rotation = MAX(holders->rotation, get_uint(answer_of(holder), "rotation"));
    }
    if (getrandom(&step, sizeof step, 0) != (ssize_t)sizeof step) {
        return complain(cli, ERROR_FAILED, NULL, "cannot generate random numbers");
    }
    holders->rotation += 1 + (uint64_t)step;
    return ask_all(cli, holders, "key.renew", NULL);
}

static const struct holder *who_lacks(struct holders *holders, const char *key)
{
    FOR_FIRST(holder, holders->node, holders->n) {
        if (holder->reached && !has(holder->file, key)) {
            return holder;
        }
    }
    return NULL;
}

/* Returns the last key of a node's file if that node does not use it yet, or else the last key of `first`. Returns NULL if there is none. */
static const char *find_appended_key(const struct holders *holders, const struct holder *first)
{
    const char *key = NULL;

    FOR_FIRST(holder, holders->node, holders->n) {
        const char *last = NULL;

        FOR_EACH (id, holder->file) {
            last = vipd_text(id, "");
        }
        if (last != NULL && !streq(last, vipd_text(vipd_first(holder->keys), ""))) {
            return last;
        }
        if (holder == first) {
            key = last;
        }
    }
    return key;
}

/* The key that is asked for, else the last one of the files: a new one is appended. 0 or an exit code. */
static int choose(struct cli *cli, struct holders *holders, char ret[ID_SIZE])
{
    const struct holder *lacks = NULL, *first = NULL;

    for (unsigned i = 0; i < holders->n && first == NULL; i++) {
        first = holders->node[i].reached ? &holders->node[i] : NULL;
    }
    if (first == NULL) {
        return complain(cli, ERROR_NODE_UNREACHABLE, "run vipctl doctor on this node to find the problem", "no node is reachable");
    }
    const char *key = cli->n_args > 0 ? cli->args[0] : find_appended_key(holders, first);
    lacks = key == NULL ? first : who_lacks(holders, key);
    if (lacks != NULL) {
        return complain(cli, ERROR_UNSAFE, "give every node the same key-file, or name the key to use", "node %s does not have key %s in its key-file",
                        lacks->name, key != NULL ? key : "");
    }
    snprintf(ret, ID_SIZE, "%s", key);
    return 0;
}

static uint64_t others(const struct holders *holders)
{
    uint64_t n = 0;

    for (unsigned i = 0; i < holders->n; i++) {
        n += holders->node[i].reached ? other_of(&holders->node[i]) : 0;
    }
    return n;
}

/* Until every connection is of the key in use. */
static int renew(struct cli *cli, struct holders *holders)
{
    uint64_t limit_ms = cli->options.timeout_ms != 0 ? cli->options.timeout_ms : RENEW_MS;

    for (unsigned looks = 0; looks * LOOK_EVERY_MS < limit_ms; looks++) {
        int r = ask_all(cli, holders, looks % RENEW_EVERY == 0 ? "key.renew" : "key.show", NULL);
        if (r != 0 || (looks > 0 && others(holders) == 0)) {
            return r;
        }
        (void)poll(NULL, 0, LOOK_EVERY_MS);
    }
    return complain(cli, ERROR_TIMEOUT, "every node uses the new key and accepts the old one; run the command again to finish",
                    "%ju connections still use the old key", others(holders));
}

static bool is_done(const struct holders *holders, const char *key)
{
    FOR_FIRST(holder, holders->node, holders->n) {
        if (holder->reached && (vipd_count(holder->keys) != 1 || !has(holder->keys, key) || other_of(holder) > 0)) {
            return false;
        }
    }
    return true;
}

/* Lets every node use `key` for all its connections. */
static int use_everywhere(struct cli *cli, struct holders *holders, const char *key)
{
    int r = ask_all(cli, holders, "key.use", key);

    return r != 0 ? r : renew(cli, holders);
}

/* A host that has joined since the first look may have only the old key. */
static int check_no_new_node(struct cli *cli, const struct holders *holders)
{
    AUTO_REPLY struct vipd_reply *reply = NULL;
    int r = cli_list(cli, "node.list", NULL, 0, &reply);

    if (r == 0 && vipd_count(vipd_reply_result(reply)) > holders->n) {
        return complain(cli, ERROR_FAILED, "run the command again", "a node has joined in the meantime");
    }
    return r;
}

static int change(struct cli *cli, struct holders *holders, const char *key)
{
    int r = ask_all(cli, holders, "key.accept", NULL);

    if (r != 0) {
        return r;
    }
    r = use_everywhere(cli, holders, key);
    if (r != 0) {
        return r;
    }
    r = check_no_new_node(cli, holders);
    return r != 0 ? r : ask_all(cli, holders, "key.drop", key);
}

/* Stores the id of a key that every node accepts. Returns false if there is none. */
static bool find_common_key(const struct holders *holders, char ret[ID_SIZE])
{
    FOR_EACH (id, holders->node[0].keys) {
        unsigned n_accepting = 0;

        snprintf(ret, ID_SIZE, "%s", vipd_text(id, ""));
        FOR_FIRST(holder, holders->node, holders->n) {
            n_accepting += has(holder->keys, ret);
        }
        if (n_accepting == holders->n) {
            return true;
        }
    }
    return false;
}

/* Makes a key, and gives it to every node as the second one. No connection may depend on the key that it replaces there. 0 or an exit code. */
static int offer_new_key(struct cli *cli, struct holders *holders, const char *common, char ret[ID_SIZE])
{
    char secret[KEY_TEXT_SIZE];
    int r = use_everywhere(cli, holders, common);

    if (r != 0) {
        return r;
    }
    if (!random_key(secret)) {
        return complain(cli, ERROR_FAILED, NULL, "cannot generate random numbers");
    }
    holders->secret = secret;
    r = ask_all(cli, holders, "key.offer", common);
    holders->secret = NULL;
    explicit_bzero(secret, sizeof secret);
    snprintf(ret, ID_SIZE, "%s", vipd_text(vipd_next(vipd_first(holders->node[0].keys)), ""));
    return r;
}

/* Gives every node a new key, whose id stays "" in a dry run. The key of an interrupted attempt is replaced like any other. 0 or an exit code. */
static int choose_new(struct cli *cli, struct holders *holders, char ret[ID_SIZE])
{
    char common[ID_SIZE];

    FOR_FIRST(holder, holders->node, holders->n) {
        if (vipd_get(answer_of(holder), "manager") != NULL) {
            return complain(cli, ERROR_UNSAFE, NULL, "--new is not possible here, because %s gives the nodes their key", get_text(answer_of(holder), "manager"));
        }
    }
    if (!find_common_key(holders, common)) {
        return complain(cli, ERROR_UNSAFE, "vipctl key list shows the keys", "there is no key that every node accepts");
    }
    return cli->options.dry_run ? 0 : offer_new_key(cli, holders, common, ret);
}

static void advise(struct cli *cli, struct holders *holders, const char *key)
{
    const char *sep = " ";

    say(cli, "\nevery node uses key %s and no other\n", key);
    FOR_FIRST(holder, holders->node, holders->n) {
        if (holder->reached && vipd_count(holder->file) > 1) {
            say(cli, "%s%s", *sep == ' ' ? "remove the other key from key-file on " : sep, holder->name);
            sep = ", ";
        }
    }
    say(cli, *sep == ' ' ? "" : "\n");
}

static int rotate_cluster_key(struct cli *cli, struct holders *holders)
{
    char key[ID_SIZE] = "";

    if (has_option(cli, "new") && cli->n_args > 0) {
        return complain(cli, ERROR_CONFLICTING_OPTIONS, NULL, "--new makes a key, so it takes no KEY");
    }
    int err = look(cli, holders);
    if (err != 0) {
        return err;
    }
    err = check_reached(cli, holders);
    if (err != 0) {
        return err;
    }
    err = cli->options.dry_run ? 0 : claim_nodes(cli, holders);
    if (err != 0) {
        return err;
    }
    err = has_option(cli, "new") ? choose_new(cli, holders, key) : choose(cli, holders, key);
    if (err != 0) {
        return err;
    }
    if (is_done(holders, key)) {
        return complain(cli, ERROR_NOT_FOUND, "use --new; if the key was stolen, append one from vipctl keygen to key-file instead, and copy the file to every node",
                        "there is no new key: every node already uses key %s and no other", key);
    }
    if (!cli->options.dry_run) {
        err = change(cli, holders, key);
        if (err != 0) {
            return err;
        }
    }
    show_holders(cli, holders, cli->options.dry_run);
    if (is_json(cli)) {
        return 0;
    }
    if (cli->options.dry_run) {
        say(cli, "\nevery node would use %s%s (--dry-run: nothing was changed)\n", key[0] != '\0' ? "key " : "a new key", key);
    } else {
        advise(cli, holders, key);
    }
    return 0;
}

int run_key_rotate(struct cli *cli)
{
    struct holders *holders = calloc(1, sizeof *holders);

    if (holders == NULL) {
        return complain(cli, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
    }
    int err = rotate_cluster_key(cli, holders);
    forget(holders);
    return err;
}
