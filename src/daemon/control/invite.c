/* `vipctl invite` has this node make an invitation (wire/invitation.h) of the cluster's key. */

#include "daemon/control/call.h"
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

/* Whom a host with the invitation can ask: this node first, then voters. */
static void invite_name_members(const struct daemon *d, struct invitation *invitation)
{
    invitation->proves = d->table->format >= 4;
    name_member(invitation, &d->config->listen, credential_public(d->credential));
    FOR_OTHERS(slot, node, d) {
        if (has_bit(d->table->voters, slot) && invitation->n < INVITATION_MEMBERS_MAX && (node_has_credential(node) || !invitation->proves)) {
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

/* The guest has become a node: tells it what its configuration file needs. */
static void invite_welcome(struct daemon *d, uint64_t guest)
{
    CALL_ARENA(arena); /* it gets the key: value.c wipes nothing, this process cannot be dumped */
    struct value *members = value_array(&arena), *keys = value_array(&arena);
    struct invitation known = {0};
    struct hello hello; /* who answers, and whom the new node may believe until it has a table */
    char text[2 * CONFIG_KEY_SIZE + 1];

    invite_name_members(d, &known);
    FOR_FIRST(member, known.members, known.n) {
        value_push(&arena, members, value_string(&arena, ENDPOINT_TEXT(member)));
    }
    FOR_FIRST(key, d->keys.key, d->keys.n) {
        value_push(&arena, keys, value_string(&arena, hex_format(*key, sizeof *key, text)));
    }
    explicit_bzero(text, sizeof text);
    members_hello(d, &hello);
    credentials_introduce(d, &hello);
    struct value *result = value_row(&arena, "cluster %s, node %s, members %p, at_ms %jd, keys %p, hello %p?", d->config->cluster, d->name, (void *)members,
                                     daemon_wall_ms(), (void *)keys, peers_prove(d->peers, guest, &hello) ? NULL : (void *)hello_value(&arena, &hello));
    invite_answer(d, guest, &(struct control_reply){.result = result});
}

void invite_answered(struct daemon *d, const struct call *call, const void *frame, size_t len)
{
    CALL_ARENA(arena);
    struct control_reply reply;

    if (control_reply_decode_frame(&arena, frame, len, &reply)) {
        reply = (struct control_reply){.code = CONTROL_FAILED, .error = "the leader's answer is not understood"};
    }
    if (reply.code == CONTROL_DONE) {
        invite_welcome(d, call->guest);
    } else {
        invite_answer(d, call->guest, &reply);
    }
}

/* ---------------------------------------------------------------- making one */

void call_invite(struct daemon *d, struct call *call)
{
    uint64_t ttl_ms = value_get_uint(call->request.args, "ttl_ms", TTL_MS);
    struct invitation invitation = {.until_s = ((uint64_t)daemon_wall_ms() + ttl_ms) / 1000};
    char text[INVITATION_TEXT_MAX];
    CALL_ARENA(arena);

    TEXT_COPY(invitation.cluster, d->config->cluster);
    invite_name_members(d, &invitation);
    tls_invite(d->keys.key[0], &invitation);
    if (!call->local) {
        call_refuse(d, call, CONTROL_USAGE, "vipctl invite asks the node on which it runs", "a node makes no invitations for other nodes");
    } else if (!d->table->cluster_id) {
        call_no_quorum(d, call);
    } else if (ttl_ms < TTL_MIN_MS || ttl_ms > INVITATION_TTL_MAX_MS) {
        call_refuse(d, call, CONTROL_USAGE, "for example 1h", "an invitation is good for 1m to 24h");
    } else if (d->table->format >= 2 && credentials_invite(d, &invitation)) {
        call_refuse(d, call, CONTROL_FAILED, NULL, "OpenSSL signs nothing here: look at this host's openssl.cnf");
    } else {
        log_write(LOG_INVITED, "who=\"uid %u\" for_s=%ju", call->uid, ttl_ms / 1000);
        call_finish(d, call, &(struct control_reply){.result = value_row(&arena, "token %s, cluster %s, until_ms %jd", invitation_format(&invitation, text),
                                                                         d->config->cluster, (int64_t)invitation.until_s * 1000)});
    }
    explicit_bzero(text, sizeof text);
    explicit_bzero(&invitation, sizeof invitation);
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
           endpoint_equal(&at, &d->table->nodes[slot].at) &&
           !members_identity(d, d->table->nodes[slot].id) && node_may_have(&d->table->nodes[slot], credential);
}

/* As `vipctl node add` would have it added. */
static int add(struct daemon *d, uint64_t guest, const struct addr *from, const struct control_request *asked, struct value_arena *arena)
{
    const char *name = value_get_string(asked->args, "node", "");
    struct value *args = value_row(arena, "node %s, address %s", name, value_get_string(asked->args, "address", ""));
    const struct control_request request = {.id = asked->id, .op = "node.add", .args = args, .timeout_ms = asked->timeout_ms};
    uint8_t credential[CREDENTIAL_SIZE];
    AUTO_FREE void *frame = NULL;
    size_t len = 0;

    if (d->table->format >= 2 && value_as_bytes(value_get(asked->args, "credential"), credential, sizeof credential) == sizeof credential) {
        value_put_bytes(arena, args, "credential", credential, sizeof credential);
    }
    struct call *call = control_request_encode(&request, &frame, &len) ? NULL : call_new(d, false, (const uint8_t *)frame + CONTROL_FRAME_SIZE, len - CONTROL_FRAME_SIZE);
    if (!call) {
        return -ENOMEM;
    }
    call->guest = guest;
    call->uid = CALL_GUEST;
    log_write(LOG_INVITATION, "node=\"%s\" from=%s", LOG_QUOTED(name), ADDR_TEXT(from));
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
    if (!streq(request->op, "join") || !request->id) {
        api_refuse(arena, reply, CONTROL_USAGE, NULL, "an invitation is for joining, and for nothing else");
    } else if (late_s >= 0 || late_s < -(int64_t)INVITATION_TTL_MAX_MS / 1000) {
        api_refuse(arena, reply, CONTROL_FAILED, "on a member, vipctl invite prints a new one; where that fails likewise, a member's clock is wrong",
                   "the invitation has ended, by the clock of node %s", d->name);
    } else if (!d->table->cluster_id) {
        api_refuse(arena, reply, CONTROL_FAILED, "ask again in a moment", "node %s is no member of a cluster yet itself", d->name);
    } else if (!is_members(d, request, until_s)) {
        api_refuse(arena, reply, CONTROL_FAILED, "on a member, vipctl invite prints a new one",
                   "the invitation is of no member of the cluster, or a node was removed or vipd upgraded since it was made");
    } else if (is_expected(d, request)) {
        invite_welcome(d, guest);
    } else if (add(d, guest, from, request, arena)) {
        api_refuse(arena, reply, CONTROL_FAILED, "ask again in a moment", "node %s has too much to do", d->name);
    }
}

void invite_guest(void *d, uint64_t guest, const struct addr *from, uint64_t until_s, const void *data, size_t len)
{
    CALL_ARENA(arena);
    struct control_request request;
    struct control_reply reply = {0};
    const char *why = NULL;

    if (control_request_decode(&arena, data, len, &request, &why)) {
        reply = (struct control_reply){.code = CONTROL_USAGE, .error = why ? why : "the request is too large"};
    } else {
        judge(d, guest, from, until_s, &request, &arena, &reply);
    }
    if (reply.code != CONTROL_DONE) {
        invite_answer(d, guest, &reply);
    }
}
