#ifndef VIPD_DAEMON_NOTIFY_MESSAGE_GATHERING_H
#define VIPD_DAEMON_NOTIFY_MESSAGE_GATHERING_H

/* Decides when the alerts and events for a receiver become a message. */

#include "table/table.h"

constexpr unsigned BURST_MESSAGES = 6; /* The rate limit begins after this many messages. */

/* The leader has one for each receiver. It is filled with zeroes at first. */
struct message_gathering
{
    uint64_t n_events_seen; /* the length of the table's history at the last poll */
    uint64_t alerts_seen;   /* the log index of the last change of the alerts at that time */
    uint64_t first_news_ms; /* 0 while nothing is being gathered */
    uint64_t last_news_ms;
    uint64_t page_due_ms;                /* when a new critical alert is sent, or 0 if there is none */
    bool is_finished;                    /* All news has been due already. */
    uint64_t message_ms[BURST_MESSAGES]; /* a ring with the times at which the last messages began */
    unsigned n_messages;
};

/* Returns whether the news for the receiver in `slot`, which has no pending message, is due. While the
 * cluster `is_settling`, more news is expected. */
bool message_gathering_poll(struct message_gathering *gathering, const struct table *table, int slot,
                            bool is_settling, uint64_t now_ms);

/* Records that the due news has been proposed, as a message or as events to skip. */
void message_gathering_finish(struct message_gathering *gathering, bool is_message, uint64_t now_ms);

#endif
