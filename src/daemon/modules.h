#ifndef VIPD_DAEMON_MODULES_H
#define VIPD_DAEMON_MODULES_H

/* Creates the modules of the daemon, and connects the callbacks by which a lower module reaches a higher one.
 *
 * Only the files directly in daemon/ see this list. Each module gets just the lower modules that it uses. */

#include "daemon/context.h"
#include "daemon/cluster/admission.h"
#include "daemon/cluster/bootstrap.h"
#include "daemon/cluster/channels.h"
#include "daemon/cluster/credentials.h"
#include "daemon/cluster/datagrams.h"
#include "daemon/cluster/fsm.h"
#include "daemon/cluster/join.h"
#include "daemon/cluster/keys.h"
#include "daemon/cluster/members.h"
#include "daemon/cluster/owner_watch.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/cluster/storage.h"
#include "daemon/notify/notifications.h"
#include "daemon/control/requests.h"
#include "daemon/uptime/uptime_reports.h"
#include "daemon/view/view.h"
#include "daemon/fence/attachment.h"
#include "daemon/fence/map.h"
#include "daemon/own_report.h"
#include "daemon/pair/arbiter.h"
#include "daemon/pair/gateway_group.h"
#include "daemon/pair/presence.h"
#include "daemon/ports/port_watch.h"
#include "daemon/programs/audit.h"
#include "daemon/reach/holder_probes.h"
#include "daemon/reach/member_survey.h"
#include "daemon/reach/probe_engine.h"
#include "daemon/reach/prober.h"
#include "daemon/services/alarms.h"
#include "daemon/services/backends.h"
#include "daemon/services/backends_report.h"
#include "daemon/services/datapath.h"
#include "daemon/services/flow_count.h"
#include "daemon/services/flow_sync.h"
#include "daemon/services/flows.h"
#include "daemon/services/maps.h"
#include "daemon/services/services.h"
#include "daemon/connections/socket_sync.h"
#include "daemon/connections/tickles.h"
#include "daemon/vip/addresses.h"
#include "daemon/vip/adopt.h"
#include "daemon/bgp/bgp.h"
#include "daemon/vip/conflict.h"
#include "daemon/checks/health.h"
#include "daemon/checks/refused_clients.h"
#include "daemon/programs/hooks.h"
#include "daemon/vip/host.h"
#include "daemon/vip/kernel.h"
#include "daemon/vip/links.h"
#include "daemon/programs/owed_releases.h"
#include "daemon/connections/keeper.h"
#include "daemon/connections/move_cleanup.h"
#include "daemon/connections/resets.h"
#include "daemon/vip/referrals.h"
#include "daemon/vip/routes.h"
#include "daemon/programs/units.h"

/*
 * The callbacks by which modules ask daemon.c, the only writer of the context, to change the context. Their
 * `ud` is context->ud.
 */
struct modules_ops
{
    void (*table_replaced)(void *ud, const struct table *table);
    /* The modules of `vip_context`, and the core, are to use this table until the node has caught up. */
    void (*use_stored_table)(void *ud, const struct table *table);
    void (*caught_up)(void *ud);
    void (*renamed)(void *ud, const char *name);
    void (*joined)(void *ud, uint64_t id);
    /* The node has joined a cluster, so the daemon's startup can continue. */
    void (*join_finished)(void *ud);
};

/* All modules of the daemon. Each module may use those that are listed before it. */
struct modules
{
    const struct context *context;
    /* The context of the modules that hold VIPs. It equals `context`, except while a node that cannot apply
     * its log serves stateless VIPs from `stored_table`. */
    const struct context *vip_context;
    const struct modules_ops *ops;
    struct table *stored_table;
    bool has_tried_stored_table;

    struct own_report *own_report;
    struct storage *storage;
    struct raft_node *raft;
    struct fsm *fsm;
    struct credentials *credentials;
    struct members *members;
    struct keys *keys;
    struct admission *admission;
    struct bootstrap *bootstrap;
    struct join *join;
    struct datagrams *datagrams;
    struct owner_watch *owner_watch;
    struct channels *channels;
    struct packet_fence *fence;
    struct fence_map *fence_map;
    struct attachment *attachment;
    struct host *host;
    struct adopt *adopt;
    struct conflict_detector *conflict;
    struct addresses *addresses;
    struct vip_routes *routes;
    struct bgp *bgp;
    struct links *links;
    struct kernel *kernel;
    struct hooks *hooks;
    struct audit *audit;
    struct owed_releases *owed_releases;
    struct units *units;
    struct resets *resets;
    struct move_cleanup *move_cleanup;
    struct referrals *referrals;
    struct probe_engine *probe_engine;
    struct holder_probes *holder_probes;
    struct health_checks *health;
    struct client_reports *client_reports;
    struct refused_clients *refused_clients;
    struct port_watch *port_watch;
    struct prober *prober;
    struct member_survey *member_survey;
    struct presence *presence;
    struct gateway_group *gateway_group;
    struct owed_claim *owed_claim;
    struct gateway_trial *gateway_trial;
    struct program_trial *program_trial;
    struct arbiter *arbiter;
    struct datapath *datapath;
    struct backends *backends;
    struct backends_report *backends_report;
    struct alarms *alarms;
    struct flows *flows;
    struct flow_counter *flow_counter;
    struct flow_sync *flow_sync;
    struct tickles *tickles;
    struct socket_sync *socket_sync;
    struct keeper *keeper;
    struct service_maps *service_maps;
    struct services *services;
    struct view_source *view;
    struct notifications *notifications;
    struct uptime_reports *uptime_reports;
    struct requests *requests;
};

/* Creates all modules. None of them has opened anything yet. */
void modules_create(struct modules *modules, const struct context *context, const struct context *vip_context,
                    const struct modules_ops *ops);

/* Lets a node that cannot apply its log serve stateless VIPs from the table that the whole log would give
 * (docs/design/stateless.md). Call it every second. */
void modules_use_stored_table_if_due(struct modules *modules);

/* Returns the table whose voters and VIPs a node without a quorum asks for by ARP or ND. A node that has
 * started without a leader cannot apply its log, so it gets the table that it has stored. */
const struct table *modules_get_surveyed_table(const struct modules *modules);

/* Lets such a node receive the replies on the interfaces of its stored table. Call it every second. */
void modules_watch_stored_links(const struct modules *modules);

/* Frees all modules. The loop must have closed its handles. */
void modules_free(struct modules *modules);

#endif
