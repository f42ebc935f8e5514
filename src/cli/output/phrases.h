#ifndef VIPD_CLI_PHRASES_H
#define VIPD_CLI_PHRASES_H

/* Translates the codes of replies into the short phrases that tables for people show. JSON and YAML keep the
 * codes. A code without a phrase, such as one from a newer daemon, is returned unchanged. */

#include "cli/cli.h"

/* Returns the phrase for the `reason` of a VIP, a move event or a planned move, or "" if `row` has none. */
const char *phrase_for_move_reason(const struct vipd_value *row);

/* Returns the phrase for the `kind` of an event. */
const char *phrase_for_event_kind(const struct vipd_value *event);

/* Returns the phrase for the `outcome` of an address conflict. Its subject is the other host. */
const char *phrase_for_conflict_outcome(const struct vipd_value *conflict);

/* What a drain says after its timeout. The arguments are a uintmax_t and its plural suffix. */
#define RESET_CONNECTIONS_FORMAT                                                                             \
    "reset %ju connection%s that had not ended within drain-timeout; raise that setting, or let "            \
    "the server end keep-alive connections (docs/configure/connections.md)"

/* Writes how many clients each served port of a VIP has answered in the last minute. Returns `buf`, or NULL
 * if there is none. */
const char *phrase_for_clients(const struct vipd_value *vip, char buf[TEXT_SIZE]);

#endif
