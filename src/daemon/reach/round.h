#ifndef VIPD_DAEMON_REACH_ROUND_H
#define VIPD_DAEMON_REACH_ROUND_H

/* What the parts of the reachability prober share: the count of ticks, the ICMP sockets, the time at which
 * each VIP is due, and the results of the current tick (docs/design/reachability.md). */

#include "daemon/context.h"
#include "io/net/echo.h"

#define REACH_TICK_MS 200
#define PROBE_INTERVAL_TICKS 15 /* time between two probes of a VIP that replies */
/* The time to wait for a reply, and also the interval between probes of a VIP that does not reply. */
#define PROBE_TIMEOUT_TICKS 5
#define PROBE_TIMEOUTS_MAX 2 /* consecutive timeouts before a VIP is reported */
#define OWN_PROOF_TICKS 25   /* For this long, a node's reply shows that it can reach this node's VIPs. */

/* This many of the node's interfaces are checked in every tick. Each further one is checked only once in
 * PROBE_TIMEOUT_TICKS, so that hundreds of interfaces do not stall the event loop. */
#define EAGER_LINKS_MAX 16

struct reach_round;

struct reach_round *reach_round_new(const struct context *context);
void reach_round_free(struct reach_round *round);

/* Opens the ICMP and ICMPv6 sockets. Returns 0 if at least one of them is open, or a negative errno. */
NODISCARD int reach_round_open(struct reach_round *round);

/* Closes the sockets. */
void reach_round_close(struct reach_round *round);

/* Begins the prober's next tick, and clears the results of the previous one. Returns whether this node can
 * probe, which requires that it is a member, has caught up with its log, and is not stopping. */
bool reach_round_begin_tick(struct reach_round *round);

/*
 * Passes the tick's probe results to the ownership state machine, whose heartbeats carry them to the leader.
 */
void reach_round_end_tick(struct reach_round *round);

/* Returns the number of the current tick. The first one is 1, so 0 can stand for "never". */
uint32_t reach_round_get_current_tick(const struct reach_round *round);

/* Returns whether `tick` is not 0 and at most `max_age_ticks` ago. */
bool reach_round_is_tick_recent(const struct reach_round *round, uint32_t tick, uint32_t max_age_ticks);

/* Returns this node's slot in the table. It is valid during a tick. */
int reach_round_get_own_node_slot(const struct reach_round *round);

/* Returns this node's entry in the table. It is valid during a tick. */
const struct node *reach_round_get_own_node(const struct reach_round *round);

/* Returns whether ARP is limited, and taking the cluster's VIPs can use up an owner's budget for seconds. */
bool reach_round_must_spare_owners(const struct reach_round *round);

/* Returns the log index of the VIP's last move, as of the last reach_round_detect_vip_move(). */
uint64_t reach_round_get_vip_move_index(const struct reach_round *round, int vip);

/* Returns whether the VIP has moved since the last call, and then schedules an urgent probe for it. */
bool reach_round_detect_vip_move(struct reach_round *round, int vip);

/* Schedules the VIP's next probe in `delay_ticks`. VIPs with `is_urgent` are probed before the others. */
void reach_round_schedule_probe(struct reach_round *round, int vip, uint32_t delay_ticks, bool is_urgent);

/* Returns whether the VIP's time for a probe has come. */
bool reach_round_is_probe_due(const struct reach_round *round, int vip);

/* Returns the set of urgent VIPs, as an array of bits. */
const uint64_t *reach_round_get_urgent_vips(const struct reach_round *round);

/* Logs at the level `debug` what has happened to a probe. `vip` is SLOT_NONE for a node's own address. */
void reach_round_log_probe(const struct reach_round *round, int vip, const struct addr *to,
                           const char *protocol, const char *event);

/* Adds a result about a VIP to those of this tick, and logs it at the level `debug`. */
void reach_round_add_result(struct reach_round *round, int vip, enum reach result);

/* Sends an echo request. `source` may be NULL. Returns 0 or a negative errno. */
int reach_round_send_echo(const struct reach_round *round, const struct addr *to,
                          const struct echo_source *source, const struct echo_tag *tag);

/* Makes the kernel resolve a neighbour's MAC address, by an echo request whose reply is ignored. */
void reach_round_resolve_neighbour(const struct reach_round *round, const struct addr *neighbour);

/* Calls `callback` for the replies and errors that have arrived, up to `max` of each on each socket. */
void reach_round_receive_echoes(const struct reach_round *round, unsigned max, echo_cb *callback, void *ud);

#endif
