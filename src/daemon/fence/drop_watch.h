#ifndef VIPD_DAEMON_FENCE_DROP_WATCH_H
#define VIPD_DAEMON_FENCE_DROP_WATCH_H

/* Decides whether the packet fence keeps dropping misdirected packets, so that `vipctl doctor` can report it
 * (docs/design/fence.md). The functions do no I/O. */

#include "table/table.h"

#define DROP_WATCH_LASTING_MS 20000 /* Drops are reported when they have gone on for this time. */
#define DROP_WATCH_GAP_MS 15000     /* They are over when there was none for this time. */

/* The current series of drops. It begins zeroed. */
struct drop_watch
{
    bool is_lasting;
    uint64_t first_ms;
    uint64_t last_ms;       /* 0 before the first drop */
    uint64_t table_changed; /* the table's latest change at the start of the series */
    struct addr vip;        /* of the last drop; the family is 0 if the fence does not know it */
};

/* Records a drop on the node in the slot `self`. `digest` is the result of fence_digest_address() for the
 * VIP, or 0 if that is not known. */
void drop_watch_record(struct drop_watch *watch, const struct table *table, int self, uint64_t digest,
                       uint64_t now_ms);

/* Returns whether the drops have gone on for long, and are not over. */
bool drop_watch_is_lasting(const struct drop_watch *watch, uint64_t now_ms);

#endif
