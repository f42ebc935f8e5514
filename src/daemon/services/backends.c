#include "daemon/services/backends.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/timer.h"
#include "io/check/scheduler.h"
#include "table/role_bar.h"
#include "table/service/service_pool.h"
#include "table/service/service_ports.h"
#include "table/service/service_text.h"

#define UNANSWERED_WINDOW_MS 60000u /* A connection without a reply counts as open for this long. */
/* Unanswered connections are reported if they are at least 1/UNANSWERED_SHARE of the recent connections. */
#define UNANSWERED_SHARE 3
/* A new node has loaded its programs, and has a lease, by this time after its admission. */
#define JOIN_MS 3000
#define RESTING_PAUSE_MS 1000u /* the longest pause between two checks of a resting backend */
#define ANSWER_VALID_S 10u /* A client's connection refutes a check that has never passed for this long. */

struct checked_backend
{
    struct backends *backends;
    int service;
    struct backend_status status;
    struct scheduled_check *schedule;
    bool is_resting;
    bool takes_no_connections; /* The backend is drained or removed. */
    bool is_removed;           /* A removed backend is checked as long as it has connections. */
    bool is_on_stranger;       /* As of the last poll, its host has never been admitted. */
    uint64_t joined_ms;        /* when its host was admitted for the first time, or 0 */
    bool is_on_admitted_node;  /* as of the last poll */
    bool is_fenced;            /* Its node has been fenced, and no run of the check has passed since. */
    bool is_unproven;          /* See struct service_health. */
    bool has_first_run_ended;
    bool pings_by_tcp; /* See struct check_job. */
    uint16_t port;     /* the port at which the backend served when it was last updated */

    /*
     * The following fields are for a service in direct mode, whose backends must have the service's VIPs
     * configured on their own interfaces.
     */
    uint8_t vip;        /* the position in the service of the VIP that is tested */
    bool had_failed;    /* The table listed the backend as failed when this process began to check it. */
    bool checks_at_vip; /* The check connects to that VIP, at the backend's MAC address. */
    struct check_run *vip_probe; /* a separate test of the VIP, for a check that makes no connection */
    /* The VIP has timed out, so `vip_probe` now tests the backend's own address. */
    bool probes_own_address;
    bool lacks_vip; /* `vip_probe` has found that the backend lacks the VIP. */

    uint64_t deadline_index; /* as in struct backend */
    uint64_t overdue_ms;     /* the time at which that deadline passes, by this node's clock */

    uint64_t counted_ms;
    uint64_t counted_index; /* as in struct service_status */
    uint64_t window_start_ms;
    /*
     * The backend's total count of flows at the start of the previous and of the current
     * UNANSWERED_WINDOW_MS.
     */
    uint64_t flows_at_window[2];
};

struct checked_service
{
    struct service_status status;
    struct check_spec check; /* the definition with which the backends are scheduled */
    enum service_protocol protocol;
    enum service_mode mode;
    struct checked_backend *backends[BACKENDS_MAX];
    struct silence_trial trial;
    bool is_check_unproven; /* The check has been changed, and has not passed on any backend since. */
};

struct backends
{
    const struct context *context;
    struct datapath *datapath;
    struct timer wake_timer;
    uint64_t table_changed; /* table->changed as of the last poll */
    uint64_t table_applied; /* table->applied as of the last poll, or 0 before the first one */
    uint64_t own_gen;       /* this node's generation as of the last poll */
    unsigned n_links_up;    /* its working interfaces as of the last poll */
    int services_end;       /* one past the highest slot in use; the memory after it stays untouched */
    struct checked_service services[SERVICES_MAX];
};

static const struct service *get_service(const struct checked_backend *backend)
{
    return &backend->backends->context->table->services[backend->service];
}

static struct checked_backend *find_backend(const struct checked_service *service, const struct endpoint *at)
{
    FOR_FIRST(backend, service->backends, service->status.n_backends) {
        if (endpoint_equal(&(*backend)->status.at, at)) {
            return *backend;
        }
    }
    return NULL;
}

/* ---------------------------------------------------------------- Recording the results of health checks */

static bool is_only_pinged(const struct checked_backend *backend)
{
    return service_only_pings(get_service(backend), &backend->status.at);
}

static bool is_udp_port_check(const struct checked_backend *backend)
{
    const struct service *service = get_service(backend);

    return service->check.kind == CHECK_PORT && service->protocol == SERVICE_UDP && !is_only_pinged(backend);
}

/* Counts the other UDP ports of the backend's host that have been refused lately. */
static unsigned count_other_refused_ports(const struct checked_backend *backend)
{
    unsigned n_refused = 0;

    FOR_FIRST(service, backend->backends->services, backend->backends->services_end) {
        for (int i = 0; i < service->status.n_backends; i++) {
            const struct checked_backend *other = service->backends[i];
            if (other != backend && backend_health_was_refused(&other->status.health) &&
                addr_equal(&other->status.at.addr, &backend->status.at.addr) && is_udp_port_check(other)) {
                n_refused++;
            }
        }
    }
    return n_refused;
}

/*
 * Posts an empty event. After any event the dispatcher polls the services, which then write their eBPF maps.
 */
static void wake_dispatcher(void *ud)
{
    const struct backends *backends = ud;

    POST_EVENT(backends->context, EV_CONTINUE);
}

static void request_map_rewrite(struct backends *backends)
{
    datapath_mark_stale(backends->datapath);
    timer_start(&backends->wake_timer, wake_dispatcher, NEXT_TURN);
}

static uint32_t read_now_s(void)
{
    return (uint32_t)(daemon_now_ms() / 1000);
}

/* Follows a change of `status.silence`. */
static void publish_silence(struct checked_backend *backend)
{
    struct backend_status *status = &backend->status;
    char endpoint[ENDPOINT_TEXT_MAX];

    if (status->silence.is_silent == (status->silent_since_ms != 0)) {
        return;
    }
    status->silent_since_ms = 0;
    if (status->silence.is_silent) {
        int64_t age_ms = (int64_t)daemon_now_ms() - (int64_t)status->silence.since_s * 1000;

        status->silent_since_ms = MAX(daemon_wall_ms() - age_ms, 1);
        log_write(LOG_BACKEND_FAILS,
                  "service=%s backend=%s why=\"it passes its check, but answers no client\"",
                  get_service(backend)->name, service_format_endpoint(&status->at, endpoint));
    } else if (status->health.damping.verdict == DAMPING_PASSES) {
        log_write(LOG_BACKEND_PASSES, "service=%s backend=%s why=\"it no longer counts as silent\"",
                  get_service(backend)->name, service_format_endpoint(&status->at, endpoint));
    }
    request_map_rewrite(backend->backends);
}

/* Returns whether this backend fails a role check, and this node sends the clients to another one that the
 * table does not have as the role's owner yet. A pass could take them away, so it must wait for the table. */
static bool awaits_record_of_role(const struct checked_backend *backend)
{
    const struct service *service = get_service(backend);

    if (!service->check.role || backend->status.health.damping.verdict != DAMPING_FAILS) {
        return false;
    }
    const struct service_health health = backends_get_service_health(backend->backends, backend->service);
    uint64_t primary =
        role_bar_decide_backends(service, &health, backend->backends->context->table->format).state.primary;
    uint64_t unrecorded = primary & ~role_bar_get_state_of_backends(service).primary;
    return (unrecorded & service_get_backends_of_family(service, backend->status.at.addr.family)) != 0;
}

/* A check that has never passed is more likely wrong than a backend that answers its clients. */
static bool is_refuted_by_clients(const struct checked_backend *backend)
{
    const struct backend_silence *silence = &backend->status.silence;
    uint32_t answered_s = MAX(silence->answered_s, silence->replied_s);

    return backend->backends->services[backend->service].is_check_unproven &&
           !get_service(backend)->check.role && answered_s != 0 && read_now_s() < answered_s + ANSWER_VALID_S;
}

static void record_check_result(struct checked_backend *backend, enum check_outcome outcome,
                                const char *detail)
{
    struct backend_health *health = &backend->status.health;
    struct backend_result result = {.outcome = outcome,
                                    .detail = detail,
                                    .now_ms = (int64_t)daemon_now_ms(),
                                    .passes_by_silence = is_udp_port_check(backend),
                                    .is_refuted = is_refuted_by_clients(backend)};
    char endpoint[ENDPOINT_TEXT_MAX];

    if (outcome == CHECK_PASSED && awaits_record_of_role(backend)) {
        return;
    }
    backend->backends->services[backend->service].is_check_unproven &= outcome != CHECK_PASSED;
    backend->status.n_fresh_passes = outcome == CHECK_PASSED ? backend->status.n_fresh_passes + 1 : 0;
    if (outcome == CHECK_PASSED && backend->is_fenced) {
        backend->is_fenced = false;
        request_map_rewrite(backend->backends);
    }
    if (backend->is_unproven && !backend->has_first_run_ended) {
        backend->has_first_run_ended = true;
        request_map_rewrite(backend->backends);
    }
    if (result.passes_by_silence) {
        result.n_other_refused_ports = count_other_refused_ports(backend);
    }
    if (health->damping.verdict == DAMPING_FAILS) {
        const struct service_health pool = backends_get_service_health(backend->backends, backend->service);

        result.is_last_resort =
            service_all_backends_failed(get_service(backend), &pool, backend->status.at.addr.family);
    }
    if (!backend_health_add_result(health, &get_service(backend)->check, &result)) {
        return;
    }
    backend->is_unproven = false;
    request_map_rewrite(backend->backends);
    backend->status.verdict_since_ms = daemon_wall_ms();
    log_write(health->damping.verdict == DAMPING_PASSES ? LOG_BACKEND_PASSES : LOG_BACKEND_FAILS,
              "service=%s backend=%s why=\"%s\"", get_service(backend)->name,
              service_format_endpoint(&backend->status.at, endpoint), health->why);
}

/* ---------------------------------------------------------------- Backends in direct mode
 *
 * Such a backend must have the service's VIPs configured, and a check of its own address would not notice a
 * missing VIP. So a TCP or HTTP check connects to a VIP instead, at the backend's MAC address.
 *
 * Other checks get a separate TCP probe of the VIP, which a host that has the VIP accepts or refuses. If
 * that probe times out, but a probe of the backend's own address does not, the VIP is missing. If both time
 * out, as behind a firewall, that does not count against the backend.
 */

/*
 * Sets backend->vip to the VIP that is tested next. It must have the backend's address family; a valid
 * service has at least one such VIP. With `moves_on` the next such VIP is chosen. Otherwise the current one
 * stays if it has that family.
 */
static void select_vip_to_test(struct checked_backend *backend, bool moves_on)
{
    const struct service *service = get_service(backend);
    int first = moves_on ? backend->vip + 1 : backend->vip;

    for (int i = 0; i < service->n_vips; i++) {
        uint8_t position = (uint8_t)((first + i) % service->n_vips);
        const struct addr *vip = context_vip_addr(backend->backends->context, service->vips[position]);
        if (vip->family == backend->status.at.addr.family) {
            backend->vip = position;
            return;
        }
    }
}

/* Returns the backend's address with `port` or, if that is 0, with the port at which it serves. */
static struct endpoint make_backend_endpoint(const struct checked_backend *backend, uint16_t port)
{
    struct endpoint endpoint = backend->status.at;

    if (port != 0) {
        endpoint.port = port;
    } else if (endpoint.port == 0) {
        endpoint.port = service_get_backend_port(get_service(backend), &(struct backend){.at = endpoint});
    }
    return endpoint;
}

/* Makes the eBPF program send the connection from the socket `own` to the selected VIP. */
static int redirect_check_connection_to_vip(void *ud, const struct endpoint *own)
{
    const struct checked_backend *backend = ud;
    const struct service *service = get_service(backend);
    const struct endpoint at =
        make_backend_endpoint(backend, backend->checks_at_vip ? service->check.port : 0);
    const struct endpoint vip = {
        .addr = *context_vip_addr(backend->backends->context, service->vips[backend->vip]), .port = at.port};

    return balance_redirect_health_check(datapath_get_load_balancer(backend->backends->datapath), own, &at,
                                         &vip);
}

static void on_vip_probe_result(void *ud, const struct check_result *result);

/*
 * Starts a TCP probe of the selected VIP at the backend. `own` is this host's address on the backend's link,
 * and is the probe's source. If `own` is NULL, the backend's own address is probed instead.
 */
static void start_vip_probe(struct checked_backend *backend, const struct addr *own)
{
    const struct endpoint at = make_backend_endpoint(backend, 0);
    struct check_spec spec = {.kind = CHECK_TCP, .timeout_ms = get_service(backend)->check.timeout_ms};
    const struct check_job job = {.spec = &spec,
                                  .backend = at,
                                  .own = own,
                                  .opening = redirect_check_connection_to_vip,
                                  .opening_ud = backend};
    static const struct check_ops OPS = {.on_result = on_vip_probe_result};

    backend->probes_own_address = !own;
    /* Without memory, the next run of the check starts another probe. */
    (void)!check_start(&backend->vip_probe, backend->backends->context->loop, &job, &OPS, backend);
}

static void on_vip_probe_result(void *ud, const struct check_result *result)
{
    struct checked_backend *backend = ud;
    bool has_timed_out = result->outcome == CHECK_TIMED_OUT;

    if (has_timed_out && !backend->probes_own_address) {
        check_abandon(&backend->vip_probe);
        start_vip_probe(backend, NULL);
    } else if (result->outcome != CHECK_NOT_RUN) {
        backend->lacks_vip = backend->probes_own_address && !has_timed_out;
    }
}

/* Returns this host's address on the backend's link, or NULL if the backend's VIPs are not to be tested. */
static const struct addr *find_source_for_vip_test(const struct checked_backend *backend)
{
    const struct context *context = backend->backends->context;
    const struct datapath *datapath = backend->backends->datapath;

    if (get_service(backend)->mode != SERVICE_DIRECT || !datapath_get_load_balancer(datapath) ||
        datapath_error(datapath)[0] != '\0') {
        return NULL;
    }
    int node = table_node_by_addr(context->table, &backend->status.at.addr);
    if (node != SLOT_NONE && !node_faults_prevent_services(&context->table->nodes[node].faults)) {
        return NULL; /* That node's eBPF programs deliver the packets, so it needs no VIP. */
    }
    return datapath_find_own_address(context, &backend->status.at.addr);
}

/* ---------------------------------------------------------------- Running the health checks */

static void on_check_result(void *ud, const struct check_result *result)
{
    struct checked_backend *backend = ud;
    bool has_passed = result->outcome == CHECK_PASSED;
    bool lacks_vip = has_passed && backend->lacks_vip;

    if (backend->checks_at_vip) {
        lacks_vip = result->outcome == CHECK_TIMED_OUT;
        if (has_passed) {
            /* The next run tests the next VIP. After a failure, the same VIP is tested again. */
            select_vip_to_test(backend, true);
        }
    }
    if (lacks_vip) {
        record_check_result(
            backend, has_passed ? CHECK_FAILED : result->outcome,
            "no answer at the VIP's address: check that the backend has the VIP on its interface lo");
    } else {
        record_check_result(backend, result->outcome, result->detail);
    }
    /* A host may drop pings, or TCP. Until it is up, its runs try both in turn. */
    if (result->outcome == CHECK_TIMED_OUT && backend->status.health.damping.verdict != DAMPING_PASSES) {
        backend->pings_by_tcp = !backend->pings_by_tcp;
    }
}

static uint32_t choose_interval_ms(const struct checked_backend *backend)
{
    const struct check_spec *check = &get_service(backend)->check;

    if (!backend->is_resting) {
        return check->every_ms;
    }
    return MIN(check->every_ms, check->timeout_ms + RESTING_PAUSE_MS);
}

static void prepare_check_job(void *ud, struct check_job *job)
{
    struct checked_backend *backend = ud;
    const struct context *context = backend->backends->context;
    const struct service *service = get_service(backend);
    const struct addr *own = find_source_for_vip_test(backend);

    bool makes_connection = service->check.kind != CHECK_EXEC && service->check.kind != CHECK_DNS &&
                            !is_udp_port_check(backend) && !is_only_pinged(backend);
    backend->checks_at_vip = own && makes_connection;
    if (!own) {
        backend->lacks_vip = false;
    } else if (makes_connection) {
        select_vip_to_test(backend, false);
    } else if (!backend->vip_probe && make_backend_endpoint(backend, 0).port != 0) {
        select_vip_to_test(backend, !backend->lacks_vip);
        start_vip_probe(backend, own);
    }
    if (is_udp_port_check(backend)) {
        scheduled_check_set_interval(backend->schedule,
                                     backend_health_add_jitter(choose_interval_ms(backend), daemon_random()));
    }
    job->spec = &service->check;
    job->name = service->name;
    job->dir = context->config->checks_dir;
    job->node = context->name;
    job->backend = make_backend_endpoint(backend, 0);
    job->is_udp = service->protocol == SERVICE_UDP;
    job->pings_by_tcp = backend->pings_by_tcp && is_udp_port_check(backend);
    job->skips_port = is_only_pinged(backend);
    job->own = backend->checks_at_vip ? own : NULL;
    job->opening = redirect_check_connection_to_vip;
    job->opening_ud = backend;
}

/* Starts the backend's timer, or stops it if the backend is removed and has no connections. */
static void update_check_timer(struct checked_backend *backend)
{
    if (backend->is_removed && backend->status.n_open == 0) {
        scheduled_check_stop(backend->schedule);
    } else {
        scheduled_check_start(backend->schedule, get_service(backend)->check.kind,
                              choose_interval_ms(backend));
    }
}

/* ------------------------------------------------------ Starting and stopping checks when services change */

/* Returns whether the backend's last run still says something about the service's new definition. */
static bool is_last_run_relevant(const struct checked_backend *backend, const struct service *service)
{
    const struct checked_service *before = &backend->backends->services[backend->service];

    return check_spec_equal(&before->check, &service->check) && before->protocol == service->protocol &&
           before->mode == service->mode && backend->port == make_backend_endpoint(backend, 0).port;
}

/* Updates a backend's check state and timer from the definition in service->backends[position]. */
static void update_backend(struct checked_backend *backend, const struct service *service, int position)
{
    struct backend_health *health = &backend->status.health;
    bool is_removed = position >= service->n_backends;
    bool takes_no_connections = is_removed || service->backends[position].draining;

    if (backend->takes_no_connections && !takes_no_connections) {
        /*
         * A backend that is put back into service after a drain or removal has most likely been restarted or
         * replaced, so its earlier results are discarded.
         */
        health->damping = (struct damping){0};
        backend->had_failed = false;
        scheduled_check_stop(backend->schedule);
    }
    backend->takes_no_connections = takes_no_connections;
    backend->is_removed = is_removed;
    if (backend->deadline_index != service->backends[position].deadline_index) {
        backend->deadline_index = service->backends[position].deadline_index;
        backend->overdue_ms = daemon_now_ms() + service->backends[position].deadline_ms;
    }
    if (backend->is_resting || service->backends[position].is_resting) {
        /* A maintenance counts only runs that begin after its command, whose end changes the service. */
        backend->is_resting = service->backends[position].is_resting;
        backend->status.n_fresh_passes = 0;
        scheduled_check_stop(backend->schedule);
    }
    if (!is_last_run_relevant(backend, service)) {
        backend->port = make_backend_endpoint(backend, 0).port;
        health->has_last_run_failed = false;
        health->n_refuted_runs = 0;
        health->why[0] = '\0';
        scheduled_check_stop(backend->schedule);
    }
    if (!is_removed) { /* A removed backend's timer is updated when its flows are next counted. */
        update_check_timer(backend);
    }
}

/* Allocates the check state for one backend of a service. Returns NULL if there is no memory. */
static struct checked_backend *create_backend(struct backends *backends, int service,
                                              const struct backend *in_table)
{
    static const struct scheduled_check_ops OPS = {.prepare_job = prepare_check_job,
                                                   .on_result = on_check_result};
    struct checked_backend *backend = HEAP_NEW(struct checked_backend, 1);

    if (!backend) {
        return NULL;
    }
    backend->backends = backends;
    backend->service = service;
    backend->status.at = in_table->at;
    backend_silence_excuse(&backend->status.silence, read_now_s() - 1);
    backend->had_failed = in_table->has_failed;
    backend->is_unproven = backends->table_applied != 0 && in_table->added > backends->table_applied;
    backend->schedule = scheduled_check_new(backends->context->check_scheduler, service, &OPS, backend);
    if (!backend->schedule) {
        free(backend);
        return NULL;
    }
    return backend;
}

static void destroy_backend(struct checked_backend *backend)
{
    scheduled_check_free(backend->schedule);
    check_abandon(&backend->vip_probe);
    free(backend);
}

/* Starts and stops checks to match the service's current backends. Backends that stay keep their results. */
static void update_service_backends(struct backends *backends, int slot, const struct service *service)
{
    struct checked_service *checked = &backends->services[slot];
    const struct checked_service before = *checked;

    checked->status.n_backends = 0;
    for (int i = 0; i < service_count_backends_including_removed(service); i++) {
        struct checked_backend *backend = find_backend(&before, &service->backends[i].at);
        if (!backend) {
            backend = create_backend(backends, slot, &service->backends[i]);
        }
        if (!backend) {
            continue; /* Without memory, the backend is unchecked until the service changes. */
        }
        checked->backends[checked->status.n_backends++] = backend;
        update_backend(backend, service, i);
    }
    checked->is_check_unproven |=
        before.status.n_backends > 0 && !check_spec_runs_same(&before.check, &service->check);
    checked->check = service->check;
    checked->protocol = service->protocol;
    checked->mode = service->mode;
    FOR_FIRST(backend, before.backends, before.status.n_backends) {
        if (!find_backend(checked, &(*backend)->status.at)) {
            destroy_backend(*backend);
        }
    }
}

static void stop_checking_service(struct checked_service *checked)
{
    FOR_FIRST(backend, checked->backends, checked->status.n_backends) {
        destroy_backend(*backend);
    }
    checked->status = (struct service_status){0};
    checked->is_check_unproven = false;
}

/* Returns the service in that slot if this node may hold one of its VIPs. Otherwise returns NULL. */
static const struct service *find_service_to_check(const struct context *context, int slot)
{
    const struct table *table = context->table;
    const struct service *service = &table->services[slot];
    int self = context_own_slot(context);

    if (slot >= table->services_end || service->name[0] == '\0' || self == SLOT_NONE) {
        return NULL;
    }
    return service_is_checked_by_node(table, service, self) ? service : NULL;
}

/* Starts, updates or stops the checks of the service in `slot`. If `service` is NULL, they are stopped. */
static void update_service_checks(struct backends *backends, int slot, const struct service *service)
{
    struct checked_service *checked = &backends->services[slot];

    if (checked->status.changed_index == (service ? service->changed : 0)) {
        return;
    }
    if (!service || checked->status.created_index != service->created) {
        stop_checking_service(checked);
    }
    if (service) {
        checked->status.created_index = service->created;
        checked->status.changed_index = service->changed;
        update_service_backends(backends, slot, service);
    }
    datapath_mark_stale(backends->datapath);
}

/* Returns whether this node has been admitted again, or has gained an interface, since the last call. */
static bool has_network_returned(struct backends *backends)
{
    int self = context_own_slot(backends->context);
    if (self == SLOT_NONE) {
        return false;
    }
    const struct node *node = &backends->context->table->nodes[self];
    unsigned n_links_up = 0;
    FOR_FIRST(link, node->links, node->n_links) {
        n_links_up += link->up;
    }
    bool has_returned = node->gen != backends->own_gen || n_links_up > backends->n_links_up;
    backends->own_gen = node->gen;
    backends->n_links_up = n_links_up;
    return has_returned;
}

/*
 * Checks anew the backends that only this node has seen failing. The cause was probably its own network. If
 * a VIP returned now, these verdicts would end the open connections to healthy backends.
 */
static void forget_unconfirmed_failures(struct backends *backends, int slot, const struct service *service)
{
    FOR_FIRST(in_table, service->backends, service->n_backends) {
        struct checked_backend *backend = find_backend(&backends->services[slot], &in_table->at);
        if (!backend || in_table->has_failed || backend->status.health.damping.verdict != DAMPING_FAILS) {
            continue;
        }
        backend->status.health.damping = (struct damping){0};
        backend->had_failed = false;
        scheduled_check_stop(backend->schedule);
        update_check_timer(backend);
        datapath_mark_stale(backends->datapath);
    }
}

/* Marks the backends whose node has just been fenced. Only a run that begins afterwards can clear the mark.
 */
static void mark_fenced_backends(struct backends *backends, int slot)
{
    const struct table *table = backends->context->table;
    const struct checked_service *checked = &backends->services[slot];

    for (int i = 0; i < checked->status.n_backends; i++) {
        struct checked_backend *backend = checked->backends[i];
        int node = table_node_by_addr(table, &backend->status.at.addr);
        bool is_admitted = node != SLOT_NONE && table->nodes[node].status == NODE_ADMITTED;

        if (backend->is_on_stranger && is_admitted) {
            backend->joined_ms = daemon_now_ms();
        }
        backend->is_on_stranger = node == SLOT_NONE || table->nodes[node].gen == 0;
        if (backend->is_on_admitted_node && !is_admitted && node != SLOT_NONE &&
            node != context_own_slot(backends->context)) {
            backend->is_fenced = true;
            scheduled_check_stop(backend->schedule);
            update_check_timer(backend);
        }
        backend->is_on_admitted_node = is_admitted;
    }
}

/* ---------------------------------------------------------------- Taking over the previous owner's verdicts
 */

/* Returns whether this node has no address in the backend's subnet except a VIP, so that only the owner
 * reaches it. */
static bool is_reached_only_through_vip(const struct context *context, const struct addr *addr)
{
    if (datapath_find_own_address(context, addr)) {
        return false;
    }
    FOR_VIPS(slot, vip, context->table) {
        if (prefix_contains(&vip->address, addr)) {
            return true;
        }
    }
    return false;
}

/*
 * Returns whether a standby takes a backend for passing because the owner does, whatever its own results are.
 * Where a failing backend must get no client, as a database's replica, this needs proof that the results mean
 * nothing.
 */
static bool inherits_pass(const struct backends *backends, int slot, const struct backend *in_table,
                          const struct checked_backend *backend)
{
    const struct service *service = get_service(backend);

    if (!backends->services[slot].status.is_standby || in_table->has_failed ||
        backend->status.health.damping.verdict != DAMPING_FAILS) {
        return false;
    }
    if (service->refuse || service->check.role) {
        return is_reached_only_through_vip(backends->context, &in_table->at.addr);
    }
    return true;
}

/* Makes the inherited passes this node's own verdicts. Its checks begin anew, because the VIP may change
 * their path. */
static void adopt_inherited_passes(struct backends *backends, int slot, const struct service *service)
{
    FOR_FIRST(in_table, service->backends, service_count_backends_including_removed(service)) {
        struct checked_backend *backend = find_backend(&backends->services[slot], &in_table->at);
        if (!backend) {
            continue;
        }
        backend->is_unproven = false; /* The previous owner may have had a result. */
        if (!inherits_pass(backends, slot, in_table, backend)) {
            continue;
        }
        backend->status.health.damping = (struct damping){.verdict = DAMPING_PASSES};
        backend->status.health.has_last_run_failed = false;
        backend->status.verdict_since_ms = daemon_wall_ms();
        TEXT_COPY(backend->status.health.why, "the check passed on the previous owner");
        scheduled_check_stop(backend->schedule);
        update_check_timer(backend);
    }
}

/* Records whether this node is a standby for the service. It stays one until a VIP's address has arrived. */
static void update_standby_state(struct backends *backends, int slot)
{
    const struct context *context = backends->context;
    const struct service *service = &context->table->services[slot];
    struct service_status *status = &backends->services[slot].status;
    bool has_other_owner = false;

    FOR_FIRST(vip_slot, service->vips, service->n_vips) {
        const struct vip *vip = &context->table->vips[*vip_slot];
        if (vip_is_everywhere(vip) || netlink_has(context->netlink, &vip->address.addr)) {
            if (status->is_standby) {
                adopt_inherited_passes(backends, slot, service);
            }
            status->is_standby = false;
            return;
        }
        has_other_owner |= vip->owner != SLOT_NONE && !context_owns_vip(context, vip);
    }
    status->is_standby |= has_other_owner;
}

/* ---------------------------------------------------------------- Following the table */

static void follow_table(struct backends *backends)
{
    const struct context *context = backends->context;

    backends->table_changed = context->table->changed;
    bool has_returned = has_network_returned(backends);
    for (int slot = 0; slot < MAX(backends->services_end, context->table->services_end); slot++) {
        const struct service *service = find_service_to_check(context, slot);
        update_service_checks(backends, slot, service);
        if (service && has_returned) {
            forget_unconfirmed_failures(backends, slot, service);
        }
        mark_fenced_backends(backends, slot);
    }
    backends->services_end = context->table->services_end;
    backends->table_applied = context->table->applied;
}

void backends_poll(struct backends *backends)
{
    const struct context *context = backends->context;

    if (!context->caught_up) {
        return;
    }
    if (backends->table_changed != context->table->changed) {
        follow_table(backends);
    }
    for (int slot = 0; slot < backends->services_end; slot++) {
        if (backends->services[slot].status.created_index != 0 && context->netlink) {
            update_standby_state(backends, slot);
        }
    }
}

/* ---------------------------------------------------------------- Storing the flow counts of backends */

/*
 * Returns `n_unanswered` if the unanswered connections are a considerable share of the backend's recent
 * flows, and otherwise 0. A small share is normal, because some clients always vanish before the reply.
 * `n_flows` is the backend's total since the start.
 */
static uint32_t ignore_few_unanswered_flows(struct checked_backend *backend, uint32_t n_unanswered,
                                            uint64_t n_flows, uint64_t now_ms)
{
    if (backend->window_start_ms == 0) {
        backend->flows_at_window[1] = n_flows - MIN(n_unanswered, n_flows);
    }
    if (backend->window_start_ms == 0 || now_ms >= backend->window_start_ms + UNANSWERED_WINDOW_MS) {
        backend->flows_at_window[0] = backend->flows_at_window[1];
        backend->flows_at_window[1] = n_flows;
        backend->window_start_ms = now_ms;
    }
    return (uint64_t)n_unanswered * UNANSWERED_SHARE + backend->flows_at_window[0] >= n_flows ? n_unanswered
                                                                                              : 0;
}

static struct pool_silence sum_up_silence(const struct checked_service *service)
{
    const struct backend_silence *backends[BACKENDS_MAX];

    for (size_t i = 0; i < service->status.n_backends; i++) {
        backends[i] = &service->backends[i]->status.silence;
    }
    return backend_silence_sum_up(backends, service->status.n_backends);
}

static void update_silence(struct checked_backend *backend, const struct balance_count *count)
{
    struct backend_status *status = &backend->status;
    bool is_standby = backend->backends->services[backend->service].status.is_standby;
    /* The clients of a backend that is down get no reply either, and must not count when it is back. */
    bool is_down = status->health.damping.verdict == DAMPING_FAILS ||
                   (status->health.has_last_run_failed && status->health.n_refuted_runs == 0 &&
                    !status->silence.is_silent);

    if (is_standby || is_down || backend->takes_no_connections) {
        backend_silence_excuse(&status->silence, read_now_s());
    } else {
        const struct pool_silence pool = sum_up_silence(&backend->backends->services[backend->service]);

        backend_silence_update(&status->silence, count, &pool, get_service(backend)->protocol == SERVICE_UDP,
                               read_now_s());
    }
    publish_silence(backend);
}

void backends_store_flow_counts(struct backends *backends, const struct balance_count *count, uint64_t index)
{
    struct checked_service *checked = &backends->services[count->service];
    struct checked_backend *backend = find_backend(checked, &count->at);
    uint64_t now_ms = daemon_now_ms();

    /*
     * The count is valid only for the service's definition at the time when it began. A count that began
     * before a backend was set to drain cannot show that the drain is complete.
     */
    checked->status.counted_index = MIN(checked->status.changed_index, index);
    if (!backend) {
        return;
    }
    struct backend_status *status = &backend->status;
    uint64_t elapsed_ms = now_ms - backend->counted_ms;
    uint64_t n_new_flows = MAX(count->total, status->traffic.flows) - status->traffic.flows;
    status->flows_per_s =
        status->is_counted && elapsed_ms > 0 ? (uint32_t)(n_new_flows * 1000 / elapsed_ms) : 0;
    client_rate_record(&checked->status.clients, n_new_flows, backend->counted_index, now_ms);
    backend->counted_index = checked->status.counted_index;
    status->n_open = count->open;
    update_silence(backend, count);
    uint32_t n_unanswered = ignore_few_unanswered_flows(backend, count->unanswered, count->total, now_ms);
    if (status->silence.is_silent) {
        /* The evidence remains, although its clients have given up or gone to other backends. */
        status->n_unanswered = MAX(status->n_unanswered, count->unanswered);
        status->lacks_route |= count->lacks_route;
    } else {
        status->n_unanswered = n_unanswered;
        status->lacks_route = count->lacks_route;
    }
    status->traffic = (struct api_traffic){count->total, count->packets, count->bytes};
    status->is_counted = true;
    backend->counted_ms = now_ms;
    update_check_timer(backend);
}

void backends_offer_trial(struct backends *backends, int slot)
{
    const struct service *service = &backends->context->table->services[slot];
    struct checked_service *checked = &backends->services[slot];
    const struct service_health health = backends_get_service_health(backends, slot);
    uint64_t n_flows = 0;

    for (int i = 0; i < checked->status.n_backends; i++) {
        n_flows += checked->backends[i]->status.traffic.flows;
    }
    int position = backend_silence_choose_trial(
        &checked->trial, service_find_avoided_silent_backends(service, &health), n_flows, read_now_s());
    if (position >= 0) {
        /* After an error, the backend waits for its next turn. */
        (void)!balance_offer_trial(datapath_get_load_balancer(backends->datapath),
                                   &service->backends[position].at, service->seed);
    }
}

/* ------------------------------------------------------------ Reading the status of services and backends */

/* A failure that only the table records, as after a restart, counts as the answer `unknown`. */
static void add_role_answer(struct service_health *health, const struct damping *damping, int index)
{
    uint32_t failing = health->failing & UINT32_C(1) << index;

    if (damping_fails_with(damping, ROLE_ANSWER_REPLICA)) {
        health->replicas |= failing;
    } else if (!damping_fails_with(damping, ROLE_ANSWER_DOWN)) {
        health->unknown |= failing;
    }
}

struct service_health backends_get_service_health(const struct backends *backends, int service)
{
    const struct service *in_table = &backends->context->table->services[service];
    const struct checked_service *checked = &backends->services[service];
    struct service_health health = {0};

    for (int i = 0; i < service_count_backends_including_removed(in_table); i++) {
        const struct checked_backend *backend = find_backend(checked, &in_table->backends[i].at);
        if (!backend) {
            continue;
        }
        if (backend->deadline_index != 0 && backend->deadline_index == in_table->backends[i].deadline_index &&
            daemon_now_ms() >= backend->overdue_ms) {
            health.overdue |= UINT32_C(1) << i;
        }
        if (backend->status.silence.is_silent) {
            health.silent |= UINT32_C(1) << i;
            health.hung |= (uint32_t)backend->status.silence.is_hung << i;
        }
        if (inherits_pass(backends, service, &in_table->backends[i], backend)) {
            health.passing |= UINT32_C(1) << i;
            continue;
        }
        if (backend->is_unproven && !checked->status.is_standby) {
            health.unproven |= UINT32_C(1) << i;
            health.in_first_run |= (uint32_t)!backend->has_first_run_ended << i;
        }
        switch (backend->status.health.damping.verdict) {
        case DAMPING_UNKNOWN:
            /* A restart must not send clients back to a failed backend. Its first pass ends this state. */
            if (backend->had_failed) {
                health.failing |= UINT32_C(1) << i;
            }
            break;
        case DAMPING_PASSES:
            health.passing |= UINT32_C(1) << i;
            break;
        case DAMPING_FAILS:
            health.failing |= UINT32_C(1) << i;
            break;
        }
        if (in_table->check.role && backends->context->table->format >= ROLE_ANSWERS_FORMAT) {
            add_role_answer(&health, &backend->status.health.damping, i);
        }
    }
    return health;
}

uint32_t backends_get_fenced(const struct backends *backends, int service)
{
    const struct service *in_table = &backends->context->table->services[service];
    uint32_t fenced = 0;

    for (int i = 0; i < service_count_backends_including_removed(in_table); i++) {
        const struct checked_backend *backend =
            find_backend(&backends->services[service], &in_table->backends[i].at);
        if (backend && backend->is_fenced) {
            fenced |= UINT32_C(1) << i;
        }
    }
    return fenced;
}

bool backends_is_host_joining(const struct backends *backends, int service, const struct endpoint *at)
{
    const struct checked_backend *backend = find_backend(&backends->services[service], at);

    if (backend == NULL ||
        table_node_by_addr(backends->context->table, &at->addr) == context_own_slot(backends->context)) {
        return false;
    }
    return backend->is_on_stranger ||
           (backend->joined_ms != 0 && daemon_now_ms() < backend->joined_ms + JOIN_MS);
}

const struct service_status *backends_get_service_status(const struct backends *backends, int service)
{
    return &backends->services[service].status;
}

const struct backend_status *backends_get_status_by_position(const struct backends *backends, int service,
                                                             int position)
{
    return &backends->services[service].backends[position]->status;
}

const struct backend_status *backends_find_status(const struct backends *backends, int service,
                                                  const struct endpoint *at)
{
    const struct checked_service *checked = &backends->services[service];

    if (checked->status.created_index != backends->context->table->services[service].created) {
        return NULL;
    }
    const struct checked_backend *backend = find_backend(checked, at);
    return backend ? &backend->status : NULL;
}

/* ---------------------------------------------------------------- Start and stop */

struct backends *backends_new(const struct context *context, struct datapath *datapath)
{
    struct backends *backends = daemon_alloc(sizeof *backends);

    backends->context = context;
    backends->datapath = datapath;
    timer_init(&backends->wake_timer, context, backends);
    return backends;
}

void backends_free(struct backends *backends)
{
    free(backends);
}

void backends_close(struct backends *backends)
{
    FOR_FIRST(checked, backends->services, backends->services_end) {
        stop_checking_service(checked);
    }
}
