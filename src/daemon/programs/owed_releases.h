#ifndef VIPD_DAEMON_VIP_OWED_RELEASES_H
#define VIPD_DAEMON_VIP_OWED_RELEASES_H

/*
 * Makes sure that a VIP's after-release hook runs even if the daemon or the host has crashed
 * (docs/design/hooks.md). While this node owns a VIP with such a hook, the data directory has a record with
 * all that the hook needs. A new process runs the hook for each record whose VIP it does not adopt.
 */

#include "daemon/context.h"
#include "daemon/programs/hooks.h"
#include "io/store/store.h"

struct owed_releases;

struct owed_releases *owed_releases_new(const struct context *context, struct hooks *hooks);
void owed_releases_free(struct owed_releases *owed);

/* Runs the after-release hooks that an earlier process did not get to run, and brings the records in `store`
 * up to date. */
void owed_releases_poll(struct owed_releases *owed, struct store *store);

/* Deletes this process's records at the end of an orderly shutdown, when the hooks have had their time. The
 * record of a hook that has not finished stays for the next process. */
void owed_releases_settle(struct owed_releases *owed, struct store *store);

#endif
