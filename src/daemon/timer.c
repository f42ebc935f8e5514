/* What all parts of the daemon have: memory and timers that last as long as the node, so that no part frees or closes them; clocks; random numbers. */

#include <sys/random.h>

#include "daemon/daemon.h"
#include "io/process/pages.h"

void *parts_memory(struct daemon *d, size_t size)
{
    void *memory = d->n_parts < LENGTH(d->parts) ? pages_sparse(size) : NULL;

    if (!memory) { /* at the start, when this run holds nothing */
        log_write(LOG_FATAL, "what=\"no memory\"");
        log_stop();
        _Exit(1);
    }
    d->parts[d->n_parts++] = memory;
    return memory;
}

void parts_free(struct daemon *d)
{
    while (d->n_parts > 0) {
        free(d->parts[--d->n_parts]);
    }
}

/* ------------------------------------------------------------------ timers */

static void on_timer(uv_timer_t *handle)
{
    const struct timer *timer = handle->data;
    struct daemon *d = handle->loop->data;

    if (!d->closed || timer->outlasts) {
        timer->due(d);
    }
}

static void on_idle(uv_idle_t *idle)
{
    uv_idle_stop(idle);
    on_timer(&((struct timer *)idle->data)->timer);
}

void timer_repeat(struct daemon *d, struct timer *timer, daemon_fn *due, uint64_t ms, uint64_t every_ms)
{
    if (d->closed && (!timer->outlasts || !d->loop.data)) {
        return;
    }
    if (!timer->due) { /* neither can fail; daemon_run() closes them */
        (void)uv_timer_init(&d->loop, &timer->timer);
        (void)uv_idle_init(&d->loop, &timer->idle);
        uv_unref((uv_handle_t *)&timer->timer);
        timer->timer.data = timer->idle.data = timer;
    }
    timer->due = due;
    timer_stop(timer);
    (void)(ms == NEXT_TURN ? uv_idle_start(&timer->idle, on_idle) : uv_timer_start(&timer->timer, on_timer, ms, every_ms));
}

void timer_start(struct daemon *d, struct timer *timer, daemon_fn *due, uint64_t ms)
{
    timer_repeat(d, timer, due, ms, 0);
}

void timer_within(struct daemon *d, struct timer *timer, daemon_fn *due, uint64_t ms)
{
    if (!timer_runs(timer) || uv_timer_get_due_in(&timer->timer) > ms) {
        timer_repeat(d, timer, due, ms, uv_timer_get_repeat(&timer->timer));
    }
}

void timer_stop(struct timer *timer)
{
    if (timer->due) {
        uv_timer_stop(&timer->timer);
        uv_idle_stop(&timer->idle);
    }
}

bool timer_runs(const struct timer *timer)
{
    return uv_is_active((const uv_handle_t *)&timer->timer);
}

/* ------------------------------------------------------------------ clocks and the like */

time_ns daemon_now(void)
{
    return clock_ns(CLOCK_BOOTTIME);
}

uint64_t daemon_now_ms(void)
{
    return daemon_now() / MS;
}

int64_t daemon_wall_ms(void)
{
    return (int64_t)(clock_ns(CLOCK_REALTIME) / MS);
}

uint64_t daemon_random(void)
{
    uint64_t value = 0;

    while (!value) {
        if (getrandom(&value, sizeof value, 0) != sizeof value) {
            abort();
        }
    }
    return value;
}

int log_error(enum log_id id, const char *what, int err)
{
    const char *quote = strchr(what, ' ') ? "\"" : "";

    if (err < 0) {
        log_write(id, "what=%s%s%s error=\"%s\"", quote, what, quote, strerror(-err));
    }
    return err;
}
