#ifndef VIPD_TABLE_NOTIFY_ALERT_H
#define VIPD_TABLE_NOTIFY_ALERT_H

/* An alert is a problem that notifications announce, and later resolve. The table stores each one with the
 * labels that were sent. See docs/design/notifications.md. */

#include "table/format.h"
#include "table/notify/receiver.h"

#define ALERT_WORD_SIZE 40
#define ALERT_SUMMARY_SIZE 256

/* The kind of object that an alert's `subject` names. */
enum alert_subject : uint32_t
{
    ALERT_SUBJECT_NONE = 0,
    ALERT_SUBJECT_VIP,
    ALERT_SUBJECT_CHECK,
    ALERT_SUBJECT_SERVICE,
};
#define ALERT_SUBJECTS_N 4
ASSERT_ENUM_COUNT(alert_subject, ALERT_SUBJECTS_N);

struct alert
{
    uint64_t key;                /* identifies the problem, whatever its objects are called */
    char name[ALERT_WORD_SIZE];  /* the label `alertname` */
    char cause[ALERT_WORD_SIZE]; /* the word of the cause with which the problem began */
    enum severity severity;
    enum alert_subject subject_kind;
    char subject[NAME_SIZE];
    char node[NAME_SIZE];
    char backend[NAME_SIZE];
    char summary[ALERT_SUMMARY_SIZE];
    uint64_t observer_id; /* the node that must be running for the problem to be seen, or 0 */
    int64_t since_ms;     /* the Unix time at which the problem began */
    int64_t ended_ms;     /* the Unix time at which it ended, or 0 */
    uint16_t receivers;   /* the set of receivers that it concerns, by slot */

    /* The table itself maintains the remaining members. */
    uint16_t resolving;                /* the set of receivers whose pending message resolves the alert */
    uint16_t missed;                   /* the set of receivers whose last message about it was discarded */
    uint16_t resending;                /* the set of receivers whose pending message announces it again */
    uint64_t announced[RECEIVERS_MAX]; /* the number of the message that announces it to a receiver, or 0 */
};
static_assert(RECEIVERS_MAX <= 16, "a set of receivers fits into 16 bits");

struct alerts
{
    uint64_t first_entry; /* Formats 8 to 10 store this number, which has no effect. */
    uint64_t changed;     /* the log index of the last beginning or end of an alert */
    uint32_t n;
    struct alert items[ALERTS_MAX];
};

/* What a receiver has not been sent yet. */
struct alert_backlog
{
    bool has_new;
    bool has_new_critical;
    bool has_ended;
    bool has_missed; /* The beginning or the end of an alert was in a message that was discarded. */
};

/* Returns the alert with that key, or NULL. */
const struct alert *alerts_find(const struct alerts *alerts, uint64_t key);

/* Returns whether any receiver has been sent the alert, and awaits its resolution. */
bool alert_is_announced(const struct alert *alert);

/* Stores what the leader has observed of one alert: its beginning, its end, or further receivers. */
void alerts_update(struct alerts *alerts, const struct alert *observed);

/* Returns what the receiver in `slot` has not been sent yet, apart from its pending message. */
struct alert_backlog alerts_get_backlog(const struct alerts *alerts, int slot);

/* Returns whether the two alerts were announced to the receiver in `slot` as one incident. */
bool alerts_share_incident(const struct alert *a, const struct alert *b, int slot);

/* Puts all new alerts of the receiver in `slot` into its message `number`. Returns whether there are any. */
bool alerts_begin_announcement(struct alerts *alerts, int slot, uint64_t number);

/* Puts the ended alerts of one incident into the receiver's next message. Returns whether there are any. */
bool alerts_begin_resolution(struct alerts *alerts, int slot);

/* Puts the missed alerts of one incident into the receiver's next message. Returns whether there are any. */
bool alerts_begin_resend(struct alerts *alerts, int slot);

/* Returns whether the alert is in the pending message of the receiver in `slot`, which has this `number`. */
bool alert_is_in_message(const struct alert *alert, int slot, uint64_t number);

/* Records that the receiver's pending message `number` is over. If `is_missed`, its alerts are still owed. */
void alerts_finish_message(struct alerts *alerts, int slot, uint64_t number, bool is_missed);

/* Forgets all about a receiver that is deleted. */
void alerts_forget_receiver(struct alerts *alerts, int slot);

#endif
