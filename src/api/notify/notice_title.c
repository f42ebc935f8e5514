/* Writes the title of a notification, which says the worst first. */

#include "api/notify/alert_rules.h"
#include "api/notify/notice_alerts.h"
#include "api/notify/notice_parts.h"
#include "base/buffer.h"

static const struct notice_item *find_outage_item(const struct notice *notice)
{
    FOR_FIRST(item, notice->items, notice->n_items) {
        if (item->entry->kind == HISTORY_OUTAGE) {
            return item;
        }
    }
    return NULL;
}

/* Returns the name of the node whose failure the item reports, or NULL. */
static const char *get_failed_node(const struct notice_item *item)
{
    if (item->alert == NULL) {
        bool is_failure = item->entry->kind == HISTORY_FENCE && item->severity >= SEVERITY_WARNING;
        return is_failure ? item->entry->subject : NULL;
    }
    bool has_failed = streq(item->alert->name, ALERT_NAME_NODE_DOWN) &&
                      problem_cause_from_string(item->alert->cause) != PROBLEM_NODE_STOPPED;
    return has_failed && !item->over ? item->alert->node : NULL;
}

/* Appends `prefix` and "node a failed", "nodes a and b failed" or "3 nodes failed" to `title`. Returns false,
 * and appends nothing, if the notification reports no failed node. */
static bool write_failed_nodes(const struct notice *notice, const char *prefix, struct buffer *title)
{
    const char *names[2] = {"", ""};
    unsigned n_failed = 0;

    FOR_FIRST(item, notice->items, notice->n_items) {
        if (get_failed_node(item) != NULL) {
            if (n_failed < countof(names)) {
                names[n_failed] = get_failed_node(item);
            }
            n_failed++;
        }
    }
    if (n_failed == 1) {
        buffer_print(title, "%snode %s failed", prefix, names[0]);
    } else if (n_failed == 2) {
        buffer_print(title, "%snodes %s and %s failed", prefix, names[0], names[1]);
    } else if (n_failed > 2) {
        buffer_print(title, "%s%u nodes failed", prefix, n_failed);
    }
    return n_failed > 0;
}

static uint32_t count_moved_vips(const struct notice *notice)
{
    uint32_t n_moved = 0;

    FOR_FIRST(item, notice->items, notice->n_items) {
        if (item->entry->kind == HISTORY_MOVE) {
            n_moved += item->n;
        }
    }
    return n_moved;
}

/* Appends the most severe item to `title`, and counts the others. The ends of problems are left out. */
static void write_worst_item(const struct notice *notice, struct buffer *title)
{
    const struct notice_item *worst = notice->items;
    unsigned n_items = 0;

    FOR_FIRST(item, notice->items, notice->n_items) {
        if (item->over && item->severity >= SEVERITY_WARNING) {
            continue;
        }
        if (n_items == 0 || item->severity > worst->severity) {
            worst = item;
        }
        n_items++;
    }
    buffer_print(title, "%.150s", worst->text);
    if (n_items > 1) {
        buffer_print(title, ", and %u more", n_items - 1);
    }
}

/* Returns how many VIPs the message announces as held by no node. */
static uint32_t count_announced_down_vips(const struct notice *notice)
{
    uint32_t n_vips = 0;

    if (notice->resolves) {
        return 0;
    }
    for (unsigned i = 0; i < notice->n_alerts; i++) {
        const struct alert *alert = notice->alerts[i];

        if (!streq(alert->name, ALERT_NAME_VIP_DOWN)) {
            continue;
        }
        if (alert->subject_kind == ALERT_SUBJECT_NONE) {
            return notice->unheld + notice->moving; /* This alert stands for many VIPs. */
        }
        n_vips++;
    }
    return n_vips;
}

/* Counts the alerts after the first that are as severe, and are not just the cause of an outage. */
static void write_number_of_further_faults(const struct notice *notice, struct buffer *title)
{
    unsigned n_faults = 0;

    for (unsigned i = 1; i < notice->n_alerts; i++) {
        const struct alert *alert = notice->alerts[i];
        enum problem_cause cause = problem_cause_from_string(alert->cause);
        bool is_cause_of_outage = alert->severity == SEVERITY_CRITICAL &&
                                  (cause == PROBLEM_BACKENDS_FAILING || cause == PROBLEM_ADDRESS_CONFLICT);

        n_faults += alert->severity == notice->alerts[0]->severity && !is_cause_of_outage;
    }
    if (n_faults > 0) {
        buffer_print(title, ", and %u more", n_faults);
    }
}

static void write_title_of_resolution(const struct notice *notice, struct buffer *title)
{
    const struct alert *remaining = notice_find_remaining_alert(notice);

    buffer_print(title, "%s%.100s", remaining == NULL ? "resolved: " : "", notice->items[0].text);
    write_number_of_further_faults(notice, title);
    if (remaining != NULL) {
        buffer_print(title, "; still open: %s", remaining->summary);
    }
}

/* Appends what has failed, and what has become of the VIPs. Returns false if no node has failed. */
static bool write_failover(const struct notice *notice, struct buffer *title)
{
    uint32_t n_moved = count_moved_vips(notice);

    if (!write_failed_nodes(notice, "", title)) {
        return false;
    }
    if (n_moved > 0) {
        buffer_print(title, "; %u VIP%s moved, %s", n_moved, plural(n_moved),
                     notice->moving + notice->unheld == 0 ? "all are held" : "not all are held yet");
    }
    return true;
}

static void write_title_of_events(struct notice *notice, struct buffer *title)
{
    const struct notice_item *outage = find_outage_item(notice);

    if (outage != NULL) {
        buffer_print(title, "%s", outage->text);
    } else if (notice->over && notice->n_items == 0 && (notice->unheld > 0 || notice_has_open_page(notice))) {
        buffer_append(title, "resolved: the reported outage is over"); /* Other VIPs have their own alerts. */
    } else if (notice->over) {
        buffer_print(title, "resolved: %s",
                     notice->n_items > 0 ? notice->items[notice->n_items - 1].text
                                         : "every VIP is held again");
    } else if (!write_failover(notice, title) && notice->n_items > 0) {
        write_worst_item(notice, title);
    }
}

void notice_write_title(struct notice *notice)
{
    struct buffer title = {.bytes = notice->title, .size = sizeof notice->title};
    uint32_t n_down = count_announced_down_vips(notice);
    bool has_page = notice->n_alerts > 0 && notice->alerts[0]->severity == SEVERITY_CRITICAL;

    buffer_print(&title, "[%s] ", notice->view->table->cluster);
    if (notice->test) {
        buffer_print(&title, "test of notification %s", notice->receiver->name);
        if (n_down == 0 && notice->n_alerts == 0) {
            return;
        }
        buffer_append(&title, "; "); /* No other message reports these problems before their end. */
    }
    if (notice->resolves) {
        write_title_of_resolution(notice, &title);
    } else if (n_down > 0) {
        buffer_print(&title, "DOWN: %u VIP%s not held by any node", n_down, n_down == 1 ? " is" : "s are");
        write_failed_nodes(notice, "; ", &title);
    } else if (has_page) {
        buffer_print(&title, "%.150s", notice->items[0].text);
        write_number_of_further_faults(notice, &title);
    } else {
        write_title_of_events(notice, &title);
    }
}
