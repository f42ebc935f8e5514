#ifndef VIPD_DAEMON_UPTIME_UPTIME_REPORTS_H
#define VIPD_DAEMON_UPTIME_UPTIME_REPORTS_H

/* Keeps this node's log of service, stores it while something is amiss, and sends it to each new leader. On
 * the leader, it merges the logs, and proposes the outages. See docs/design/serving.md. */

#include "daemon/cluster/members.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/cluster/storage.h"
#include "daemon/view/view.h"
#include "daemon/vip/adopt.h"

struct uptime_reports;

struct uptime_reports_deps
{
    const struct adopt *adopt;
    const struct members *members;
    struct raft_node *raft;
    struct storage *storage;
    struct view_source *view;
};

struct uptime_reports *uptime_reports_new(const struct context *context,
                                          const struct uptime_reports_deps *deps);
void uptime_reports_free(struct uptime_reports *reports);

/* Call it regularly. It invalidates the current view. */
void uptime_reports_poll(struct uptime_reports *reports);

/* Handles the arguments of another node's request "uptime.report". */
void uptime_reports_receive(struct uptime_reports *reports, uint64_t from, const struct value *args);

#endif
