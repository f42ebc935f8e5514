#ifndef VIPD_DAEMON_CREDENTIAL_FILE_H
#define VIPD_DAEMON_CREDENTIAL_FILE_H

/* The files with the credential of a host that was never a node, and those of the voters, until vipd starts there; and the credential as people see it. */

#include "base/buffer.h"
#include "document/config.h"
#include "io/peers/credential.h"
#include "wire/hello.h"

#define CREDENTIAL_KEPT "credential" /* what the data directory calls it once vipd was started */
#define CREDENTIAL_TEXT_SIZE (2 * CREDENTIAL_SIZE + 1)

/* Reads the credential, or makes one, with the directory if necessary. -errno of the file; -EBADMSG: it is no credential. */
NODISCARD int credential_file_make(const char *dir, struct credential **ret);
/* Whom it may believe until it has a table. -errno of the file. */
NODISCARD int credential_file_introduce(const char *dir, const struct member_credential voters[VOTERS_MAX]);
/* The bytes of the file. -ENOENT: there is none. *ret_voters: zero where they are not known. */
NODISCARD int credential_file_read(const char *dir, uint8_t ret[CREDENTIAL_PRIVATE_MAX], size_t *ret_len, struct member_credential ret_voters[VOTERS_MAX]);
void credential_file_remove(const char *dir);

/* The public half, in hexadecimal digits. */
#define CREDENTIAL_TEXT(credential) hex_format(credential_public(credential), CREDENTIAL_SIZE, (char[CREDENTIAL_TEXT_SIZE]){0})
/* vipd --credential; its exit status. */
NODISCARD int credential_show(const struct config *config);

#endif
