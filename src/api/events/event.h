#ifndef VIPD_API_EVENTS_EVENT_H
#define VIPD_API_EVENTS_EVENT_H

/* Describes the events of the history. `vipctl events`, `vipctl history`, the web page and notifications all
 * use these messages. */

#include "base/buffer.h"
#include "table/table.h"

#define API_EVENT_MESSAGE_SIZE 512

/* A search for the start or the cause of an event reads at most this many entries of the history. */
#define API_HISTORY_SEARCH_ENTRIES_MAX 4096

/*
 * Writes the message for `entry` to `ret`, without a full stop. `detail` is the result of
 * table_history_was() for the entry, such as a VIP's former name, or "". `planned` is true if a node left or
 * joined on purpose, not through a failure.
 */
void api_describe_event(const struct table *table, const struct history *entry, const char *detail,
                        bool planned, char ret[API_EVENT_MESSAGE_SIZE]);

/* Returns the name that `node` had at log index `index`. Returns a description such as "nobody" if the name
 * is unknown, never NULL. */
const char *api_get_node_name_at_index(const struct table *table, int node, uint64_t index);

/* Appends the length of an outage to `out`, rounded down, such as "23 s". */
void api_write_outage_length(int64_t length_ms, struct buffer *out);

/* Returns whether `entry` records only that a VIP was pinned to a known node, or unpinned from one. */
bool api_is_pin_event(const struct history *entry);

/* Appends to `out` the names of the attributes that a HISTORY_VIP_SET entry changed, joined by
 * `separator`. */
void api_write_changed_attributes(const struct history *entry, const char *separator, struct buffer *out);

/* Returns the static cause code of the event `entry`, or NULL if the event's kind says all that is known.
 * `planned` has the same meaning as for api_describe_event(). */
const char *api_get_event_cause(const struct table *table, const struct history *entry, bool planned);

#endif
