#ifndef VIPD_DAEMON_CLUSTER_RETIRED_KEYS_H
#define VIPD_DAEMON_CLUSTER_RETIRED_KEYS_H

/* Remembers the ids of the cluster keys that a rotation has replaced. The daemon cannot write the key file,
 * which has the old key until an administrator removes it. */

#include "daemon/cluster/storage.h"
#include "document/config.h"

/* Records that the key `old_id` is retired, and that `new_id` is not. The daemon ends if the store fails. */
void retired_keys_record_rotation(struct storage *storage, uint64_t old_id, uint64_t new_id);

/* Removes the retired keys from `keys`. The last one is kept in any case, because a node needs a key. */
void retired_keys_remove_from(struct storage *storage, struct config_keys *keys);

#endif
