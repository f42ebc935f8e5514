#ifndef VIPD_DAEMON_PROGRAMS_REFUSAL_FILTER_H
#define VIPD_DAEMON_PROGRAMS_REFUSAL_FILTER_H

/* Keeps this host from refusing new TCP connections to VIPs whose systemd units are starting or stopping
 * (docs/design/units.md). Only the event loop may call these functions. */

#include "daemon/context.h"

struct refusal_filter;

/* Sets of VIP slots. */
struct filtered_vips
{
    uint64_t all[VIPS_MAX / 64];
    uint64_t paused[VIPS_MAX / 64]; /* those among them that do not accept new connections either */
};

/* on_applied() is called whenever the kernel has accepted or rejected a change. */
struct refusal_filter *refusal_filter_new(const struct context *context, void (*on_applied)(void *ud),
                                          void *ud);

/* Removes and frees the filter. The workers must have stopped. */
void refusal_filter_free(struct refusal_filter *filter);

/* Applies the filter to a set of VIP slots, and to the other VIPs of their groups. While the filter is busy,
 * the call has no effect, and must be repeated from on_applied(). */
void refusal_filter_set_vips(struct refusal_filter *filter, const struct filtered_vips *vips);

/* Returns whether a change is on its way to the kernel. */
bool refusal_filter_is_busy(const struct refusal_filter *filter);

/* Returns whether the last change, if there was one, has left the filter without a VIP. */
bool refusal_filter_is_empty(const struct refusal_filter *filter);

#endif
