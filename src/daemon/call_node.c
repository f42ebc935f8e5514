/* Calls that are for one node, which does them; any other passes them on. */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "daemon/call.h"

/* ----------------------------------------------------------------
 * Calls about the cluster's keys: each is for one node, which does it, or passes it on to that node. `vipctl key rotate`
 * makes of them what a cluster needs, in an order that cuts nobody off. */

#define ID_SIZE 17
#define KEY_PATIENCE_MS 1000u

static void put_id(struct value_arena *arena, struct value *list, uint64_t id)
{
    char text[ID_SIZE];
    snprintf(text, sizeof text, "%016" PRIx64, id);
    value_push(arena, list, value_string(arena, text));
}

static bool parse_id(const char *text, uint64_t *ret)
{
    char *end;
    if (!text || strlen(text) != ID_SIZE - 1 || strspn(text, "0123456789abcdef") != ID_SIZE - 1) {
        return false;
    }
    *ret = strtoull(text, &end, 16);
    return *end == '\0';
}

/* What the key file has now, which need not be in effect. A child process reads it: its disk may hang, and whoever may look can ask for
 * this. */
struct key_file
{
    struct config_keys keys;
    char error[CONFIG_ERROR_SIZE]; /* "": it was read */
};

static void read_file(struct daemon *d, struct call *call, const struct api_view *view, struct value_arena *arena, struct control_reply *ret)
{
    struct key_file file = {0};
    (void)view, (void)arena, (void)ret;
    if (config_load_keys(d->config->key_file, &file.keys, file.error)) {
        file.keys.n = 0;
    }
    memcpy(d->command_bytes, &file, sizeof file);
    call->command_len = sizeof file;
}

static void put_file(const struct key_file *file, struct value_arena *arena, struct value *result)
{
    struct value *list = value_array(arena);
    if (file->error[0]) {
        value_put_string(arena, result, "file_error", file->error);
    }
    for (unsigned i = 0; i < file->keys.n; i++) {
        put_id(arena, list, tls_key_id(file->keys.key[i]));
    }
    value_put(arena, result, "file", list);
}

static struct value *show(const struct daemon *d, const struct key_file *file, struct value_arena *arena)
{
    struct value *result = value_map(arena), *keys = value_array(arena);
    uint64_t ids[TLS_KEYS_MAX];
    unsigned n = peers_keys(d->peers, ids), used, other;
    for (unsigned i = 0; i < n; i++) {
        put_id(arena, keys, ids[i]);
    }
    peers_by_key(d->peers, &used, &other);
    value_put_string(arena, result, "node", d->config->node);
    value_put(arena, result, "keys", keys); /* the one in use first */
    put_file(file, arena, result);
    value_put_uint(arena, result, "connections", used);
    value_put_uint(arena, result, "connections_other_key", other);
    return result;
}

static void perform(struct daemon *d, const struct call *call, struct key_file *file, struct value_arena *arena, struct control_reply *reply)
{
    const char *op = call->request.op;
    const char *key = value_as_string(value_get(call->request.args, "key"), NULL);
    uint64_t id = 0;
    if (strcmp(op, "key.accept") == 0 && (file->error[0] || keys_accept(d, &file->keys, file->error))) {
        api_refuse(arena, reply, CONTROL_FAILED, NULL, "node %s: %s", d->config->node, file->error);
        return;
    }
    if (strcmp(op, "key.use") == 0 && !parse_id(key, &id)) {
        api_refuse(arena, reply, CONTROL_USAGE, "vipctl key list shows them", "a key is named by 16 hexadecimal digits");
        return;
    }
    if (strcmp(op, "key.use") == 0 && keys_use(d, id)) {
        api_refuse(arena, reply, CONTROL_NOT_FOUND, "vipctl key list shows what each node accepts",
                   "node %s does not accept key %s", d->config->node, key);
        return;
    }
    if (strcmp(op, "key.renew") == 0) {
        peers_renew(d->peers);
    } else if (strcmp(op, "key.drop") == 0) {
        keys_drop(d);
    }
    reply->result = show(d, file, arena);
}

static void answer(struct daemon *d, struct call *call, const struct control_reply *told, const void *bytes, size_t len)
{
    struct value_arena arena;
    struct control_reply reply = {0};
    struct key_file file = {.error = "the key file was not read in time: does its disk answer?"};
    if (told && len == sizeof file) {
        memcpy(&file, bytes, sizeof file);
    }
    if (strcmp(call->request.op, "key.show") != 0) {
        log_write(LOG_KEYS_ASKED, "what=%s who=\"uid %u on %s\"", call->request.op, call->uid,
                  call->from ? members_name(d, call->from) : d->config->node);
    }
    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    perform(d, call, &file, &arena, &reply);
    call_finish(d, call, &reply);
    value_arena_close(&arena);
    explicit_bzero(&file, sizeof file);
}

static void refuse(struct daemon *d, struct call *call, enum control_code code, const char *name, const char *why)
{
    struct value_arena arena;
    struct control_reply reply = {0};
    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    api_refuse(&arena, &reply, code, "vipctl node list shows the nodes", "node %.100s cannot be asked: %s", name, why);
    call_finish(d, call, &reply);
    value_arena_close(&arena);
}

void call_no_node(struct daemon *d, struct call *call)
{
    const char *name = call->kind == API_HOLDER ? members_name(d, call->leader)
                                                : value_as_string(value_get(call->request.args, "node"), "?");
    refuse(d, call, CONTROL_TIMEOUT, name, "it does not answer");
}

/* A connection that is just being made anew is waited for. */
void call_key(struct daemon *d, struct call *call)
{
    const char *name = value_as_string(value_get(call->request.args, "node"), NULL);
    if (!name || !call->local || strcmp(name, d->config->node) == 0) {
        struct api_view view = requests_view(d, true);
        if (!call_aside(d, call, &view, read_file, answer)) {
            call_again(call, CALL_RETRY_MS);
        }
        return;
    }
    int slot = table_node_by_name(d->table, name);
    if (slot == SLOT_NONE) {
        refuse(d, call, CONTROL_NOT_FOUND, name, "there is no such node");
    } else if (call_forward(d, call, d->table->nodes[slot].id)) {
        return;
    } else if (daemon_now_ms() < call->begun_ms + KEY_PATIENCE_MS) {
        call_again(call, CALL_RETRY_MS);
    } else {
        refuse(d, call, CONTROL_FAILED, name, "there is no connection to it");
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

/* Whether it is time for another one. */
static bool claim_turn(struct daemon *d, uint16_t vip)
{
    uint64_t *at_ms = &d->requests->announced_ms[vip];
    uint64_t now_ms = daemon_now_ms();
    if (*at_ms && now_ms - *at_ms < ANNOUNCE_AGAIN_MS) {
        return false;
    }
    *at_ms = now_ms;
    return true;
}

static void announce(struct daemon *d, struct call *call, const struct api_view *view, uint16_t vip,
                     struct value_arena *arena)
{
    struct control_reply reply = {0};
    bool due = call->request.dry_run || claim_turn(d, vip);
    if (due && !call->request.dry_run) {
        log_write(LOG_ANNOUNCE_ASKED, "vip=%s who=\"uid %u on %s\"", d->table->vips[vip].name, call->uid,
                  call->from ? members_name(d, call->from) : d->config->node);
        kernel_announce(d, vip);
    }
    api_announced(view, &call->request, vip, due, arena, &reply);
    call_finish(d, call, &reply);
}

void call_announce(struct daemon *d, struct call *call)
{
    struct value_arena arena;
    struct control_reply reply = {0};
    struct api_view view = requests_view(d, false);
    uint16_t vip = 0;
    uint64_t node = 0;
    uint32_t asked_ms = call->request.timeout_ms; /* the reason is told before that is over */
    bool patient = daemon_now_ms() < call->begun_ms + (asked_ms > 0 && asked_ms / 2 < HOLDER_PATIENCE_MS ? asked_ms / 2 : HOLDER_PATIENCE_MS);
    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    int rv = api_announce(&view, &call->request, call->from != 0, &arena, &vip, &node, &reply);
    if (!rv) {
        announce(d, call, &view, vip, &arena);
    } else if (rv == API_ELSEWHERE && call_forward(d, call, node)) {
        /* the answer comes from there */
    } else if (call->local && patient && (rv == API_ELSEWHERE || reply.code == CONTROL_NOT_FOUND)) {
        call_again(call, CALL_RETRY_MS);
    } else {
        if (rv == API_ELSEWHERE) {
            bool quorum = core_has_quorum(view.core, view.now);
            api_refuse(&arena, &reply, quorum ? CONTROL_FAILED : CONTROL_NO_QUORUM, "vipctl status tells more",
                       quorum ? "node %s, which has it, cannot be reached" : "no quorum: node %s, which had it, cannot be reached",
                       members_name(d, node));
        }
        call_finish(d, call, &reply);
    }
    value_arena_close(&arena);
}
