#ifndef VIPD_DOCUMENT_ROTATED_KEY_H
#define VIPD_DOCUMENT_ROTATED_KEY_H

/* Keeps the keys from `vipctl key rotate --new` in the data directory, because the daemon cannot write its
 * key file (docs/design/transport.md). These functions wait for the disk. They return 0, or a negative errno
 * with a message in `error`. */

#include "document/config.h"

/* Takes the keys of the key file in *keys, and puts the rotated keys in the place of those that they replace.
 */
[[nodiscard]] int rotated_key_substitute(const struct config *config, struct config_keys *keys,
                                         char error[CONFIG_ERROR_SIZE]);

/* Reads the key file again, and calls rotated_key_substitute(). The caller erases *ret. */
[[nodiscard]] int rotated_key_load(const struct config *config, struct config_keys *ret,
                                   char error[CONFIG_ERROR_SIZE]);

/* Stores `keys` durably, as the replacement for the keys that the key file has now. If that is a single key
 * which the key file has too, the function only deletes the rotated keys. */
[[nodiscard]] int rotated_key_store(const struct config *config, const struct config_keys *keys,
                                    char error[CONFIG_ERROR_SIZE]);

#endif
