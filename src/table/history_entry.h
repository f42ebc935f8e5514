#ifndef VIPD_TABLE_HISTORY_ENTRY_H
#define VIPD_TABLE_HISTORY_ENTRY_H

/* An entry of the replicated history; table/history.h reads the events in it. */

#include <stdint.h>

#include "base/event_kind.h"
#include "table/limits.h"
#include "table/vip/vip.h"

/* Returns whether history_was has a backend of the service that is the entry's subject. */
static inline bool history_has_backend(enum history_kind kind)
{
    return kind == HISTORY_SERVICE_DRAIN || kind == HISTORY_SERVICE_UNDRAIN || kind == HISTORY_BACKEND_FAILS || kind == HISTORY_BACKEND_PASSES ||
           kind == HISTORY_BACKEND_ROLE;
}

struct history
{
    uint64_t index;
    int64_t at_ms; /* Unix, the proposer's wall clock */
    enum history_kind kind;
    enum reason reason;
    struct stored_cause cause; /* of a move or a refusal; history_was has the name of its check */
    int8_t from, to;        /* node slots or SLOT_NONE; for node entries `to` is the node */
    char subject[NAME_SIZE]; /* VIP or node name */
    char who[WHO_SIZE];      /* "" = the leader by itself */
    char sudo_user[WHO_SIZE]; /* table/author.h */
    uint8_t mac[MAC_SIZE];   /* the foreign host's, of a conflict's kinds; else zero */
    uint32_t took_ms;        /* how long the stage took that ended with it; 0 = not told */
    uint32_t set;            /* of HISTORY_VIP_SET: what was given (enum vip_set); else 0; see history_was, too */
    bool enabled;            /* ... and with VIP_SET_ENABLED, what */
    uint16_t missed;         /* of HISTORY_OUTAGE: how many VIPs */
    bool no_majority;        /* ... and whether that was the reason */
    bool includes_takeover;  /* A person took over during the outage. Before that, absent nodes may have served. */
    bool lacks_report;       /* A node that may have served the VIPs without a quorum had not returned by the end. */
    bool is_ordinary;        /* The outage was no longer than a failover or a move may take. Since format 11, like the next. */
    uint32_t gap_ms;         /* of a failover: how long the VIP of its first event was not served, or 0 if that is not known */
    uint64_t number;         /* of its first event; table/history.h says how to read the others */
    uint32_t n_names;        /* events besides that: the same done to other VIPs by the same command ... */
    uint32_t names_len;      /* ... which are in history_names, */
    uint64_t names_at;       /* from here on. An outage has its members there (table/outage_members.h). */
};

/* Whether an entry has a text beside its subject, in history_was. */
static inline bool history_has_was(const struct history *entry)
{
    return entry->kind == HISTORY_VIP_SET || entry->kind == HISTORY_SERVICE_SET || entry->kind == HISTORY_VIP_PAUSE ||
           history_has_backend(entry->kind) || entry->cause.check != 0;
}

/* Returns whether the entry sums up an outage in which VIPs were held, but not serving. */
static inline bool history_is_outage_of_held_vips(const struct history *entry)
{
    return entry->kind == HISTORY_OUTAGE && entry->reason == REASON_HEALTH;
}

#endif
