#ifndef VIPD_DAEMON_PROGRAMS_AUDIT_H
#define VIPD_DAEMON_PROGRAMS_AUDIT_H

/* Examines the node's programs for `vipctl doctor`: whether those that the cluster names can be run, and
 * whether their settings expose a token or password. Child processes read the files, because the event loop
 * must not wait for a disk. Only the event loop may call these functions. */

#include "api/api.h"
#include "daemon/context.h"
#include "daemon/programs/hooks.h"

struct audit;

struct audit *audit_new(const struct context *context, struct hooks *hooks);
void audit_free(struct audit *audit);

/* Ends the child processes. The daemon calls this function when it stops. */
void audit_close(struct audit *audit);

/* Starts the examinations that are due. The scan for secrets waits while many hooks are queued. */
void audit_poll(struct audit *audit);

/* Returns hooks_get_api_callbacks() together with the audit's last results, and starts to refresh old ones.
 * The results are valid until the next iteration of the event loop. */
struct api_hooks audit_get_api_callbacks(struct audit *audit);

#endif
