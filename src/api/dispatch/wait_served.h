#ifndef VIPD_API_DISPATCH_WAIT_SERVED_H
#define VIPD_API_DISPATCH_WAIT_SERVED_H

/* The part of `--wait` that requires what was served to be served still, and that follows an undo. */

#include "api/request/call.h"
#include "api/request/row_cause.h"

struct served_wait
{
    enum wait_cause cause; /* WAIT_CAUSE_NONE if this part of the wait is over */
    bool has_failed;       /* Waiting longer is useless. */
    const char *why;
    const char *hint; /* what the user can do after a failure or a timeout, or NULL */
};

/* Returns the state of the wait whose arguments are `args`. */
struct served_wait api_judge_served_wait(const struct api_call *call, const struct value *args);

#endif
