#include "daemon/timer.h"

static bool may_fire(const struct timer *timer)
{
    return timer->runs_after_close || !context_is_closed(timer->context);
}

static void run_callback(const struct timer *timer)
{
    if (may_fire(timer)) {
        timer->callback(timer->ud);
    }
}

static void on_timeout(uv_timer_t *handle)
{
    run_callback(handle->data);
}

static void on_next_loop_iteration(uv_idle_t *idle)
{
    uv_idle_stop(idle);
    run_callback(idle->data);
}

void timer_init(struct timer *timer, const struct context *context, void *ud)
{
    *timer = (struct timer){.context = context, .ud = ud};
    /* libuv's functions for timers and idle handles cannot fail with valid arguments. */
    (void)uv_timer_init(context->loop, &timer->handle);
    (void)uv_idle_init(context->loop, &timer->idle);
    uv_unref((uv_handle_t *)&timer->handle);
    timer->handle.data = timer;
    timer->idle.data = timer;
}

static bool is_scheduled_for(const struct timer *timer, uint64_t delay_ms, uint64_t interval_ms)
{
    return delay_ms > 0 && timer_is_active(timer) && timer_get_remaining_ms(timer) == delay_ms &&
           uv_timer_get_repeat(&timer->handle) == interval_ms;
}

void timer_repeat(struct timer *timer, timer_fn *callback, uint64_t delay_ms, uint64_t interval_ms)
{
    if (!may_fire(timer) || uv_is_closing((const uv_handle_t *)&timer->handle)) {
        return;
    }
    timer->callback = callback;
    if (is_scheduled_for(timer, delay_ms, interval_ms)) {
        return; /* The dispatcher arms its timers in each iteration of the loop, mostly for the same time. */
    }
    timer_stop(timer);
    if (delay_ms == NEXT_TURN) {
        (void)uv_idle_start(&timer->idle, on_next_loop_iteration);
    } else {
        (void)uv_timer_start(&timer->handle, on_timeout, delay_ms, interval_ms);
    }
}

void timer_start(struct timer *timer, timer_fn *callback, uint64_t delay_ms)
{
    timer_repeat(timer, callback, delay_ms, 0);
}

void timer_start_unless_due_sooner(struct timer *timer, timer_fn *callback, uint64_t delay_ms)
{
    if (!timer_is_active(timer) || timer_get_remaining_ms(timer) > delay_ms) {
        timer_repeat(timer, callback, delay_ms, uv_timer_get_repeat(&timer->handle));
    }
}

void timer_stop(struct timer *timer)
{
    uv_timer_stop(&timer->handle);
    uv_idle_stop(&timer->idle);
}

bool timer_is_active(const struct timer *timer)
{
    return uv_is_active((const uv_handle_t *)&timer->handle);
}

bool timer_is_due_next_turn(const struct timer *timer)
{
    return uv_is_active((const uv_handle_t *)&timer->idle);
}

uint64_t timer_get_remaining_ms(const struct timer *timer)
{
    return uv_timer_get_due_in(&timer->handle);
}
