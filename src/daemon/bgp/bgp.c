#include "daemon/bgp/bgp.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/data_files.h"
#include "daemon/timer.h"
#include "daemon/bgp/bfd_guard.h"
#include "daemon/bgp/bgp_file.h"
#include "io/bgp/bird_include.h"
#include "daemon/bgp/bgp_retention.h"
#include "daemon/vip/redirects.h"
#include "table/bgp.h"

/* A BGP session that goes down is noticed within this time. If BIRD exits, that is noticed at once. */
#define POLL_INTERVAL_MS 500
#define BGP_PORT 179

/* An established BGP session that lacks BFD or routes is reported only after this time, because BFD and the
 * routes normally come up shortly after the session. */
#define FAULT_DELAY_MS 5000

/* If BIRD has rejected its configuration file, it is asked to reload the file at this interval, because the
 * user may have corrected an included file. */
#define RELOAD_RETRY_MS 5000

/* The time limit for BIRD's reply to a query if BFD is in use. With BFD, routers may drop the sessions of a
 * hung BIRD long before the BGP hold time has passed. */
#define REPLY_TIMEOUT_WITH_BFD_MS 3000

/* After reconciling the routes of VIPs, the polls wait this many times as long as that took before they
 * reconcile again. With the largest number of VIPs, reconciling takes tens of milliseconds. */
#define RECONCILE_PAUSE_FACTOR 100
#define RECONCILE_PAUSE_MAX_MS 3000

/* A BIRD that systemd restarts has this long to establish a session. A stop looks like a restart for a
 * moment, so the polls are more frequent while BIRD does not run. */
#define RESTART_MAX_MS 8000
#define RESTART_POLL_MS 20

#define FAMILIES_N 2
static const uint8_t FAMILY_BITS[FAMILIES_N] = {LINK_IPV4, LINK_IPV6};

struct bgp
{
    const struct context *context;
    struct bgp_deps deps;
    const struct bgp_ops *ops;
    void *ud;
    struct timer poll_timer;
    struct bgp_neighbors wanted;
    struct bgp_file file;
    struct redirects *redirects;
    struct bfd_guard *bfd_guard;
    bool was_leased;
    time_ns next_reconcile;

    struct bird bird;
    bool must_reload;         /* BIRD has not yet read the current file. */
    uint64_t reloaded_ms;     /* when BIRD was last asked to read its file */
    uint64_t reconfigured_ms; /* when the file last changed */
    char config_error[BIRD_ERROR_SIZE];
    bool bird_runs_bfd;
    bool is_bird_missing; /* The last query got no reply. */

    /* The first poll has ended, with the sessions' states or with the result that BIRD does not run. */
    bool has_polled;
    unsigned n_sessions;
    struct neighbor sessions[NEIGHBORS_MAX]; /* the result of the last poll, in the order of `wanted` */
    uint64_t faulty_since_ms[NEIGHBORS_MAX]; /* since when an established session has had a fault, or 0 */
    struct bgp_retention retentions[FAMILIES_N];
};

static void poll_sessions(void *ud);

static bool is_bgp_enabled(const struct context *context)
{
    if (context->config->witness) {
        return false;
    }
    return context->table->settings.bgp_as != 0 || context->config->bgp.uses_host_daemon;
}

/* ---------------------------------------------------------------- The state of the sessions */

static const struct neighbor *find_previous_session(const struct bgp *bgp, const struct neighbor *session)
{
    FOR_FIRST(previous, bgp->sessions, bgp->n_sessions) {
        if (addr_equal(&previous->at.addr, &session->at.addr) && streq(previous->dev, session->dev)) {
            return previous;
        }
    }
    return NULL;
}

/* Returns the initial state of the BGP session with the neighbor `wanted`. The session is marked as down, and
 * has only the fields that do not come from BIRD. */
static struct neighbor make_initial_session_state(const struct bgp *bgp, const struct bgp_neighbor *wanted)
{
    const struct config_bgp *own = &bgp->context->config->bgp;
    struct neighbor session = {
        .at = {.addr = wanted->session.addr, .port = BGP_PORT},
        .as = bgp_file_get_as_number(bgp->context),
        .details = {.router_as = wanted->session.as,
                    .source = wanted->source,
                    .families = wanted->session.families,
                    .multihop_ttl = wanted->session.multihop_ttl,
                    .is_gateway = wanted->is_gateway,
                    .uses_host_daemon = own->uses_host_daemon,
                    .has_password = own->password[0] != '\0'},
    };

    TEXT_COPY(session.dev, wanted->dev);
    return session;
}

static enum neighbor_bfd get_bfd_state(const struct bird_status *status, const struct bird_neighbor *wanted)
{
    FOR_FIRST(peer, status->bfd_peers, status->n_bfd_peers) {
        if (addr_equal(&peer->addr, &wanted->addr) &&
            (wanted->dev[0] == '\0' || streq(peer->dev, wanted->dev))) {
            return NEIGHBOR_BFD_UP;
        }
    }
    return wanted->bfd ? NEIGHBOR_BFD_DOWN : NEIGHBOR_BFD_OFF;
}

static void apply_bird_status(struct neighbor *session, const struct bgp_neighbor *wanted,
                              const struct neighbor *previous, const struct bird_status *status)
{
    const struct bird_session *state = &status->sessions[wanted->session.index];
    struct neighbor_details *details = &session->details;

    session->up = state->up;
    details->bfd = (uint8_t)get_bfd_state(status, &wanted->session);
    if (state->up) {
        details->router_as = state->router_as;
        details->n_routes = state->n_exported;
        details->up_families = state->up_families & details->families;
        if (state->source.family != 0) {
            details->source = state->source;
        }
    } else if (state->is_router_restarting && previous) {
        details->is_restarting = true;
        details->up_families = neighbor_get_routed_families(previous);
        TEXT_COPY(session->why, "the router is in a graceful restart, and keeps the routes");
    } else if (wanted->obstacle) {
        TEXT_COPY(session->why, wanted->obstacle);
    } else {
        details->error = (uint8_t)state->error;
        TEXT_COPY(session->why, state->why);
    }
}

/* Returns how many routes of these address families this node should be announcing. */
static uint32_t count_wanted_routes(const struct bgp *bgp, uint8_t families)
{
    const struct context *context = bgp->context;
    int self = context_own_slot(context);
    time_ns now = daemon_now();
    uint32_t n = 0;

    if (self == SLOT_NONE || !core_is_leased(context->core, now)) {
        return 0;
    }
    FOR_VIPS(slot, vip, context->table) {
        if ((link_family_bit(vip->address.addr.family) & families) == 0 ||
            !vip_routes_is_announcer(bgp->deps.routes, vip)) {
            continue;
        }
        if (vip->owner != self ||
            (context_host_has_vip(context, vip) && core_may_hold(context->core, slot, now))) {
            n++;
        }
    }
    return n;
}

/* Records in `fault` and `why` what has been wrong with an established session for FAULT_DELAY_MS. */
static void describe_lasting_fault(struct bgp *bgp, unsigned index, struct neighbor *session)
{
    const struct neighbor_details *details = &session->details;
    uint32_t n_wanted = count_wanted_routes(bgp, details->up_families);
    bool lacks_routes = details->n_routes < n_wanted;
    bool lacks_bfd = bgp->context->table->settings.bgp_bfd && details->bfd != NEIGHBOR_BFD_UP;
    uint64_t now_ms = daemon_now_ms();

    if (!session->up || (!lacks_routes && !lacks_bfd)) {
        bgp->faulty_since_ms[index] = 0;
        return;
    }
    if (bgp->faulty_since_ms[index] == 0) {
        bgp->faulty_since_ms[index] = now_ms;
    }
    if (now_ms < bgp->faulty_since_ms[index] + FAULT_DELAY_MS) {
        return;
    }
    if (lacks_routes) {
        session->details.fault = NEIGHBOR_FAULT_ROUTES_MISSING;
        TEXT_PRINT(session->why, "BIRD announces only %u of %u routes", details->n_routes, n_wanted);
    } else if (bfd_guard_is_port_taken(bgp->bfd_guard)) {
        session->details.fault = NEIGHBOR_FAULT_BFD_PORT_IN_USE;
        TEXT_COPY(session->why, "BFD is off, because another daemon uses its UDP port");
    } else {
        session->details.fault = NEIGHBOR_FAULT_BFD_DOWN;
        TEXT_COPY(session->why, "BFD is down");
    }
}

/* Returns the current state of the session with the wanted neighbor at `index`. `status` is NULL if BIRD does
 * not run. */
static struct neighbor compute_session_state(struct bgp *bgp, unsigned index,
                                             const struct bird_status *status)
{
    const struct bgp_neighbor *wanted = &bgp->wanted.list[index];
    struct neighbor session = make_initial_session_state(bgp, wanted);
    const struct neighbor *previous = find_previous_session(bgp, &session);

    if (session.details.uses_host_daemon) {
        session.up = wanted->obstacle == NULL;
        session.details.up_families = session.up ? session.details.families : 0;
        TEXT_COPY(session.why, session.up ? "" : wanted->obstacle);
    } else if (!status) {
        session.details.fault = NEIGHBOR_FAULT_BIRD_NOT_RUNNING;
        TEXT_COPY(session.why, BGP_WHY_BIRD_NOT_RUNNING);
    } else {
        apply_bird_status(&session, wanted, previous, status);
        describe_lasting_fault(bgp, index, &session);
    }
    if (bgp->config_error[0] != '\0') {
        /* BIRD's error message begins with a path. Only the file's name is kept, to save space. */
        session.details.fault = NEIGHBOR_FAULT_CONFIG_REJECTED;
        session.details.error = NEIGHBOR_ERROR_OTHER;
        TEXT_PRINT(session.why, "BIRD rejects %.50s", bird_include_skip_path_prefix(bgp->config_error));
    }
    if (previous && previous->up == session.up && previous->details.since_ms != 0) {
        session.details.since_ms = previous->details.since_ms;
    } else {
        session.details.since_ms = daemon_wall_ms();
    }
    return session;
}

/* Restores the BGP sessions, and the interfaces that carry routed VIPs, from this node's entry in the
 * replicated table. That way a restart of the daemon changes neither. */
static void restore_bgp_state_from_table(struct bgp *bgp)
{
    const struct node *self = context_find_node(bgp->context, bgp->context->self);

    if (!self) {
        return;
    }
    bgp->n_sessions = self->n_neighbors;
    memcpy(bgp->sessions, self->neighbors, sizeof bgp->sessions);
    FOR_FIRST(link, self->links, self->n_links) {
        for (int i = 0; i < FAMILIES_N; i++) {
            if ((link->bgp & FAMILY_BITS[i]) != 0) {
                TEXT_COPY(bgp->retentions[i].dev, link->name);
            }
        }
    }
}

/* Returns whether vipd-bgp.service has announced a restart within RESTART_MAX_MS. The file is next to BIRD's
 * socket, so the lookup blocks no more than a connection to BIRD does. */
static bool is_bird_restart_announced(const struct context *context)
{
    char path[PATH_MAX];
    struct stat status;

    if (TEXT_PRINT(path, "%s/" DATA_DIRECTORY_BGP "/restarting", context->config->data) >= PATH_MAX) {
        return false;
    }
    if (lstat(path, &status) < 0) {
        return false;
    }
    int64_t now_s = daemon_wall_ms() / 1000;
    return status.st_mtime <= now_s && status.st_mtime >= now_s - RESTART_MAX_MS / 1000;
}

/* Returns whether an address family has lost its last session, and has not given up its routed VIPs yet. */
static bool has_lost_last_session(const struct bgp *bgp)
{
    uint8_t routed_families = 0;

    FOR_FIRST(session, bgp->sessions, bgp->n_sessions) {
        routed_families |= neighbor_get_routed_families(session);
    }
    for (int i = 0; i < FAMILIES_N; i++) {
        if (bgp->retentions[i].dev[0] != '\0' && (routed_families & FAMILY_BITS[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* Decides again, for each address family, whether this node keeps its routed VIPs although it has no BGP
 * session (vip/bgp_retention.h). Returns whether the decision has changed for either family. */
static bool update_routed_vip_retention(struct bgp *bgp, bool bird_runs)
{
    struct bgp_retention_input input = {.table = bgp->context->table,
                                        .self = context_own_slot(bgp->context),
                                        .neighbors = bgp->sessions,
                                        .n_neighbors = bgp->n_sessions,
                                        .bird_runs = bird_runs,
                                        .reconfigured_ms = bgp->reconfigured_ms,
                                        .hold_ms = bgp_file_get_hold_ms(bgp->context),
                                        .now_ms = daemon_now_ms()};
    bool has_changed = false;

    input.is_bird_restarting = has_lost_last_session(bgp) && is_bird_restart_announced(bgp->context);
    if (input.is_bird_restarting && !bird_runs) {
        timer_start_unless_due_sooner(&bgp->poll_timer, poll_sessions, RESTART_POLL_MS);
    }
    for (int i = 0; i < FAMILIES_N; i++) {
        char before[DEV_SIZE];

        TEXT_COPY(before, bgp_retention_get_dev(&bgp->retentions[i]));
        input.family = FAMILY_BITS[i];
        bgp_retention_update(&bgp->retentions[i], &input);
        if (!streq(before, bgp_retention_get_dev(&bgp->retentions[i]))) {
            has_changed = true;
        }
    }
    return has_changed;
}

/* Stores the state of the sessions. `status` is NULL if vipd's BIRD does not run. */
static void update_sessions(struct bgp *bgp, const struct bird_status *status)
{
    struct neighbor sessions[NEIGHBORS_MAX] = {0};
    bool is_first_poll = !bgp->has_polled;

    if (is_first_poll) {
        restore_bgp_state_from_table(bgp);
    }
    for (unsigned i = 0; i < bgp->wanted.n; i++) {
        sessions[i] = compute_session_state(bgp, i, status);
    }
    bool have_sessions_changed = !neighbors_equal(bgp->sessions, bgp->n_sessions, sessions, bgp->wanted.n);
    memcpy(bgp->sessions, sessions, sizeof sessions);
    bgp->n_sessions = bgp->wanted.n;
    bgp->has_polled = true;
    bool has_retention_changed = update_routed_vip_retention(bgp, status != NULL);
    if (is_first_poll || have_sessions_changed || has_retention_changed) {
        bgp->ops->sessions_changed(bgp->ud);
    }
}

static void update_config_error(struct bgp *bgp, const struct bird_status *status)
{
    if (!status || status->has_accepted_config) {
        bgp->config_error[0] = '\0';
    } else if (status->config_error[0] != '\0' && !streq(status->config_error, bgp->config_error)) {
        TEXT_COPY(bgp->config_error, status->config_error);
        log_write(LOG_BIRD_CONFIG, "error=\"%s\"", bgp->config_error);
    }
}

static void on_bird_status(void *ud, const struct bird_status *status)
{
    struct bgp *bgp = ud;

    bgp->bird_runs_bfd = status && status->runs_bfd;
    bgp->is_bird_missing = status == NULL;
    update_config_error(bgp, status);
    if (is_bgp_enabled(bgp->context) && !bgp->context->config->bgp.uses_host_daemon) {
        update_sessions(bgp, status);
    }
}

/* -------------------------------------------------------------- Configuring BIRD and polling its sessions */

/* Reconciles the kernel's routes of VIPs periodically, and at once when this node has gained or lost its
 * lease. The routes of anycast VIPs depend on the lease, and nothing else reconciles them when the lease
 * ends. */
static void reconcile_routes_if_due(struct bgp *bgp)
{
    time_ns started = daemon_now();
    bool is_leased = core_is_leased(bgp->context->core, started);

    if (is_leased == bgp->was_leased && started < bgp->next_reconcile) {
        return;
    }
    bgp->was_leased = is_leased;
    vip_routes_reconcile(bgp->deps.routes);
    bgp->next_reconcile =
        started + MIN(RECONCILE_PAUSE_FACTOR * (daemon_now() - started), RECONCILE_PAUSE_MAX_MS * MS);
}

static void leave_bfd_to_other_daemon(struct bgp *bgp)
{
    if (!bfd_guard_is_port_taken(bgp->bfd_guard)) {
        return;
    }
    FOR_FIRST(neighbor, bgp->wanted.list, bgp->wanted.n) {
        neighbor->session.bfd = false;
    }
}

static void query_bird(struct bgp *bgp)
{
    /* During a write, BIRD would read the previous file. */
    bool reloads = bgp->must_reload && !bgp_file_is_busy(&bgp->file);

    if (reloads) {
        bgp->must_reload = false;
        bgp->reloaded_ms = daemon_now_ms();
    }

    /* BIRD may be busy with thousands of routes, and its sessions survive that for the hold time. */
    bgp->bird.reply_timeout_ms =
        bgp->file.has_bfd ? REPLY_TIMEOUT_WITH_BFD_MS : bgp_file_get_hold_ms(bgp->context);
    bird_query_sessions(&bgp->bird, reloads);
}

/* Writes BIRD's file with the first `n_sessions` wanted neighbors, and queries BIRD. */
static void configure_and_query_bird(struct bgp *bgp, unsigned n_sessions)
{
    uint64_t now_ms = daemon_now_ms();

    if (bgp_file_update(&bgp->file, bgp->context, bgp->wanted.list, n_sessions)) {
        if (bgp->file.logged_error == 0) { /* A repeated attempt gives new sessions no further time. */
            bgp->reconfigured_ms = now_ms;
        }
        return; /* The query follows the write. If the disk hangs, the next poll makes it. */
    }
    /* A BIRD that rejects its file at the start exits. */
    bool has_include = bgp->context->config->bgp.include[0] != '\0';
    bool may_reject_file = bgp->config_error[0] != '\0' || (bgp->is_bird_missing && has_include);
    if (may_reject_file && now_ms >= bgp->reloaded_ms + RELOAD_RETRY_MS) {
        bgp_file_refresh_included_files(&bgp->file, bgp->context);
        bgp->must_reload = true;
    }

    query_bird(bgp);
}

/* Ends the sessions of a BIRD that vipd has configured earlier. Returns whether nothing is left to do. */
static bool remove_bird_sessions(struct bgp *bgp)
{
    if (!bgp->file.exists) {
        return true;
    }
    configure_and_query_bird(bgp, 0);
    return bgp->file.text_hash != 0 && !bgp_file_is_busy(&bgp->file) && !bgp->must_reload;
}

static void disable_bgp(struct bgp *bgp)
{
    if (bgp->has_polled) {
        bgp->has_polled = false;
        bgp->n_sessions = 0;
        memset(bgp->retentions, 0, sizeof bgp->retentions);
        bgp->ops->sessions_changed(bgp->ud);
    }
    if (remove_bird_sessions(bgp)) {
        timer_stop(&bgp->poll_timer);
    }
}

static void poll_sessions(void *ud)
{
    struct bgp *bgp = ud;
    const struct context *context = bgp->context;

    if (!context->caught_up) {
        return; /* The settings are outdated, and the interfaces are not known yet. */
    }
    if (!is_bgp_enabled(context)) {
        disable_bgp(bgp);
        return;
    }
    bgp_neighbors_update(&bgp->wanted, context, bgp->deps.host, own_report_get(bgp->deps.own_report));
    reconcile_routes_if_due(bgp);
    redirects_poll(bgp->redirects);
    if (context->config->bgp.uses_host_daemon) {
        (void)remove_bird_sessions(bgp); /* Polling continues whatever the result is. */
        update_sessions(bgp, NULL);
        return;
    }
    if (bfd_guard_poll_port_use(bgp->bfd_guard, bgp->file.has_bfd, bgp->bird_runs_bfd)) {
        return; /* The result causes another poll, so that BIRD is reconfigured only once. */
    }
    leave_bfd_to_other_daemon(bgp);
    configure_and_query_bird(bgp, bgp->wanted.n);
}

static void schedule_poll_now(void *ud)
{
    struct bgp *bgp = ud;

    timer_repeat(&bgp->poll_timer, poll_sessions, 0, POLL_INTERVAL_MS);
}

static void on_file_job_done(void *ud, bool has_changed)
{
    struct bgp *bgp = ud;

    if (has_changed) {
        bgp->must_reload = true;
        bgp->reconfigured_ms = daemon_now_ms();
        if (bgp->file.definitions_index != table_get_definitions_index(bgp->context->table)) {
            schedule_poll_now(bgp);
        }
    }
    query_bird(bgp);
}

void bgp_table_changed(struct bgp *bgp)
{
    const struct context *context = bgp->context;

    if (!is_bgp_enabled(context)) {
        return;
    }
    /* A new VIP's communities should be in BIRD's file before its route is in the kernel. */
    bool is_file_outdated =
        bgp->file.exists && bgp->file.definitions_index != table_get_definitions_index(context->table);
    if (is_file_outdated || !timer_is_active(&bgp->poll_timer)) {
        schedule_poll_now(bgp);
    }
    vip_routes_reconcile(bgp->deps.routes);
}

/* ------------------------------------------------------ Adding the BGP state to this node's health report */

static void mark_interface_for_routed_vips(struct report *report, const char *dev, uint8_t families)
{
    const struct link *link = link_named(report->links, report->n_links, dev);

    if (link) {
        report->links[link - report->links].bgp |= families;
    }
}

/*
 * For each address family that has no interface for routed VIPs in `report`, marks one interface as such. The
 * host's routing daemon may have routers that vipd cannot see, such as those of unnumbered links. The marked
 * interface is one with a router of the other family, or else the one with the node's own address.
 */
static void mark_fallback_interface(const struct context *context, struct report *report)
{
    const char *dev = context_find_interface_with_address(context, &context->config->listen.addr);
    uint8_t missing = LINK_IPV4 | LINK_IPV6;

    FOR_FIRST(link, report->links, report->n_links) {
        if (link->bgp != 0) {
            missing &= (uint8_t)~link->bgp;
            dev = link->name;
        }
    }
    mark_interface_for_routed_vips(report, dev, missing);
}

/* Reports what the table has for this node. Otherwise a restarted daemon would lose its routed VIPs while it
 * waits for BIRD's first reply. */
static void repeat_previous_report(const struct context *context, struct report *report)
{
    const struct node *self = context_find_node(context, context->self);

    if (!self) {
        return;
    }
    report->n_neighbors = self->n_neighbors;
    memcpy(report->neighbors, self->neighbors, sizeof report->neighbors);
    FOR_FIRST(link, self->links, self->n_links) {
        mark_interface_for_routed_vips(report, link->name, link->bgp);
    }
}

void bgp_fill_report(const struct bgp *bgp, struct report *report)
{
    const struct context *context = bgp->context;

    if (!is_bgp_enabled(context)) {
        return;
    }
    if (!bgp->has_polled) {
        repeat_previous_report(context, report);
        return;
    }
    report->n_neighbors = (uint8_t)bgp->n_sessions;
    memcpy(report->neighbors, bgp->sessions, sizeof report->neighbors);
    FOR_FIRST(session, report->neighbors, report->n_neighbors) {
        mark_interface_for_routed_vips(report, session->dev, session->details.up_families);
    }
    for (int i = 0; i < FAMILIES_N; i++) {
        mark_interface_for_routed_vips(report, bgp_retention_get_dev(&bgp->retentions[i]), FAMILY_BITS[i]);
    }
    if (context->config->bgp.uses_host_daemon && context->config->bgp.n == 0) {
        mark_fallback_interface(context, report);
    }
}

/* ---------------------------------------------------------------- Start and stop */

struct bgp *bgp_new(const struct context *context, const struct bgp_deps *deps, const struct bgp_ops *ops,
                    void *ud)
{
    struct bgp *bgp = daemon_alloc(sizeof *bgp);

    bgp->context = context;
    bgp->deps = *deps;
    bgp->ops = ops;
    bgp->ud = ud;
    bgp->bird = (struct bird){.loop = context->loop, .on_status = on_bird_status, .ud = bgp};
    bgp->bfd_guard = bfd_guard_new(context, schedule_poll_now, bgp);
    bgp->redirects = redirects_new(context);
    timer_init(&bgp->poll_timer, context, bgp);
    return bgp;
}

void bgp_free(struct bgp *bgp)
{
    redirects_free(bgp->redirects);
    bfd_guard_free(bgp->bfd_guard);
    free(bgp);
}

int bgp_open(struct bgp *bgp)
{
    const struct context *context = bgp->context;

    if (TEXT_PRINT(bgp->bird.path, "%s/" DATA_DIRECTORY_BGP "/bird.ctl", context->config->data) >=
        BIRD_PATH_SIZE) {
        return -ENAMETOOLONG;
    }
    bgp_file_open(&bgp->file, context, on_file_job_done, bgp);
    bgp->bird_runs_bfd = bgp->file.has_bfd;
    if (bgp->file.exists) {
        schedule_poll_now(bgp);
    }
    return 0;
}

void bgp_close(struct bgp *bgp)
{
    bgp_file_close(&bgp->file, bgp->context);
    bird_close(&bgp->bird);
}
