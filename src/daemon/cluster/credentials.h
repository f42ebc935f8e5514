#ifndef VIPD_DAEMON_CLUSTER_CREDENTIALS_H
#define VIPD_DAEMON_CLUSTER_CREDENTIALS_H

/* This node's key pair and the public keys of the other members, by which nodes prove who they are
 * (docs/design/identities.md).
 *
 * A node's report carries its public key into the table. From then on no peer is accepted as that node
 * without the key. After a start the table is older than the data directory, so the store keeps a copy of the
 * keys. */

#include "daemon/cluster/storage.h"
#include "daemon/context.h"
#include "io/peers/credential.h"
#include "io/peers/peers.h"
#include "wire/hello.h"
#include "wire/invitation.h"

struct credentials;

struct credentials *credentials_new(const struct context *context, struct storage *storage);
void credentials_free(struct credentials *credentials);

/* Loads the keys from the store. The first start takes the key pair from its file, or creates one.
 * Returns 0, or a negative errno that has been logged. */
NODISCARD int credentials_open(struct credentials *credentials);

/* Wipes this node's key pair. */
void credentials_close(struct credentials *credentials);

/* Returns this node's key pair. */
const struct credential *credentials_own(const struct credentials *credentials);

/* Copies new public keys from the table to the store and to `peers`, and drops those of removed nodes. */
void credentials_table_changed(struct credentials *credentials, struct peers *peers);

/* Returns whether a public key is on record for that node. */
bool credentials_has_key_of(const struct credentials *credentials, uint64_t id);

/* Returns whether the hello has the public key that is on record for its sender, or none is on record. */
bool credentials_match_hello(const struct credentials *credentials, const struct hello *hello);

/* Returns whether the keys of some members are on record, but none for that id. */
bool credentials_is_unknown_peer(const struct credentials *credentials, uint64_t id);

/* Returns whether the hello comes from a member, as far as the recorded keys can tell. */
bool credentials_trust_hello(const struct credentials *credentials, const struct hello *hello);

/* Adds the voters' public keys to the reply for a joining node. It adds none unless all voters have one,
 * because that node would distrust a voter that is missing. */
void credentials_list_voters(const struct credentials *credentials, struct hello *reply);

/* Stores the voters' public keys from the reply that this node got when it joined. Returns 0 or a negative
 * errno. */
NODISCARD int credentials_store_voters(struct credentials *credentials, const struct hello *reply);

/* Signs an invitation in this node's name. Returns 0, or -EIO if OpenSSL fails. */
NODISCARD int credentials_sign_invitation(const struct credentials *credentials,
                                          struct invitation *invitation);

/* Returns whether a current member has signed the invitation, and no node has been removed since. */
bool credentials_verify_invitation(const struct credentials *credentials,
                                   const struct invitation *invitation);

#endif
