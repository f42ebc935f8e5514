#ifndef VIPD_DAEMON_VIP_RESETS_H
#define VIPD_DAEMON_VIP_RESETS_H

/* Resets the TCP connections of VIPs that are about to move away, so that their clients reconnect at once. */

#include "daemon/context.h"

struct resets;

struct resets *resets_new(const struct context *context);
void resets_free(struct resets *resets);

/* Finds out whether this kernel can reset connections. */
void resets_open(struct resets *resets);

/* Waits for a running sweep, and drops its result. */
void resets_close(struct resets *resets);

/* Executes ACT_RESET: queues a VIP for the next sweep, whose end the core learns as EV_RESET. */
void resets_queue(struct resets *resets, const struct action *action);

/* Starts one sweep over the host's sockets for all queued VIPs, unless a sweep is running. */
void resets_poll(struct resets *resets);

/* Returns the number of connections that this process has reset. */
uint64_t resets_count(const struct resets *resets);

/* Returns why connections cannot be reset on this host, or NULL if they can. */
const char *resets_why_unsupported(const struct resets *resets);

#endif
