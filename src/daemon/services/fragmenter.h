#ifndef VIPD_DAEMON_SERVICES_FRAGMENTER_H
#define VIPD_DAEMON_SERVICES_FRAGMENTER_H

/* Waits for the packets that the eBPF programs leave to the daemon for fragmentation, and limits the share of
 * the event loop that they get. */

#include <uv.h>

#include "io/balance/balance.h"

struct fragmenter;

/* Starts to serve `balance`, which must stay open until fragmenter_close(). Returns 0 or a negative errno. */
[[nodiscard]] int fragmenter_open(struct fragmenter **ret, uv_loop_t *loop, const struct balance *balance);

/* Stops and frees the fragmenter, which may be NULL. */
void fragmenter_close(struct fragmenter *fragmenter);

#endif
