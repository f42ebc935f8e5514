#ifndef VIPD_DAEMON_CLUSTER_MARKING_H
#define VIPD_DAEMON_CLUSTER_MARKING_H

/* Decides whether the datagrams to one member carry DSCP CS6. Some networks drop that mark, so it is used
 * only while the member replies to marked probes (docs/design/transport.md). The functions do no I/O. */

#include <stdint.h>

#define MARKING_RETRY_MS 1000   /* the time between two probes while they get no reply */
#define MARKING_RECHECK_MS 5000 /* the time from a reply to the next probe */
#define MARKING_LOST_PROBES 3   /* The mark is given up when so many probes in a row had no reply. */

/* What is known about the path to one member. It begins zeroed. */
struct marking
{
    bool has_worked; /* Datagrams to the member are marked. */
    uint8_t n_unanswered;
    uint64_t next_probe_ms;
};

/* Returns whether a probe is due, and if so counts it as sent. */
bool marking_take_due_probe(struct marking *marking, uint64_t now_ms);

/* Records the member's reply to a probe. */
void marking_record_reply(struct marking *marking, uint64_t now_ms);

#endif
