#ifndef VIPD_DAEMON_REACH_NEIGHBOURS_H
#define VIPD_DAEMON_REACH_NEIGHBOURS_H

/*
 * Tracks who replies on each interface of this node: other nodes, and the hosts in the kernel's neighbour
 * table. If nobody does, it is this node that is cut off.
 *
 * While a probed address does not reply, a worker thread takes a snapshot of the neighbour table and deletes
 * its stale entries. The loop then sends a packet to each of those neighbours, so the next snapshot shows
 * who has replied to ARP or ND. The parameter `link` is an index into this node's list of interfaces in the
 * cluster table.
 */

#include "daemon/context.h"
#include "daemon/reach/round.h"

enum host_presence
{
    HOST_UNKNOWN,
    HOST_PRESENT,
    HOST_ABSENT,
};

struct reach_neighbours;

struct reach_neighbours *reach_neighbours_new(const struct context *context, const struct reach_round *round);
void reach_neighbours_free(struct reach_neighbours *neighbours);

/* Waits for a running snapshot, and drops it. */
void reach_neighbours_close(struct reach_neighbours *neighbours);

/*
 * Stores the kernel's interface index for `link`. If the index has changed, the recorded replies were on
 * another interface, and are discarded. Returns whether it has changed.
 */
bool reach_neighbours_update_ifindex(struct reach_neighbours *neighbours, int link, unsigned ifindex);

/* Returns the interface index that reach_neighbours_update_ifindex() last got for `link`. */
unsigned reach_neighbours_get_ifindex(const struct reach_neighbours *neighbours, int link);

/* Records that the node has replied on `link` in this tick. */
void reach_neighbours_record_reply(struct reach_neighbours *neighbours, int link, int node);

/* Records that the node replies to ICMP echoes on `link`, which shows that no firewall drops them. */
void reach_neighbours_record_echo_reply(struct reach_neighbours *neighbours, int link, int node);

/* Returns the tick of the node's last reply on `link`, or 0. */
uint32_t reach_neighbours_get_last_reply_tick(const struct reach_neighbours *neighbours, int link, int node);

/* Returns whether the node has ever replied to an ICMP echo on `link`. */
bool reach_neighbours_has_replied_to_echo(const struct reach_neighbours *neighbours, int link, int node);

/* Returns whether any node other than `except` has replied on `link` within that many ticks. */
bool reach_neighbours_any_node_replied(const struct reach_neighbours *neighbours, int link, int except,
                                       uint32_t max_age_ticks);

/*
 * Takes a snapshot of the neighbour table, at most once a second. On interfaces where nobody has replied, the
 * kernel is then made to resolve the gateway and the known neighbours again.
 */
void reach_neighbours_take_snapshot(struct reach_neighbours *neighbours);

/* Returns whether any host replies on `link`, according to the snapshots of the last `within_ms`. */
enum host_presence reach_neighbours_find_any_host(const struct reach_neighbours *neighbours, int link,
                                                  uint64_t within_ms);

/* Returns whether the last snapshot shows a reply on `link` from a host other than the node `except`. */
bool reach_neighbours_has_other_host_replied(const struct reach_neighbours *neighbours, int link, int except);

#endif
