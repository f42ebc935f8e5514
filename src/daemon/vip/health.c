/* Runs the health checks that the core says are this node's, and brings it their results.
 *
 * Happy path: the table has a check, its timer runs it at once and then every `every`, each run's result goes to the core.
 * Failure modes: a run cannot be started, or the one before is still there (a process that cannot be killed, a file on a
 * dead server): that counts as a failure; the definition changes or goes: its run is given up. */

#include "daemon/vip/kernel.h"
#include "io/check/check.h"

struct health_watch
{
    struct handles handles;
    uv_timer_t timer;
    struct daemon *d;
    uint8_t check;
    uint64_t changed; /* the definition that is watched */
    struct check_run *run;
    char detail[CHECK_DETAIL_SIZE];
};

static void on_result(void *ud, bool passed, const char *detail)
{
    struct health_watch *watch = ud;
    struct daemon *d = watch->d;
    struct api_check_count *count = api_metrics_check(&d->metrics, d->table, watch->check);

    count->runs++;
    count->failures += !passed;
    TEXT_COPY(watch->detail, detail);
    d->checks[watch->check] = (struct api_check){.runs = true, .passed = passed, .at_ms = daemon_wall_ms(), .detail = watch->detail};
    TELL_CORE(d, EV_HEALTH, .health = {.check = watch->check, .changed = watch->changed, .passed = passed});
}

static void on_due(uv_timer_t *timer)
{
    struct health_watch *watch = timer->data;
    struct daemon *d = watch->d;
    const struct gateways *gateways = &d->host_has->routes.gateways[d->host_has->routes.gateways[0].n == 0];
    const struct check_job job = {.spec = &d->table->checks[watch->check].spec,
                                  .dir = d->config->checks_dir,
                                  .node = d->name,
                                  .launcher = d->launcher,
                                  .gateway = gateways->n > 0 ? gateways->hops : NULL};

    check_start(&watch->run, &d->loop, &job, on_result, watch);
}

/* `changed`: the definition to watch; 0 = none. Without memory it has no results until the table changes. */
static void follow(struct daemon *d, uint8_t check, uint64_t changed)
{
    struct health_watch *watch = d->watched[check];

    if (watch && watch->changed == changed) {
        return;
    }
    if (watch) {
        check_abandon(&watch->run);
        handles_close(watch);
    }
    d->checks[check] = (struct api_check){.runs = changed != 0, .detail = ""};
    watch = d->watched[check] = changed ? HANDLES_NEW(struct health_watch, &d->loop, NULL) : NULL;
    if (watch) {
        watch->d = d;
        watch->check = check;
        watch->changed = changed;
        handles_timer(watch, &watch->timer);
        uv_timer_start(&watch->timer, on_due, 0, d->table->checks[check].spec.every_ms);
    }
}

void health_poll(struct daemon *d)
{
    for (uint8_t i = 0; i < CHECKS_MAX && d->checks_changed != d->table->changed; i++) {
        follow(d, i, core_runs_check(d->core, i) ? d->table->checks[i].changed : 0);
    }
    d->checks_changed = d->table->changed;
}

void health_close(struct daemon *d)
{
    for (uint8_t i = 0; i < CHECKS_MAX; i++) {
        follow(d, i, 0);
    }
}
