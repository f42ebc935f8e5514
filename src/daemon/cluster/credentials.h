#ifndef VIPD_DAEMON_CLUSTER_CREDENTIALS_H
#define VIPD_DAEMON_CLUSTER_CREDENTIALS_H

/*
 * This node's key pair and the public keys of the other members, by which nodes prove who they are
 * (docs/design/identities.md).
 *
 * A node sends its public key in its health report, from where it gets into the replicated table. From then
 * on, a peer is accepted as that node only if it has the key. Just after a start, the table lacks the
 * changes since the last snapshot, so the store (the node's database) keeps a copy of the keys.
 */

#include "daemon/cluster/storage.h"
#include "daemon/context.h"
#include "io/peers/credential.h"
#include "io/peers/peers.h"
#include "wire/hello.h"
#include "wire/invitation.h"

struct credentials;

struct credentials *credentials_new(const struct context *context, struct storage *storage);
void credentials_free(struct credentials *credentials);

/*
 * Loads this node's key pair and the members' public keys from the store. At the first start, the key pair
 * is read from the file that was written when the host joined, or is generated. Returns 0, or a negative
 * errno that has been logged.
 */
[[nodiscard]] int credentials_open(struct credentials *credentials);

/* Erases this node's key pair from memory. */
void credentials_close(struct credentials *credentials);

/* Returns this node's key pair. */
const struct credential *credentials_get_own(const struct credentials *credentials);

/* Copies new public keys from the table to the store and to `peers`, and drops those of removed nodes. */
void credentials_on_table_changed(struct credentials *credentials, struct peers *peers);

/* Returns whether a public key is on record for the node `id`. */
bool credentials_has_key_of(const struct credentials *credentials, uint64_t id);

/*
 * Returns true if the public key in the hello is the one on record for its sender. Also returns true if no
 * key is on record for the sender.
 */
bool credentials_hello_key_matches(const struct credentials *credentials, const struct hello *hello);

/* Returns true if no public key is on record for the node `id`, although keys of other members are. */
bool credentials_is_unknown_peer(const struct credentials *credentials, uint64_t id);

/*
 * Returns whether the hello's sender can be trusted to be a member. That is so if its public key is the one
 * on record, or if no keys are on record yet.
 */
bool credentials_is_sender_trusted(const struct credentials *credentials, const struct hello *hello);

/*
 * Adds the voters' public keys to the reply for a joining node. If any voter has no key, it adds none,
 * because the joining node would distrust a voter that is missing from the list.
 */
void credentials_add_voter_keys_to_reply(const struct credentials *credentials, struct hello *reply);

/* Stores the voters' public keys from the reply that this node got when it joined. Returns 0 or a negative
 * errno. */
[[nodiscard]] int credentials_store_voter_keys(struct credentials *credentials, const struct hello *reply);

/* Stores the voters' public keys that a known member has listed in its hello, unless this node has keys for
 * them. Returns 0 or a negative errno. */
[[nodiscard]] int credentials_learn_voter_keys(struct credentials *credentials, const struct hello *hello);

/*
 * Signs an invitation with this node's private key, and records this node as the signer. Returns 0, or -EIO
 * if OpenSSL fails.
 */
[[nodiscard]] int credentials_sign_invitation(const struct credentials *credentials,
                                              struct invitation *invitation);

/* Returns whether a current member has signed the invitation, and no node has been removed since. */
bool credentials_verify_invitation(const struct credentials *credentials,
                                   const struct invitation *invitation);

#endif
