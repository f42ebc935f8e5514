#ifndef VIPD_DAEMON_DISPATCH_H
#define VIPD_DAEMON_DISPATCH_H

/*
 * The event dispatcher: owns the core, which is the state machine for the ownership of VIPs. It passes one
 * event at a time to the core, and executes the resulting actions in order.
 *
 * Events that arise while actions are being executed are queued, so no function is entered again while it
 * runs. Before the loop waits, the dispatcher polls the modules once for all events of that iteration.
 */

#include "daemon/context.h"
#include "daemon/modules.h"

struct dispatcher;

/*
 * Creates the dispatcher, which keeps the event loop running until dispatcher_close(). The ownership state
 * machine is all zeros until dispatcher_reset_core().
 */
struct dispatcher *dispatcher_new(const struct context *context, struct modules *modules);
void dispatcher_free(struct dispatcher *dispatcher);

/* Lets the loop end once its other handles are closed. */
void dispatcher_close(struct dispatcher *dispatcher);

/*
 * Replaces the ownership state machine by a new one for the node's current id. The caller then stores the
 * new pointer in the context.
 */
void dispatcher_reset_core(struct dispatcher *dispatcher);

/* Returns the current ownership state machine. */
struct core *dispatcher_core(const struct dispatcher *dispatcher);

/* Starts the timer that tests the disk, and sends this node's diagnostics to the leader, once a second. */
void dispatcher_start_self_checks(struct dispatcher *dispatcher);

/* Implements context_post_event(). */
void dispatcher_post_event(struct dispatcher *dispatcher, const struct event *event);

/* Implements context_post_result(). */
void dispatcher_post_result(struct dispatcher *dispatcher, const struct event *event);

#endif
