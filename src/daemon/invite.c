/* `vipctl invite` has this node make an invitation (wire/invitation.h) of the cluster's key. */

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "daemon/call.h"
#include "io/peers/credential.h"

#define TTL_MS 3600000u
#define TTL_MIN_MS 60000u

/* ----------------------------------------------------------------
 * The answers to hosts that come with an invitation: why not, or what their files need, the key and the members. */

static void name_member(struct invitation *invitation, const struct endpoint *at, const uint8_t credential[CREDENTIAL_SIZE])
{
    invitation->members[invitation->n] = *at;
    memcpy(invitation->prints[invitation->n++], credential + 1, INVITATION_PRINT_SIZE);
}

/* This node first, then voters. */
/* Whom a host with the invitation can ask: this node first, then voters. */
static void invite_name_members(const struct daemon *d, struct invitation *invitation)
{
    invitation->proves = d->table->format >= 4;
    name_member(invitation, &d->config->listen, credential_public(d->credential));
    for (int slot = 0; slot < NODES_MAX && invitation->n < INVITATION_MEMBERS_MAX; slot++) {
        const struct node *node = &d->table->nodes[slot];
        if ((d->table->voters >> slot & 1) && node->id != d->self && (node_has_credential(node) || !invitation->proves)) {
            name_member(invitation, &node->at, node->credential);
        }
    }
}

static void invite_answer(struct daemon *d, uint64_t guest, const struct control_reply *reply)
{
    void *frame = NULL;
    size_t len = 0;
    if (control_reply_encode(reply, &frame, &len) == 0) {
        peers_answer_guest(d->peers, guest, frame, len);
        explicit_bzero(frame, len);
        free(frame);
    }
}

static void put_keys(const struct daemon *d, struct value_arena *arena, struct value *result)
{
    struct value *list = value_array(arena);
    for (unsigned i = 0; i < d->keys.n; i++) {
        char text[2 * CONFIG_KEY_SIZE + 1];
        for (size_t k = 0; k < CONFIG_KEY_SIZE; k++) {
            snprintf(text + 2 * k, 3, "%02x", d->keys.key[i][k]);
        }
        value_push(arena, list, value_string(arena, text));
        explicit_bzero(text, sizeof text);
    }
    value_put(arena, result, "keys", list);
}

/* Who answers, and whom the new node may believe until it has a table. */
static void put_hello(struct daemon *d, uint64_t guest, struct value_arena *arena, struct value *result)
{
    struct hello hello;
    members_hello(d, &hello);
    credentials_introduce(d, &hello);
    if (peers_prove(d->peers, guest, &hello) == 0) {
        value_put(arena, result, "hello", hello_value(arena, &hello));
    }
}

/* What the new node's file needs. */
/* The guest has become a node: tells it what its configuration file needs. */
static void invite_welcome(struct daemon *d, uint64_t guest)
{
    struct value_arena arena;
    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    struct value *result = value_map(&arena), *members = value_array(&arena);
    struct control_reply reply = {.result = result};
    struct invitation known = {0};
    invite_name_members(d, &known);
    for (unsigned i = 0; i < known.n; i++) {
        value_push(&arena, members, value_string(&arena, ENDPOINT_TEXT(&known.members[i])));
    }
    value_put_string(&arena, result, "cluster", d->config->cluster);
    value_put_string(&arena, result, "node", d->config->node);
    value_put(&arena, result, "members", members);
    value_put_int(&arena, result, "at_ms", daemon_wall_ms());
    put_keys(d, &arena, result);
    put_hello(d, guest, &arena, result);
    invite_answer(d, guest, &reply);
    value_arena_close(&arena); /* what was in it is the key: value.c wipes nothing, this process cannot be dumped */
}

void invite_answered(struct daemon *d, const struct call *call, const void *frame, size_t len)
{
    struct value_arena arena;
    struct control_reply reply = {0};
    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    if (len <= CONTROL_FRAME_SIZE ||
        control_reply_decode(&arena, (const uint8_t *)frame + CONTROL_FRAME_SIZE, len - CONTROL_FRAME_SIZE, &reply)) {
        reply = (struct control_reply){.code = CONTROL_FAILED, .error = "the leader's answer is not understood"};
    }
    if (reply.code == CONTROL_DONE) {
        invite_welcome(d, call->guest);
    } else {
        invite_answer(d, call->guest, &reply);
    }
    value_arena_close(&arena);
}

/* ---------------------------------------------------------------- making one */

static void make(struct daemon *d, const struct call *call, struct value_arena *arena, struct control_reply *reply)
{
    uint64_t ttl_ms = value_get_uint(call->request.args, "ttl_ms", TTL_MS);
    struct invitation invitation = {0};
    char text[INVITATION_TEXT_MAX];
    if (!call->local) {
        api_refuse(arena, reply, CONTROL_USAGE, "vipctl invite asks the node on which it runs", "a node makes no invitations for other nodes");
        return;
    }
    if (!d->table->cluster_id) {
        struct api_view view = requests_view(d, true);
        api_no_quorum(&view, reply);
        return;
    }
    if (ttl_ms < TTL_MIN_MS || ttl_ms > INVITATION_TTL_MAX_MS) {
        api_refuse(arena, reply, CONTROL_USAGE, "for example 1h", "an invitation is good for 1m to 24h");
        return;
    }
    snprintf(invitation.cluster, sizeof invitation.cluster, "%s", d->config->cluster);
    invitation.until_s = ((uint64_t)daemon_wall_ms() + ttl_ms) / 1000;
    invite_name_members(d, &invitation);
    tls_invite(d->keys.key[0], &invitation);
    if (d->table->format >= 2 && credentials_invite(d, &invitation)) {
        api_refuse(arena, reply, CONTROL_FAILED, NULL, "OpenSSL signs nothing here: look at this host's openssl.cnf");
        return;
    }
    struct value *result = value_map(arena);
    value_put_string(arena, result, "token", invitation_format(&invitation, text));
    value_put_string(arena, result, "cluster", d->config->cluster);
    value_put_int(arena, result, "until_ms", (int64_t)invitation.until_s * 1000);
    reply->result = result;
    log_write(LOG_INVITED, "who=\"uid %u\" for_s=%ju", call->uid, ttl_ms / 1000);
    explicit_bzero(text, sizeof text);
    explicit_bzero(&invitation, sizeof invitation);
}

void call_invite(struct daemon *d, struct call *call)
{
    struct value_arena arena;
    struct control_reply reply = {0};
    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    make(d, call, &arena, &reply);
    call_finish(d, call, &reply);
    value_arena_close(&arena);
}

/* ----------------------------------------------------------------
 * Hosts that come with an invitation (wire/invitation.h).
 *
 * Happy path: a new host shows it to any member (io/peers/handshake.c) and asks "join" with its name and address; the member has it added as
 * `vipctl node add` does, wherever the leader is, and answers with what the host's file needs. Failure modes: the invitation has ended, by this
 * member's clock, or the cluster refuses the node: the answer says so, and has no key. The host asked before and did not get the answer: it is
 * a node already that nobody has met, at the same address; it gets the answer now. */

/* It asked before: the cluster has it, with this credential, and nobody has met it. */
static bool is_expected(const struct daemon *d, const struct control_request *request)
{
    const char *name = value_get_string(request->args, "node", "");
    struct endpoint at;
    uint8_t credential[CREDENTIAL_SIZE] = {0};
    int slot = table_node_by_name(d->table, name);
    (void)value_as_bytes(value_get(request->args, "credential"), credential, sizeof credential);
    return slot != SLOT_NONE && endpoint_parse(value_get_string(request->args, "address", ""), &at) == 0 &&
           at.port == d->table->nodes[slot].at.port && addr_equal(&at.addr, &d->table->nodes[slot].at.addr) &&
           !members_identity(d, d->table->nodes[slot].id) && node_may_have(&d->table->nodes[slot], credential);
}

/* As `vipctl node add` would have it added. */
static int add(struct daemon *d, uint64_t guest, const struct addr *from, const struct control_request *asked, struct value_arena *arena)
{
    struct control_request request = {.id = asked->id, .op = "node.add", .timeout_ms = asked->timeout_ms};
    struct value *args = value_map(arena);
    uint8_t credential[CREDENTIAL_SIZE];
    char name[LOG_QUOTED_SIZE];
    void *frame = NULL;
    size_t len = 0;
    value_put_string(arena, args, "node", value_get_string(asked->args, "node", ""));
    value_put_string(arena, args, "address", value_get_string(asked->args, "address", ""));
    if (d->table->format >= 2 && value_as_bytes(value_get(asked->args, "credential"), credential, sizeof credential) == sizeof credential) {
        value_put_bytes(arena, args, "credential", credential, sizeof credential);
    }
    request.args = args;
    if (control_request_encode(&request, &frame, &len)) {
        return -ENOMEM;
    }
    struct call *call = call_new(d, false, (const uint8_t *)frame + CONTROL_FRAME_SIZE, len - CONTROL_FRAME_SIZE);
    free(frame);
    if (!call) {
        return -ENOMEM;
    }
    call->guest = guest;
    call->uid = CALL_GUEST;
    log_write(LOG_INVITATION, "node=\"%s\" from=%s", log_quoted(value_get_string(args, "node", ""), name), ADDR_TEXT(from));
    call_begin(d, call);
    return 0;
}

/* Who has been removed still has the cluster's key, and may have invitations. The first version's invitations do not say who made them. */
static bool is_members(const struct daemon *d, const struct control_request *request, uint64_t until_s)
{
    struct invitation invitation = {.until_s = until_s, .by = value_get_uint(request->args, "by", 0)};
    invitation.proof_len = (uint8_t)value_as_bytes(value_get(request->args, "proof"), invitation.proof, sizeof invitation.proof);
    return d->table->format < 2 || credentials_invited(d, &invitation);
}

static void judge(struct daemon *d, uint64_t guest, const struct addr *from, uint64_t until_s, const struct control_request *request,
                  struct value_arena *arena, struct control_reply *reply)
{
    int64_t late_s = daemon_wall_ms() / 1000 - (int64_t)until_s;
    if (strcmp(request->op, "join") != 0 || !request->id) {
        api_refuse(arena, reply, CONTROL_USAGE, NULL, "an invitation is for joining, and for nothing else");
    } else if (late_s >= 0 || late_s < -(int64_t)INVITATION_TTL_MAX_MS / 1000) {
        api_refuse(arena, reply, CONTROL_FAILED, "on a member, vipctl invite prints a new one; where that fails likewise, a member's clock is wrong",
                   "the invitation has ended, by the clock of node %s", d->config->node);
    } else if (!d->table->cluster_id) {
        api_refuse(arena, reply, CONTROL_FAILED, "ask again in a moment", "node %s is no member of a cluster yet itself", d->config->node);
    } else if (!is_members(d, request, until_s)) {
        api_refuse(arena, reply, CONTROL_FAILED, "on a member, vipctl invite prints a new one",
                   "the invitation is of no member of the cluster, or a node was removed or vipd upgraded since it was made");
    } else if (is_expected(d, request)) {
        invite_welcome(d, guest);
    } else if (add(d, guest, from, request, arena)) {
        api_refuse(arena, reply, CONTROL_FAILED, "ask again in a moment", "node %s has too much to do", d->config->node);
    }
}

void invite_guest(struct daemon *d, uint64_t guest, const struct addr *from, uint64_t until_s, const void *data, size_t len)
{
    struct value_arena arena;
    struct control_request request;
    struct control_reply reply = {0};
    const char *why = NULL;
    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    if (control_request_decode(&arena, data, len, &request, &why)) {
        reply = (struct control_reply){.code = CONTROL_USAGE, .error = why ? why : "the request is too large"};
    } else {
        judge(d, guest, from, until_s, &request, &arena, &reply);
    }
    if (reply.code != CONTROL_DONE) {
        invite_answer(d, guest, &reply);
    }
    value_arena_close(&arena);
}
