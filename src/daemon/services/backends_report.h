#ifndef VIPD_DAEMON_SERVICES_BACKENDS_REPORT_H
#define VIPD_DAEMON_SERVICES_BACKENDS_REPORT_H

/*
 * Reports the health of backends to the leader, and makes it available to the API (api/). On the leader,
 * this module also keeps what the other nodes have reported.
 */

#include "api/service/service.h"
#include "daemon/cluster/members.h"
#include "daemon/context.h"
#include "daemon/fence/attachment.h"
#include "daemon/services/backends.h"
#include "daemon/services/datapath.h"
#include "wire/control.h"

struct backends_report;

struct backends_report_deps
{
    const struct context *vip_context; /* Its table is the one by which this node runs services. */
    const struct members *members;
    const struct attachment *attachment;
    const struct datapath *datapath;
    const struct backends *backends;
};

struct backends_report *backends_report_new(const struct context *context,
                                            const struct backends_report_deps *deps);
void backends_report_free(struct backends_report *report);

/* Starts or stops the periodic reports about backends. If the current leader has not received a report from
 * this node yet, a report is due at once. */
void backends_report_poll(struct backends_report *report);

/* Makes the next poll report everything, because another node may lead now. */
void backends_report_schedule_full_report(struct backends_report *report);

/* Makes the next poll report everything if that node is the leader, which may have restarted. */
void backends_report_on_peer_connected(struct backends_report *report, uint64_t id);

/* Stores the request "service.report" of another node. */
void backends_report_receive(struct backends_report *report, uint64_t from,
                             const struct control_request *request);

/* Returns the callbacks through which the API (api/) reads the health and traffic of backends. */
struct api_services backends_report_get_api_callbacks(struct backends_report *report);

#endif
