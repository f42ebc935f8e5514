#ifndef VIPD_WIRE_UPTIME_VALUE_H
#define VIPD_WIRE_UPTIME_VALUE_H

/* Converts the uptimes of VIPs to and from a value, which is both the argument of the request "uptime.report"
 * and the content of a file:
 *
 *     {now_ms, groups: [{served: [from, until, ...], faulty: [...], vips: [name, ...]}]}
 *
 * VIPs with the same uptime share a group. */

#include "base/periods.h"
#include "wire/value.h"

/* The times are Unix times. In the remaining time, no node is known to have held the VIP. */
struct uptime
{
    struct periods served;
    struct periods faulty; /* A node has held the VIP, but has not served its clients. */
};

#define UPTIME_RECENT_GROUPS 16

/* Its members belong to uptime_value.c, except that the caller reads `root` at the end. */
struct uptime_writer
{
    struct value_arena *arena;
    struct value *root;
    struct value *groups;
    unsigned n_groups;
    struct uptime_group
    {
        const struct uptime *uptime;
        struct value *names;
    } recent[UPTIME_RECENT_GROUPS];
};

/* Begins a value in `arena`. `now_ms` is the Unix time, by which a reader can correct the writer's clock. */
void uptime_writer_init(struct uptime_writer *writer, struct value_arena *arena, int64_t now_ms);

/* Adds a VIP. `uptime` must not change while the writer is in use. */
void uptime_writer_add(struct uptime_writer *writer, const char *name, const struct uptime *uptime);

/* `names` is an array of texts, which have not been validated. */
typedef void uptime_callback(void *ud, const struct uptime *uptime, const struct value *names);

/* Calls `callback` for each valid group. The times are shifted as if the value had been written at `now_ms`,
 * unless that is 0. */
void uptime_value_read(const struct value *root, int64_t now_ms, uptime_callback *callback, void *ud);

#endif
