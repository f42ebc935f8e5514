/* Health checks of the backends of services, on every node that may hold one of their VIPs: so the results are there before the VIP is, and
 * tell of the way that packets will take from here.
 *
 * Happy path: the table has a service, each of its backends gets a timer, each run's result goes through damping (`fall`, `rise`), and a
 * verdict that changes is told to the data path (backends_changed()) and to the leader. Failure modes: a run cannot be started, or the one
 * before is still there: that counts as a failure; a backend leaves the service: its run is given up; another leader: it is told all anew;
 * the leader is not reached: the next second brings another report, and what it knows of a silent node it forgets. */

#include "daemon/backends_private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/loop.h"
#include "io/check/check.h"
#include "table/service_pool.h"
#include "table/service_text.h"

#define SILENT_RISE 10 /* passes in a row, at least, of a check that passes by silence */
#define REPORT_MS 1000u     /* from report to report, at most, while something changes */

/* ------------------------------------------------------------------ running checks */

static const struct service *service_of(const struct watched *watched)
{
    return &watched->d->table->services[watched->service];
}

static void on_telling(uv_idle_t *idle)
{
    uv_idle_stop(idle);
    struct event event = {.type = EV_CONTINUE};
    daemon_event(idle->data, &event); /* behind which the data path looks */
}

static void on_verdict(struct watched *watched)
{
    const struct service *service = service_of(watched);
    bool passes = watched->damping.verdict == DAMPING_PASSES;
    char text[ENDPOINT_TEXT_MAX], why[LOG_QUOTED_SIZE];
    watched->d->backends->changed++;
    uv_idle_start(&watched->d->backends->telling, on_telling);
    watched->checks.changes++;
    watched->since_ms = daemon_wall_ms();
    log_write(passes ? LOG_BACKEND_PASSES : LOG_BACKEND_FAILS, "service=%s backend=%s why=\"%s\"", service->name,
              service_endpoint_text(&watched->at, text), log_quoted(watched->why, why));
}

/* Of UDP, a refusal says that nobody listens, and silence says little: a host answers about one datagram a second so (icmp_ratelimit),
 * for all of its ports together. */
static bool is_silent(const struct watched *watched)
{
    return service_of(watched)->check.kind == SERVICE_CHECK_PORT && service_of(watched)->protocol == SERVICE_UDP;
}

/* Its last run was refused, or one of the last few, which one silent run does not undo. */
static bool was_refused(const struct watched *watched)
{
    return watched->failing || (watched->damping.verdict == DAMPING_FAILS && watched->silences < SILENT_RISE);
}

/* How many silent runs in a row say that somebody listens: the more ports of that host fail, the more refusals go to others. */
static uint8_t silent_rise(const struct watched *watched)
{
    unsigned failing = 1;
    for (int i = 0; i < watched->d->backends->end; i++) {
        const struct watched_service *of = &watched->d->backends->services[i];
        for (int k = 0; k < of->n; k++) {
            const struct watched *other = of->backends[k];
            failing += other && other != watched && was_refused(other) && addr_equal(&other->at.addr, &watched->at.addr) && is_silent(other);
        }
    }
    return (uint8_t)(failing * SILENT_RISE < UINT8_MAX ? failing * SILENT_RISE : UINT8_MAX);
}

/* One pass is enough for what is not known yet: it waits to be used. */
void backends_take(struct watched *watched, bool passed, const char *detail)
{
    const struct service_check *check = &service_of(watched)->check;
    struct damping *damping = &watched->damping;
    const bool silent = is_silent(watched), refused = damping->row > 0 && !damping->last; /* the run before, and it was not the last word */
    uint8_t rise = silent ? silent_rise(watched) : 1;
    rise = check->rise > rise ? check->rise : rise;
    watched->checks.runs++;
    watched->checks.failures += !passed;
    watched->silences = !silent || !passed ? 0 : watched->silences < UINT8_MAX ? watched->silences + 1 : UINT8_MAX;
    if (silent && passed && refused && damping->verdict != DAMPING_FAILS && watched->silences < rise) {
        return; /* it does not interrupt a row of refusals */
    }
    rise = damping->verdict == DAMPING_UNKNOWN ? 1 : rise;
    watched->failing = !passed;
    int64_t now_ms = (int64_t)daemon_now_ms();
    const bool news = damping_result(damping, passed, check->fall, rise, now_ms), waits = passed && damping->verdict == DAMPING_FAILS;
    if (!waits) {
        snprintf(watched->why, sizeof watched->why, "%.*s", (int)sizeof watched->why - 1, detail);
    } else if (damping_hold_ms(damping) > now_ms) {
        snprintf(watched->why, sizeof watched->why, "it passes again, but failed too often: it is held down");
    } else if (!silent) { /* else what was refused last says more */
        snprintf(watched->why, sizeof watched->why, "it passes again, but not often enough in a row yet");
    }
    if (news) {
        on_verdict(watched);
    }
}

/* Each VIP in its turn; one that is missing is asked for again. */
static void on_result(void *ud, bool passed, const char *detail)
{
    struct watched *watched = ud;
    if (watched->as_vip && passed) {
        watched->vip = direct_next(watched->d, service_of(watched), &watched->at.addr, watched->vip);
    }
    bool silent = watched->as_vip && !passed && strcmp(detail, "no answer in time") == 0;
    bool missing = passed && !watched->as_vip && watched->probe.missing;
    backends_take(watched, passed && !missing, silent || missing ? "no answer at the VIP's address: is it on the backend's lo?" : detail);
}

static int on_opening(void *ud, const struct endpoint *own)
{
    const struct watched *watched = ud;
    const struct service *service = service_of(watched);
    const struct endpoint at = {.addr = watched->at.addr, .port = service->check.port ? service->check.port : service->ports[0]};
    return direct_open(watched->d, own, &at, &watched->d->table->vips[service->vips[watched->vip]].address.addr);
}

static void on_gone(void *ud)
{
    struct watched *watched = ud;
    watched->run = NULL;
}

/* The service's check as one that io/check runs. */
static struct check_spec spec_for(const struct watched *watched)
{
    const struct service *service = service_of(watched);
    const struct service_check *check = &service->check;
    struct endpoint at = {.addr = watched->at.addr, .port = check->port};
    struct check_spec spec = {.timeout_ms = check->timeout_ms};
    if (!at.port) {
        at.port = watched->at.port ? watched->at.port : service->ports[0];
    }
    snprintf(spec.name, sizeof spec.name, "%s", service->name);
    if (check->kind == SERVICE_CHECK_HTTP) {
        spec.kind = CHECK_HTTP;
        snprintf(spec.target, sizeof spec.target, "http://%s%s", ENDPOINT_TEXT(&at), check->target);
    } else if (check->kind == SERVICE_CHECK_EXEC) {
        spec.kind = CHECK_EXEC;
        snprintf(spec.target, sizeof spec.target, "%s", check->target);
    } else if (check->kind == SERVICE_CHECK_PORT && service->protocol == SERVICE_UDP) {
        spec.kind = CHECK_PING;
        snprintf(spec.target, sizeof spec.target, "%s", ADDR_TEXT(&at.addr));
    } else {
        spec.kind = CHECK_TCP;
        snprintf(spec.target, sizeof spec.target, "%s", ENDPOINT_TEXT(&at));
    }
    return spec;
}

/* Beside a check that is not for the VIP. */
static void look_for_vip(struct watched *watched, const struct endpoint *at, uint32_t timeout_ms)
{
    struct daemon *d = watched->d;
    const struct service *service = service_of(watched);
    const struct addr *own = direct_asks(d, service, &watched->at.addr);
    if (!own) {
        watched->probe.missing = false;
        return;
    }
    if (!watched->probe.run) {
        uint8_t after = (uint8_t)(watched->vip + (watched->probe.missing ? service->n_vips - 1 : 0)); /* that one is asked for again */
        watched->vip = direct_next(d, service, &watched->at.addr, after);
        watched->probe.d = d;
        watched->probe.at = *at;
        watched->probe.vip = d->table->vips[service->vips[watched->vip]].address.addr;
        watched->probe.timeout_ms = timeout_ms;
        direct_probe_look(&watched->probe, own);
    }
}

static void on_due(uv_timer_t *timer)
{
    static const struct check_run_ops OPS = {.result = on_result, .gone = on_gone};
    struct watched *watched = timer->data;
    struct daemon *d = watched->d;
    const struct service *service = service_of(watched);
    struct check_spec spec = spec_for(watched);
    struct endpoint at = {.addr = watched->at.addr, .port = watched->at.port ? watched->at.port : service->ports[0]};
    char detail[CHECK_DETAIL_SIZE];
    struct check_job job = {.spec = &spec, .dir = d->config->checks_dir, .node = d->config->node,
                            .backend = ENDPOINT_TEXT(&at),
                            .udp_port = service->check.port ? service->check.port : at.port, .launcher = d->launcher};
    job.own = spec.kind == CHECK_TCP || spec.kind == CHECK_HTTP ? direct_asks(d, service, &watched->at.addr) : NULL;
    watched->as_vip = job.own != NULL;
    if (watched->as_vip) {
        job.opening = on_opening;
        watched->vip = direct_next(d, service, &watched->at.addr, (uint8_t)(watched->vip + service->n_vips - 1)); /* it may be gone */
    } else {
        look_for_vip(watched, &at, spec.timeout_ms);
    }
    if (is_silent(watched)) { /* not always behind another one, which gets all of that host's refusals */
        uv_timer_set_repeat(timer, watched->check.every_ms * (75 + daemon_random() % 51) / 100);
    }
    if (watched->run) {
        backends_take(watched, false, "the run before has not ended yet");
    } else if (check_start(&watched->run, &d->loop, &job, &OPS, watched, detail) < 0) {
        backends_take(watched, false, detail);
    }
}

static void on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

static void stop(struct watched *watched)
{
    if (watched->run) {
        check_abandon(watched->run);
    }
    direct_probe_stop(&watched->probe);
    uv_close((uv_handle_t *)&watched->timer, on_closed);
}

/* ------------------------------------------------------------------ following the table */

static struct watched *start(struct daemon *d, int service, const struct endpoint *at)
{
    struct watched *watched = calloc(1, sizeof *watched);
    if (!watched) {
        return NULL;
    }
    watched->d = d;
    watched->service = service;
    watched->at = *at;
    (void)uv_timer_init(&d->loop, &watched->timer);
    watched->timer.data = watched;
    return watched;
}

static struct watched *take_out(struct watched_service *of, const struct endpoint *at)
{
    for (int i = 0; i < of->n; i++) {
        struct watched *watched = of->backends[i];
        if (watched && addr_equal(&watched->at.addr, &at->addr) && watched->at.port == at->port) {
            of->backends[i] = NULL;
            return watched;
        }
    }
    return NULL;
}

static void ask_or_rest(struct watched *watched)
{
    bool wanted = !watched->leaving || watched->open > 0;
    if (wanted && !uv_is_active((const uv_handle_t *)&watched->timer)) {
        uv_timer_start(&watched->timer, on_due, watched->run ? watched->check.every_ms : 0, watched->check.every_ms);
    } else if (!wanted) {
        uv_timer_stop(&watched->timer);
    }
}

static bool is_same_check(const struct service_check *a, const struct service_check *b)
{
    return a->kind == b->kind && a->port == b->port && a->every_ms == b->every_ms && a->timeout_ms == b->timeout_ms && !strcmp(a->target, b->target);
}

/* It was drained or taken out, and most likely restarted or replaced: what was found before says nothing of it now. */
static void ask_anew(struct watched *watched)
{
    watched->damping = (struct damping){0};
    watched->d->backends->services[watched->service].fresh = false;
    uv_timer_stop(&watched->timer);
}

/* Those that stay keep what is known of them. */
static void follow(struct daemon *d, int slot, const struct service *service)
{
    struct watched_service *of = &d->backends->services[slot];
    struct watched *now[BACKENDS_MAX];
    uint8_t n = 0;
    for (int i = 0; service && i < service_n_known(service); i++) {
        const struct endpoint *at = &service->backends[i].at;
        struct watched *watched = take_out(of, at);
        watched = watched ? watched : start(d, slot, at);
        if (!watched) {
            continue; /* no memory: it stays unknown until the service changes */
        }
        bool rests = i >= service->n_backends || service->backends[i].draining;
        if (watched->rests && !rests) {
            ask_anew(watched);
        }
        watched->rests = rests;
        watched->leaving = i >= service->n_backends; /* the next count says whether it has any */
        if (!is_same_check(&watched->check, &service->check)) {
            watched->check = service->check;
            watched->failing = false;
            watched->why[0] = '\0';
            uv_timer_stop(&watched->timer);
        }
        if (!watched->leaving) {
            ask_or_rest(watched);
        }
        now[n++] = watched;
    }
    for (int i = 0; i < of->n; i++) {
        if (of->backends[i]) {
            stop(of->backends[i]);
        }
    }
    memcpy(of->backends, now, n * sizeof now[0]);
    of->n = n;
}

/* Whether this node may hold one of its VIPs. */
static bool is_wanted(const struct daemon *d, const struct service *service)
{
    int self = own_slot(d);
    for (int i = 0; i < service->n_vips && self != SLOT_NONE && !d->table->nodes[self].witness; i++) {
        uint64_t nodes = d->table->vips[service->vips[i]].settings.nodes;
        if (!nodes || has_bit(nodes, self)) {
            return true;
        }
    }
    return false;
}

void backends_poll(struct daemon *d)
{
    struct backends *b = d->backends;
    bool any = false;
    if (b && b->ticking && !b->leader) {
        backends_tick(&b->timer);
    }
    if (!b || b->seen == d->table->changed || !core_caught_up(d->core)) {
        return;
    }
    b->begun = b->begun ? b->begun : d->table->applied;
    b->seen = d->table->changed;
    int end = b->end > d->table->services_end ? b->end : d->table->services_end;
    b->end = d->table->services_end;
    for (int i = 0; i < end; i++) {
        const struct service *service = i < d->table->services_end && d->table->services[i].name[0] ? &d->table->services[i] : NULL;
        struct watched_service *of = &b->services[i];
        service = service && is_wanted(d, service) ? service : NULL;
        any |= service != NULL;
        if (of->changed == (service ? service->changed : 0)) {
            continue;
        }
        if (of->created != (service ? service->created : 0)) {
            follow(d, i, NULL);
            *of = (struct watched_service){.fresh = service && service->created > b->begun};
        }
        follow(d, i, service);
        of->created = service ? service->created : 0;
        of->changed = service ? service->changed : 0;
        b->changed++;
    }
    if (any && !b->ticking) {
        uv_timer_start(&b->timer, backends_tick, REPORT_MS / 10, REPORT_MS);
    } else if (!any && b->ticking) {
        uv_timer_stop(&b->timer);
    }
    b->ticking = any;
}

struct service_health backends_health(const struct daemon *d, int service)
{
    const struct service *at = &d->table->services[service];
    const struct watched_service *of = &d->backends->services[service];
    struct service_health health = {.fresh = of->fresh};
    for (int i = 0; i < service_n_known(at); i++) {
        for (int k = 0; k < of->n; k++) {
            const struct watched *watched = of->backends[k];
            if (addr_equal(&watched->at.addr, &at->backends[i].at.addr) && watched->at.port == at->backends[i].at.port) {
                health.passing |= (uint32_t)(watched->damping.verdict == DAMPING_PASSES) << i;
                health.failing |= (uint32_t)(watched->damping.verdict == DAMPING_FAILS) << i;
            }
        }
    }
    return health;
}

uint64_t backends_changed(const struct daemon *d)
{
    return d->backends->changed;
}

#define MARK_MS 60000u /* for as long a connection without an answer counts as open */

/* Some clients always vanish before they are answered: how many do not get an answer, if those are a good part of the latest ones. */
static uint32_t judge_unanswered(struct watched *watched, uint32_t unanswered, uint64_t flows, uint64_t now_ms)
{
    if (!watched->marked_ms || now_ms >= watched->marked_ms + MARK_MS) {
        watched->marks[0] = watched->marked_ms ? watched->marks[1] : flows - (unanswered < flows ? unanswered : flows);
        watched->marks[1] = flows;
        watched->marked_ms = now_ms;
    }
    uint64_t latest = flows > watched->marks[0] ? flows - watched->marks[0] : 0;
    return (uint64_t)unanswered * 3 >= latest ? unanswered : 0;
}

void backends_counted(struct daemon *d, int service, const struct endpoint *at, uint64_t index, uint32_t open, uint32_t unanswered,
                      const struct api_traffic *traffic)
{
    struct watched_service *of = &d->backends->services[service];
    uint64_t now_ms = daemon_now_ms();
    of->counted = of->changed <= index ? of->changed : index; /* what was counted before a drain says nothing of it */
    for (int i = 0; i < of->n; i++) {
        struct watched *watched = of->backends[i];
        if (!addr_equal(&watched->at.addr, &at->addr) || watched->at.port != at->port) {
            continue;
        }
        uint64_t ms = now_ms - watched->counted_ms, more = traffic->flows > watched->traffic.flows ? traffic->flows - watched->traffic.flows : 0;
        watched->rate = watched->counted_ms && ms ? (uint32_t)(more * 1000 / ms) : 0;
        watched->open = open;
        watched->unanswered = judge_unanswered(watched, unanswered, traffic->flows, now_ms);
        watched->traffic = *traffic;
        watched->counted_ms = now_ms;
        ask_or_rest(watched);
    }
}

/* ------------------------------------------------------------------ begin and end */

void backends_open(struct daemon *d)
{
    d->backends = parts_memory(d, sizeof *d->backends);
    d->backends->seen = UINT64_MAX;
    timer_open(d, &d->backends->timer, d);
    idle_open(d, &d->backends->telling);
}

void backends_close(struct daemon *d)
{
    for (int i = 0; d->backends && i < SERVICES_MAX; i++) {
        follow(d, i, NULL);
    }
    for (int i = 0; d->backends && i < NODES_MAX; i++) {
        free(d->backends->heard[i]);
        d->backends->heard[i] = NULL;
    }
}
