#include "daemon/control/invite.h"

#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"

#define TTL_DEFAULT_MS 3600000u
#define TTL_MIN_MS 60000u

struct invites
{
    const struct context *context;
    struct invites_deps deps;
};

struct invites *invites_new(const struct context *context, const struct invites_deps *deps)
{
    struct invites *invites = daemon_alloc(sizeof *invites);

    invites->context = context;
    invites->deps = *deps;
    return invites;
}

void invites_free(struct invites *invites)
{
    free(invites);
}

/* ---------------------------------------------------------------- New invitations */

static void append_member(struct invitation *invitation, const struct endpoint *at,
                          const uint8_t credential[CREDENTIAL_SIZE])
{
    invitation->members[invitation->n] = *at;
    memcpy(invitation->prints[invitation->n], credential + 1, INVITATION_FINGERPRINT_SIZE);
    invitation->n++;
}

/* Lists the members that the invited host can ask: this node first, and then voters. */
static void list_contact_members(const struct invites *invites, struct invitation *invitation)
{
    const struct context *context = invites->context;

    append_member(invitation, &context->config->listen,
                  credential_get_public_key(credentials_get_own(invites->deps.credentials)));
    FOR_OTHERS(slot, node, context) {
        if (has_bit(context->table->voters, slot) && invitation->n < INVITATION_MEMBERS_MAX &&
            node_has_credential(node)) {
            append_member(invitation, &node->at, node->credential);
        }
    }
}

/*
 * Fills in and signs an invitation whose expiry time is already set. Returns 0, or a negative errno if it
 * cannot be signed.
 */
static int complete_invitation(const struct invites *invites, struct invitation *invitation)
{
    TEXT_COPY(invitation->cluster, invites->context->config->cluster);
    list_contact_members(invites, invitation);
    tls_invite(keys_get(invites->deps.keys)->key[0], invitation);
    return credentials_sign_invitation(invites->deps.credentials, invitation);
}

static void reply_with_invitation(struct call *call, const struct invitation *invitation)
{
    CALL_ARENA(arena);
    char token[INVITATION_TEXT_MAX];
    struct value *result =
        value_row(&arena, "token %s, cluster %s, until_ms %jd", invitation_format(invitation, token),
                  invitation->cluster, (int64_t)invitation->until_s * 1000);

    call_finish(call, &(struct control_reply){.result = result});
    explicit_bzero(token, sizeof token);
}

void invites_create(struct invites *invites, struct call *call)
{
    uint64_t ttl_ms = value_get_uint(call->request.args, "ttl_ms", TTL_DEFAULT_MS);

    if (!call->local) {
        call_refuse(call, ERROR_INVALID_ARGUMENT, "run vipctl invite on that node itself",
                    "a node creates join tokens only for local clients");
        return;
    }
    if (invites->context->table->cluster_id == 0) {
        call_no_quorum(call);
        return;
    }
    if (ttl_ms < TTL_MIN_MS || ttl_ms > INVITATION_TTL_MAX_MS) {
        call_refuse(call, ERROR_INVALID_ARGUMENT, "for example 1h",
                    "the lifetime of a join token must be between 1m and 24h");
        return;
    }
    struct invitation invitation = {.until_s = ((uint64_t)daemon_wall_ms() + ttl_ms) / 1000};
    if (complete_invitation(invites, &invitation) != 0) {
        call_refuse(call, ERROR_FAILED, NULL,
                    "OpenSSL cannot sign the join token: check this host's openssl.cnf");
    } else {
        log_write(LOG_INVITED, "who=\"uid %u\" for_s=%ju", call->uid, ttl_ms / 1000);
        reply_with_invitation(call, &invitation);
    }
    explicit_bzero(&invitation, sizeof invitation);
}

/* ---------------------------------------------------------------- Replies to joining hosts */

static void send_reply_to_joining_host(const struct invites *invites, uint64_t guest,
                                       const struct control_reply *reply)
{
    void *frame = NULL;
    size_t len = 0;

    if (control_reply_encode(reply, &frame, &len) != 0) {
        return; /* The host times out, and asks again. */
    }
    peers_answer_guest(members_peers(invites->deps.members), guest, frame, len);
    explicit_bzero(frame, len);
    free(frame);
}

static struct value *list_member_addresses(const struct invites *invites, struct value_arena *arena)
{
    struct value *addresses = value_array(arena);
    struct invitation contacts = {0};

    list_contact_members(invites, &contacts);
    FOR_FIRST(member, contacts.members, contacts.n) {
        value_push(arena, addresses, value_string(arena, ENDPOINT_TEXT(member)));
    }
    return addresses;
}

/*
 * Returns the cluster's keys in hexadecimal. The arena is not wiped afterwards, which is acceptable because
 * this process cannot be dumped.
 */
static struct value *list_cluster_keys(const struct invites *invites, struct value_arena *arena)
{
    const struct config_keys *keys = keys_get(invites->deps.keys);
    struct value *list = value_array(arena);
    char hex[2 * CONFIG_KEY_SIZE + 1];

    FOR_FIRST(key, keys->key, keys->n) {
        value_push(arena, list, value_string(arena, hex_format(*key, sizeof *key, hex)));
    }
    explicit_bzero(hex, sizeof hex);
    return list;
}

/*
 * Sends a host that has just been added as a node what it needs for its configuration and key files: the
 * cluster's name, the addresses of some members, and the keys.
 */
static void send_join_success_reply(const struct invites *invites, uint64_t guest)
{
    const struct context *context = invites->context;
    CALL_ARENA(arena);
    struct value *members = list_member_addresses(invites, &arena);
    struct value *keys = list_cluster_keys(invites, &arena);
    struct value *proof = NULL;
    struct hello hello;

    /* The hello proves who replies, and names the voters that the new node may trust until it has a table. */
    members_make_hello(invites->deps.members, &hello);
    credentials_add_voter_keys_to_reply(invites->deps.credentials, &hello);
    if (peers_prove(members_peers(invites->deps.members), guest, &hello) == 0) {
        proof = hello_value(&arena, &hello);
    }
    struct value *result = value_row(&arena, "cluster %s, node %s, members %p, at_ms %jd, keys %p, hello %p?",
                                     context->config->cluster, context->name, (void *)members,
                                     daemon_wall_ms(), (void *)keys, (void *)proof);
    send_reply_to_joining_host(invites, guest, &(struct control_reply){.result = result});
}

void invites_answer_joining_host(struct invites *invites, const struct call *call, const void *frame,
                                 size_t len)
{
    CALL_ARENA(arena);
    struct control_reply reply;

    if (control_reply_decode_frame(&arena, frame, len, &reply) != 0) {
        reply = control_make_error(ERROR_PROTOCOL_MISMATCH, "the leader's reply cannot be decoded", NULL);
    }
    if (reply.code == CONTROL_DONE) {
        send_join_success_reply(invites, call->guest);
    } else {
        send_reply_to_joining_host(invites, call->guest, &reply);
    }
}

/* ---------------------------------------------------------------- Requests of joining hosts */

/*
 * Returns whether a current member has signed the request's invitation. The cluster's key alone is not
 * enough: a removed node still has that key, and could make invitations with it.
 */
static bool is_signed_by_member(const struct invites *invites, const struct control_request *request,
                                uint64_t until_s)
{
    struct invitation invitation = {.until_s = until_s, .by = value_get_uint(request->args, "by", 0)};

    invitation.proof_len =
        (uint8_t)value_as_bytes(value_get(request->args, "proof"), invitation.proof, sizeof invitation.proof);
    return credentials_verify_invitation(invites->deps.credentials, &invitation);
}

/* Returns whether the request may be carried out. Otherwise `ret` has the refusal. */
static bool validate_join_request(const struct invites *invites, const struct control_request *request,
                                  uint64_t until_s, struct value_arena *arena, struct control_reply *ret)
{
    const struct context *context = invites->context;
    int64_t remaining_s = (int64_t)until_s - daemon_wall_ms() / 1000;

    if (!streq(request->op, "join") || request->id == 0) {
        api_refuse(arena, ret, ERROR_INVALID_ARGUMENT, NULL, "a join token can be used only to join");
        return false;
    }
    if (remaining_s <= 0 || remaining_s > (int64_t)INVITATION_TTL_MAX_MS / 1000) {
        api_refuse(arena, ret, ERROR_INVALID_TOKEN,
                   "create a new token with vipctl invite on a member; if that token fails too, check the "
                   "clocks of the members",
                   "the join token has expired, according to the clock of node %s", context->name);
        return false;
    }
    if (context->table->cluster_id == 0) {
        api_refuse(arena, ret, ERROR_BUSY, "try again in a moment",
                   "node %s is not yet a member of a cluster itself", context->name);
        return false;
    }
    if (!is_signed_by_member(invites, request, until_s)) {
        api_refuse(arena, ret, ERROR_INVALID_TOKEN, "create a new token with vipctl invite on a member",
                   "the join token is not valid: no current member created it, or a node was removed "
                   "since then");
        return false;
    }
    return true;
}

/*
 * Returns whether an earlier request has already added the host: the table has a node with its name, address
 * and credential, and this node has had no contact with it yet.
 */
static bool is_repeated_request(const struct invites *invites, const struct control_request *request)
{
    const struct table *table = invites->context->table;
    int slot = table_node_by_name(table, value_get_string(request->args, "node", ""));
    uint8_t credential[CREDENTIAL_SIZE] = {0};
    struct endpoint at;

    if (slot == SLOT_NONE) {
        return false;
    }
    if (endpoint_parse(value_get_string(request->args, "address", ""), &at) != 0) {
        return false;
    }
    /* Without a credential in the request, the zeros match only a node that was added without one. */
    (void)value_as_bytes(value_get(request->args, "credential"), credential, sizeof credential);
    const struct node *node = &table->nodes[slot];
    return endpoint_equal(&at, &node->at) &&
           members_get_data_directory_id(invites->deps.members, node->id) == 0 &&
           node_may_have(node, credential);
}

/*
 * Builds the "node.add" request for the joining host. Returns NULL if there are too many requests in
 * progress, or no memory.
 */
static struct call *make_node_add_call(const struct invites *invites, const struct control_request *join,
                                       struct value_arena *arena)
{
    struct value *args = value_row(arena, "node %s, address %s", value_get_string(join->args, "node", ""),
                                   value_get_string(join->args, "address", ""));
    const struct control_request request = {
        .id = join->id, .op = "node.add", .args = args, .timeout_ms = join->timeout_ms};
    uint8_t credential[CREDENTIAL_SIZE];
    AUTO_FREE void *frame = NULL;
    size_t len = 0;

    size_t credential_len =
        value_as_bytes(value_get(join->args, "credential"), credential, sizeof credential);
    if (credential_len == sizeof credential) {
        value_put_bytes(arena, args, "credential", credential, sizeof credential);
    }
    if (control_request_encode(&request, &frame, &len) != 0) {
        return NULL;
    }
    return call_new(invites->deps.calls, false, false, (const uint8_t *)frame + CONTROL_FRAME_SIZE,
                    len - CONTROL_FRAME_SIZE);
}

struct call *invites_handle_join_request(struct invites *invites, uint64_t guest, const struct addr *from,
                                         uint64_t until_s, const void *data, size_t len)
{
    CALL_ARENA(arena);
    struct control_request request;
    struct control_reply refusal = {0};
    const char *error = NULL;

    if (control_request_decode(&arena, data, len, &request, &error) != 0) {
        refusal =
            control_make_error(ERROR_INVALID_ARGUMENT, error ? error : "the request is too large", NULL);
        send_reply_to_joining_host(invites, guest, &refusal);
        return NULL;
    }
    if (!validate_join_request(invites, &request, until_s, &arena, &refusal)) {
        send_reply_to_joining_host(invites, guest, &refusal);
        return NULL;
    }
    if (is_repeated_request(invites, &request)) {
        send_join_success_reply(invites, guest);
        return NULL;
    }
    struct call *call = make_node_add_call(invites, &request, &arena);
    if (!call) {
        api_refuse(&arena, &refusal, ERROR_BUSY, "try again in a moment", "node %s is too busy",
                   invites->context->name);
        send_reply_to_joining_host(invites, guest, &refusal);
        return NULL;
    }
    call->guest = guest;
    call->uid = CALL_GUEST;
    log_write(LOG_INVITATION, "node=\"%.256s\" from=%s", value_get_string(request.args, "node", ""),
              ADDR_TEXT(from));
    return call;
}
