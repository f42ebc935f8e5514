#ifndef VIPD_DAEMON_CLUSTER_KEYS_H
#define VIPD_DAEMON_CLUSTER_KEYS_H

/* The cluster's shared keys on this node, and their rotation while it runs (docs/operate/security.md). A node
 * uses one key, and may accept a second one. */

#include "daemon/cluster/members.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"

struct keys;

struct keys *keys_new(const struct context *context, const struct members *members);
void keys_free(struct keys *keys);

/* Drops a retired key that the key file still has. The storage must be open, and no key in use yet. */
void keys_open(struct keys *keys, struct storage *storage);

/* Erases the keys from memory. */
void keys_close(struct keys *keys);

/* Returns the keys in effect. The one in use is the first. */
const struct config_keys *keys_get(const struct keys *keys);

/*
 * Replaces the keys by those that the key file has now. If the file cannot be read, the error is logged and
 * the current keys stay in effect.
 */
void keys_reload(struct keys *keys);

/* Makes this node accept the keys in `file` in addition to the cluster key that it uses. Returns 0, or
 * -EINVAL with an error message if the node would then have three keys. */
[[nodiscard]] int keys_accept(struct keys *keys, const struct config_keys *file,
                              char error[CONFIG_ERROR_SIZE]);

/* Uses the accepted key with that id from now on. Returns 0, or -ENOENT if this node does not accept it. */
[[nodiscard]] int keys_use(struct keys *keys, uint64_t id);

/* Stops accepting any key but the one in use, and retires the key that a rotation has replaced. */
void keys_drop_second_key(struct keys *keys);

#endif
