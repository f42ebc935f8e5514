#ifndef VIPD_DAEMON_REACH_LINK_CHECK_H
#define VIPD_DAEMON_REACH_LINK_CHECK_H

/* Finds out for each interface of this node whether any host replies on it, and so whether VIPs may be placed
 * there (docs/design/reachability.md). `link` is the interface's position in this node's row of the table. */

#include "daemon/reach/round.h"
#include "wire/arp_nd.h"

struct link_check;

struct link_check *link_check_new(const struct reach_round *round);
void link_check_free(struct link_check *check);

/* Waits for the job that may be running, and drops it. */
void link_check_close(struct link_check *check);

/* Sends the requests that are due in this tick, and updates this node's health report. */
void link_check_poll(struct link_check *check);

/* Records a message of ARP or neighbour discovery that has arrived on the interface `dev`. */
void link_check_handle_message(struct link_check *check, const struct arp_nd *message, const char *dev);

/* Records that a VIP of another node has replied. */
void link_check_record_reply(struct link_check *check, int link);

/* Returns whether a host has replied on the interface lately, and in `tick` or later. */
bool link_check_has_reply_since(const struct link_check *check, int link, uint32_t tick);

/* Returns whether all recent requests on the interface have had no reply. */
bool link_check_is_alone(const struct link_check *check, int link);

#endif
