#ifndef VIPD_DAEMON_REACH_INTERFACE_CHECK_H
#define VIPD_DAEMON_REACH_INTERFACE_CHECK_H

/* Finds out for each interface of this node whether any host replies on it, and so whether VIPs may be placed
 * there (docs/design/reachability.md). `link` is the interface's position in this node's row of the table. */

#include "daemon/reach/round.h"
#include "wire/arp_nd.h"

struct interface_check;

struct interface_check *interface_check_new(const struct reach_round *round);
void interface_check_free(struct interface_check *check);

/* Waits for the job that may be running, and drops it. */
void interface_check_close(struct interface_check *check);

/* Sends the requests that are due in this tick, and updates this node's health report. */
void interface_check_poll(struct interface_check *check, bool has_quorum);

/* Records a message of ARP or neighbour discovery that has arrived on the interface `dev`. */
void interface_check_handle_message(struct interface_check *check, const struct arp_nd *message,
                                    const char *dev);

/* Records that a VIP of another node has replied. */
void interface_check_record_reply(struct interface_check *check, int link);

/* Returns whether a host has replied on the interface lately, and in `tick` or later. */
bool interface_check_has_reply_since(const struct interface_check *check, int link, uint32_t tick);

/* Returns whether all recent requests on the interface have had no reply. */
bool interface_check_is_alone(const struct interface_check *check, int link);

#endif
