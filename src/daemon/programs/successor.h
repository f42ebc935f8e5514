#ifndef VIPD_DAEMON_PROGRAMS_SUCCESSOR_H
#define VIPD_DAEMON_PROGRAMS_SUCCESSOR_H

/* Tests before a restart whether the next process can take this node's VIPs over (docs/design/process.md). */

#include "daemon/context.h"

struct successor;

/* Receives the result of a test. A failure has been logged. */
typedef void successor_result_fn(void *ud, bool can_take_over);

/* `config_path` is the daemon's option -c. Call this at the start, before an upgrade replaces the program. */
struct successor *successor_new(const struct context *context, const char *config_path,
                                successor_result_fn *on_result, void *ud);
void successor_free(struct successor *successor);

/* Ends a test that is under way, without a result. */
void successor_close(struct successor *successor);

/*
 * Begins a test, unless one is under way. `key` is the cluster key in use. The result may be reported during
 * the call. It is positive without a test if no service manager runs the daemon, because the next process
 * may then have another user, program or file.
 */
void successor_begin_test(struct successor *successor, const uint8_t key[CONFIG_KEY_SIZE]);

#endif
