/* Runs the health checks that the core says are this node's, and brings it their results.
 *
 * Happy path: the table has a check, its timer runs it at once and then every `every`, each run's result goes to the core.
 * Failure modes: a run cannot be started, or the one before is still there (a process that cannot be killed, a file on a
 * dead server): that counts as a failure; the definition changes or goes: its run is given up. */

#include "daemon/checks/health.h"

#include <stdlib.h>

#include "io/check/check.h"

/* While the cluster waits for a check's verdict, its interval is at most its timeout plus this pause. */
#define RECHECK_PAUSE_MS 1000u

struct health_watch
{
    struct handles handles;
    uv_timer_t timer;
    struct health_checks *health;
    uint8_t check;
    uint64_t changed; /* the definition that is watched */
    struct check_run *run;
    uint64_t return_index; /* that of `health` when the run began */
    uint8_t first_runs;    /* the successful runs that are missing for the first verdict; 0 after a failure */
    char detail[CHECK_DETAIL_SIZE];
};

struct health_checks
{
    const struct context *context;
    const struct host *host;
    struct health_watch *watched[CHECKS_MAX]; /* NULL: this node does not run it */
    struct api_check checks[CHECKS_MAX];      /* their last results */
    uint64_t checks_changed;                  /* table->changed as of the last poll */
    uint64_t return_index;                    /* maintenance_get_return_index() as of the last poll */
};

static void on_due(uv_timer_t *timer);
static uint32_t choose_interval_ms(const struct health_watch *watch);

/* Returns to the configured interval once the check has its first verdict, or as soon as a run fails. */
static void count_first_run(struct health_watch *watch, bool passed)
{
    if (watch->first_runs == 0) {
        return;
    }
    watch->first_runs = passed ? (uint8_t)(watch->first_runs - 1) : 0;
    uint32_t interval_ms = choose_interval_ms(watch);
    if (interval_ms != uv_timer_get_repeat(&watch->timer)) {
        uv_timer_start(&watch->timer, on_due, interval_ms, interval_ms);
    }
}

static void on_result(void *ud, bool passed, const char *detail)
{
    struct health_watch *watch = ud;
    struct health_checks *health = watch->health;
    struct api_check_counters *count = api_get_check_counters(health->context->metrics, health->context->table, watch->check);

    count_first_run(watch, passed);
    count->runs++;
    count->failures += !passed;
    TEXT_COPY(watch->detail, detail);
    health->checks[watch->check] = (struct api_check){.runs = true, .passed = passed, .at_ms = daemon_wall_ms(), .detail = watch->detail};
    bool is_http = health->context->table->checks[watch->check].spec.kind == CHECK_HTTP;
    bool is_denied = is_http && check_is_http_denial(passed, detail);
    POST_EVENT(health->context, EV_HEALTH,
               .health = {.check = watch->check, .changed = watch->changed, .passed = passed, .is_denied = is_denied, .return_index = watch->return_index});
}

static void on_due(uv_timer_t *timer)
{
    struct health_watch *watch = timer->data;
    struct health_checks *health = watch->health;
    bool has_ipv4_gateway = host_get_gateways(health->host, 4)->n > 0;
    const struct gateways *gateways = host_get_gateways(health->host, has_ipv4_gateway ? 4 : 6);
    const struct node *self = context_find_node(health->context, health->context->self);
    const struct check_job job = {.spec = &health->context->table->checks[watch->check].spec,
                                  .dir = health->context->config->checks_dir,
                                  .address = self ? &self->at.addr : NULL,
                                  .node = health->context->name,
                                  .launcher = health->context->launcher,
                                  .gateway = gateways->n > 0 ? gateways->hops : NULL};

    if (watch->run == NULL) {
        watch->return_index = health->return_index;
    }
    check_start(&watch->run, health->context->loop, &job, on_result, watch);
}

static uint32_t choose_interval_ms(const struct health_watch *watch)
{
    const struct check_spec *spec = &watch->health->context->table->checks[watch->check].spec;

    if (watch->health->return_index == 0 && watch->first_runs == 0) {
        return spec->every_ms;
    }
    return MIN(spec->every_ms, spec->timeout_ms + RECHECK_PAUSE_MS);
}

/* Reschedules the checks when a maintenance begins or ceases to wait for their results. */
static void follow_maintenance(struct health_checks *health)
{
    const struct table *table = health->context->table;
    uint64_t return_index = 0;

    if (maintenance_is_open(&table->maintenance)) {
        return_index = maintenance_get_return_index(&table->maintenance, table_node_by_id(table, health->context->self));
    }
    if (health->return_index == return_index) {
        return;
    }
    health->return_index = return_index;
    for (int i = 0; i < CHECKS_MAX; i++) {
        struct health_watch *watch = health->watched[i];

        if (watch == NULL) {
            continue;
        }
        uint32_t interval_ms = choose_interval_ms(watch);
        bool runs_at_once = return_index != 0 && watch->run == NULL;
        uv_timer_start(&watch->timer, on_due, runs_at_once ? 0 : interval_ms, interval_ms);
    }
}

/* `changed`: the definition to watch; 0 = none. Without memory it has no results until the table changes. */
static void follow(struct health_checks *health, uint8_t check, uint64_t changed)
{
    struct health_watch *watch = health->watched[check];

    if (watch && watch->changed == changed) {
        return;
    }
    if (watch) {
        check_abandon(&watch->run);
        handles_close(watch);
    }
    health->checks[check] = (struct api_check){.runs = changed != 0, .detail = ""};
    watch = NULL;
    if (changed != 0) {
        watch = HANDLES_NEW(struct health_watch, health->context->loop, NULL);
    }
    health->watched[check] = watch;
    if (watch) {
        watch->health = health;
        watch->check = check;
        watch->changed = changed;
        if (core_own_check(health->context->core, check) == DAMPING_UNKNOWN) {
            watch->first_runs = health->context->table->checks[check].spec.rise;
        }
        handles_add_timer(watch, &watch->timer);
        uv_timer_start(&watch->timer, on_due, 0, choose_interval_ms(watch));
    }
}

void health_poll(struct health_checks *health)
{
    follow_maintenance(health);
    if (health->checks_changed == health->context->table->changed) {
        return;
    }
    for (uint8_t i = 0; i < CHECKS_MAX; i++) {
        follow(health, i, core_runs_check(health->context->core, i) ? health->context->table->checks[i].changed : 0);
    }
    health->checks_changed = health->context->table->changed;
}

const struct api_check *health_results(const struct health_checks *health)
{
    return health->checks;
}

struct health_checks *health_new(const struct context *context, const struct host *host)
{
    struct health_checks *health = daemon_alloc(sizeof *health);

    health->context = context;
    health->host = host;
    health->checks_changed = UINT64_MAX;
    return health;
}

void health_free(struct health_checks *health)
{
    free(health);
}

void health_close(struct health_checks *health)
{
    for (uint8_t i = 0; i < CHECKS_MAX; i++) {
        follow(health, i, 0);
    }
}
