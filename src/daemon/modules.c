#include "daemon/modules.h"

#include <errno.h>
#include <stdlib.h>

#include "daemon/cluster/yield.h"
#include "table/vip/stateless.h"

/* A node that has a leader is about to apply its log, unless a disk commits nothing. */
#define CATCH_UP_WAIT_MS 3000
/* No live table has this value in `changed`, so every module notices the return to the live table. */
#define STORED_TABLE_CHANGED (UINT64_MAX - 1)

/* ---------------------------------------------------------------- A start without a quorum */

static void begin_to_hold_vips(struct modules *modules)
{
    /* The programs of services are attached together with the fence. */
    services_prepare_first_attachment(modules->services);
    kernel_caught_up(modules->kernel);
}

/* Returns a new table with all entries of the log, or NULL if the modules of VIPs cannot use one. */
static struct table *build_stored_table(void *ud)
{
    struct modules *modules = ud;

    if (fsm_awaits_format_switch(modules->fsm)) {
        return NULL;
    }
    return fsm_build_stored_table(modules->fsm);
}

static bool should_try_stored_table(const struct modules *modules)
{
    const struct context *context = modules->context;

    if (context->caught_up || modules->has_tried_stored_table || context->phase != PHASE_RUNNING) {
        return false;
    }
    bool expects_log =
        core_leader(context->core) != 0 && daemon_wall_ms() < context->started_ms + CATCH_UP_WAIT_MS;
    if (expects_log || !storage_is_member(modules->storage)) {
        return false;
    }
    return adopt_count_earlier_addresses(modules->adopt) == 0 ||
           !adopt_needs_leader(modules->adopt, fsm_get_stored_table(modules->fsm));
}

void modules_use_stored_table_if_due(struct modules *modules)
{
    if (!should_try_stored_table(modules)) {
        return;
    }
    modules->has_tried_stored_table = true;
    struct table *table = modules->context->config->witness ? NULL : build_stored_table(modules);
    if (table == NULL || !stateless_is_used(table)) {
        free(table);
        adopt_remove_earlier_addresses(modules->adopt);
        return;
    }
    table->changed = STORED_TABLE_CHANGED;
    modules->stored_table = table;
    modules->ops->use_stored_table(modules->context->ud, table);
    kernel_table_changed(modules->kernel);
    begin_to_hold_vips(modules);
    adopt_forget(modules->adopt);
    POST_EVENT(modules->context, EV_APPLIED);
}

const struct table *modules_get_surveyed_table(const struct modules *modules)
{
    const struct context *context = modules->context;

    /* While a leader sends entries, the stored table would be built again after each of them. */
    if (context->core == NULL || core_leader(context->core) != 0 ||
        daemon_wall_ms() < context->started_ms + CATCH_UP_WAIT_MS) {
        return modules->vip_context->table;
    }
    return fsm_get_stored_table(modules->fsm);
}

void modules_watch_stored_links(const struct modules *modules)
{
    const struct table *table = modules_get_surveyed_table(modules);
    int self = table_node_by_id(table, modules->context->self);
    char names[LINKS_MAX][DEV_SIZE];

    if (modules->context->phase != PHASE_RUNNING || modules->vip_context->caught_up) {
        return;
    }
    if (table == modules->vip_context->table || self == SLOT_NONE) {
        return;
    }
    const struct node *node = &table->nodes[self];
    int n_names = MIN(node->n_links, LINKS_MAX); /* An interface may be listed under several names. */
    for (int i = 0; i < n_names; i++) {
        TEXT_COPY(names[i], node->links[i].name);
    }
    conflict_set_links(modules->conflict, (const char(*)[DEV_SIZE])names, n_names);
}

static void return_to_live_table(struct modules *modules)
{
    modules->ops->caught_up(modules->context->ud);
    free(modules->stored_table);
    modules->stored_table = NULL;
    kernel_table_changed(modules->kernel);
    keeper_poll(modules->keeper);
    links_update(modules->links);
    vip_routes_schedule_repair(modules->routes);
}

/* ---------------------------------------------------------------- Callbacks of cluster/ */

static int on_raft_write_done(void *ud, struct consensus_job *job, int status)
{
    struct modules *modules = ud;

    return consensus_persisted(raft_node_consensus(modules->raft), job, status, daemon_now_ms());
}

static bool send_raft_message(void *ud, uint64_t to, const void *frame, size_t len)
{
    struct modules *modules = ud;
    struct peers *peers = members_peers(modules->members);

    return peers && peers_send(peers, to, CHANNEL_RAFT, frame, len) != -ENOTCONN;
}

static void on_command_applied(void *ud, const struct command *command, const struct outcome *outcome,
                               uint64_t changed_before)
{
    struct modules *modules = ud;

    members_skip_command(modules->members, command, changed_before);
    if (modules->stored_table != NULL) {
        return;
    }
    kernel_skip_command(modules->kernel, command, changed_before);
    if (outcome->code == OUTCOME_DONE) {
        kernel_command_applied(modules->kernel, command);
    }
}

static void on_log_entry_applied(void *ud, uint64_t index, uint64_t request, const struct outcome *outcome)
{
    struct modules *modules = ud;

    requests_answer_applied_entry(modules->requests, index, request, outcome);
}

static void on_table_changed(void *ud)
{
    struct modules *modules = ud;

    members_table_changed(modules->members);
    admission_on_table_changed(modules->admission);
    /*
     * kernel_table_changed() scans all VIPs. So while the log is replayed at startup it is not called for
     * each entry, but once in on_raft_log_caught_up().
     */
    if (modules->context->caught_up) {
        kernel_table_changed(modules->kernel);
    }
}

static void on_table_replaced(void *ud, const struct table *table)
{
    struct modules *modules = ud;

    modules->ops->table_replaced(modules->context->ud, table);
    kernel_table_changed(modules->kernel);
}

static void on_snapshot_installed(void *ud)
{
    struct modules *modules = ud;

    if (modules->context->caught_up) {
        links_update(modules->links); /* The tracked interfaces may have changed. */
    }
}

static void on_raft_log_caught_up(void *ud)
{
    struct modules *modules = ud;

    if (modules->stored_table != NULL) {
        return_to_live_table(modules);
        return;
    }
    kernel_table_changed(modules->kernel);
    modules->ops->caught_up(modules->context->ud);
    keeper_poll(modules->keeper); /* The grace of adopted VIPs must begin before the fence is attached. */
    begin_to_hold_vips(modules);
}

static void on_own_node_renamed(void *ud, const char *name)
{
    struct modules *modules = ud;

    modules->ops->renamed(modules->context->ud, name);
}

static void on_role_changed(void *ud, bool is_leader)
{
    struct modules *modules = ud;

    if (!is_leader) {
        bootstrap_on_leadership_lost(modules->bootstrap);
    }
    admission_on_role_changed(modules->admission);
    members_update_idle_connections(modules->members);
    requests_leader_changed(modules->requests);
    backends_report_schedule_full_report(modules->backends_report);
}

static void on_read_confirmed(void *ud, uint64_t round)
{
    struct modules *modules = ud;

    requests_round_confirmed(modules->requests, round);
}

static void on_entries_superseded(void *ud)
{
    struct modules *modules = ud;

    yield_save_superseded(modules->context, modules->storage, fsm_get_stored_table(modules->fsm));
}

static void on_node_removed(void *ud)
{
    struct modules *modules = ud;

    requests_node_removed(modules->requests);
}

static void on_joined(void *ud, uint64_t id)
{
    struct modules *modules = ud;

    modules->ops->joined(modules->context->ud, id);
    requests_stop_listening(modules->requests); /* Startup opens the socket again, then for all requests. */
}

static void on_join_finished(void *ud)
{
    struct modules *modules = ud;

    modules->ops->join_finished(modules->context->ud);
}

static void on_flows_received(void *ud, int node, const void *bytes, size_t len)
{
    struct modules *modules = ud;

    switch (flows_get_datagram_content_kind(bytes)) {
    case FLOWS_OF_SERVICES:
        flow_sync_receive(modules->flow_sync, node, bytes, len);
        break;
    case FLOWS_OF_SOCKETS:
        socket_sync_receive(modules->socket_sync, node, bytes, len);
        break;
    }
}

static void on_peer_connected(void *ud, uint64_t id)
{
    struct modules *modules = ud;

    requests_leader_changed(modules->requests);
    flow_sync_on_peer_connected(modules->flow_sync, id);
    socket_sync_on_peer_connected(modules->socket_sync, id);
    backends_report_on_peer_connected(modules->backends_report, id);
}

static void on_peer_disconnected(void *ud, uint64_t id)
{
    struct modules *modules = ud;

    requests_peer_disconnected(modules->requests, id);
}

static void on_request_received(void *ud, uint64_t from, const void *data, size_t len)
{
    struct modules *modules = ud;

    requests_handle_forwarded(modules->requests, from, data, len);
}

static void on_reply_received(void *ud, uint64_t from, const void *data, size_t len)
{
    struct modules *modules = ud;

    requests_reply_received(modules->requests, from, data, len);
}

static void on_join_request_received(void *ud, uint64_t guest, const struct addr *from, uint64_t until_s,
                                     const void *data, size_t len)
{
    struct modules *modules = ud;

    requests_handle_join_request(modules->requests, guest, from, until_s, data, len);
}

static const struct storage_ops STORAGE_OPS = {.written = on_raft_write_done};
static const struct admission_ops ADMISSION_OPS = {.removed = on_node_removed};
static const struct join_ops JOIN_OPS = {.joined = on_joined, .finished = on_join_finished};
static const struct datagrams_ops DATAGRAMS_OPS = {.flows_received = on_flows_received};

static const struct fsm_ops FSM_OPS = {
    .send = send_raft_message,
    .command_applied = on_command_applied,
    .entry_done = on_log_entry_applied,
    .table_changed = on_table_changed,
    .table_replaced = on_table_replaced,
    .snapshot_installed = on_snapshot_installed,
    .caught_up = on_raft_log_caught_up,
    .renamed = on_own_node_renamed,
    .role_changed = on_role_changed,
    .read_confirmed = on_read_confirmed,
    .entries_superseded = on_entries_superseded,
};

static const struct channels_ops CHANNELS_OPS = {
    .connected = on_peer_connected,
    .disconnected = on_peer_disconnected,
    .request_received = on_request_received,
    .reply_received = on_reply_received,
    .guest_request_received = on_join_request_received,
};

/* ---------------------------------------------------------------- Callbacks of fence/ and vip/ */

static void update_links(void *ud)
{
    struct modules *modules = ud;

    links_update(modules->links);
}

static void on_host_rules_changed(void *ud)
{
    struct modules *modules = ud;

    vip_routes_schedule_repair(modules->routes);
}

static void on_vip_claimed(void *ud, int vip, const uint8_t mac[MAC_SIZE])
{
    struct modules *modules = ud;

    presence_handle_vip_claim(modules->presence, modules->vip_context->table, vip, mac);
}

static void on_neighbour_seen(void *ud, const struct addr *addr, const uint8_t mac[MAC_SIZE])
{
    struct modules *modules = ud;

    presence_handle_neighbour(modules->presence, addr);
}

static void on_arp_nd_message(void *ud, const struct arp_nd *message, const char *dev)
{
    struct modules *modules = ud;
    const struct table *table = modules_get_surveyed_table(modules);

    if (modules->vip_context->caught_up) {
        prober_handle_message(modules->prober, message, dev);
        presence_handle_message(modules->presence, message, dev);
        gateway_trial_handle_message(modules->gateway_trial, message, dev);
    }
    referrals_handle_message(modules->referrals, message, dev);
    member_survey_handle_message(modules->member_survey, table, message);
}

/*
 * Updates the states of VIPs in the load balancer's eBPF maps. One use is before addresses are added, so
 * that a VIP's services work as soon as its address exists.
 */
static void update_service_states(void *ud)
{
    struct modules *modules = ud;

    datapath_update_vip_states(modules->datapath);
}

/* The keeper uses the live table, in which a slot of the stored table can be another VIP. */
static void prepare_keeper_for_vip(struct modules *modules, int slot)
{
    if (modules->stored_table == NULL) {
        keeper_prepare_vip(modules->keeper, slot);
    }
}

static void prepare_for_vip_address(void *ud, int slot)
{
    struct modules *modules = ud;

    datapath_clear_neighbour_deleted_flag(modules->datapath, slot);
    vip_routes_prepare_subnet(modules->routes, slot);
    prepare_keeper_for_vip(modules, slot);
}

static void install_routes_of_vip(void *ud, int slot)
{
    struct modules *modules = ud;

    vip_routes_install(modules->routes, slot);
    prepare_keeper_for_vip(modules, slot); /* An interim route comes without prepare_for_vip_address(). */
}

static void hand_over_services_of_vip(void *ud, const struct addr *addr)
{
    struct modules *modules = ud;

    services_hand_over_vip(modules->services, addr);
}

static bool is_resetting_connections(void *ud, int slot)
{
    const struct modules *modules = ud;

    return services_is_resetting_vip(modules->services, slot);
}

static bool can_forward_services(void *ud)
{
    const struct modules *modules = ud;

    return services_can_forward(modules->services);
}

static void on_address_renewal_begins(void *ud)
{
    struct modules *modules = ud;

    vip_routes_repair_next_batch(modules->routes);
}

static void on_fence_attached(void *ud)
{
    struct modules *modules = ud;

    kernel_fence_attached(modules->kernel);
}

static void on_earlier_fence_incomplete(void *ud)
{
    struct modules *modules = ud;

    kernel_abandon_earlier_fence(modules->kernel);
}

static void on_extra_check_run(void *ud, int check, bool has_failed)
{
    struct modules *modules = ud;

    refused_clients_handle_run(modules->refused_clients, check, has_failed);
}

static const struct host_ops HOST_OPS = {.rules_changed = on_host_rules_changed};
static const struct vip_routes_ops ROUTES_OPS = {.is_resetting = is_resetting_connections,
                                                 .can_forward = can_forward_services};
static const struct bgp_ops BGP_OPS = {.sessions_changed = update_links};
static const struct kernel_ops KERNEL_OPS = {.holdings_changed = update_service_states,
                                             .build_stored_table = build_stored_table};

static const struct conflict_ops CONFLICT_OPS = {
    .vip_claimed = on_vip_claimed,
    .neighbour_seen = on_neighbour_seen,
    .message_seen = on_arp_nd_message,
};

static const struct addresses_ops ADDRESSES_OPS = {
    .batch_begins = update_service_states,
    .before_add = prepare_for_vip_address,
    .after_add = install_routes_of_vip,
    .before_remove = hand_over_services_of_vip,
    .renewal_begins = on_address_renewal_begins,
};

/* ---------------------------------------------------------------- Creating the modules */

static void create_cluster_modules(struct modules *modules)
{
    const struct context *context = modules->context;

    modules->storage = storage_new(context, &STORAGE_OPS, modules);
    modules->raft = raft_node_new(context);
    modules->fsm = fsm_new(context, modules->storage, modules->raft, &FSM_OPS, modules);
    modules->credentials = credentials_new(context, modules->storage);
    modules->members = members_new(context, &(struct members_deps){.storage = modules->storage,
                                                                   .credentials = modules->credentials,
                                                                   .raft = modules->raft,
                                                                   .fsm = modules->fsm});
    modules->keys = keys_new(context, modules->members);
    modules->admission = admission_new(context,
                                       &(struct admission_deps){.storage = modules->storage,
                                                                .credentials = modules->credentials,
                                                                .raft = modules->raft,
                                                                .fsm = modules->fsm,
                                                                .members = modules->members},
                                       &ADMISSION_OPS, modules);
    modules->bootstrap = bootstrap_new(context, &(struct bootstrap_deps){.storage = modules->storage,
                                                                         .credentials = modules->credentials,
                                                                         .raft = modules->raft,
                                                                         .fsm = modules->fsm,
                                                                         .members = modules->members});
    modules->join = join_new(context,
                             &(struct join_deps){.storage = modules->storage,
                                                 .credentials = modules->credentials,
                                                 .members = modules->members,
                                                 .keys = modules->keys,
                                                 .admission = modules->admission},
                             &JOIN_OPS, modules);
    modules->datagrams = datagrams_new(context, modules->members, modules->raft, &DATAGRAMS_OPS, modules);
    modules->channels = channels_new(context,
                                     &(struct channels_deps){.raft = modules->raft,
                                                             .members = modules->members,
                                                             .keys = modules->keys,
                                                             .admission = modules->admission,
                                                             .bootstrap = modules->bootstrap,
                                                             .datagrams = modules->datagrams},
                                     &CHANNELS_OPS, modules);
}

static void create_vip_modules(struct modules *modules)
{
    const struct context *context = modules->vip_context;

    const struct fence_listener fence_listener = {.attached = on_fence_attached,
                                                  .coverage_changed = update_links,
                                                  .earlier_fence_incomplete = on_earlier_fence_incomplete,
                                                  .ud = modules};
    modules->attachment = attachment_new(context);
    modules->fence = packet_fence_new(context, modules->own_report, modules->attachment, &fence_listener);
    modules->fence_map = fence_map_new(context, modules->own_report, modules->fence);
    modules->host = host_new(context, modules->fence_map, &HOST_OPS, modules);
    modules->adopt = adopt_new(context, modules->fence, modules->fence_map);
    modules->conflict = conflict_new(context, &CONFLICT_OPS, modules);
    modules->addresses = addresses_new(context,
                                       &(struct addresses_deps){.own_report = modules->own_report,
                                                                .fence = modules->fence,
                                                                .map = modules->fence_map,
                                                                .conflict = modules->conflict},
                                       &ADDRESSES_OPS, modules);
    modules->routes = vip_routes_new(context,
                                     &(struct vip_routes_deps){.own_report = modules->own_report,
                                                               .host = modules->host,
                                                               .adopt = modules->adopt,
                                                               .addresses = modules->addresses},
                                     &ROUTES_OPS, modules);
    modules->bgp =
        bgp_new(context,
                &(struct bgp_deps){
                    .own_report = modules->own_report, .host = modules->host, .routes = modules->routes},
                &BGP_OPS, modules);
    modules->links = links_new(context, &(struct links_deps){.own_report = modules->own_report,
                                                             .map = modules->fence_map,
                                                             .fence = modules->fence,
                                                             .host = modules->host,
                                                             .conflict = modules->conflict,
                                                             .addresses = modules->addresses,
                                                             .routes = modules->routes,
                                                             .bgp = modules->bgp});
    modules->kernel = kernel_new(context,
                                 &(struct kernel_deps){.own_report = modules->own_report,
                                                       .map = modules->fence_map,
                                                       .fence = modules->fence,
                                                       .attachment = modules->attachment,
                                                       .host = modules->host,
                                                       .adopt = modules->adopt,
                                                       .conflict = modules->conflict,
                                                       .addresses = modules->addresses,
                                                       .routes = modules->routes,
                                                       .bgp = modules->bgp,
                                                       .links = modules->links},
                                 &KERNEL_OPS, modules);
    modules->hooks = hooks_new(context);
    modules->audit = audit_new(modules->context, modules->hooks);
    modules->owed_releases = owed_releases_new(context, modules->hooks);
    modules->units = units_new(modules->context);
    modules->probe_engine = probe_engine_new(context);
    modules->owner_watch = owner_watch_new(modules->context, modules->datagrams, modules->fence);
    modules->holder_probes = holder_probes_new(context, modules->probe_engine);
    modules->health = health_new(context, modules->host, modules->units, on_extra_check_run, modules);
    modules->refused_clients = refused_clients_new(modules->context, modules->fence, modules->health);
}

static void create_service_modules(struct modules *modules)
{
    const struct context *context = modules->vip_context;

    modules->datapath = datapath_new(context);
    modules->backends = backends_new(context, modules->datapath);
    modules->backends_report = backends_report_new(
        modules->context, &(struct backends_report_deps){.vip_context = context,
                                                         .members = modules->members,
                                                         .attachment = modules->attachment,
                                                         .datapath = modules->datapath,
                                                         .backends = modules->backends});
    modules->flows = flows_new(context, modules->datagrams, modules->datapath);
    modules->flow_counter = flow_counter_new(context, modules->datapath, modules->backends, modules->flows);
    modules->flow_sync = flow_sync_new(context, &(struct flow_sync_deps){.members = modules->members,
                                                                         .datagrams = modules->datagrams,
                                                                         .hooks = modules->hooks,
                                                                         .datapath = modules->datapath,
                                                                         .flows = modules->flows,
                                                                         .counter = modules->flow_counter});
    modules->tickles = tickles_new(modules->context);
    modules->socket_sync =
        socket_sync_new(modules->context, modules->members, modules->datagrams, modules->tickles);
    modules->resets = resets_new(modules->context, socket_sync_get_table(modules->socket_sync));
    modules->keeper = keeper_new(modules->context,
                                 &(struct keeper_deps){.fence = modules->fence,
                                                       .resets = modules->resets,
                                                       .sockets = socket_sync_get_table(modules->socket_sync),
                                                       .tickles = modules->tickles});
    modules->move_cleanup = move_cleanup_new(modules->context, modules->resets,
                                             socket_sync_get_table(modules->socket_sync), modules->keeper);
    modules->client_reports = client_reports_new(modules->context, modules->members);
    modules->port_watch = port_watch_new(
        modules->context, &(struct port_watch_deps){.fence = modules->fence,
                                                    .hooks = modules->hooks,
                                                    .members = modules->members,
                                                    .keeper = modules->keeper,
                                                    .raft = modules->raft,
                                                    .engine = modules->probe_engine,
                                                    .arp_queue = conflict_get_arp_queue(modules->conflict),
                                                    .reports = modules->client_reports});
    modules->alarms = alarms_new(modules->context, modules->raft, modules->backends_report);
    modules->service_maps =
        service_maps_new(context, modules->datapath, modules->backends, modules->flow_sync);
    modules->services = services_new(context, &(struct services_deps){.own_report = modules->own_report,
                                                                      .storage = modules->storage,
                                                                      .fence = modules->fence,
                                                                      .attachment = modules->attachment,
                                                                      .datapath = modules->datapath,
                                                                      .flows = modules->flows,
                                                                      .counter = modules->flow_counter,
                                                                      .flow_sync = modules->flow_sync,
                                                                      .maps = modules->service_maps});
}

static void create_pair_modules(struct modules *modules)
{
    const struct context *context = modules->context;

    modules->presence = presence_new(context, &(struct presence_deps){.own_report = modules->own_report,
                                                                      .members = modules->members,
                                                                      .conflict = modules->conflict});
    modules->gateway_group = gateway_group_new(context, modules->own_report);
    modules->owed_claim = owed_claim_new(context, modules->storage);
    modules->gateway_trial = gateway_trial_new(context, modules->presence);
    modules->program_trial = program_trial_new(context);
    modules->arbiter = arbiter_new(context, &(struct arbiter_deps){.storage = modules->storage,
                                                                   .raft = modules->raft,
                                                                   .presence = modules->presence,
                                                                   .owed_claim = modules->owed_claim,
                                                                   .gateway_trial = modules->gateway_trial,
                                                                   .program_trial = modules->program_trial});
}

static void create_control_modules(struct modules *modules)
{
    const struct context *context = modules->context;

    modules->view =
        view_source_new(context, &(struct view_deps){.own_report = modules->own_report,
                                                     .fsm = modules->fsm,
                                                     .storage = modules->storage,
                                                     .members = modules->members,
                                                     .keys = modules->keys,
                                                     .bootstrap = modules->bootstrap,
                                                     .datagrams = modules->datagrams,
                                                     .fence = modules->fence,
                                                     .prober = modules->prober,
                                                     .member_survey = modules->member_survey,
                                                     .addresses = modules->addresses,
                                                     .routes = modules->routes,
                                                     .kernel = modules->kernel,
                                                     .audit = modules->audit,
                                                     .units = modules->units,
                                                     .resets = modules->resets,
                                                     .tickles = modules->tickles,
                                                     .health = modules->health,
                                                     .client_reports = modules->client_reports,
                                                     .arbiter = modules->arbiter,
                                                     .datapath = modules->datapath,
                                                     .backends_report = modules->backends_report});
    modules->notifications = notifications_new(context, modules->raft, modules->members, modules->storage,
                                               modules->view, modules->member_survey);
    view_set_notifications(modules->view, notifications_get_api_callbacks(modules->notifications));
    modules->uptime_reports =
        uptime_reports_new(context, &(struct uptime_reports_deps){.adopt = modules->adopt,
                                                                  .raft = modules->raft,
                                                                  .members = modules->members,
                                                                  .storage = modules->storage,
                                                                  .view = modules->view});
    modules->requests =
        requests_new(context, &(struct requests_deps){.credentials = modules->credentials,
                                                      .raft = modules->raft,
                                                      .fsm = modules->fsm,
                                                      .members = modules->members,
                                                      .keys = modules->keys,
                                                      .bootstrap = modules->bootstrap,
                                                      .addresses = modules->addresses,
                                                      .backends_report = modules->backends_report,
                                                      .presence = modules->presence,
                                                      .arbiter = modules->arbiter,
                                                      .port_watch = modules->port_watch,
                                                      .view = modules->view,
                                                      .notifications = modules->notifications,
                                                      .uptime_reports = modules->uptime_reports});
}

void modules_create(struct modules *modules, const struct context *context, const struct context *vip_context,
                    const struct modules_ops *ops)
{
    modules->context = context;
    modules->vip_context = vip_context;
    modules->ops = ops;
    modules->own_report = own_report_new(vip_context);
    create_cluster_modules(modules);
    create_vip_modules(modules);
    modules->prober =
        prober_new(context, modules->probe_engine, modules->own_report, modules->fence, modules->conflict);
    modules->referrals = referrals_new(context, modules->conflict);
    modules->member_survey = member_survey_new(context, modules->probe_engine, modules->conflict);
    create_pair_modules(modules);
    create_service_modules(modules);
    create_control_modules(modules);
}

void modules_free(struct modules *modules)
{
    requests_free(modules->requests);
    uptime_reports_free(modules->uptime_reports);
    notifications_free(modules->notifications);
    view_source_free(modules->view);
    services_free(modules->services);
    service_maps_free(modules->service_maps);
    keeper_free(modules->keeper);
    socket_sync_free(modules->socket_sync);
    tickles_free(modules->tickles);
    flow_sync_free(modules->flow_sync);
    flow_counter_free(modules->flow_counter);
    flows_free(modules->flows);
    alarms_free(modules->alarms);
    backends_report_free(modules->backends_report);
    backends_free(modules->backends);
    datapath_free(modules->datapath);
    arbiter_free(modules->arbiter);
    program_trial_free(modules->program_trial);
    gateway_trial_free(modules->gateway_trial);
    owed_claim_free(modules->owed_claim);
    gateway_group_free(modules->gateway_group);
    presence_free(modules->presence);
    member_survey_free(modules->member_survey);
    referrals_free(modules->referrals);
    prober_free(modules->prober);
    port_watch_free(modules->port_watch);
    refused_clients_free(modules->refused_clients);
    client_reports_free(modules->client_reports);
    health_free(modules->health);
    holder_probes_free(modules->holder_probes);
    owner_watch_free(modules->owner_watch);
    probe_engine_free(modules->probe_engine);
    move_cleanup_free(modules->move_cleanup);
    resets_free(modules->resets);
    units_free(modules->units);
    owed_releases_free(modules->owed_releases);
    hooks_free(modules->hooks);
    audit_free(modules->audit);
    kernel_free(modules->kernel);
    links_free(modules->links);
    bgp_free(modules->bgp);
    vip_routes_free(modules->routes);
    addresses_free(modules->addresses);
    conflict_free(modules->conflict);
    adopt_free(modules->adopt);
    host_free(modules->host);
    attachment_free(modules->attachment);
    fence_map_free(modules->fence_map);
    packet_fence_free(modules->fence);
    channels_free(modules->channels);
    datagrams_free(modules->datagrams);
    join_free(modules->join);
    bootstrap_free(modules->bootstrap);
    admission_free(modules->admission);
    keys_free(modules->keys);
    members_free(modules->members);
    credentials_free(modules->credentials);
    fsm_free(modules->fsm);
    raft_node_free(modules->raft);
    storage_free(modules->storage);
    own_report_free(modules->own_report);
    free(modules->stored_table);
}
