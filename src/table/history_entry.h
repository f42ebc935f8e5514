#ifndef VIPD_TABLE_HISTORY_ENTRY_H
#define VIPD_TABLE_HISTORY_ENTRY_H

/* An entry of the replicated history; table/history.h reads the events in it. */

#include <stdint.h>

#include "table/limits.h"
#include "table/vip/vip.h"

enum history_kind
{
    HISTORY_FOUND = 0,
    HISTORY_VIP_ADD,
    HISTORY_VIP_SET,
    HISTORY_VIP_DELETE,
    HISTORY_MOVE,
    HISTORY_FENCE,
    HISTORY_CLEAR,
    HISTORY_ADMIT,
    HISTORY_DRAIN,
    HISTORY_UNDRAIN,
    HISTORY_LEAVE,
    HISTORY_RETURN,
    HISTORY_LINKS, /* with REASON_HEALTH: the node has lost its BGP sessions of an address family */
    HISTORY_SETTINGS,
    HISTORY_TAKEN,    /* another host answered a probe; `to` is the owner that asked */
    HISTORY_DEFENDED, /* another host announced the VIP of `to` */
    HISTORY_YIELDED,
    HISTORY_CONFLICT_END,
    HISTORY_APPLY, /* a cluster document; `subject` is its name */
    HISTORY_NODE_ADD,
    HISTORY_NODE_SET,
    HISTORY_NODE_REMOVE, /* it is to be removed */
    HISTORY_NODE_GONE,   /* it was */
    HISTORY_VOTER,       /* it votes from here on */
    HISTORY_NO_VOTER,
    HISTORY_RECOVER, /* vipd --recover: the cluster goes on as this node alone */
    HISTORY_CHECK_SET,    /* a check was made or changed */
    HISTORY_CHECK_DELETE,
    HISTORY_CHECK_FAILS,  /* on node `to`; the subject is the check */
    HISTORY_CHECK_PASSES,
    HISTORY_MAINTENANCE, /* begins; the subject is the command's first word, as in pause to end */
    HISTORY_MAINTENANCE_DRAINED, /* these four: of node `to` */
    HISTORY_MAINTENANCE_COMMAND, /* its command has ended */
    HISTORY_MAINTENANCE_NODE,    /* it is healthy, and undrained unless it was drained before */
    HISTORY_MAINTENANCE_FAILED,
    HISTORY_MAINTENANCE_PAUSE,
    HISTORY_MAINTENANCE_RESUME,
    HISTORY_MAINTENANCE_ABORT,
    HISTORY_MAINTENANCE_END,
    HISTORY_FORMAT, /* the cluster's format is a newer one from here on; the subject is its number */
    HISTORY_REFUSED, /* the kernel of `to` does not take the VIP's address */
    HISTORY_ACCEPTED, /* ... or does so now */
    HISTORY_REBALANCE, /* somebody asked for even loads */
    HISTORY_LEADER,   /* `to` leads from here on */
    HISTORY_SERVICE_ADD, /* the subject is the service, as in the next ones */
    HISTORY_SERVICE_SET, /* history_was has the keys that were changed: "ports,to" */
    HISTORY_SERVICE_DELETE,
    HISTORY_SERVICE_DRAIN, /* one of its backends, which history_was has */
    HISTORY_SERVICE_UNDRAIN,
    HISTORY_UNREACHED, /* the VIP, held by `to`, is not reached */
    HISTORY_REACHED,   /* ... or does so again */
    HISTORY_TIMING,    /* the subject says which */
    HISTORY_NOTIFY_ADD, /* the subject is the receiver of notifications, as in the next ones */
    HISTORY_NOTIFY_SET,
    HISTORY_NOTIFY_DELETE,
    HISTORY_NOTIFY_TEST,
    HISTORY_NOTIFY_LOST, /* a message was given up */
    HISTORY_OUTAGE, /* nobody held VIPs for `took_ms`, until at_ms; the subject is the VIP, if it was one */
    HISTORY_FENCE_REFUSED,    /* Since format 6. The subject is the node, as in the next three. */
    HISTORY_FENCE_LOADED,
    HISTORY_SERVICES_REFUSED,
    HISTORY_SERVICES_ACCEPTED,
    HISTORY_TAKEOVER,    /* Node `to` of a pair has become the only voter without the other node. */
    HISTORY_SPLIT_BRAIN, /* The other node did the same. The changes of node `to` are kept. */
    HISTORY_BACKEND_FAILS, /* The subject is the service, as in the next six. history_was has the backend, as in the next two. */
    HISTORY_BACKEND_PASSES,
    HISTORY_BACKEND_ROLE, /* The backend has begun to pass the service's role check. */
    HISTORY_SERVICE_DOWN, /* No backend of an address family passes. */
    HISTORY_SERVICE_UP,
    HISTORY_SERVICE_SPLIT, /* Several backends pass the service's role check. */
    HISTORY_SERVICE_SPLIT_END,
    HISTORY_ROLE_GAINED, /* Node `to` has begun to pass a role check. The subject is the check, as in the next five. */
    HISTORY_ROLE_LOST,
    HISTORY_ROLE_MISSING,
    HISTORY_ROLE_MISSING_END,
    HISTORY_ROLE_SPLIT,
    HISTORY_ROLE_SPLIT_END,
    HISTORY_REPAIRED, /* The provider did not send the VIP to its owner `to`, whose program has corrected that. */
    HISTORY_UNIT_FAILS, /* A unit of the VIP does not run on its owner `to`. */
    HISTORY_UNIT_RUNS,
    HISTORY_NOT_SERVING, /* Since format 7. The VIP is held by `from`, but is not serving (table/vip/serving.h). */
    HISTORY_NOT_SERVING_END,
    HISTORY_YIELDED_BRANCH, /* Since format 8. Node `to` has given up its branch, and has saved its configuration. */
    HISTORY_UNDO,        /* Since format 10. The last document is being undone. The subject is the VIP or service that it has harmed. */
    HISTORY_UNDO_FAILED, /* The subject is the revision that could not be restored. */
    HISTORY_ROLE_UNBARRED, /* Since format 11. A command has ended the bar of node `to`. The subject is the check. */
    HISTORY_VIP_PAUSE,     /* Since format 11. history_was has the length of the pause. */
    HISTORY_VIP_RESUME,
};
#define HISTORY_KINDS_N 88
ASSERT_ENUM_COUNT(history_kind, HISTORY_KINDS_N);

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
