#ifndef VIPD_OWNERSHIP_HOLDER_STATELESS_ECHO_SCHEDULE_H
#define VIPD_OWNERSHIP_HOLDER_STATELESS_ECHO_SCHEDULE_H

/* Decides when a node sends echo requests to the owners that it watches, and when an owner has stopped
 * replying (docs/design/stateless.md#the-watch). A step of the core for each request would cost more than
 * the request, so the core's caller runs this schedule, and reports only changes of `replying`. */

#include "ownership/event.h"

constexpr time_ns ECHO_INTERVAL_NS = 20 * MS;
constexpr time_ns ECHO_RETRY_NS = 2 * MS;

/* It begins zeroed. The sets have the slots of nodes. */
struct echo_schedule
{
    uint64_t owners;
    uint64_t replying; /* These have answered the last request or the one before it. */
    uint64_t replied;  /* These have replied since the last regular requests. */
    uint64_t retried;  /* These have just missed a request, and have been asked again. */
    time_ns round_at;  /* when the next regular requests are due */
    time_ns trial_at;  /* when those that do not reply are asked again */
    time_ns due_at;    /* when echo_schedule_step() must be called, if there are owners */
};

/* Handles ACT_WATCH. */
void echo_schedule_set_owners(struct echo_schedule *schedule, uint64_t owners, time_ns now);

/* Takes the owners that have replied since the last call, and returns those that get a request now. */
[[nodiscard]] uint64_t echo_schedule_step(struct echo_schedule *schedule, uint64_t replied, time_ns now);

#endif
