#ifndef VIPD_DAEMON_VIEW_VIEW_H
#define VIPD_DAEMON_VIEW_VIEW_H

/*
 * Collects the view (struct api_view), which is the data from which api/ builds its answers: the cluster
 * table, the ownership state machine, and what the modules know about this node.
 *
 * The module also sends the leader the diagnostics that only this node can know, and stores those that other
 * nodes send.
 */

#include "api/api.h"
#include "api/notify/notices.h"
#include "daemon/ports/client_reports.h"
#include "daemon/checks/health.h"
#include "daemon/cluster/bootstrap.h"
#include "daemon/cluster/datagrams.h"
#include "daemon/cluster/keys.h"
#include "daemon/cluster/members.h"
#include "daemon/cluster/storage.h"
#include "daemon/connections/resets.h"
#include "daemon/connections/tickles.h"
#include "daemon/context.h"
#include "daemon/pair/arbiter.h"
#include "daemon/programs/audit.h"
#include "daemon/programs/units.h"
#include "daemon/services/backends_report.h"
#include "daemon/services/datapath.h"
#include "daemon/reach/member_survey.h"
#include "daemon/reach/prober.h"
#include "daemon/vip/kernel.h"

struct view_source;

struct view_deps
{
    const struct own_report *own_report;
    const struct storage *storage;
    struct fsm *fsm;
    const struct members *members;
    const struct keys *keys;
    const struct bootstrap *bootstrap;
    const struct datagrams *datagrams;
    const struct packet_fence *fence;
    const struct prober *prober;
    const struct member_survey *member_survey;
    const struct addresses *addresses;
    struct vip_routes *routes;
    const struct kernel *kernel;
    struct audit *audit;
    struct units *units;
    const struct resets *resets;
    const struct tickles *tickles;
    const struct health_checks *health;
    const struct client_reports *client_reports;
    const struct arbiter *arbiter;
    const struct datapath *datapath;
    struct backends_report *backends_report;
};

struct view_source *view_source_new(const struct context *context, const struct view_deps *deps);
void view_source_free(struct view_source *source);

/* Sets the log of service that the views show. */
void view_set_service_log(struct view_source *source, const struct service_log *log);

/* Sets the callback through which the API (api/) reads the state of notifications. */
void view_set_notifications(struct view_source *source, struct api_notices notifications);

/*
 * Returns the current view. It points into this module's memory, and is valid until the next view is made.
 * `local` says that no leader has confirmed this node's table to be current.
 */
struct api_view view_make(struct view_source *source, bool local);

/*
 * Returns a view like view_make(), plus the diagnostics that take longer to collect: a VIP address that
 * another program has added here, and a routing rule of the host that could not be copied for a VIP.
 */
struct api_view view_make_with_diagnostics(struct view_source *source, bool local);

/* Continues the analysis of which single node failure the cluster survives, for up to `budget_ms`.
 * Returns whether the analysis is complete. */
bool view_advance_failure_analysis(struct view_source *source, const struct api_view *view,
                                   uint32_t budget_ms);

/* Releases the scratch memory in which replies are built, so that the kernel can reclaim its pages. */
void view_release_scratch(struct view_source *source);

/* Begins to list the programs and units that have not been listed since `since_ms`. Returns true if all have
 * been. */
bool view_refresh_listings(struct view_source *source, uint64_t since_ms);

/* Sends this node's diagnostics to the leader if they have changed, or have not been sent for a while. */
void view_send_report(struct view_source *source);

/* Stores the diagnostics that another node has sent in the encoded request "node.report". */
void view_store_report(struct view_source *source, uint64_t from, const void *bytes, size_t len);

/* Records since when this node has had no leader. Call it regularly. */
void view_poll_leader(struct view_source *r);

/* Makes a view show the state in this node's log, if the node has not applied it since its start because it
 * reaches too few voters, or because they elect no leader. */
void view_use_stored_state(struct view_source *r, struct api_view *view);

/* Returns the result of fsm_get_stored_table(). */
const struct table *view_get_stored_table(struct view_source *r);

#endif
