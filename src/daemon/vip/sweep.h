#ifndef VIPD_DAEMON_VIP_SWEEP_H
#define VIPD_DAEMON_VIP_SWEEP_H

/* Deletes vipd's routes and rules by their marks, whichever process has added them. */

#include "daemon/context.h"

/* Deletes the bypasses of kept connections. It waits for the kernel, so call it before the event loop runs.
 */
void sweep_delete_bypasses(void);

/* Deletes the routes and rules that neither another module maintains, nor have one of these digests (see
 * gateway.h). Returns false if the requester is busy, so that the call has to be repeated. */
[[nodiscard]] bool sweep_delete_unlisted(const struct context *context, const uint64_t *digests,
                                         size_t n_digests);

/* Deletes all routes and rules. After an error, the next start or `vipd --clean` deletes the rest. */
void sweep_delete_all(const struct context *context);

#endif
