#include "daemon/cluster/credentials.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/big_endian.h"
#include "daemon/cluster/credential_file.h"

#define MEMBER_KEYS_STORE_KEY "credentials"

struct credentials
{
    const struct context *context;
    struct storage *storage;
    struct credential *own;
    /* a copy of the public keys in the store; an element with id 0 is free */
    struct member_credential members[NODES_MAX];
};

struct credentials *credentials_new(const struct context *context, struct storage *storage)
{
    struct credentials *credentials = daemon_alloc(sizeof *credentials);

    credentials->context = context;
    credentials->storage = storage;
    return credentials;
}

void credentials_free(struct credentials *credentials)
{
    free(credentials);
}

static int store_member_keys(struct credentials *credentials)
{
    return store_set(storage_store(credentials->storage), MEMBER_KEYS_STORE_KEY, credentials->members,
                     sizeof credentials->members);
}

/*
 * Puts this node's key pair into the store. It is the pair that was written to a file when the host joined
 * or, if there is no such file, a new one. `key_pair` is a scratch buffer.
 */
static int create_own_credential(struct credentials *credentials, uint8_t key_pair[CREDENTIAL_PRIVATE_MAX])
{
    size_t len = 0;

    int err = credential_file_read(credentials->context->config->data, key_pair, &len, credentials->members);
    if (err == -ENOENT) {
        err = credential_generate_key(key_pair, &len);
    }
    if (err != 0) {
        return err;
    }
    err = credential_open(&credentials->own, key_pair, len);
    if (err != 0) {
        return err;
    }
    err = store_member_keys(credentials);
    if (err != 0) {
        return err;
    }
    return store_set(storage_store(credentials->storage), CREDENTIAL_STORE_KEY, key_pair, len);
}

int credentials_open(struct credentials *credentials)
{
    struct store *store = storage_store(credentials->storage);
    uint8_t key_pair[CREDENTIAL_PRIVATE_MAX];
    size_t len = 0;

    int err = store_get(store, CREDENTIAL_STORE_KEY, key_pair, sizeof key_pair, &len);
    if (err == STORE_ABSENT) {
        err = create_own_credential(credentials, key_pair);
    } else if (err == 0) {
        err = credential_open(&credentials->own, key_pair, len);
    }
    explicit_bzero(key_pair, sizeof key_pair);
    if (err != 0) {
        const char *error = store_error(store)[0] != '\0' ? store_error(store) : strerror(-err);
        log_write(LOG_FATAL, "what=\"cannot load or save this node's credential in the data directory: %s\"",
                  error);
        return err;
    }
    credential_file_remove(credentials->context->config->data);

    err = store_get(store, MEMBER_KEYS_STORE_KEY, credentials->members, sizeof credentials->members, &len);
    if (err != 0 || len != sizeof credentials->members) {
        memset(credentials->members, 0, sizeof credentials->members); /* No member's key is known yet. */
    }
    return 0;
}

void credentials_close(struct credentials *credentials)
{
    credential_close(credentials->own);
    credentials->own = NULL;
}

const struct credential *credentials_get_own(const struct credentials *credentials)
{
    return credentials->own;
}

/* Returns the index of the node `id` in credentials->members, or -1. With id 0, it finds a free element. */
static int find_stored_key_index(const struct credentials *credentials, uint64_t id)
{
    for (int i = 0; i < NODES_MAX; i++) {
        if (credentials->members[i].id == id) {
            return i;
        }
    }
    return -1;
}

/* Returns the node's public key from the table or the store, or NULL. */
static const uint8_t *find_public_key(const struct credentials *credentials, uint64_t id)
{
    const struct node *node = context_find_node(credentials->context, id);

    if (node && node_has_credential(node)) {
        return node->credential;
    }
    int index = find_stored_key_index(credentials, id);
    if (id == 0 || index < 0) {
        return NULL;
    }
    return credentials->members[index].credential;
}

bool credentials_has_key_of(const struct credentials *credentials, uint64_t id)
{
    return find_public_key(credentials, id) != NULL;
}

bool credentials_hello_key_matches(const struct credentials *credentials, const struct hello *hello)
{
    const uint8_t *key = find_public_key(credentials, hello->from);

    return !key || memcmp(key, hello->credential, CREDENTIAL_SIZE) == 0;
}

bool credentials_is_unknown_peer(const struct credentials *credentials, uint64_t id)
{
    FOR_ALL(member, credentials->members) {
        if (member->id != 0) {
            return !credentials_has_key_of(credentials, id);
        }
    }
    return false;
}

bool credentials_is_sender_trusted(const struct credentials *credentials, const struct hello *hello)
{
    return credentials_hello_key_matches(credentials, hello) &&
           !credentials_is_unknown_peer(credentials, hello->from);
}

void credentials_add_voter_keys_to_reply(const struct credentials *credentials, struct hello *reply)
{
    const struct table *table = credentials->context->table;
    int n_voters = 0;

    FOR_BITS(slot, table->voters) {
        const struct node *node = &table->nodes[slot];
        if (n_voters == VOTERS_MAX) {
            break;
        }
        if (!node_has_credential(node)) {
            return;
        }
        reply->voters[n_voters].id = node->id;
        memcpy(reply->voters[n_voters].credential, node->credential, CREDENTIAL_SIZE);
        n_voters++;
    }
    reply->n_voters = (uint8_t)n_voters;
}

int credentials_store_voter_keys(struct credentials *credentials, const struct hello *reply)
{
    memset(credentials->members, 0, sizeof credentials->members);
    memcpy(credentials->members, reply->voters, reply->n_voters * sizeof *reply->voters);
    return store_member_keys(credentials);
}

int credentials_learn_voter_keys(struct credentials *credentials, const struct hello *hello)
{
    bool has_changed = false;

    if (!credentials_has_key_of(credentials, hello->from) ||
        !credentials_hello_key_matches(credentials, hello)) {
        return 0;
    }
    FOR_FIRST(voter, hello->voters, hello->n_voters) {
        int free_index = find_stored_key_index(credentials, 0);
        bool is_new =
            voter->id != credentials->context->self && !credentials_has_key_of(credentials, voter->id);

        if (is_new && free_index >= 0) {
            credentials->members[free_index] = *voter;
            has_changed = true;
        }
    }
    return has_changed ? store_member_keys(credentials) : 0;
}

void credentials_on_table_changed(struct credentials *credentials, struct peers *peers)
{
    const struct context *context = credentials->context;
    bool has_changed = false;

    FOR_ALL(member, credentials->members) {
        if (member->id != 0 && !table_may_have(context->table, member->id)) {
            memset(member, 0, sizeof *member);
            has_changed = true;
        }
    }
    FOR_OTHERS(slot, node, context) {
        if (!node_has_credential(node) || find_stored_key_index(credentials, node->id) >= 0) {
            continue;
        }
        int free_index = find_stored_key_index(credentials, 0);
        if (free_index >= 0) {
            credentials->members[free_index].id = node->id;
            memcpy(credentials->members[free_index].credential, node->credential, CREDENTIAL_SIZE);
            has_changed = true;
        }
        peers_expect(peers, node->id, node->credential);
    }
    if (has_changed) {
        storage_fail_on_error(credentials->storage, store_member_keys(credentials));
    }
}

/* ---------------------------------------------------------------- Signing and verifying invitations */

#define INVITATION_PURPOSE                                                                                   \
    "vipd 1 invitation" /* This prefix distinguishes invitations from other signed data. */

/* The bytes that an invitation's signature covers. The numbers are big endian. */
struct signed_invitation
{
    char purpose[sizeof INVITATION_PURPOSE];
    uint8_t until_s[8];
    uint8_t cluster_id[8];
    uint8_t removals[8];
};

/*
 * Writes the data that an invitation's signature covers to `*ret`. Returns its length in bytes.
 *
 * Whoever controlled a removed node may have invitations that other members signed, so a removal must
 * invalidate all invitations. The signed data therefore includes the number of node ids that no current
 * member has. That number changes with each removal, but not when a node is added.
 */
static void encode_signed_invitation(const struct table *table, const struct invitation *invitation,
                                     struct signed_invitation *ret)
{
    uint64_t n_ids_without_node = table->next_id;

    FOR_ALL(node, table->nodes) {
        if (node->used && !node->removing) {
            n_ids_without_node--;
        }
    }
    *ret = (struct signed_invitation){.purpose = INVITATION_PURPOSE};
    big_endian_put(ret->until_s, invitation->until_s, sizeof ret->until_s);
    big_endian_put(ret->cluster_id, table->cluster_id, sizeof ret->cluster_id);
    big_endian_put(ret->removals, n_ids_without_node, sizeof ret->removals);
}

int credentials_sign_invitation(const struct credentials *credentials, struct invitation *invitation)
{
    struct signed_invitation bytes;
    size_t proof_len = 0;

    encode_signed_invitation(credentials->context->table, invitation, &bytes);
    int err = credential_sign(credentials->own, &bytes, sizeof bytes, invitation->proof, &proof_len);
    if (err != 0) {
        return err;
    }
    invitation->by = credentials->context->self;
    invitation->proof_len = (uint8_t)proof_len;
    return 0;
}

bool credentials_verify_invitation(const struct credentials *credentials, const struct invitation *invitation)
{
    const struct context *context = credentials->context;
    const struct node *signer = context_find_node(context, invitation->by);
    struct signed_invitation bytes;

    if (!signer || signer->removing) {
        return false;
    }
    encode_signed_invitation(context->table, invitation, &bytes);
    const uint8_t *key =
        signer->id == context->self ? credential_get_public_key(credentials->own) : signer->credential;
    return credential_verify_signature(key, &bytes, sizeof bytes, invitation->proof, invitation->proof_len);
}
