#ifndef VIPD_DAEMON_VIP_HOOKS_H
#define VIPD_DAEMON_VIP_HOOKS_H

/* Runs users' hooks, and the programs that attach a VIP at a cloud provider (docs/design/hooks.md). */

#include <limits.h>

#include "api/api.h"
#include "daemon/context.h"

#define HOOKS_NO_PROGRAM "this is not the name of a program in hooks-dir"

struct hooks;

struct hooks *hooks_new(const struct context *context);
void hooks_free(struct hooks *hooks);

/* Lets the queued hooks run for a few more seconds. Unless `has_addresses_left`, it first queues
 * after-release for the VIPs that the stop has removed. Before a restart it drops all hooks. */
void hooks_close(struct hooks *hooks, bool has_addresses_left);

/* Executes ACT_HOOK: queues a hook. If the core waits for the hook, its result comes as EV_HOOK. */
void hooks_queue(struct hooks *hooks, const struct action *action);

/* Starts checks of whether the programs that VIPs name can be run, so that `doctor` has the results. */
void hooks_check_programs(struct hooks *hooks);

/* Returns the counters of hooks, and the callbacks through which answers read their last results. */
struct api_hooks hooks_describe(struct hooks *hooks);

/* Writes the path of a program in hooks-dir. Returns false if `program` is not a plain file name; such a path
 * must not be run, whatever the table says. */
bool hooks_make_path(const struct config *config, const char *program, char ret[PATH_MAX]);

#endif
