#ifndef VIPD_DAEMON_BACKOFF_H
#define VIPD_DAEMON_BACKOFF_H

/* When a route or rule of a VIP is put back that somebody removes: at once, and later and later where he removes it again and again. */

#include "daemon/daemon.h"

struct backoff
{
    uint64_t at_ms;    /* not before */
    uint32_t pause_ms; /* the last one */
};

/* Whether it may be set now; else *ret_wait_ms is at most the time until then. */
bool backoff_is_due(const struct backoff *backoff, uint64_t *ret_wait_ms);

/* It was gone, and has been put back. `what` is for the log, which tells once of each that is removed all the time. */
void backoff_note(struct backoff *backoff, const char *what);

#endif
