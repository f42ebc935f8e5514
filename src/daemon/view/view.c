/* What the answers to clients are made of: the table, the core, and what this node knows of itself. What each node alone can know it also reports to the
 * leader, which tells people of any node (api/problems/own.c, docs/design/problems.md). */

#include "daemon/view/view.h"

#include <stdlib.h>
#include <string.h>

#include "api/problems/inventory.h"
#include "base/fnv.h"
#include "daemon/cluster/forward.h"
#include "daemon/programs/listing.h"
#include "io/net/device.h"
#include "io/process/pages.h"
#include "ownership/lease/restart.h"

#define HEARD_MS 3000       /* who said nothing for longer is not heard; those that rest speak more often */
#define INTRUDER_MS 3600000 /* for which people are told */
#define AGAIN_MS 30000u                  /* from report to report while nothing changes: one may have been lost with a connection */
#define REPORT_BYTES ((size_t)256 << 10) /* of the values of one */
#define ELECTION_OVERDUE_MS 5000u
#define SENT_BYTES ((size_t)32 << 10)

struct view_source
{
    const struct context *context;
    struct view_deps deps;
    struct api_notices notices; /* how they are delivered, for the answers to clients */
    const struct service_log *service_log;
    struct api_scratch scratch;
    struct api_survey survey;
    struct api_daemon daemon;
    struct core *stored_core; /* a core that is never run, for views of the stored table, or NULL */
    uint64_t leaderless_since_ms; /* 0 while this node has a leader */
    struct api_counter counters[32];
    char waits[VOTERS_MAX * NAME_SIZE + 512];
    const char *refusals[NODES_MAX];
    char own_address[ADDR_TEXT_MAX];
    struct api_hooks hooks;
    struct api_services services;
    struct listing *permitted_units;
    struct listing *programs;
    struct listing *check_programs;
    struct listing *check_files;
    uint64_t told_leader, told_ms, told_hash; /* of this node's last report */
    struct node_report
    {
        uint64_t id; /* whose; 0 = nobody's */
        struct value_arena arena;
        const struct value *args;
    } reports[NODES_MAX];
};

struct view_source *view_source_new(const struct context *context, const struct view_deps *deps)
{
    struct view_source *r = daemon_alloc(sizeof *r);

    r->context = context;
    r->deps = *deps;
    r->permitted_units = listing_new(context, UNITS_PERMIT_DIR, F_OK);
    r->programs = listing_new(context, context->config->hooks_dir, X_OK);
    r->check_programs = listing_new(context, context->config->checks_dir, X_OK);
    r->check_files = listing_new(context, context->config->checks_dir, R_OK);
    return r;
}

void view_source_free(struct view_source *r)
{
    FOR_ALL(report, r->reports) {
        value_arena_close(&report->arena);
    }
    listing_free(r->permitted_units);
    listing_free(r->programs);
    listing_free(r->check_programs);
    listing_free(r->check_files);
    free(r->stored_core);
    free(r);
}

void view_set_service_log(struct view_source *r, const struct service_log *log)
{
    r->service_log = log;
}

void view_set_notifications(struct view_source *r, struct api_notices notifications)
{
    r->notices = notifications;
}

/* ---------------------------------------------------------------- the view */

/* Lists every name by which mirror_link_named() finds an interface. */
static unsigned list_interface_names(const void *netlink, const char **ret, unsigned max)
{
    unsigned n = 0;

    FOR_MIRROR_LINKS(link, netlink_mirror(netlink)) {
        if (n < max) {
            ret[n++] = link->name;
        }
        FOR_ALL(altname, link->altnames) {
            if (n < max && (*altname)[0] != '\0') {
                ret[n++] = *altname;
            }
        }
    }
    return n;
}

/* Of a node that is not heard the last word is old. */
static const struct value *report_of(const void *ud, int node)
{
    const struct view_source *r = ud;
    const struct node_report *report = &r->reports[node];
    enum node_state state = core_node_state(r->context->core, node, daemon_now());
    bool is_heard = (state != NODE_STATE_DOWN && state != NODE_STATE_FENCED) || core_node_only_sends(r->context->core, node, daemon_now());

    return is_heard && report->id == r->context->table->nodes[node].id ? report->args : NULL;
}

static unsigned count(struct view_source *r)
{
    const struct peers_counters *peers = peers_counters(members_peers(r->deps.members));
    const struct datagram_counters *datagrams = datagrams_get_counters(r->deps.datagrams);
    const struct api_counter counters[] = {
        {"datagrams_received", datagrams->received},
        {"datagrams_malformed", r->context->counters->malformed + datagrams->oversize},
        {"datagrams_strangers", r->context->counters->wrong_sender},
        {"datagrams_other_cluster", r->context->counters->other_cluster},
        {"datagrams_other_version", r->context->counters->other_version},
        {"datagrams_dropped", datagrams->dropped},
        {"datagrams_unsealed", peers->unsealed + peers->sessionless},
        {"datagrams_forged", peers->forged},
        {"datagrams_replayed", peers->replayed},
        {"connections_refused", peers->refused},
        {"connections_unproven", peers->unproven},
        {"connections_late", peers->late},
        {"connections_crowd", peers->evicted + peers->hasty},
        {"connections_malformed", peers->malformed},
        {"connections_lost", peers->lost},
        {"hooks_run", r->hooks.run},
        {"hooks_failed", r->hooks.failed},
        {"hooks_dropped", r->hooks.dropped},
        {"connections_reset", resets_count(r->deps.resets)},
        {"connections_learned", tickles_count_learned(r->deps.tickles)},
        {"connections_tickled", tickles_count_tickled(r->deps.tickles)},
    };

    memcpy(r->counters, counters, sizeof counters);
    return countof(counters);
}

/* Returns what a node without a table waits for, or "" if the node has a table. */
static const char *describe_wait(struct view_source *r, const struct api_pair *pair)
{
    if (r->context->table->cluster_id != 0) {
        return "";
    }
    if (pair->peer[0] != '\0' && !peers_is_connected(members_peers(r->deps.members), pair->peer_id)) {
        return api_describe_pair_wait(pair, r->waits, sizeof r->waits);
    }
    return bootstrap_describe_wait(r->deps.bootstrap, r->waits, sizeof r->waits);
}

static uint64_t find_unconnected_members(const struct view_source *r, const struct table *table)
{
    uint64_t unconnected = 0;

    FOR_EACH_NODE(slot, node, table) {
        if (node->id != r->context->self && !peers_is_connected(members_peers(r->deps.members), node->id)) {
            unconnected |= 1ull << slot;
        }
    }
    return unconnected;
}

const struct table *view_get_stored_table(struct view_source *r)
{
    return fsm_get_stored_table(r->deps.fsm);
}

void view_poll_leader(struct view_source *r)
{
    if (core_leader(r->context->core) != 0) {
        r->leaderless_since_ms = 0;
    } else if (r->leaderless_since_ms == 0) {
        r->leaderless_since_ms = daemon_now_ms();
    }
}

static bool is_election_overdue(const struct view_source *r)
{
    return r->leaderless_since_ms != 0 && core_leader(r->context->core) == 0 && daemon_now_ms() >= r->leaderless_since_ms + ELECTION_OVERDUE_MS;
}

void view_use_stored_state(struct view_source *r, struct api_view *view)
{
    bool is_core_of_stored_table = core_has_stored_table(r->context->core); /* That core does not fit the live table. */
    if (r->context->caught_up || (core_leader(r->context->core) != 0 && !is_core_of_stored_table)) {
        return;
    }
    const struct table *table = fsm_get_stored_table(r->deps.fsm);
    uint64_t unconnected = find_unconnected_members(r, table);
    bool expects_leader = __builtin_popcountll(table->voters & ~unconnected) >= majority_of(table->voters) && !is_election_overdue(r);
    if (table_node_by_id(table, r->context->self) == SLOT_NONE || (expects_leader && !is_core_of_stored_table)) {
        return;
    }
    AUTO_FREE struct actions *ignored = HEAP_NEW(struct actions, 1);
    free(r->stored_core);
    r->stored_core = calloc(1, core_size());
    if (ignored == NULL || r->stored_core == NULL) {
        return;
    }
    core_init(r->stored_core, r->context->self, r->context->incarnation, table, view->now);
    core_step(r->stored_core, &(struct event){.type = EV_APPLIED, .now = view->now, .wall_ms = view->wall_ms}, ignored);
    core_assume_silent(r->stored_core, unconnected);
    view->core = r->stored_core;
    view->table = table;
    /* A node without a table exchanges no heartbeats, so only the connections show which members run. */
    r->daemon.unconnected = unconnected;
    r->daemon.heard = ~unconnected;
    r->daemon.connected = 0;
    FOR_BITS(slot, unconnected) {
        r->refusals[slot] = members_get_refusal_reason(r->deps.members, table->nodes[slot].id);
    }
}

struct api_view view_make(struct view_source *r, bool local)
{
    const struct addr *own = &r->context->config->listen.addr;
    const char *dev = context_find_interface_with_address(r->context, own);
    uint64_t close = members_busy_connections(r->deps.members); /* of the others' connections the end is noticed late */
    const char *services_error = datapath_error(r->deps.datapath);
    const struct store_room *disk = storage_disk_space(r->deps.storage);
    struct api_pair pair = arbiter_get_state(r->deps.arbiter);

    r->hooks = audit_get_api_callbacks(r->deps.audit);
    r->services = backends_report_get_api_callbacks(r->deps.backends_report);
    addresses_update_metrics(r->deps.addresses);
    r->daemon = (struct api_daemon){
        .node = r->context->name,
        .cluster = r->context->config->cluster,
        .waits = describe_wait(r, &pair),
        .pair = pair,
        .unconnected = find_unconnected_members(r, r->context->table),
        .running_hosts = member_survey_find_members(r->deps.member_survey, MEMBER_HOST_RUNS),
        .holder = r->context->core,
        .is_election_overdue = is_election_overdue(r),
        .id = r->context->self,
        .started_ms = r->context->started_ms,
        .fence = packet_fence_get_kind(r->deps.fence),
        .configured_fence = r->context->config->fence,
        .fence_why = packet_fence_explain_kind(r->deps.fence),
        .fence_error = packet_fence_get_last_error(r->deps.fence),
        .services_why = services_error[0] ? services_error : NULL,
        .service_limits = datapath_get_limits(r->deps.datapath),
        .names_interfaces = r->context->config->n_interfaces > 0,
        .listen = &r->context->config->listen,
        .off_address = kernel_has_own_address(r->deps.kernel) ? NULL : addr_format(own, r->own_address),
        .taken_address = kernel_is_own_address_duplicate(r->deps.kernel) ? addr_format(own, r->own_address) : NULL,
        .refusals = r->refusals,
        .n_keys = keys_get(r->deps.keys)->n,
        .n_counters = count(r),
        .counters = r->counters,
        .checks = health_results(r->deps.health),
        .hooks = &r->hooks,
        .units = units_get_states(r->deps.units),
        .no_reset = resets_why_unsupported(r->deps.resets),
        .services = &r->services,
        .metrics = r->context->metrics,
        .notices = &r->notices,
        .interfaces_ud = r->context->netlink,
        .interfaces = list_interface_names,
        .unit_listing = r->permitted_units,
        .program_listing = r->programs,
        .check_listing = r->check_programs,
        .check_file_listing = r->check_files,
        .list_files = listing_get_names,
        .get_digest = listing_get_digest,
        .dead_link = dev[0] && !netlink_is_up(r->context->netlink, dev) && !core_has_quorum(r->context->core, daemon_now()) ? dev : NULL,
        .lacks_carrier = dev[0] && !netlink_is_up(r->context->netlink, dev) && device_is_enabled(dev),
        .data = disk->all ? r->context->config->data : NULL,
        .free_bytes = disk->free,
        .disk_bytes = disk->all,
        .service_log = r->service_log,
        .client_reports = r->deps.client_reports,
        .get_clients_report = client_reports_get,
        .reports_ud = r,
        .report = report_of,
    };
    memset(r->refusals, 0, sizeof r->refusals);
    FOR_OTHERS(slot, node, r->context) {
        bool is_heard = peers_silent_ms(members_peers(r->deps.members), node->id) < HEARD_MS;
        r->refusals[slot] = members_get_refusal_reason(r->deps.members, node->id);
        /* A daemon that has had no leader sends no heartbeats, so its connection shows that it runs. */
        bool is_back = has_bit(close & ~r->daemon.unconnected, slot) && core_has_restarted_without_leader(r->context->core, slot);
        r->daemon.heard |= (uint64_t)(is_heard || is_back) << slot;
        if (!is_back && has_bit(close, slot) && peers_get_tcp_only_ms(members_peers(r->deps.members), node->id) >= HEARD_MS) {
            r->daemon.connected |= 1ull << slot;
        }
    }
    return (struct api_view){.core = r->context->core,
                             .table = r->context->table,
                             .daemon = &r->daemon,
                             .scratch = &r->scratch,
                             .survey = &r->survey,
                             .now = daemon_now(),
                             .wall_ms = daemon_wall_ms(),
                             .local = local};
}

/* With what takes longer to find out of this node itself. */
struct api_view view_make_with_diagnostics(struct view_source *r, bool local)
{
    struct api_view view = view_make(r, local);
    struct api_daemon *own = &r->daemon;
    const struct intruder *intruder = kernel_last_intruder(r->deps.kernel);
    const struct link *link = own_report_find_link(r->deps.own_report, intruder->dev);

    if (intruder->at_ms != 0 && view.wall_ms - intruder->at_ms < INTRUDER_MS) {
        own->intruder = intruder->what;
        own->intruder_ms = intruder->at_ms;
        own->bare_link = intruder->dev; /* unless it has an address of that family now */
        for (int i = 0; link && i < link->n_prefixes; i++) {
            own->bare_link = link->prefixes[i].addr.family == intruder->family ? NULL : own->bare_link;
        }
    }
    own->dropped_vip = packet_fence_get_dropped_vip(r->deps.fence);
    own->suspects_arp_limit = prober_has_suspected_arp_limit(r->deps.prober);
    own->lacks_rule = vip_routes_describe_uncopied_rule(r->deps.routes);
    return view;
}

bool view_advance_failure_analysis(struct view_source *r, const struct api_view *view, uint32_t budget_ms)
{
    time_ns until = view->now + budget_ms * MS;

    while (!api_survey_step(view, &r->survey)) {
        if (daemon_now() >= until) {
            return false;
        }
    }
    return true;
}

void view_release_scratch(struct view_source *r)
{
    pages_give_back(&r->scratch, sizeof r->scratch);
    free(r->stored_core);
    r->stored_core = NULL;
}

/* ---------------------------------------------------------------- reports */

bool view_refresh_listings(struct view_source *r, uint64_t since_ms)
{
    struct listing *const listings[] = {r->permitted_units, r->programs, r->check_programs, r->check_files};
    bool are_all_read = true;

    FOR_ALL(listing, listings) {
        if (!listing_is_read_since(*listing, since_ms)) {
            listing_refresh(*listing);
            are_all_read = false;
        }
    }
    return are_all_read;
}

void view_send_report(struct view_source *r)
{
    uint64_t leader = r->context->table->cluster_id ? forward_get_connected_leader(r->context, r->deps.members) : 0;

    view_refresh_listings(r, daemon_now_ms());
    if (!leader) {
        r->told_leader = 0;
        return;
    }
    AUTO_ARENA(arena, REPORT_BYTES);
    AUTO_FREE void *bytes = NULL;
    struct api_view view = view_make_with_diagnostics(r, false);
    struct value *args = api_own_report(&view, &arena);
    size_t len;

    api_put_own_inventory(&view, &arena, args);
    if (value_failed(&arena) || value_encode(args, 0, SENT_BYTES, &bytes, &len)) {
        return;
    }
    uint64_t hash = fnv64_update(FNV64_OFFSET_BASIS, bytes, len);
    if ((r->told_leader != leader || r->told_hash != hash || daemon_now_ms() >= r->told_ms + AGAIN_MS) && forward_notify_leader(r->context, r->deps.members, "node.report", args, &arena)) {
        r->told_leader = leader;
        r->told_hash = hash;
        r->told_ms = daemon_now_ms();
    }
}

void view_store_report(struct view_source *r, uint64_t from, const void *bytes, size_t len)
{
    int node = table_node_by_id(r->context->table, from);
    struct control_request request;
    const char *why;

    if (node != SLOT_NONE && len <= SENT_BYTES + 256) {
        struct node_report *report = &r->reports[node];
        value_arena_close(&report->arena);
        value_arena_init(&report->arena, REPORT_BYTES);
        report->id = control_request_decode(&report->arena, bytes, len, &request, &why) ? 0 : from;
        report->args = report->id ? request.args : NULL;
    }
}
