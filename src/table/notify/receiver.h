#ifndef VIPD_TABLE_NOTIFY_RECEIVER_H
#define VIPD_TABLE_NOTIFY_RECEIVER_H

/*
 * A receiver is a destination for notifications: a list of mail addresses, a webhook or a program.
 *
 * The replicated table stores each receiver's configuration and how far its notifications have been
 * delivered. The leader sends the notifications. Each one reports a range of entries of the cluster's event
 * history. These entries are numbered consecutively; table->n_history is the number of the next one.
 */

#include <stdint.h>

#include "base/severity.h"
#include "table/enum_count.h"
#include "table/limits.h"

#define SEVERITIES_N 3
ASSERT_ENUM_COUNT(severity, SEVERITIES_N);

/* The method by which notifications are delivered. It determines the meaning of the receiver's `target`. */
enum receiver_method : uint32_t
{
    RECEIVER_MAIL = 0, /* The target is a comma-separated list of mail addresses. */
    RECEIVER_WEBHOOK,  /* The target is an http or https URL. */
    RECEIVER_EXEC,     /* The target is the name of a program in the node's hooks directory. */
};
#define RECEIVER_METHODS_N 3
ASSERT_ENUM_COUNT(receiver_method, RECEIVER_METHODS_N);

/* The steps in the delivery of one notification, which the leader records in the Raft log. */
enum delivery : uint32_t
{
    DELIVERY_NONE = 0,
    DELIVERY_BEGINS, /* The leader starts to send a notification of the history entries before `end`. */
    DELIVERY_DONE,   /* The notification was delivered. */
    DELIVERY_LOST,   /* The leader has given up delivering the notification. */
    DELIVERY_SKIPS,  /* No history entry before `end` concerns the receiver, so nothing is sent. */
};
#define DELIVERIES_N 5
ASSERT_ENUM_COUNT(delivery, DELIVERIES_N);

struct table;

struct receiver
{
    char name[NAME_SIZE]; /* An empty name marks a free slot. */
    enum receiver_method way;
    char target[RECEIVER_TARGET_SIZE];
    enum severity severity; /* the lowest severity that the receiver is notified of */
    /* These filters limit notifications to the named VIPs, groups and nodes. Each is a comma-separated list
     * of names, in which '*' matches any characters. An empty filter matches everything. */
    char vips[RECEIVER_FILTER_SIZE], groups[RECEIVER_FILTER_SIZE], nodes[RECEIVER_FILTER_SIZE];

    /* The remaining fields are delivery state, which users do not configure. */
    uint64_t created, changed; /* the log indexes of the receiver's creation and last change */
    uint64_t told;             /* the number of the first history entry that has not been delivered */
    /* The notification being sent covers the history entries from `told` to before `end`. If no
     * notification is being sent, `end` is 0. */
    uint64_t end;
    uint64_t sender; /* the id of the node that started to send the current notification */
    /* the number of VIPs that no node held when the last notification was sent */
    uint32_t unheld;
    int64_t begun_ms;            /* the Unix time at which sending of the current notification started */
    uint64_t sent, lost;         /* the numbers of delivered and abandoned notifications */
    int64_t sent_ms, lost_ms;    /* the Unix times of the last delivered and abandoned notification, or 0 */
    char why[RECEIVER_WHY_SIZE]; /* the reason why the last abandoned notification failed */
};

/* The leader's report on one notification, as part of a COMMAND_DELIVERY. */
struct delivery_item
{
    char name[NAME_SIZE]; /* the receiver's name */
    /*
     * The Raft log index at which the receiver was created. It distinguishes the receiver from a deleted one
     * of the same name.
     */
    uint64_t created;
    enum delivery what;
    uint64_t end;                /* the number of the first history entry after the notification */
    uint32_t unheld;             /* the number of VIPs that no node holds now; unused for DELIVERY_BEGINS */
    char why[RECEIVER_WHY_SIZE]; /* the reason for the failure, for DELIVERY_LOST */
    uint64_t number;             /* the message's number, since format 8 */
    bool resolves;               /* With DELIVERY_BEGINS, the message ends alerts and announces none. */
};

/* Returns the number of the receiver's pending message, or of its next one if none is pending. */
static inline uint64_t receiver_get_message_number(const struct receiver *receiver)
{
    return receiver->sent + receiver->lost + 1;
}

/* Returns whether the receiver's next message only resolves its page for a past outage. A message has one
 * incident, so other news must wait. In format 9, that depends on the retired setting `alarms`. */
bool receiver_awaits_lone_resolution(const struct table *table, const struct receiver *receiver);

/*
 * These constants are the indexes of the rows in RECEIVER_ATTRIBUTES (table/attribute/attribute.h). The keys
 * for mail, webhook and exec have the same values as their counterparts in enum receiver_method.
 */
enum receiver_key
{
    RECEIVER_KEY_MAIL = 0,
    RECEIVER_KEY_WEBHOOK,
    RECEIVER_KEY_EXEC,
    RECEIVER_KEY_SEVERITY,
    RECEIVER_KEY_VIPS,
    RECEIVER_KEY_GROUPS,
    RECEIVER_KEY_NODES,
    RECEIVER_KEYS_N
};
static_assert(RECEIVER_KEY_SEVERITY == RECEIVER_METHODS_N,
              "each delivery method has a key of the same value");

/* Returns the name of a severity: "info", "warning" or "critical". */
const char *severity_text(enum severity severity);

/* Initialises a receiver with the default value of every attribute. */
void receiver_init_defaults(struct receiver *receiver);

/* Returns the receiver's target in a form that may be shown to anyone, using `ret` as the buffer. A webhook's
 * URL loses its user, password, path and query. Other targets are unchanged. */
const char *receiver_redact_target(const struct receiver *receiver, char ret[RECEIVER_TARGET_SIZE]);

/* This string replaces the path in a webhook URL whose secret parts were removed. */
#define RECEIVER_REDACTED_PATH "***"

/* Returns whether the receiver is a webhook whose URL has been shortened by receiver_redact_target(). */
bool receiver_has_redacted_url(const struct receiver *receiver);

/* Returns whether two receivers have the same configuration. Names and delivery state are ignored. */
bool receiver_equal(const struct receiver *a, const struct receiver *b);

/* Validates a receiver's configuration. Returns NULL if it is valid, or else an error message that continues
 * "notification NAME ...". */
const char *receiver_validate(const struct receiver *receiver);

/* Returns whether a filter such as "web,db-*" matches the name. An empty filter matches every name. */
bool receiver_filter_matches(const char *filter, const char *name);

/* Copies the next item of a comma-separated list to `ret`, and advances *cursor. Returns false if there is no
 * item, or if the item is too long for a name. */
bool receiver_read_list_item(const char **cursor, char ret[NAME_SIZE]);

#endif
