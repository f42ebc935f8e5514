/* Runs the health checks that the core says are this node's, and brings it their results.
 *
 * The scheduler runs each check at once and then every `every`. If the definition changes or goes, its run is given up. */

#include "daemon/checks/health.h"

#include <stdlib.h>

#include "base/buffer.h"
#include "io/check/scheduler.h"

/* While the cluster waits for a check's verdict, its interval is at most its timeout plus this pause. */
#define RECHECK_PAUSE_MS 1000u

/* If a check cannot run for this long, its runs count as failed, so that another node gets the VIP. */
#define NOT_RUN_GRACE_MS 30000u

struct health_watch
{
    struct health_checks *health;
    uint8_t check;
    uint64_t changed; /* the definition that is watched */
    struct scheduled_check *schedule;
    uint64_t not_run_since_ms; /* 0 if the last run took place */
    uint64_t return_index; /* that of `health` when the run began */
    uint8_t first_runs;    /* the successful runs that are missing for the first verdict; 0 after a failure */
};

struct health_checks
{
    const struct context *context;
    const struct host *host;
    struct units *units;
    health_extra_run_fn *on_extra_run;
    void *ud;
    struct unit_checks unit_checks;           /* as of the last poll */
    char details[CHECKS_MAX][CHECK_DETAIL_SIZE];
    struct health_watch *watched[CHECKS_MAX]; /* NULL: this node does not run it */
    struct api_check checks[CHECKS_MAX];      /* their last results */
    uint64_t checks_changed;                  /* table->changed as of the last poll */
    uint64_t return_index;                    /* maintenance_get_return_index() as of the last poll */
};

static uint32_t choose_interval_ms(const struct health_watch *watch);

/* Returns to the configured interval once the check has its first verdict, or as soon as a run fails. */
static void count_first_run(struct health_watch *watch, bool passed)
{
    if (watch->first_runs == 0) {
        return;
    }
    watch->first_runs = passed ? (uint8_t)(watch->first_runs - 1) : 0;
    scheduled_check_set_interval(watch->schedule, choose_interval_ms(watch));
}

/* Returns whether a result counts towards the check's verdict, and records since when none has. */
static bool should_count_result(struct health_watch *watch, enum check_outcome outcome)
{
    if (outcome != CHECK_NOT_RUN) {
        watch->not_run_since_ms = 0;
        return true;
    }
    if (watch->not_run_since_ms == 0) {
        watch->not_run_since_ms = daemon_now_ms();
    }
    return daemon_now_ms() - watch->not_run_since_ms >= NOT_RUN_GRACE_MS;
}

/* Reports an extra run. One that could not take place says nothing about the server. */
static void report_extra_run(const struct health_watch *watch, enum check_outcome outcome)
{
    const struct health_checks *health = watch->health;
    bool has_failed = outcome != CHECK_PASSED && outcome != CHECK_NOT_RUN;
    uint8_t check = watch->check;

    if (outcome != CHECK_NOT_RUN) {
        struct api_check_counters *count = api_get_check_counters(health->context->metrics, health->context->table, check);

        count->runs++;
        count->failures += has_failed;
        POST_EVENT(health->context, EV_HEALTH, .health = {.check = check, .changed = watch->changed, .passed = !has_failed, .is_extra = true});
    }
    health->on_extra_run(health->ud, check, has_failed);
}

static void on_result(void *ud, const struct check_result *result)
{
    struct health_watch *watch = ud;
    bool passed = result->outcome == CHECK_PASSED;
    struct health_checks *health = watch->health;
    struct api_check_counters *count = api_get_check_counters(health->context->metrics, health->context->table, watch->check);
    char *detail = health->details[watch->check];

    text_format(detail, CHECK_DETAIL_SIZE, "%s%s", result->outcome == CHECK_NOT_RUN ? "not run: " : "", result->detail);
    health->checks[watch->check] = (struct api_check){.runs = true, .passed = passed, .cannot_run = result->cannot_run, .at_ms = daemon_wall_ms(), .detail = detail};
    if (result->is_extra) {
        report_extra_run(watch, result->outcome);
        return;
    }
    if (!should_count_result(watch, result->outcome)) {
        return;
    }
    count_first_run(watch, passed);
    count->runs++;
    count->failures += !passed;
    if (has_bit(health->unit_checks.wanted, watch->check)) {
        units_record_check_run(health->units, watch->check, passed, detail);
        return;
    }
    bool is_denied = result->outcome == CHECK_DENIED;
    POST_EVENT(health->context, EV_HEALTH,
               .health = {.check = watch->check, .changed = watch->changed, .passed = passed, .answer = check_get_role_answer(result->outcome),
                          .is_denied = is_denied, .return_index = watch->return_index});
}

static void prepare_job(void *ud, struct check_job *job)
{
    struct health_watch *watch = ud;
    struct health_checks *health = watch->health;
    bool has_ipv4_gateway = host_get_gateways(health->host, 4)->n > 0;
    const struct gateways *gateways = host_get_gateways(health->host, has_ipv4_gateway ? 4 : 6);
    const struct node *self = context_find_node(health->context, health->context->self);

    job->spec = &health->context->table->checks[watch->check].spec;
    job->name = job->spec->name;
    job->dir = health->context->config->checks_dir;
    job->address = self ? &self->at.addr : NULL;
    job->node = health->context->name;
    job->gateway = gateways->n > 0 ? gateways->hops : NULL;
    watch->return_index = health->return_index;
}

static uint32_t choose_interval_ms(const struct health_watch *watch)
{
    const struct check_spec *spec = &watch->health->context->table->checks[watch->check].spec;

    if (has_bit(watch->health->unit_checks.awaited, watch->check)) {
        return MIN(spec->every_ms, RECHECK_PAUSE_MS);
    }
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
        scheduled_check_set_interval(watch->schedule, choose_interval_ms(watch));
        if (return_index != 0) {
            scheduled_check_run_now(watch->schedule);
        }
    }
}

/* Starts the check in that slot. Returns NULL if memory runs out. */
static struct health_watch *start_watch(struct health_checks *health, uint8_t check, uint64_t changed)
{
    static const struct scheduled_check_ops OPS = {.prepare_job = prepare_job, .on_result = on_result};
    const struct check_spec *spec = &health->context->table->checks[check].spec;
    struct health_watch *watch = HEAP_NEW(struct health_watch, 1);

    if (!watch) {
        return NULL;
    }
    *watch = (struct health_watch){.health = health, .check = check, .changed = changed};
    watch->schedule = scheduled_check_new(health->context->check_scheduler, CHECK_OF_NODE, &OPS, watch);
    if (!watch->schedule) {
        free(watch);
        return NULL;
    }
    if (core_own_check(health->context->core, check) == DAMPING_UNKNOWN) {
        watch->first_runs = spec->rise;
    }
    scheduled_check_start(watch->schedule, spec->kind, choose_interval_ms(watch));
    return watch;
}

/* `changed`: the definition to watch; 0 = none. Without memory it has no results until the table changes. */
static void follow(struct health_checks *health, uint8_t check, uint64_t changed)
{
    struct health_watch *watch = health->watched[check];

    if (watch && watch->changed == changed) {
        scheduled_check_set_interval(watch->schedule, choose_interval_ms(watch));
        return;
    }
    if (watch) {
        scheduled_check_free(watch->schedule);
        free(watch);
    }
    if (!has_bit(units_get_states(health->units).failed_checks, check)) {
        health->details[check][0] = '\0'; /* Otherwise the output still explains why a VIP has left. */
    }
    health->checks[check] = (struct api_check){.runs = changed != 0, .detail = health->details[check]};
    health->watched[check] = changed != 0 ? start_watch(health, check, changed) : NULL;
}

void health_poll(struct health_checks *health)
{
    const struct unit_checks unit_checks = units_get_checks(health->units);
    bool have_units_changed = unit_checks.wanted != health->unit_checks.wanted || unit_checks.awaited != health->unit_checks.awaited;

    health->unit_checks = unit_checks;
    if (have_units_changed || health->checks_changed != health->context->table->changed) {
        for (uint8_t i = 0; i < CHECKS_MAX; i++) {
            bool runs = core_runs_check(health->context->core, i) || has_bit(unit_checks.wanted, i);
            follow(health, i, runs ? health->context->table->checks[i].changed : 0);
        }
        health->checks_changed = health->context->table->changed;
    }
    follow_maintenance(health);
}

void health_add_runs(struct health_checks *health, uint64_t checks)
{
    FOR_BITS(check, checks) {
        if (health->watched[check] != NULL) {
            scheduled_check_add_run(health->watched[check]->schedule);
        }
    }
}

const struct api_check *health_results(const struct health_checks *health)
{
    return health->checks;
}

struct health_checks *health_new(const struct context *context, const struct host *host, struct units *units,
                                 health_extra_run_fn *on_extra_run, void *ud)
{
    struct health_checks *health = daemon_alloc(sizeof *health);

    health->context = context;
    health->host = host;
    health->units = units;
    health->on_extra_run = on_extra_run;
    health->ud = ud;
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
