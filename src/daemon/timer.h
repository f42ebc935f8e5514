#ifndef VIPD_DAEMON_TIMER_H
#define VIPD_DAEMON_TIMER_H

/* Timers that a module embeds in its state.
 *
 * A timer does not keep the loop running, and stops firing when the daemon closes. daemon.c closes the libuv
 * handles of all timers before it frees the modules, so no module has to close one. */

#include "daemon/context.h"

/* As a delay, this value means the loop's next iteration. A timer of 0 ms that restarts itself would instead
 * fire again before the loop has read any message. */
#define NEXT_TURN UINT64_MAX

typedef void timer_fn(void *ud);

struct timer
{
    uv_timer_t handle;
    uv_idle_t idle;
    const struct context *context;
    timer_fn *callback;
    void *ud;
    bool runs_after_close; /* The owner sets this for a timer that must also fire in PHASE_CLOSED. */
};

/* Initialises a stopped timer. Its callbacks will get `ud`. */
void timer_init(struct timer *timer, const struct context *context, void *ud);

/* Calls `callback` once after `delay_ms`, in place of any call that was scheduled before. */
void timer_start(struct timer *timer, timer_fn *callback, uint64_t delay_ms);

/* Calls `callback` after `delay_ms`, and from then on every `interval_ms`. */
void timer_repeat(struct timer *timer, timer_fn *callback, uint64_t delay_ms, uint64_t interval_ms);

/* Calls `callback` after `delay_ms`, unless the timer is due sooner. A repeating timer keeps its interval. */
void timer_start_unless_due_sooner(struct timer *timer, timer_fn *callback, uint64_t delay_ms);

/* Cancels the scheduled call, if there is one. */
void timer_stop(struct timer *timer);

/* Returns whether the timer is counting down a delay other than NEXT_TURN. */
bool timer_is_active(const struct timer *timer);

/* Returns whether the timer was started with NEXT_TURN and has not fired yet. */
bool timer_is_due_next_turn(const struct timer *timer);

/* Returns the milliseconds until an active timer fires. */
uint64_t timer_get_remaining_ms(const struct timer *timer);

#endif
