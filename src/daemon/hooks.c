/* Runs the hooks that the core asks for: a few at a time, the rest waiting in their order.
 *
 * The program that has a provider send a VIP here (`attach`) is a job like them, which the core can end.
 *
 * Happy path: ACT_HOOK puts a job into the queue, a turn of the loop starts one program, its end is recorded, and goes back to the core where that
 * waits for it. Failure modes, all recorded, logged and counted: the queue is full, or its turn came too
 * late (not run); there is no such program, or somebody else could have written it (not run); it fails, hangs, or floods
 * its output (killed, with its group); it cannot even be killed (its place stays taken). The core waits for nobody longer than it
 * said, so nothing here can hold up a VIP for longer. For one VIP they run one after the other, in the order in which they were asked for. */

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "api/api.h"
#include "daemon/daemon.h"
#include "daemon/hooks.h"
#include "io/check/check.h"
#include "io/process/child.h"
#include "io/process/program.h"
#include "table/target.h"

#define HOOKS_RUNNING_MAX 16   /* programs at a time */
#define HOOKS_QUEUED_MAX 16384 /* waiting; one more is not run */
#define HOOKS_PATIENCE_MS 60000 /* one that has waited for so long is not run */
#define HOOKS_END_MS 5000      /* at the daemon's end what is asked for may take so long */
#define HOOKS_FAILURES_MAX 64  /* whose words are remembered */
#define LATELY_MS 600000
#define LOOKS_MAX 32     /* programs of which it is known whether they can be run */
#define LOOK_AGAIN_MS 30000
#define LOOK_SOON_MS 2000 /* at one that cannot: somebody may be mending it */
#define LOOK_TIMEOUT_MS 5000

struct job
{
    struct hook_event event;
    char program[HOOK_PROGRAM_SIZE];
    uint32_t within_ms;
    time_ns by; /* that the core waits for: of no use any more; others: has waited for too long */
    bool waits; /* false: it was taken out of the queue */
};

struct running
{
    struct hooks *hooks;
    struct child *child; /* NULL = free */
    struct job job;
    time_ns begun;
};

/* The last run of one hook of a VIP. */
struct record
{
    int64_t at_ms; /* Unix; 0 = none */
    struct addr addr;
    uint32_t took_ms;
    bool failed;
    uint64_t failure; /* number of its words */
};

struct failure
{
    char detail[CHECK_DETAIL_SIZE];
};

/* Whether a program can be run. */
struct look
{
    char program[HOOK_PROGRAM_SIZE]; /* "" = free */
    char why[CHECK_DETAIL_SIZE];     /* "": it can, or nothing is known yet */
    time_ns at;
    bool busy;
    struct child *child; /* until it has ended */
};

struct hooks
{
    struct daemon *d;
    struct look looks[LOOKS_MAX];
    uv_idle_t next; /* a timer that starts itself anew would run again before anything is heard */
    uv_timer_t end_timer;
    struct job queue[HOOKS_QUEUED_MAX]; /* a ring */
    unsigned head, n;
    unsigned n_awaited; /* of those that wait, how many the core waits for */
    struct running running[HOOKS_RUNNING_MAX];
    unsigned n_running;
    uint8_t pending[VIPS_MAX]; /* jobs of a VIP that wait or run, up to 255 */
    uint64_t in_use[VIPS_MAX / 64]; /* VIPs one of whose jobs runs */
    struct record records[VIPS_MAX][HOOK_RUNS_N];
    struct failure failures[HOOKS_FAILURES_MAX];
    uint64_t n_failures;
    struct
    {
        uint64_t run, failed, dropped;
    } counters;
    time_ns dropped_at; /* 0: never */
    bool closing;
};

static bool is_attach(const struct job *job)
{
    return job->event.point == HOOK_ATTACH || job->event.point == HOOK_VERIFY;
}

/* The core waits for it. */
static bool is_awaited(const struct job *job)
{
    return job->event.point == HOOK_BEFORE_TAKE || job->event.point == HOOK_BEFORE_RELEASE || is_attach(job);
}

/* `error`: as struct event has it */
static void tell_core(struct hooks *h, const struct job *job, uint16_t error)
{
    struct event event = {.type = EV_HOOK};
    if (is_awaited(job)) {
        event.hook.vip = job->event.vip;
        event.hook.point = job->event.point;
        event.hook.moved = job->event.moved;
        event.hook.error = error;
        daemon_event(h->d, &event);
    }
}

/* ---------------------------------------------------------------- what came of it */

static void record(struct hooks *h, const struct job *job, bool failed, uint32_t took_ms, const char *detail)
{
    struct record *record = &h->records[job->event.vip][job->event.point];
    *record = (struct record){.at_ms = daemon_wall_ms(), .addr = job->event.address.addr, .took_ms = took_ms, .failed = failed};
    if (failed) {
        record->failure = ++h->n_failures;
        snprintf(h->failures[record->failure % HOOKS_FAILURES_MAX].detail, CHECK_DETAIL_SIZE, "%s", detail);
    }
}

static void failed(struct hooks *h, const struct job *job, uint32_t took_ms, const char *detail)
{
    char why[LOG_QUOTED_SIZE];
    h->counters.failed++;
    record(h, job, true, took_ms, detail);
    log_write(is_attach(job) ? LOG_ATTACH_FAILED : LOG_HOOK_FAILED, "hook=%s vip=%s program=%s why=\"%s\"", hook_point_text(job->event.point), job->event.name,
              job->program, log_quoted(detail, why));
}

static void drop(struct hooks *h, const struct job *job, const char *why)
{
    h->counters.dropped++;
    h->dropped_at = daemon_now();
    record(h, job, true, 0, why);
    log_write(LOG_HOOK_DROPPED, "hook=%s vip=%s program=%s why=\"%s\"", hook_point_text(job->event.point), job->event.name,
              job->program, why);
    tell_core(h, job, ATTACH_LATE);
}

/* ---------------------------------------------------------------- running */

static void plan_next(struct hooks *h);

static void on_ended(void *ud, const struct child_result *result)
{
    struct running *running = ud;
    struct hooks *h = running->hooks;
    uint32_t took_ms = (uint32_t)((daemon_now() - running->begun) / MS);
    const char *colon = result->output[0] != '\0' ? ": " : "";
    char why[CHECK_DETAIL_SIZE];
    uint16_t error = ATTACH_ENDED;
    switch (result->end) {
    case CHILD_EXITED:
        error = result->code == 0 ? 0 : (uint16_t)(ATTACH_EXITED | (result->code & 0xff));
        snprintf(why, sizeof why, "exit %d%s%s", result->code, colon, result->output);
        break;
    case CHILD_SIGNALLED:
        snprintf(why, sizeof why, "ended by signal %d%s%s", result->code, colon, result->output);
        break;
    case CHILD_TIMED_OUT:
        error = ATTACH_LATE;
        snprintf(why, sizeof why, "not done in time, killed%s%s", colon, result->output);
        break;
    case CHILD_REFUSED:
        error = ATTACH_UNFIT;
        snprintf(why, sizeof why, "%s", result->output);
        break;
    case CHILD_FLOODED:
        snprintf(why, sizeof why, "more than %d bytes of output, killed", CHILD_OUTPUT_MAX);
        break;
    }
    if (result->end == CHILD_EXITED && result->code == 0) {
        record(h, &running->job, false, took_ms, "");
        log_write(LOG_HOOK, "hook=%s vip=%s program=%s ms=%u", hook_point_text(running->job.event.point),
                  running->job.event.name, running->job.program, took_ms);
    } else {
        failed(h, &running->job, took_ms, why);
    }
    tell_core(h, &running->job, error);
}

static void leave(struct hooks *h, struct running *running)
{
    unsigned vip = running->job.event.vip;
    running->child = NULL;
    h->n_running--;
    h->pending[vip]--;
    h->in_use[vip / 64] &= ~(1ull << vip % 64);
}

static void on_gone(void *ud)
{
    struct running *running = ud;
    struct hooks *h = running->hooks;
    leave(h, running);
    plan_next(h);
}

static int spawn(struct hooks *h, struct running *running, char why[CHECK_DETAIL_SIZE])
{
    static const struct child_ops OPS = {.ended = on_ended, .gone = on_gone};
    const struct job *job = &running->job;
    const struct config *config = h->d->config;
    struct hook_text text;
    char path[PATH_MAX];
    time_ns now = daemon_now();
    if (!target_is_program(job->program)) { /* the table has no such name; nothing outside hooks-dir is run, whatever the table has */
        snprintf(why, CHECK_DETAIL_SIZE, "this is not the name of a program in hooks-dir");
        return -EINVAL;
    }
    snprintf(path, sizeof path, "%.*s/%s", (int)(sizeof path - HOOK_PROGRAM_SIZE - 2), config->hooks_dir, job->program);
    hook_text(&job->event, config->node, config->cluster, &text);
    struct child_spec spec = {
        .path = path, .trusted = true, .env = text.env, .input = text.json, .input_len = text.json_len, .timeout_ms = job->within_ms};
    if (is_awaited(job)) {
        spec.timeout_ms = job->by > now + MS ? (uint32_t)((job->by - now) / MS) : 1;
    }
    running->begun = now;
    int rv = child_start(&running->child, h->d->launcher, &spec, &OPS, running);
    if (rv) {
        snprintf(why, CHECK_DETAIL_SIZE, "%.150s: %s", path, strerror(-rv));
    }
    return rv;
}

static void start(struct hooks *h, const struct job *job)
{
    struct running *running = h->running;
    char why[CHECK_DETAIL_SIZE];
    while (running->child) {
        running++;
    }
    running->job = *job;
    running->hooks = h;
    h->n_running++;
    h->in_use[job->event.vip / 64] |= 1ull << job->event.vip % 64;
    h->counters.run++;
    if (spawn(h, running, why)) {
        leave(h, running);
        failed(h, job, 0, why);
        tell_core(h, job, ATTACH_UNFIT);
    }
}

/* ---------------------------------------------------------------- the queue */

static struct job *job_at(struct hooks *h, unsigned i)
{
    return &h->queue[(h->head + i) % HOOKS_QUEUED_MAX];
}

static void take_out(struct hooks *h, struct job *job, struct job *ret)
{
    *ret = *job;
    job->waits = false;
    h->n_awaited -= is_awaited(ret);
    while (h->n > 0 && !job_at(h, 0)->waits) {
        h->head = (h->head + 1) % HOOKS_QUEUED_MAX;
        h->n--;
    }
}

static bool may_start(const struct hooks *h, const struct job *job, bool awaited)
{
    unsigned vip = job->event.vip;
    if (!job->waits || (h->in_use[vip / 64] >> vip % 64 & 1)) {
        return false;
    }
    return !awaited || (is_awaited(job) && h->pending[vip] == 1);
}

/* The next one that may start: of those that somebody waits for, or of all. */
static struct job *find(struct hooks *h, bool awaited)
{
    for (unsigned i = 0; i < h->n; i++) {
        if (may_start(h, job_at(h, i), awaited)) {
            return job_at(h, i);
        }
    }
    return NULL;
}

static void finish(struct hooks *h)
{
    if (!uv_is_closing((uv_handle_t *)&h->next)) {
        uv_close((uv_handle_t *)&h->next, NULL);
        uv_close((uv_handle_t *)&h->end_timer, NULL);
    }
}

/* One program a turn of the loop: heartbeats go out in between. */
static void on_next(uv_idle_t *idle)
{
    struct hooks *h = idle->data;
    struct job job;
    uv_idle_stop(idle);
    struct job *at = h->n_awaited > 0 ? find(h, true) : NULL;
    at = at || h->n_running == HOOKS_RUNNING_MAX ? at : find(h, false);
    if (!at || h->n_running == HOOKS_RUNNING_MAX) {
        return; /* until one is gone */
    }
    take_out(h, at, &job);
    if (daemon_now() >= job.by) {
        h->pending[job.event.vip]--;
        drop(h, &job, "not run: other hooks were still at work when its time was up");
    } else {
        start(h, &job);
    }
    plan_next(h);
}

static void plan_next(struct hooks *h)
{
    if (h->closing && h->n == 0 && h->n_running == 0) {
        finish(h);
    } else if (h->n > 0 && h->n_running < HOOKS_RUNNING_MAX && !uv_is_closing((uv_handle_t *)&h->next)) {
        uv_idle_start(&h->next, on_next);
    }
}

static void enqueue(struct hooks *h, const struct job *job)
{
    if (h->n == HOOKS_QUEUED_MAX || h->pending[job->event.vip] == UINT8_MAX) {
        drop(h, job, "not run: too many hooks are waiting");
        return;
    }
    struct job *to = job_at(h, h->n++);
    *to = *job;
    to->waits = true;
    h->n_awaited += is_awaited(job);
    h->pending[job->event.vip]++;
    plan_next(h);
}

/* ---------------------------------------------------------------- asked for */

static void ask(struct hooks *h, uint16_t vip, struct job *job)
{
    const struct table *table = h->d->table;
    const struct hook *hook = is_attach(job) ? NULL : table_hook(table, &table->vips[vip], job->event.point);
    if (!hook && !is_attach(job)) {
        return;
    }
    snprintf(job->program, sizeof job->program, "%s", hook ? hook->program : table->vips[vip].settings.attach);
    hook_describe(h->d, vip, &job->event);
    job->by = daemon_now() + (is_awaited(job) ? job->within_ms : HOOKS_PATIENCE_MS) * MS;
    enqueue(h, job);
}

/* Nobody waits for the program of `attach` any more, and it must do nothing more. */
static void end_attach(struct hooks *h, uint16_t vip)
{
    struct job job;
    for (unsigned i = h->n; i-- > 0;) {
        if (i < h->n && job_at(h, i)->waits && is_attach(job_at(h, i)) && job_at(h, i)->event.vip == vip) {
            take_out(h, job_at(h, i), &job);
            h->pending[vip]--;
        }
    }
    for (int i = 0; i < HOOKS_RUNNING_MAX; i++) {
        struct running *running = &h->running[i];
        if (running->child && is_attach(&running->job) && running->job.event.vip == vip) {
            child_abandon(running->child);
            leave(h, running);
        }
    }
    plan_next(h);
}

void hooks_ask(struct daemon *d, const struct action *action)
{
    if (action->hook.within_ms == 0) {
        end_attach(d->hooks, action->hook.vip);
        return;
    }
    struct job job = {.event = {.point = action->hook.point, .cause = action->hook.cause, .moved = action->hook.moved},
                      .within_ms = action->hook.within_ms};
    ask(d->hooks, action->hook.vip, &job);
}

/* ---------------------------------------------------------------- for people */

static bool last(const void *ud, int vip, enum hook_point point, struct api_hook *ret)
{
    const struct hooks *h = ud;
    const struct record *record = &h->records[vip][point];
    if (!record->at_ms || !addr_equal(&record->addr, &h->d->table->vips[vip].address.addr)) {
        return false;
    }
    bool known = record->failed && record->failure + HOOKS_FAILURES_MAX > h->n_failures;
    *ret = (struct api_hook){.at_ms = record->at_ms, .took_ms = record->took_ms, .failed = record->failed,
                             .detail = known ? h->failures[record->failure % HOOKS_FAILURES_MAX].detail : ""};
    return true;
}

/* By a process of its own: the disk may hang. */
static int look_at(const char *path)
{
    char why[CHECK_DETAIL_SIZE];
    return program_trusted(path, why, sizeof why) && dprintf(STDOUT_FILENO, "%s", why) >= 0;
}

static void on_looked(void *ud, const struct child_result *result)
{
    struct look *look = ud;
    look->child = NULL;
    if (result->end == CHILD_EXITED && result->code == 0) {
        look->why[0] = '\0';
    } else {
        snprintf(look->why, sizeof look->why, "%s",
                 result->end == CHILD_TIMED_OUT ? "the disk with hooks-dir does not answer" : result->output);
    }
}

static void on_look_gone(void *ud)
{
    ((struct look *)ud)->busy = false;
}

/* The one of that program, or the place of the one that nobody has asked for the longest. */
static struct look *look_of(struct hooks *h, const char *program)
{
    struct look *oldest = NULL;
    for (struct look *look = h->looks; look < h->looks + LOOKS_MAX; look++) {
        if (strcmp(look->program, program) == 0) {
            return look;
        }
        oldest = !look->busy && (!oldest || look->at < oldest->at) ? look : oldest;
    }
    if (oldest) {
        *oldest = (struct look){0};
        snprintf(oldest->program, sizeof oldest->program, "%s", program);
    }
    return oldest;
}

static bool fit(const void *ud, const char *program, char *ret_why, size_t size)
{
    static const struct child_ops OPS = {.ended = on_looked, .gone = on_look_gone};
    static const char *const NOTHING[] = {NULL};
    struct hooks *h = (struct hooks *)(uintptr_t)ud;
    struct look *look = look_of(h, program);
    char path[PATH_MAX];
    if (!look) {
        return true;
    }
    if (!look->busy && !h->closing && (!look->at || daemon_now() >= look->at + (look->why[0] ? LOOK_SOON_MS : LOOK_AGAIN_MS) * MS)) {
        snprintf(path, sizeof path, "%.*s/%.31s", (int)(sizeof path - HOOK_PROGRAM_SIZE - 2), h->d->config->hooks_dir, program);
        const struct child_spec spec = {.path = path, .instead = look_at, .env = NOTHING, .timeout_ms = LOOK_TIMEOUT_MS};
        look->busy = child_start(&look->child, h->d->launcher, &spec, &OPS, look) == 0;
        look->at = daemon_now();
    }
    snprintf(ret_why, size, "%s", look->why);
    return !look->why[0];
}

void hooks_look(struct daemon *d)
{
    const char *last = "";
    char why[CHECK_DETAIL_SIZE];
    for (int slot = 0; d->hooks && slot < d->table->vips_end; slot++) {
        for (int i = 0; d->table->vips[slot].used && i < HOOK_POINTS_N; i++) {
            const struct hook *hook = table_hook(d->table, &d->table->vips[slot], (enum hook_point)i);
            if (hook && strcmp(hook->program, last) != 0) {
                last = hook->program;
                (void)fit(d->hooks, last, why, sizeof why);
            }
        }
        if (d->table->vips[slot].used && vip_is_attached(&d->table->vips[slot])) {
            (void)fit(d->hooks, d->table->vips[slot].settings.attach, why, sizeof why);
        }
    }
}

void hooks_describe(const struct daemon *d, struct api_hooks *ret)
{
    const struct hooks *h = d->hooks;
    if (!h) {
        *ret = (struct api_hooks){0};
        return;
    }
    *ret = (struct api_hooks){.ud = h, .last = last, .fit = fit, .run = h->counters.run, .failed = h->counters.failed,
                              .dropped = h->counters.dropped,
                              .dropped_lately = h->dropped_at && daemon_now() - h->dropped_at < LATELY_MS * MS};
}

/* ---------------------------------------------------------------- begin and end */

/* Its handles outlast those of other parts: hooks_close(). */
void hooks_open(struct daemon *d)
{
    struct hooks *h = d->hooks = parts_memory(d, sizeof *h);
    h->d = d;
    uv_idle_init(&d->loop, &h->next);
    uv_timer_init(&d->loop, &h->end_timer);
    h->next.data = h->end_timer.data = h;
}

static void give_up(struct hooks *h)
{
    struct job job;
    while (h->n > 0) {
        take_out(h, job_at(h, 0), &job);
        h->pending[job.event.vip]--;
        drop(h, &job, "not run: the daemon ends");
    }
    for (int i = 0; i < HOOKS_RUNNING_MAX; i++) {
        if (h->running[i].child) {
            child_abandon(h->running[i].child);
            leave(h, &h->running[i]);
        }
    }
    finish(h);
}

static void on_end(uv_timer_t *timer)
{
    give_up(timer->data);
}

void hooks_close(struct daemon *d)
{
    struct hooks *h = d->hooks;
    if (!h) {
        return;
    }
    h->closing = true;
    for (int i = 0; i < LOOKS_MAX; i++) {
        child_abandon(h->looks[i].child);
        h->looks[i].child = NULL;
    }
    if (d->handing) {
        give_up(h); /* what is held stays held; the next run asks for after-take again */
        return;
    }
    for (int vip = 0; vip < d->table->vips_end; vip++) {
        if (vip_is_attached(&d->table->vips[vip])) {
            end_attach(h, (uint16_t)vip);
        }
    }
    for (int vip = 0; vip < d->table->vips_end && !d->left_behind; vip++) {
        if (d->table->vips[vip].used && core_took(d->core, vip)) { /* released in one go, past the core */
            struct job job = {.event = {.point = HOOK_AFTER_RELEASE, .cause = HOOK_LEASE, .moved = d->table->vips[vip].moved}};
            const struct hook *hook = table_hook(d->table, &d->table->vips[vip], HOOK_AFTER_RELEASE);
            job.within_ms = hook ? hook->timeout_ms : 0;
            ask(h, (uint16_t)vip, &job);
        }
    }
    uv_timer_start(&h->end_timer, on_end, HOOKS_END_MS, 0);
    plan_next(h);
}
