/* Gathers news that follows each other closely into one message. See message_gathering.h. */

#include "daemon/notify/message_gathering.h"

#include "api/events/notice_events.h"

#define GATHER_QUIET_MS 1500u /* Gathering ends after this long without news. */
#define GATHER_MAX_MS 10000u
#define GATHER_PAGE_MS 1000u /* A new critical alert waits only for the next scans. */

/* After BURST_MESSAGES messages within BURST_WINDOW_MS, news is gathered for BURST_GATHER_MS before each
 * further message. That does not apply to a new critical alert. */
constexpr uint32_t BURST_WINDOW_MS = 600000;
#define BURST_GATHER_MS 60000u

static bool is_rate_limited(const struct message_gathering *gathering, uint64_t now_ms)
{
    uint64_t oldest_ms = gathering->message_ms[gathering->n_messages % BURST_MESSAGES];

    return gathering->n_messages >= BURST_MESSAGES && now_ms - oldest_ms < BURST_WINDOW_MS;
}

static void note_news(struct message_gathering *gathering, const struct table *table, uint64_t now_ms)
{
    if (gathering->first_news_ms != 0 && gathering->n_events_seen == table->n_history &&
        gathering->alerts_seen == table->alerts.changed) {
        return;
    }
    if (gathering->first_news_ms == 0 || gathering->is_finished) {
        gathering->first_news_ms = now_ms;
    }
    gathering->n_events_seen = table->n_history;
    gathering->alerts_seen = table->alerts.changed;
    gathering->last_news_ms = now_ms;
    gathering->is_finished = false;
}

bool message_gathering_poll(struct message_gathering *gathering, const struct table *table, int slot,
                            bool is_settling, uint64_t now_ms)
{
    const struct receiver *receiver = &table->receivers[slot];
    const struct alert_backlog backlog = alerts_get_backlog(&table->alerts, slot);

    if (!backlog.has_new_critical) {
        gathering->page_due_ms = 0;
    } else if (gathering->page_due_ms == 0) {
        gathering->page_due_ms = now_ms + GATHER_PAGE_MS;
    }
    if (receiver->told >= table->n_history && receiver->unheld == 0 && !backlog.has_new &&
        !backlog.has_ended && !backlog.has_missed) {
        gathering->first_news_ms = 0;
        return false;
    }
    note_news(gathering, table, now_ms);
    if (gathering->is_finished) {
        return true; /* The last message could not take all news, or its proposal was lost. */
    }
    if ((gathering->page_due_ms != 0 && now_ms >= gathering->page_due_ms) ||
        notice_has_test_event(table, receiver, receiver->told, table->n_history)) {
        return true;
    }
    if (is_rate_limited(gathering, now_ms)) {
        return now_ms >= gathering->first_news_ms + BURST_GATHER_MS;
    }
    return now_ms >= gathering->first_news_ms + GATHER_MAX_MS ||
           (now_ms >= gathering->last_news_ms + GATHER_QUIET_MS && !is_settling);
}

void message_gathering_finish(struct message_gathering *gathering, bool is_message, uint64_t now_ms)
{
    gathering->is_finished = true;
    gathering->page_due_ms = 0;
    if (is_message) {
        gathering->message_ms[gathering->n_messages % BURST_MESSAGES] = now_ms;
        gathering->n_messages++;
    }
}
