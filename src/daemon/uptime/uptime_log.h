#ifndef VIPD_DAEMON_UPTIME_UPTIME_LOG_H
#define VIPD_DAEMON_UPTIME_UPTIME_LOG_H

/* Notes when this node has served each VIP without a quorum, and when it has held one that was faulty. */

#include "api/api.h"
#include "wire/value.h"

struct uptime_log;

struct uptime_log *uptime_log_new(void);
void uptime_log_free(struct uptime_log *log);

/* Notes the present state of the VIPs. A state that is the same as at the last call has lasted since then.
 * `served_since_ms` is the Unix time since which the node has held the VIPs that it owns, or 0. */
void uptime_log_observe(struct uptime_log *log, const struct api_view *view, int64_t served_since_ms);

/* Notes that this node holds no VIP now. */
void uptime_log_observe_nothing(struct uptime_log *log);

/* Notes that the VIPs that were served at the end of the log have been served until `now_ms`, unless the log
 * ends before `earliest_ms`. */
void uptime_log_extend(struct uptime_log *log, int64_t earliest_ms, int64_t now_ms);

/* Notes that the quorum has returned, so that the present states end. */
void uptime_log_interrupt(struct uptime_log *log);

/* Returns the log as a value of wire/uptime_value.h, or NULL if it is empty or does not fit the arena. */
const struct value *uptime_log_make_value(const struct uptime_log *log, struct value_arena *arena,
                                          int64_t now_ms);

/* Adds what an earlier process has stored about the VIPs of `table`. */
void uptime_log_restore(struct uptime_log *log, const struct table *table, const struct value *stored);

#endif
