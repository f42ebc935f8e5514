/* Times the echo requests to the watched owners. See echo_schedule.h. */

#include "ownership/holder/stateless/echo_schedule.h"

constexpr time_ns TRIAL_INTERVAL_NS = 1000 * MS;

void echo_schedule_set_owners(struct echo_schedule *schedule, uint64_t owners, time_ns now)
{
    if (schedule->owners == 0) {
        schedule->round_at = now;
        schedule->due_at = now;
    }
    schedule->owners = owners;
    schedule->replying &= owners;
    schedule->replied &= owners;
    schedule->trial_at = now;
}

uint64_t echo_schedule_step(struct echo_schedule *schedule, uint64_t replied, time_ns now)
{
    schedule->replied |= replied & schedule->owners;
    if (schedule->retried != 0) {
        schedule->replying &= ~(schedule->retried & ~schedule->replied);
        schedule->retried = 0;
        schedule->due_at = schedule->round_at;
        return 0;
    }
    schedule->retried = schedule->replying & ~schedule->replied;
    schedule->replying |= schedule->replied;
    schedule->replied = 0;

    /* After a stall of this node, the requests get their whole time. */
    bool is_late = now >= schedule->round_at + ECHO_INTERVAL_NS / 2;
    schedule->round_at = (is_late ? now : schedule->round_at) + ECHO_INTERVAL_NS;
    schedule->due_at = schedule->retried != 0 ? now + ECHO_RETRY_NS : schedule->round_at;
    if (now < schedule->trial_at) {
        return schedule->replying;
    }
    schedule->trial_at = now + TRIAL_INTERVAL_NS;
    return schedule->owners;
}
