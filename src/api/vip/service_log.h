#ifndef VIPD_API_VIP_SERVICE_LOG_H
#define VIPD_API_VIP_SERVICE_LOG_H

/* Every node logs the periods in which it has evidence that a VIP is served, by the predicate of served.h. An
 * outage is a gap between the periods. All times are Unix times. See docs/design/serving.md. */

#include "api/api.h"
#include "base/histogram.h"
#include "wire/uptime_value.h"

#define SERVICE_LOG_INTERVAL_MS 250
#define SERVICE_LOG_MOVE_INTERVAL_MS 20 /* It applies while VIPs move, because their gaps are short. */

enum __attribute__((packed)) logged_state
{
    LOGGED_NOTHING, /* No node holds the VIP, or this node cannot know. */
    LOGGED_SERVED,
    LOGGED_FAULTY,
};

struct vip_log
{
    struct addr addr; /* It identifies the VIP in the slot. */
    struct uptime uptime;

    /* These members describe the last observation. */
    enum logged_state state;
    enum condition_kind fault; /* the last fault since the VIP was served, if this node has seen one */
    int holder;
    bool was_held;            /* Some observation has found the VIP held. */
    uint32_t recovery_lag_ms; /* how late the end of the present fault will show */
    int64_t interrupted_ms;   /* since when this node has seen that the VIP is not served, or 0 */
    int64_t faulty_ms;        /* when it first saw a fault since then, or 0 */
    int64_t fled_ms;          /* the time of the last move if that was for a dead port, or 0 */
};

/* It begins zeroed. */
struct service_log
{
    struct uptime watched;    /* Its `served` has the times in which this node was a voter with a quorum. */
    int64_t settled_until_ms; /* Before the first observation: all VIPs were served until then, or 0. */
    int64_t unsettled_ms;     /* when the quorum, or the service of some VIP, was last seen missing */
    int64_t observed_ms;
    int64_t polled_ms;
    time_ns polled_at;
    uint64_t observed_index; /* the last log entry that the table had then */
    uint64_t n_changes;
    int64_t moving_ms;       /* when a VIP was last seen to begin a move */
    struct histogram unheld; /* how long the VIPs that this node has taken had been without a holder */
    int vips_end;
    struct vip_log vips[VIPS_MAX];
};

/* Returns how long after the last call of service_log_poll() the next one is due. */
uint32_t service_log_get_interval_ms(const struct service_log *log, const struct table *table);

/* Call this function at that interval. Returns whether it has observed the VIPs, which it does
 * less often while nothing happens, or if there are many. */
bool service_log_poll(struct service_log *log, const struct api_view *view);

/* Returns the log of the VIP in `slot`, which is empty if there is none. `log` may be NULL. */
const struct vip_log *service_log_get(const struct service_log *log, const struct table *table, int slot);

/* Returns the histogram of the times without a holder that this node has counted. `log` may be NULL. */
const struct histogram *service_log_get_unheld_times(const struct service_log *log);

/* Returns the start of the VIP's last period of service, or 0. */
int64_t service_log_get_recovery_ms(const struct vip_log *entry);

/* Lets the periods that were open at the end of the log last until `until_ms`, unless the log ends before
 * `earliest_ms`. */
void service_log_extend(struct service_log *log, int64_t earliest_ms, int64_t until_ms);

/* Returns the log as a value of wire/uptime_value.h, or NULL if it does not fit the arena. */
const struct value *service_log_encode(const struct service_log *log, const struct table *table,
                                       struct value_arena *arena, int64_t now_ms);

/* Adds such a value, for the times that this log has not watched. `now_ms` is as for uptime_value_read(). */
void service_log_merge(struct service_log *log, const struct table *table, const struct value *other,
                       int64_t now_ms);

#endif
