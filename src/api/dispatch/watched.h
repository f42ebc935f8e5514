#ifndef VIPD_API_DISPATCH_WATCHED_H
#define VIPD_API_DISPATCH_WATCHED_H

/* Decides whether what was served before a change still is. `--wait` and `apply --undo` both ask this. See
 * docs/design/changes.md. */

#include "api/request/call.h"

/* The later values are worse. */
enum harm_level
{
    HARM_NONE,
    HARM_UNKNOWN,    /* A move, a start or the first run of a check has not ended. */
    HARM_SUSPECTED,  /* Clients are not served, but a failover or the next run of a check may mend that. */
    HARM_NO_CLIENTS, /* Everything seems to work, but the clients have stopped coming. */
    HARM_LIKELY,     /* All backends or a changed check have failed, which no failover mends. */
    HARM_CERTAIN,
};

struct harm
{
    enum harm_level level;
    const char *subject; /* the name of the VIP or service */
    const char *why;     /* a clause that names the subject */
};

/* Stores in *ret what `command` may affect and is served now. With `includes_unknown`, that includes what is
 * not known to fail. Returns false if there is nothing to watch. */
bool api_choose_watched(const struct api_call *call, const struct command *command, bool includes_unknown,
                        struct watched *ret);

/* Leaves out the services that the document does not change, whose faults must not undo a change unasked. */
void api_watch_only_changed_services(const struct table *table, const struct apply_command *document,
                                     struct watched *watched);

/* Adds the watched services that keep getting clients, and whose VIPs, ports or `allow` the document changes.
 * No check shows a mistake in those. */
void api_watch_busy_services(const struct api_call *call, const struct apply_command *document,
                             struct watched *watched);

/* Returns the worst harm among `watched`, after the change at the log index `index`. */
struct harm api_find_harm(const struct api_call *call, const struct watched *watched, uint64_t index);

/* These functions convert to and from the argument `watched` of a "wait" request. */
struct value *api_encode_watched(struct value_arena *arena, const struct watched *watched);
void api_decode_watched(const struct value *value, struct watched *ret);

#endif
