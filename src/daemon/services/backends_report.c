#include "daemon/services/backends_report.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/cluster/forward.h"
#include "daemon/timer.h"
#include "table/service/service_pool.h"

#define FIRST_REPORT_DELAY_MS 100
#define REPORT_INTERVAL_MS 1000u /* time between reports while their content changes */
#define REPORT_REPEAT_MS 5000u   /* time after which an unchanged report is sent again */
#define REPORT_EXPIRY_MS 15000u  /* The leader ignores a report that is older than this. */
#define REPORT_ARENA_BYTES ((size_t)128 << 10)
#define NO_SERVICES_PREFIX "the VIP's node cannot run services: "

/* One node's report about one service, and when it was sent or received. */
struct timed_report
{
    uint64_t at_ms;
    struct api_service_report service;
};

struct backends_report
{
    const struct context *context;
    struct backends_report_deps deps;
    struct timer timer;
    uint64_t informed_leader;                 /* 0 if the current leader has had no report */
    struct timed_report *received[NODES_MAX]; /* for each node NULL, or an array with SERVICES_MAX elements */
    struct api_service_report own;            /* the result of the last find_service_report() for this node */
    struct timed_report sent[SERVICES_MAX];
};

struct backends_report *backends_report_new(const struct context *context,
                                            const struct backends_report_deps *deps)
{
    struct backends_report *report = daemon_alloc(sizeof *report);

    report->context = context;
    report->deps = *deps;
    timer_init(&report->timer, context, report);
    return report;
}

void backends_report_free(struct backends_report *report)
{
    FOR_ALL(received, report->received) {
        free(*received);
    }
    free(report);
}

static enum api_backend_health convert_verdict_to_api_health(enum damping_verdict verdict)
{
    switch (verdict) {
    case DAMPING_UNKNOWN:
        return API_BACKEND_UNCHECKED;
    case DAMPING_PASSES:
        return API_BACKEND_PASSES;
    case DAMPING_FAILS:
        return API_BACKEND_FAILS;
    }
    abort();
}

/*
 * Fills in the report about one backend. Even if its check passes, the backend is reported as unchecked
 * until this node can forward to it.
 */
static void fill_backend_report(const struct backends_report *report, const struct backend_status *status,
                                struct api_backend_report *ret)
{
    const char *error = datapath_error(report->deps.datapath);

    ret->at = status->at;
    ret->verdict = convert_verdict_to_api_health(status->health.damping.verdict);
    if (report->deps.vip_context->table->format >= ROLE_ANSWERS_FORMAT) {
        ret->says_replica = damping_fails_with(&status->health.damping, ROLE_ANSWER_REPLICA);
        ret->says_unknown = damping_fails_with(&status->health.damping, ROLE_ANSWER_UNKNOWN);
    }
    ret->since_ms = status->verdict_since_ms;
    ret->failing = status->health.has_last_run_failed;
    ret->has_never_passed = status->health.n_refuted_runs >= REFUTED_RUNS_MIN;
    ret->open = status->n_open;
    ret->rate = status->flows_per_s;
    ret->unanswered = status->n_unanswered;
    ret->lacks_route = status->lacks_route;
    ret->silent_since_ms = status->silent_since_ms;
    ret->is_silence_doubtful = status->silence.is_silent && !status->silence.is_conclusive;
    ret->is_hung = status->silence.is_hung;
    ret->is_unproven = !backend_silence_has_answered(&status->silence);
    if (error[0] != '\0') {
        ret->verdict = API_BACKEND_UNCHECKED;
        ret->failing = true;
        TEXT_PRINT(ret->why, NO_SERVICES_PREFIX "%.*s", (int)(sizeof ret->why - sizeof NO_SERVICES_PREFIX),
                   error);
    } else if (ret->verdict == API_BACKEND_PASSES &&
               !attachment_is_balancer_attached(report->deps.attachment)) {
        ret->verdict = API_BACKEND_UNCHECKED;
        TEXT_COPY(ret->why, "this node has not set up the service yet");
    } else {
        TEXT_COPY(ret->why, status->health.why);
    }
}

static bool must_report_as_backend(const struct backends_report *report, const struct service *service)
{
    const struct table *table = report->deps.vip_context->table;
    int self = context_own_slot(report->deps.vip_context);

    return self != SLOT_NONE && service->name[0] != '\0' &&
           service_has_only_backend_on_node(table, service, self);
}

/* A node that cannot run services is ready when the table has that fault, because the owner then uses SNAT.
 */
static void fill_report_of_backend_node(const struct backends_report *report, const struct service *service,
                                        struct api_service_report *ret)
{
    const struct node *self = context_find_node(report->deps.vip_context, report->deps.vip_context->self);

    ret->created = service->created;
    ret->is_from_backend = true;
    if (node_faults_prevent_services(&self->faults)) {
        ret->changed = service->changed;
    } else if (attachment_is_balancer_attached(report->deps.attachment)) {
        ret->changed = MIN(service->changed, datapath_get_written_index(report->deps.datapath));
    }
}

static void fill_service_report(const struct backends_report *report, int slot,
                                struct api_service_report *ret)
{
    const struct service *service = &report->deps.vip_context->table->services[slot];
    const struct service_status *status = backends_get_service_status(report->deps.backends, slot);

    memset(ret, 0, sizeof *ret); /* Reports are compared with memcmp(). */
    if (must_report_as_backend(report, service)) {
        fill_report_of_backend_node(report, service, ret);
        return;
    }
    ret->created = status->created_index;
    ret->checked = status->changed_index;
    ret->used = status->clients.used_index;
    ret->is_busy = client_rate_is_busy(&status->clients, daemon_now_ms());
    ret->is_standby = status->is_standby;
    /*
     * `changed` is the log index of the service's definition with which the kernel forwards and the flows
     * were counted. A node that cannot forward never counts flows, so it reports the current definition at
     * once.
     */
    ret->changed = status->counted_index;
    if (status->counted_index == 0 && datapath_error(report->deps.datapath)[0] != '\0') {
        ret->changed = status->changed_index;
    }
    ret->n = status->n_backends;
    for (int i = 0; i < status->n_backends; i++) {
        fill_backend_report(report, backends_get_status_by_position(report->deps.backends, slot, i),
                            &ret->backends[i]);
    }
}

/* Sends the report about one service if it has changed, is due again, or `is_forced`. */
static void send_service_report(struct backends_report *report, int slot, bool is_forced)
{
    const struct service *service = &report->context->table->services[slot];
    struct timed_report *sent = &report->sent[slot];
    uint64_t now_ms = daemon_now_ms();
    struct api_service_report current;

    fill_service_report(report, slot, &current);
    if (current.created == 0 || current.created != service->created) {
        return;
    }
    if (!is_forced && now_ms < sent->at_ms + REPORT_REPEAT_MS &&
        memcmp(&current, &sent->service, sizeof current) == 0) {
        return;
    }
    AUTO_ARENA(arena, REPORT_ARENA_BYTES);
    const struct value *args = api_encode_service_report(&arena, service->name, &current);
    bool was_sent =
        forward_notify_leader(report->context, report->deps.members, "service.report", args, &arena);
    memcpy(&sent->service, &current, sizeof current);
    sent->at_ms = was_sent ? now_ms : 0;
}

static void send_reports(void *ud)
{
    struct backends_report *report = ud;
    uint64_t leader = forward_get_connected_leader(report->context, report->deps.members);

    if (leader == 0) {
        return;
    }
    for (int slot = 0; slot < report->context->table->services_end; slot++) {
        send_service_report(report, slot, report->informed_leader != leader);
    }
    report->informed_leader = leader;
}

void backends_report_poll(struct backends_report *report)
{
    if (!report->context->caught_up || report->context->table->services_end == 0) {
        timer_stop(&report->timer);
    } else if (!timer_is_active(&report->timer)) {
        timer_repeat(&report->timer, send_reports, FIRST_REPORT_DELAY_MS, REPORT_INTERVAL_MS);
    } else if (report->informed_leader == 0) {
        send_reports(report);
    }
}

void backends_report_schedule_full_report(struct backends_report *report)
{
    report->informed_leader = 0;
}

void backends_report_on_peer_connected(struct backends_report *report, uint64_t id)
{
    if (id == report->informed_leader) {
        report->informed_leader = 0;
    }
}

void backends_report_receive(struct backends_report *report, uint64_t from,
                             const struct control_request *request)
{
    struct api_service_report service;
    int node = table_node_by_id(report->context->table, from);
    int slot = api_parse_service_report(report->context->table, request, &service);

    if (node == SLOT_NONE || slot == SLOT_NONE) {
        return;
    }
    if (!report->received[node]) {
        report->received[node] = calloc(SERVICES_MAX, sizeof *report->received[node]);
    }
    if (report->received[node]) {
        report->received[node][slot] = (struct timed_report){.at_ms = daemon_now_ms(), .service = service};
    }
}

/* --------------------------------------------- Callbacks through which the API reads reports and counters */

static const struct api_service_report *find_service_report(const void *ud, int node, int slot)
{
    /* The cast is safe: backends_report_get_api_callbacks() got a pointer that is not const. */
    struct backends_report *report = (struct backends_report *)ud;
    const struct table *table = report->deps.vip_context->table;
    uint64_t created_index = table->services[slot].created;

    if (table->nodes[node].id == report->context->self) {
        fill_service_report(report, slot, &report->own);
        return report->own.created == created_index ? &report->own : NULL;
    }
    if (!report->received[node]) {
        return NULL;
    }
    const struct timed_report *received = &report->received[node][slot];
    if (received->service.created != created_index || daemon_now_ms() >= received->at_ms + REPORT_EXPIRY_MS) {
        return NULL;
    }
    return &received->service;
}

static bool get_backend_traffic(const void *ud, int service, const struct endpoint *at,
                                struct api_traffic *ret)
{
    const struct backends_report *report = ud;
    const struct backend_status *status = backends_find_status(report->deps.backends, service, at);

    *ret = status ? status->traffic : (struct api_traffic){0};
    return status && status->is_counted;
}

static bool get_check_counters(const void *ud, int service, const struct endpoint *at,
                               struct api_backend_checks *ret)
{
    const struct backends_report *report = ud;
    const struct backend_status *status = backends_find_status(report->deps.backends, service, at);

    *ret = status ? status->health.counters : (struct api_backend_checks){0};
    return status != NULL;
}

struct api_services backends_report_get_api_callbacks(struct backends_report *report)
{
    return (struct api_services){.ud = report,
                                 .of = find_service_report,
                                 .traffic = get_backend_traffic,
                                 .checks = get_check_counters};
}
