#ifndef VIPD_DAEMON_CLUSTER_CREDENTIAL_FILE_H
#define VIPD_DAEMON_CLUSTER_CREDENTIAL_FILE_H

/*
 * Stores the credential (the key pair) of a host on which vipd has never run (docs/design/identities.md).
 *
 * The Raft log entry that adds a node contains its public key, so the host creates its key pair before it
 * joins. The pair stays in a file in the data directory until the daemon's first start moves it into the
 * store, the node's database. The voters' public keys, which come with the reply to the join request, are
 * kept in a second file in the same way.
 */

#include "base/buffer.h"
#include "document/config.h"
#include "io/peers/credential.h"
#include "wire/hello.h"

#define CREDENTIAL_STORE_KEY "credential" /* the name of the key pair in the store */
#define CREDENTIAL_TEXT_SIZE (2 * CREDENTIAL_SIZE + 1)

/* Formats the credential's public key in hexadecimal. The string is valid until the enclosing block ends. */
#define CREDENTIAL_TEXT(credential)                                                                          \
    hex_format(credential_get_public_key(credential), CREDENTIAL_SIZE, (char[CREDENTIAL_TEXT_SIZE]){0})

/* Reads the credential from its file. If the file is missing or damaged, creates a new credential, and the
 * directory if necessary. Returns 0 or a negative errno. The caller closes `*ret` with credential_close(). */
[[nodiscard]] int credential_file_open(const char *dir, struct credential **ret);

/*
 * Writes the voters' public keys to their file. The node trusts these keys until it has received the
 * replicated table. Returns 0 or a negative errno.
 */
[[nodiscard]] int credential_file_write_voters(const char *dir,
                                               const struct member_credential voters[VOTERS_MAX]);

/* Reads the encoded key pair and the voters' public keys. `ret_voters` is zeroed if they were not stored.
 * Returns 0, -ENOENT if there is no key pair, or another negative errno. */
[[nodiscard]] int credential_file_read(const char *dir, uint8_t ret[CREDENTIAL_PRIVATE_MAX], size_t *ret_len,
                                       struct member_credential ret_voters[VOTERS_MAX]);

/* Deletes the file with the key pair and the file with the voters' public keys. */
void credential_file_remove(const char *dir);

/*
 * Runs `vipd --credential`: prints the public key that `vipctl node add --credential` needs. This fails
 * while the daemon is running; the key can then be found in the daemon's log. Returns the exit status.
 */
[[nodiscard]] int credential_file_print_public_key(const struct config *config);

#endif
