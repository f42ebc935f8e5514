/* Runs the hooks that the core asks for: a few at a time, the rest waiting in their order.
 *
 * The program that has a provider send a VIP here (`attach`) is a job like them, which the core can end.
 *
 * Happy path: ACT_HOOK puts a job into the queue, a turn of the loop starts one program, its end is recorded, and goes back to the core where that
 * waits for it. Failure modes, all recorded, logged and counted: the queue is full, or its turn came too
 * late (not run); there is no such program, or somebody else could have written it (not run); it fails, hangs, or floods
 * its output (killed, with its group); it cannot even be killed (its place stays taken). The core waits for nobody longer than it
 * said, so nothing here can hold up a VIP for longer. For one VIP they run one after the other, in the order in which they were asked for. */

#include "daemon/programs/hooks.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "api/vip/hook_event.h"
#include "base/file.h"
#include "daemon/timer.h"
#include "table/target.h"

#define HOOKS_RUNNING_MAX 16    /* programs at a time */
#define HOOKS_QUEUED_MAX 16384  /* waiting; one more is not run */
#define HOOKS_PATIENCE_MS 60000 /* one that has waited for so long is not run */
#define HOOKS_END_MS 5000       /* at the daemon's end what is asked for may take so long */
#define HOOKS_FAILURES_MAX 64   /* whose words are remembered */
#define LATELY_MS 600000
#define DRY_RUN_MARK "vipd: supports dry-run"
#define DRY_RUN_MARK_WITHIN_BYTES 4096

struct hook_job
{
    TAILQ_ENTRY(hook_job) in_queue;
    struct hooks *hooks;
    struct hook_event event;
    char program[HOOK_PROGRAM_SIZE];
    uint32_t within_ms;
    uint64_t by_ms;      /* that the core waits for: of no use any more; others: has waited for too long */
    struct child *child; /* NULL: it waits */
    uint64_t begun_ms;
};

struct hooks
{
    const struct context *context;
    TAILQ_HEAD(, hook_job) queue; /* those that run or wait, in the order in which they were asked for */
    unsigned n, n_running;
    unsigned n_awaited;             /* of those that wait, how many the core waits for */
    uint8_t pending[VIPS_MAX];      /* jobs of a VIP, up to 255 */
    const struct hook_job *running[HOOKS_RUNNING_MAX]; /* The first `n_running` are in use. */
    uint64_t abandoned[VIPS_MAX / 64]; /* VIPs whose after-release hook the exit has killed or dropped */
    struct timer next, end;
    struct record /* the last run of one hook of a VIP */
    {
        int64_t at_ms; /* Unix; 0 = none */
        struct addr addr;
        uint32_t took_ms;
        uint64_t failure; /* number of its words; 0: it has not failed */
    } records[VIPS_MAX][HOOK_RUNS_N];
    char failures[HOOKS_FAILURES_MAX][CHILD_WHY_SIZE];
    uint64_t n_run, n_failed, n_dropped, dropped_ms;
};

bool hooks_make_path(const struct config *config, const char *program, char ret[PATH_MAX])
{
    snprintf(ret, PATH_MAX, "%.*s/%.31s", PATH_MAX - HOOK_PROGRAM_SIZE - 2, config->hooks_dir, program);
    return target_is_program(program);
}

static bool is_attach(const struct hook_job *job)
{
    return job->event.point == HOOK_ATTACH || job->event.point == HOOK_VERIFY;
}

/* The core waits for it. */
static bool is_awaited(const struct hook_job *job)
{
    return job->event.point == HOOK_BEFORE_TAKE || job->event.point == HOOK_BEFORE_RELEASE || is_attach(job);
}

/* A job may outlast its VIP, whose slot in the table may then belong to another one. */
static bool is_of_replaced_vip(const struct hook_job *job)
{
    const struct vip *vip = &job->hooks->context->table->vips[job->event.vip];

    return vip->used && !addr_equal(&job->event.address.addr, &vip->address.addr);
}

/* ---------------------------------------------------------------- what came of it */

/* `why` describes the result, and a job that has not begun was dropped. */
static void conclude(const struct hook_job *job, struct program_result result, const char *why)
{
    struct hooks *h = job->hooks;
    struct record unshown;
    struct record *record = is_of_replaced_vip(job) ? &unshown : &h->records[job->event.vip][job->event.point];
    const char *point = hook_get_event_word(&job->event);

    *record = (struct record){.at_ms = daemon_wall_ms(), .addr = job->event.address.addr, .took_ms = job->begun_ms ? (uint32_t)(daemon_now_ms() - job->begun_ms) : 0};
    if (result.end == PROGRAM_REPAIRED) {
        log_write(LOG_ATTACH_REPAIRED, "vip=%s program=%s output=\"%s\"", job->event.name, job->program, why);
    } else if (result.end != PROGRAM_SUCCEEDED) {
        enum log_id id = is_attach(job) ? LOG_ATTACH_FAILED : LOG_HOOK_FAILED;
        if (job->begun_ms) {
            h->n_failed++;
        } else {
            id = LOG_HOOK_DROPPED;
            h->n_dropped++;
            h->dropped_ms = daemon_now_ms();
        }
        record->failure = h->n_failed + h->n_dropped;
        TEXT_COPY(h->failures[record->failure % HOOKS_FAILURES_MAX], why);
        log_write(id, "hook=%s vip=%s program=%s why=\"%s\"", point, job->event.name, job->program, why);
    } else {
        log_write(LOG_HOOK, "hook=%s vip=%s program=%s ms=%u", point, job->event.name, job->program, record->took_ms);
    }
    if (is_awaited(job)) {
        POST_EVENT(h->context, EV_HOOK, .hook = {.vip = job->event.vip, .point = job->event.point, .moved = job->event.moved, .result = result});
    }
}

/* Returns the result by which EV_HOOK tells the core how the program has ended. */
static struct program_result encode_result(const struct child_result *result)
{
    switch (result->end) {
    case CHILD_EXITED:
        return (struct program_result){.end = result->passed ? PROGRAM_SUCCEEDED : PROGRAM_EXITED, .exit_code = (uint8_t)result->code};
    case CHILD_TIMED_OUT:
        return (struct program_result){.end = PROGRAM_TIMED_OUT};
    case CHILD_REFUSED:
        return (struct program_result){.end = PROGRAM_NOT_EXECUTABLE};
    case CHILD_SIGNALLED:
    case CHILD_FLOODED:
        return (struct program_result){.end = PROGRAM_KILLED};
    }
    abort();
}

static void on_ended(void *ud, const struct child_result *result)
{
    const struct hook_job *job = ud;

    if (result->passed && job->event.point == HOOK_VERIFY && strncmp(result->output, "repaired", strlen("repaired")) == 0) {
        conclude(job, (struct program_result){.end = PROGRAM_REPAIRED}, result->output);
        return;
    }
    conclude(job, encode_result(result), result->why);
}

/* ---------------------------------------------------------------- the queue */

static void on_next(void *ud);

/* Returns whether another job of the same VIP is running. A later VIP in the same slot is a different one. */
static bool is_vip_busy(const struct hooks *h, const struct hook_job *job)
{
    for (unsigned i = 0; i < h->n_running; i++) {
        const struct hook_event *other = &h->running[i]->event;

        if (other->vip == job->event.vip && addr_equal(&other->address.addr, &job->event.address.addr)) {
            return true;
        }
    }
    return false;
}

static void remove_running_job(struct hooks *h, const struct hook_job *job)
{
    unsigned i = 0;

    while (h->running[i] != job) {
        i++;
    }
    h->n_running--;
    h->running[i] = h->running[h->n_running];
}

/* It leaves the queue, and its program is killed. With `why` it has failed, unless it runs. */
static void finish(struct hook_job *job, const char *why)
{
    struct hooks *h = job->hooks;

    TAILQ_REMOVE(&h->queue, job, in_queue);
    h->n--;
    h->pending[job->event.vip]--;
    timer_start(&h->next, on_next, NEXT_TURN);
    if (job->child) {
        child_abandon(job->child);
        remove_running_job(h, job);
    } else {
        h->n_awaited -= is_awaited(job);
    }
    if (why && !job->child) {
        conclude(job, (struct program_result){.end = job->begun_ms ? PROGRAM_NOT_EXECUTABLE : PROGRAM_TIMED_OUT}, why);
    }
    free(job);
}

static void on_gone(void *job)
{
    finish(job, NULL);
}

/* Returns whether an attach program declares that it knows the event `dry-run`. Any other one would move the VIP. */
static bool supports_dry_run(const char *path)
{
    char head[DRY_RUN_MARK_WITHIN_BYTES];
    ssize_t len = file_read(path, head, sizeof head);

    return len > 0 && memmem(head, (size_t)len, DRY_RUN_MARK, strlen(DRY_RUN_MARK)) != NULL;
}

static void start(struct hook_job *job)
{
    static const struct child_ops OPS = {.ended = on_ended, .gone = on_gone};
    struct hooks *h = job->hooks;
    struct hook_text text;
    char path[PATH_MAX], why[CHILD_WHY_SIZE];

    job->begun_ms = daemon_now_ms();
    h->n_run++;
    hook_text(&job->event, h->context->name, h->context->config->cluster, &text);
    const struct child_spec spec = {.program = {.path = path, .trusted = true, .env = text.env, .purpose = is_attach(job) ? PURPOSE_PROVIDER : PURPOSE_OTHER,
                                                .only_if = job->event.cause == HOOK_DRY_RUN ? supports_dry_run : NULL},
                                    .input = text.json,
                                    .input_len = text.json_len,
                                    .timeout_ms = is_awaited(job) ? (uint32_t)(MAX(job->by_ms, job->begun_ms + 1) - job->begun_ms) : job->within_ms};
    if (!hooks_make_path(h->context->config, job->program, path)) {
        finish(job, HOOKS_NO_PROGRAM);
        return;
    }
    int rv = child_start(&job->child, h->context->launcher, &spec, &OPS, job);
    if (rv) {
        TEXT_PRINT(why, "%.150s: %s", path, strerror(-rv));
        finish(job, why);
        return;
    }
    h->running[h->n_running] = job;
    h->n_running++;
    h->n_awaited -= is_awaited(job);
    timer_start(&h->next, on_next, NEXT_TURN);
}

/* The next one that may start: of those that somebody waits for, or of all. */
static struct hook_job *find(struct hooks *h, bool awaited)
{
    struct hook_job *job;

    TAILQ_FOREACH(job, &h->queue, in_queue) {
        if ((!awaited || (is_awaited(job) && h->pending[job->event.vip] == 1)) && !is_vip_busy(h, job)) {
            break;
        }
    }
    return job;
}

/* One program a turn of the loop: heartbeats go out in between. */
static void on_next(void *ud)
{
    struct hooks *h = ud;

    if (h->n_running == HOOKS_RUNNING_MAX) {
        return; /* until one is gone */
    }
    struct hook_job *job = h->n_awaited > 0 ? find(h, true) : NULL;
    if (!job) {
        job = find(h, false);
    }
    if (job && daemon_now_ms() >= job->by_ms) {
        finish(job, "not run: it timed out while waiting for other hooks");
    } else if (job) {
        start(job);
    }
}

/* Nobody waits for the program of `attach` any more, and it must do nothing more. */
static void end_attach(struct hooks *h, uint16_t vip)
{
    for (struct hook_job *job = TAILQ_FIRST(&h->queue), *next; job && h->pending[vip] > 0; job = next) {
        next = TAILQ_NEXT(job, in_queue);
        if (is_attach(job) && job->event.vip == vip) {
            finish(job, NULL);
        }
    }
}

/* Appends a copy of the job to the queue, or records that it is not run. */
static void enqueue_job(struct hooks *h, struct hook_job asked)
{
    asked.by_ms = daemon_now_ms() + (is_awaited(&asked) ? asked.within_ms : HOOKS_PATIENCE_MS);
    struct hook_job *job = NULL;
    if (h->n - h->n_running < HOOKS_QUEUED_MAX && h->pending[asked.event.vip] < UINT8_MAX) {
        job = malloc(sizeof *job);
    }
    if (!job) {
        conclude(&asked, (struct program_result){.end = PROGRAM_TIMED_OUT}, "not run: too many hooks are waiting");
        return;
    }
    *job = asked;
    TAILQ_INSERT_TAIL(&h->queue, job, in_queue);
    h->n++;
    h->n_awaited += is_awaited(job);
    h->pending[asked.event.vip]++;
    timer_start(&h->next, on_next, NEXT_TURN);
}

void hooks_queue(struct hooks *h, const struct action *action)
{
    const struct vip *vip = &h->context->table->vips[action->hook.vip];
    struct hook_job asked = {
        .hooks = h, .event = {.point = action->hook.point, .cause = action->hook.cause, .moved = action->hook.moved}, .within_ms = action->hook.within_ms};
    const struct hook *hook = is_attach(&asked) ? NULL : table_hook(h->context->table, vip, action->hook.point);

    if (asked.within_ms == 0) {
        end_attach(h, action->hook.vip);
    }
    if (asked.within_ms == 0 || (!hook && !is_attach(&asked))) {
        return;
    }
    TEXT_COPY(asked.program, hook ? hook->program : vip->settings.attach);
    asked.event.stopping = h->context->phase == PHASE_SHUTTING_DOWN || context_is_stopping(h->context);
    hook_describe(h->context->table, action->hook.vip, core_link_for(h->context->core, action->hook.vip), h->context->name, &asked.event);
    enqueue_job(h, asked);
}

void hooks_queue_event(struct hooks *h, const struct hook_event *event, const struct hook *hook)
{
    struct hook_job asked = {.hooks = h, .event = *event, .within_ms = hook->timeout_ms};

    TEXT_COPY(asked.program, hook->program);
    enqueue_job(h, asked);
}

bool hooks_are_pending(const struct hooks *h, int vip)
{
    return h->pending[vip] > 0 || bitset_test(h->abandoned, vip);
}

/* ---------------------------------------------------------------- for people */

static bool last(const void *ud, int vip, enum hook_point point, struct api_hook *ret)
{
    const struct hooks *h = ud;
    const struct record *record = &h->records[vip][point];
    bool known = record->failure && record->failure + HOOKS_FAILURES_MAX > h->n_failed + h->n_dropped;

    *ret = (struct api_hook){
        .at_ms = record->at_ms, .took_ms = record->took_ms, .failed = record->failure, .detail = known ? h->failures[record->failure % HOOKS_FAILURES_MAX] : ""};
    return record->at_ms && addr_equal(&record->addr, context_vip_addr(h->context, vip));
}

bool hooks_are_busy(const struct hooks *h)
{
    return h->n >= HOOKS_RUNNING_MAX;
}

struct api_hooks hooks_get_api_callbacks(struct hooks *h)
{
    return (struct api_hooks){.ud = h, .last = last, .run = h->n_run, .failed = h->n_failed, .dropped = h->n_dropped,
                              .dropped_lately = h->dropped_ms && daemon_now_ms() - h->dropped_ms < LATELY_MS};
}

/* ---------------------------------------------------------------- begin and end */

struct hooks *hooks_new(const struct context *context)
{
    struct hooks *h = daemon_alloc(sizeof *h);

    h->context = context;
    TAILQ_INIT(&h->queue);
    timer_init(&h->next, context, h);
    timer_init(&h->end, context, h);
    h->next.runs_after_close = true;
    h->end.runs_after_close = true;
    return h;
}

void hooks_free(struct hooks *h)
{
    free(h);
}

static void give_up(void *ud)
{
    struct hooks *h = ud;

    for (struct hook_job *job = TAILQ_FIRST(&h->queue), *next; job; job = next) {
        next = TAILQ_NEXT(job, in_queue);
        if (job->event.point == HOOK_AFTER_RELEASE) {
            bitset_assign(h->abandoned, job->event.vip, true);
        }
        finish(job, "not run: vipd is exiting");
    }
}

void hooks_close(struct hooks *h, bool has_addresses_left)
{
    if (h->context->is_restart) {
        give_up(h); /* what is held stays held; the next run asks for after-take again */
        return;
    }
    FOR_USED_VIPS(slot, vip, h->context->table) {
        const struct hook *hook = table_hook(h->context->table, vip, HOOK_AFTER_RELEASE);
        if (vip_is_attached(vip)) {
            end_attach(h, (uint16_t)slot);
        }
        if (hook && !has_addresses_left && core_took(h->context->core, slot)) { /* released in one go, past the core */
            hooks_queue(h, &(struct action){.hook = {.vip = (uint16_t)slot, .point = HOOK_AFTER_RELEASE, .cause = HOOK_LEASE, .moved = vip->moved, .within_ms = hook->timeout_ms}});
        }
    }
    timer_start(&h->end, give_up, HOOKS_END_MS);
}
