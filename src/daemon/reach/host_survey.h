#ifndef VIPD_DAEMON_REACH_HOST_SURVEY_H
#define VIPD_DAEMON_REACH_HOST_SURVEY_H

/* Finds out by ARP or ND which members' hosts are running while this node has no quorum. A host replies even
 * if its daemon is stopped, or a firewall drops vipd's packets. Only the advice to users depends on that. */

#include "daemon/context.h"
#include "daemon/vip/conflict.h"

struct host_survey;

struct host_survey *host_survey_new(const struct context *context, struct conflict_detector *conflict);
void host_survey_free(struct host_survey *survey);

/* Sends the next request if one is due. `table` has the members, and may be the stored table. */
void host_survey_poll(struct host_survey *survey, const struct table *table);

/* Records an ARP or ND message in which a member claims its own address. */
void host_survey_handle_message(struct host_survey *survey, const struct table *table,
                                const struct arp_nd *message);

/* Returns the members, by slot, whose hosts have answered lately. */
uint64_t host_survey_get_running_hosts(const struct host_survey *survey);

#endif
