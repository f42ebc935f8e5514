#ifndef VIPD_DAEMON_CHECKS_MOVE_TRIALS_H
#define VIPD_DAEMON_CHECKS_MOVE_TRIALS_H

/* Puts a VIP with clients on trial when a planned move has brought it to this node, and refuses the VIP if
 * those clients get no answer here. See docs/design/serving.md. */

#include "daemon/checks/client_reports.h"
#include "daemon/fence/packet_fence.h"
#include "daemon/programs/hooks.h"
#include "io/fence/ebpf/watched.h"

/* A server may start, or bind to the VIP, only when the VIP has arrived. It gets this long. */
#define SERVER_START_GRACE_MS 3000

struct move_trials;

struct move_trials *move_trials_new(const struct context *context, const struct packet_fence *fence,
                                    const struct client_reports *reports, const struct hooks *hooks);
void move_trials_free(struct move_trials *trials);

/* Begins and ends the trials of the VIPs that have moved since the last call. Returns the lowest log index of
 * a move whose result the leader must wait for, or 0. It posts no event. */
uint64_t move_trials_follow_table(struct move_trials *trials);

/* Prepares the fence for the trials. Returns whether there are any, which then need move_trials_judge(). */
bool move_trials_poll(struct move_trials *trials);

/* Judges the trials by all served ports of this node, and by the dead ones among them. */
void move_trials_judge(struct move_trials *trials, const struct fence_port *ports, size_t n_ports,
                       const struct fence_port *dead, size_t n_dead);

/* Returns whether the VIP in `slot` is on trial, or has failed it. */
bool move_trials_include(const struct move_trials *trials, int slot);

#endif
