#ifndef VIPD_DAEMON_VIP_HOOKS_H
#define VIPD_DAEMON_VIP_HOOKS_H

/* Runs users' hooks, and the programs that attach a VIP at a cloud provider (docs/design/hooks.md). */

#include <limits.h>

#include "api/api.h"
#include "api/vip/hook_event.h"
#include "daemon/context.h"

#define HOOKS_NO_PROGRAM "this is not the name of a program in hooks-dir"

struct hooks;

struct hooks *hooks_new(const struct context *context);
void hooks_free(struct hooks *hooks);

/*
 * Gives the queued hooks a few more seconds to run while the daemon stops. It first queues after-release for
 * the VIPs that the stop has removed, unless `has_addresses_left` says that addresses remain. If the daemon
 * is restarting, all hooks are dropped instead.
 */
void hooks_close(struct hooks *hooks, bool has_addresses_left);

/*
 * Executes ACT_HOOK: queues a hook. If the ownership state machine waits for it, the result comes as
 * EV_HOOK.
 */
void hooks_queue(struct hooks *hooks, const struct action *action);

/* Queues `hook` with an event that does not come from the table, whose VIP may be gone. */
void hooks_queue_event(struct hooks *hooks, const struct hook_event *event, const struct hook *hook);

/* Returns whether a hook of the VIP in that slot is queued or running, or its after-release hook was
 * cut short by the daemon's exit. */
bool hooks_are_pending(const struct hooks *hooks, int vip);

/* Returns whether so many hooks are queued that a further one would have to wait. */
bool hooks_are_busy(const struct hooks *hooks);

/* Returns the counters of hooks, and the callbacks through which the API (api/) reads their last results. */
struct api_hooks hooks_get_api_callbacks(struct hooks *hooks);

/* Writes the path of a program in hooks-dir. Returns false if `program` is not a plain file name; such a path
 * must not be run, whatever the table says. */
bool hooks_make_path(const struct config *config, const char *program, char ret[PATH_MAX]);

#endif
