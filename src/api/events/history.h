#ifndef VIPD_API_EVENTS_HISTORY_H
#define VIPD_API_EVENTS_HISTORY_H

/* Handlers of the operations that read the replicated history. */

#include "api/request/call.h"

/* Handles "history", one page at a time from the newest event backwards. Returns {rows, next?, missed?}. */
struct value *api_list_history(const struct api_call *call);

/*
 * Handles "events", with which a client fetches new events as they occur. Returns {rows, position, quorum,
 * missed?}.
 */
struct value *api_list_events(const struct api_call *call);

/* Returns an array with the newest `max` events of the VIP named `vip`, oldest first. */
struct value *api_list_vip_history(const struct api_call *call, const char *vip, uint32_t max);

#endif
