/* Calls that are not for the leader: for one node, to which any other passes them on, or for this one. */

#include "daemon/control/call_node.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "document/key_text.h"
#include "document/rotated_key.h"

struct call_node
{
    const struct context *context;
    struct call_node_deps deps;
    uint64_t rotation; /* the highest number of a key rotation that has sent a step to this node */
    struct announcement /* the last one that somebody has asked for, by VIP slot */
    {
        uint64_t moved; /* the VIP's last move then, which no later VIP in that slot has */
        uint64_t at_ms;
    } announcements[VIPS_MAX];
};

struct call_node *call_node_new(const struct context *context, const struct call_node_deps *deps)
{
    struct call_node *handler = daemon_alloc(sizeof *handler);

    handler->context = context;
    handler->deps = *deps;
    return handler;
}

void call_node_free(struct call_node *handler)
{
    free(handler);
}

/* ----------------------------------------------------------------
 * Calls about the cluster's keys: each is for one node, which does it, or passes it on to that node. `vipctl key rotate`
 * makes of them what a cluster needs, in an order that cuts nobody off. */

#define ID_SIZE 17
#define KEY_PATIENCE_MS 1000u
#define KEY_MANAGER_VARIABLE "VIPD_KEY_MANAGER" /* It names a program that gives the nodes their key. */

/* What the key file has now, which need not be in effect. A child process reads it: its disk may hang, and whoever may look can ask for
 * this. */
struct key_file
{
    struct config_keys keys;
    char error[CONFIG_ERROR_SIZE]; /* "": it was read */
};

/* Returns whether the node uses the key with the id in the request's argument `key`. */
static bool uses_named_key(const struct call_node *handler, const struct call *call)
{
    return tls_key_id(keys_get(handler->deps.keys)->key[0]) == strtoull(value_get_string(call->request.args, "key", ""), NULL, 16);
}

/* Stores the keys that "key.offer" or "key.drop" leaves, before they take effect, so that a restart finds them. Returns 0, or a negative errno
 * with a message. */
static int store_keys(const struct call_node *handler, const struct call *call, char error[CONFIG_ERROR_SIZE])
{
    const char *secret = value_get_string(call->request.args, "secret", "");
    bool is_offer = call_is(call, "key.offer");
    struct config_keys keys = *keys_get(handler->deps.keys), offered;
    int err = -EINVAL;

    if (!is_offer && !(call_is(call, "key.drop") && value_get(call->request.args, "key") != NULL)) {
        err = 0;
    } else if (!uses_named_key(handler, call)) {
        snprintf(error, CONFIG_ERROR_SIZE, "it uses another key now, perhaps because it has been restarted");
    } else if (!is_offer) {
        keys.n = 1;
        err = rotated_key_store(handler->context->config, &keys, error);
    } else if (getenv(KEY_MANAGER_VARIABLE) != NULL) {
        snprintf(error, CONFIG_ERROR_SIZE, "it takes keys only from its key file");
    } else if (key_text_parse(secret, strlen(secret), &offered, error) == 0) {
        memcpy(keys.key[1], offered.key[0], sizeof keys.key[1]);
        keys.n = 2;
        err = rotated_key_store(handler->context->config, &keys, error);
    }
    explicit_bzero(&keys, sizeof keys);
    explicit_bzero(&offered, sizeof offered);
    return err;
}

static void read_file(void *ud, struct call *call, const struct api_view *view, struct value_arena *arena, void *payload, struct control_reply *ret)
{
    const struct call_node *handler = ud;
    struct key_file file = {0};
    if (store_keys(handler, call, file.error) != 0 || rotated_key_load(handler->context->config, &file.keys, file.error) != 0) {
        file.keys.n = 0;
    }
    memcpy(payload, &file, sizeof file);
    call->command_len = sizeof file;
}

static void put_id(struct value_arena *arena, struct value *list, uint64_t id)
{
    value_push(arena, list, value_string(arena, FORMAT_TEMP("%016jx", id)));
}

static void show_keys(struct call_node *handler, struct call *call, const struct key_file *file)
{
    CALL_ARENA(arena);
    struct value *result = value_map(&arena), *keys = value_array(&arena), *in_file = value_array(&arena);
    uint64_t ids[TLS_KEYS_MAX];
    unsigned n = peers_keys(members_peers(handler->deps.members), ids), used, other;

    FOR_FIRST(id, ids, n) {
        put_id(&arena, keys, *id); /* the one in use first */
    }
    FOR_FIRST(key, file->keys.key, file->keys.n) {
        put_id(&arena, in_file, tls_key_id(*key));
    }
    peers_by_key(members_peers(handler->deps.members), &used, &other);
    value_put_string(&arena, result, "node", handler->context->name);
    value_put(&arena, result, "keys", keys);
    if (file->error[0]) {
        value_put_string(&arena, result, "file_error", file->error);
    }
    value_put(&arena, result, "file", in_file);
    value_fill(&arena, result, "manager %s?", getenv(KEY_MANAGER_VARIABLE));
    value_put_uint(&arena, result, "connections", used);
    value_put_uint(&arena, result, "rotation", handler->rotation);
    value_put_uint(&arena, result, "connections_other_key", other);
    call_finish(call, &(struct control_reply){.result = result});
}

static void answer(void *ud, struct call *call, const struct control_reply *told, const void *bytes, size_t len)
{
    struct call_node *handler = ud;
    struct key_file file = {.error = "reading the key file timed out: check the disk"};
    const char *key = value_get_string(call->request.args, "key", "");

    if (told && len == sizeof file) {
        memcpy(&file, bytes, sizeof file);
    }
    if (!call_is(call, "key.show")) {
        log_write(LOG_KEYS_ASKED, "what=%s who=\"uid %u on %s\"", call->request.op, call->uid, call_origin(call));
    }
    if (call_is(call, "key.renew")) {
        peers_renew(members_peers(handler->deps.members));
    } else if (call_is(call, "key.drop") && !file.error[0]) {
        keys_drop_second_key(handler->deps.keys);
    }
    bool accepts = call_is(call, "key.accept") || call_is(call, "key.offer");
    if (((accepts || call_is(call, "key.drop")) && file.error[0]) || (accepts && keys_accept(handler->deps.keys, &file.keys, file.error))) {
        call_refuse(call, ERROR_FILE_ERROR, NULL, "node %s: %s", handler->context->name, file.error);
    } else if (call_is(call, "key.use") && (strlen(key) != ID_SIZE - 1 || strspn(key, "0123456789abcdef") != ID_SIZE - 1)) {
        call_refuse(call, ERROR_INVALID_ARGUMENT, "vipctl key list shows the key ids", "a key id consists of 16 hexadecimal digits");
    } else if (call_is(call, "key.use") && keys_use(handler->deps.keys, strtoull(key, NULL, 16))) {
        call_refuse(call, ERROR_NOT_FOUND, "vipctl key list shows the keys that each node accepts", "node %s does not accept key %s", handler->context->name, key);
    } else {
        show_keys(handler, call, &file);
    }
    explicit_bzero(&file, sizeof file);
}

static void refuse(struct call *call, enum error_cause cause, const char *name, const char *why)
{
    call_refuse(call, cause, "vipctl node list shows the nodes", "cannot query node %.100s: %s", name, why);
}

void call_node_time_out(struct call_node *handler, struct call *call)
{
    refuse(call, ERROR_TIMEOUT, call->kind == API_HOLDER ? context_node_name(handler->context, call->leader) : value_get_string(call->request.args, "node", "?"), "it does not respond");
}

/* Lets a rotation with a higher number take over from an earlier one. Returns false after refusing a step of the earlier one. */
static bool admit_rotation(struct call_node *handler, struct call *call)
{
    uint64_t rotation = value_get_uint(call->request.args, "rotation", 0);

    if (rotation == 0 || call_is(call, "key.show")) { /* Everybody may ask for the keys' ids. */
        return true;
    }
    if (rotation < handler->rotation) {
        call_refuse(call, ERROR_CHANGED_MEANWHILE, NULL, "another key rotation has begun on node %s", handler->context->name);
        return false;
    }
    handler->rotation = rotation;
    return true;
}

/* A connection that is just being made anew is waited for. */
void call_node_handle_key(struct call_node *handler, struct call *call)
{
    static const struct call_child_ops KEY_FILE = {.make = read_file, .receive = answer};
    const char *name = value_get_string(call->request.args, "node", handler->context->name);
    int slot = table_node_by_name(handler->context->table, name);

    call_again(call, CALL_AGAIN_MS);
    if (!call->local || streq(name, handler->context->name)) {
        if (admit_rotation(handler, call)) {
            (void)call_fork(handler->deps.answerer, call, &(struct api_view){0}, &KEY_FILE, handler);
        }
    } else if (slot == SLOT_NONE) {
        refuse(call, ERROR_NOT_FOUND, name, "there is no such node");
    } else if (!call_forward(call, handler->context->table->nodes[slot].id, NULL) && daemon_now_ms() >= call->begun_ms + KEY_PATIENCE_MS) {
        refuse(call, ERROR_NODE_UNREACHABLE, name, "there is no connection to it");
    }
}

/* ----------------------------------------------------------------
 * Calls for the node that holds a VIP: it announces the VIP again, or they are passed on to it.
 *
 * Happy path: this node's table tells the owner, the call goes there, the owner announces and answers. Failure modes: the
 * table is a moment behind (a VIP that is not there yet, an owner that has just changed): looked at again for a while; the owner
 * cannot be reached: said so; a script that asks again and again: the burst that goes on is left alone for ANNOUNCE_AGAIN_MS. */

#define HOLDER_PATIENCE_MS 500u
#define ANNOUNCE_AGAIN_MS 1000u /* from one burst that somebody asked for to the next of that VIP */

static void announce(struct call_node *handler, struct call *call, const struct api_view *view, uint16_t vip, struct value_arena *arena, struct control_reply *ret)
{
    struct announcement *last = &handler->announcements[vip];
    uint64_t moved = handler->context->table->vips[vip].moved;
    bool due = call->request.dry_run || last->moved != moved || daemon_now_ms() - last->at_ms >= ANNOUNCE_AGAIN_MS;

    if (due && !call->request.dry_run) {
        *last = (struct announcement){.moved = moved, .at_ms = daemon_now_ms()};
        log_write(LOG_ANNOUNCE_ASKED, "vip=%s who=\"uid %u on %s\"", handler->context->table->vips[vip].name, call->uid, call_origin(call));
        addresses_announce(handler->deps.addresses, vip);
    }
    api_announced(view, &call->request, vip, due, arena, ret);
}

void call_node_handle_announce(struct call_node *handler, struct call *call)
{
    CALL_ARENA(arena);
    struct control_reply reply = {0};
    struct api_view view = view_make(handler->deps.view, false);
    uint16_t vip = 0;
    uint64_t node = 0;
    bool patient = daemon_now_ms() < call->begun_ms + MIN((call->until_ms - call->begun_ms) / 2, HOLDER_PATIENCE_MS); /* the reason is told in time */
    int rv = api_announce(&view, &call->request, call->from != 0, &arena, &vip, &node, &reply);

    if (rv == API_ELSEWHERE && call_forward(call, node, NULL)) {
        return;
    }
    if (call->local && patient && (rv == API_ELSEWHERE || (rv && reply.code == CONTROL_NOT_FOUND))) {
        call_again(call, CALL_AGAIN_MS);
        return;
    }
    if (!rv) {
        announce(handler, call, &view, vip, &arena, &reply);
    } else if (rv == API_ELSEWHERE) {
        bool quorum = core_has_quorum(view.core, view.now);
        api_refuse(&arena, &reply, quorum ? ERROR_NODE_UNREACHABLE : ERROR_NO_QUORUM, "vipctl status shows the state of the nodes",
                   quorum ? "node %s, which holds the VIP, is unreachable" : "no quorum: node %s, which last held the VIP, is unreachable", context_node_name(handler->context, node));
    }
    call_finish(call, &reply);
}

/* ----------------------------------------------------------------
 * Clients that follow the events: each has a call that waits for the next ones. */

#define FOLLOWERS_MAX 16      /* each has one of the control socket's connections for as long as it follows */
#define FOLLOWERS_USER_MAX 12 /* of one user that only looks */
#define FOLLOWERS_ADMINS 4    /* of root and administrators, when there are as many as may be */

/* False: it was refused, or this node first finds out how far it has to have applied the log, so that no event of before the question is missing. */
static bool begin_to_follow(struct call_node *handler, struct call *call)
{
    unsigned n = 0, own = 0, most = FOLLOWERS_MAX + (call->favoured ? FOLLOWERS_ADMINS : 0);

    FOR_CALLS(other, call->calls) {
        bool follows = other->kind == API_EVENTS && other->state == CALL_WAITS && other->wait_until_ms;
        n += follows;
        own += follows && call_has_same_user(other, call);
    }
    if (n >= most || (!call->favoured && own >= FOLLOWERS_USER_MAX)) {
        call_refuse(call, ERROR_BUSY, "use another node, or try again later", "%u clients%s are already following the events of this node",
                    n >= most ? most : FOLLOWERS_USER_MAX, n >= most ? "" : " of this user");
    } else if (call->confirmed || !call_is_patient(call)) {
        call->wait_until_ms = MIN(call->begun_ms + api_events_ms(&call->request), call->until_ms);
        call->index = 0;
    } else if (core_is_leader(handler->context->core)) {
        (void)call_confirm(call);
    } else if (!call_forward_to_leader(call, &(struct control_request){.op = "leader", .timeout_ms = CALL_READ_PATIENCE_MS})) {
        call_again(call, CALL_AGAIN_MS);
    }
    return call->wait_until_ms != 0;
}

void call_node_handle_events(struct call_node *handler, struct call *call)
{
    if (!call->wait_until_ms && !begin_to_follow(handler, call)) {
        return;
    }
    bool is_behind = handler->context->table->applied < call->needed, is_due = daemon_now_ms() >= call->wait_until_ms;
    if (!is_due && !is_behind && call->index != handler->context->table->n_history + 1) {
        struct api_view view = view_make(handler->deps.view, false);
        call->index = handler->context->table->n_history + 1;
        is_due = api_events_due(&view, &call->request);
    }
    call->latest_ms = call->wait_until_ms;
    if (is_due) {
        call_answer(handler->deps.answerer, call, !call->confirmed || is_behind);
    }
}
