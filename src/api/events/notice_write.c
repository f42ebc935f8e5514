/* A message of a notification as it goes out: as mail, as JSON for chats, programs and Alertmanager. */

#include <time.h>

#include "api/events/event.h"
#include "api/events/notices.h"
#include "api/request/call.h"
#include "base/buffer.h"
#include "base/utf8.h"
#include "wire/value.h"

#define LINE_MAX_COLUMNS 78 /* RFC 5322, 2.1.1; servers refuse a line above 998 bytes */
#define ENCODED_MAX 54      /* characters of an encoded word: with the rest of its line 76 at most */
#define FOLDED "      "     /* before the rest of a longer line */
#define CLOCKS_APART_MS 60000 /* at most, this node's and Alertmanager's */
#define HOUR_MS 3600000

static const char *status_of(bool over)
{
    return over ? "resolved" : "firing";
}

/* ------------------------------------------------------------------ mail */

/* RFC 5322 wants English names, whatever the locale. */
static void put_date(struct buffer *to, int64_t ms)
{
    static const char DAYS[7][4] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
    static const char MONTHS[12][4] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm;

    if (gmtime_r(&seconds, &tm) != NULL) {
        buffer_print(to, "Date: %s, %d %s %d %02d:%02d:%02d +0000\r\n", DAYS[tm.tm_wday], tm.tm_mday, MONTHS[tm.tm_mon], tm.tm_year + 1900,
                   tm.tm_hour, tm.tm_min, tm.tm_sec);
    }
}

/* RFC 2047: other characters than ASCII are encoded, in words that each have whole ones; so is what looks like such a word. */
static void put_subject(struct buffer *to, const char *title)
{
    const char *at = title;
    size_t used = 0;

    while (*at >= ' ' && *at <= '~' && strncmp(at, "=?", 2) != 0) {
        at++;
    }
    if (*at == '\0') {
        buffer_print(to, "Subject: %s\r\n", title);
        return;
    }
    buffer_print(to, "Subject: =?utf-8?Q?");
    while (*title != '\0') {
        uint32_t code;
        size_t n = utf8_take(title, &code);
        bool plain = (code >= '0' && code <= '9') || (code >= 'A' && code <= 'Z') || (code >= 'a' && code <= 'z');

        if (used + (plain ? 1 : 3 * n) > ENCODED_MAX) {
            buffer_print(to, "?=\r\n =?utf-8?Q?");
            used = 0;
        }
        used += plain ? 1 : 3 * n;
        for (; n > 0; n--, title++) {
            buffer_print(to, plain ? "%c" : "=%02X", (unsigned char)*title);
        }
    }
    buffer_print(to, "?=\r\n");
}

/* So many of the line's bytes go on one of `columns` characters: up to its last blank, or what fits of a longer word. */
static size_t fold(const char *line, size_t len, size_t columns)
{
    size_t at = 0, blank = 0, indent = strspn(line, " ");

    for (size_t n = 0; at < len; n++) {
        uint32_t code;

        blank = line[at] == ' ' && at > indent ? at : blank;
        if (n == columns) {
            return blank > 0 ? blank : at;
        }
        at += utf8_take(line + at, &code);
    }
    return len;
}

static void put_line(struct buffer *to, const char *line, size_t len)
{
    size_t n = fold(line, len, LINE_MAX_COLUMNS);

    buffer_print(to, "%.*s\r\n", (int)n, line);
    while ((n += strspn(line + n, " ")) < len) {
        line += n;
        len -= n;
        n = fold(line, len, LINE_MAX_COLUMNS - strlen(FOLDED));
        buffer_print(to, FOLDED "%.*s\r\n", (int)n, line);
    }
}

void notice_mail(const struct notice *notice, struct buffer *to)
{
    const char *at = notice->receiver->target;

    buffer_print(to, "To: ");
    while (*at != '\0') {
        size_t n = strcspn(at, ",");
        buffer_print(to, "%s<%.*s>", at == notice->receiver->target ? "" : ",\r\n ", (int)n, at);
        at += n + (at[n] == ',');
    }
    buffer_print(to, "\r\n");
    put_subject(to, notice->title);
    put_date(to, notice->view->wall_ms);
    buffer_print(to, "Message-ID: <%s@vipd.invalid>\r\nAuto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n", notice->id);
    buffer_print(to, "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n%s\r\n",
               notice->severity == SEVERITY_CRITICAL && !notice->over ? "Importance: high\r\n" : "");
    for (const char *line = notice->text.bytes; *line != '\0';) {
        size_t n = strcspn(line, "\n");
        put_line(to, line, n);
        line += n + (line[n] == '\n');
    }
}

/* ------------------------------------------------------------------ JSON */

static const char *stamp_of(const struct api_call *call, int64_t ms)
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm;
    char text[32] = "";

    if (gmtime_r(&seconds, &tm) != NULL) {
        strftime(text, sizeof text, "%FT%T", &tm);
    }
    return api_format(call, "%s.%03dZ", text, (int)(ms % 1000));
}

/* What an event and its end have in common, so that the end finds its beginning. */
static struct value *labels_of(const struct api_call *call, const struct notice_item *item)
{
    const struct history *entry = item->entry;
    const struct event_kind *kind = &EVENT_KINDS[entry->kind];
    bool is_move = entry->kind == HISTORY_MOVE, is_conflict = entry->kind >= HISTORY_TAKEN && entry->kind <= HISTORY_CONFLICT_END;
    const char *label = kind->alert == NULL ? "subject" : item->n == 1 ? kind->label : NULL;
    struct value *labels = value_row(call->arena, "alertname %s, cluster %s, node %s?", kind->alert != NULL ? kind->alert : "VipdEvent", call->table->cluster,
                                     table_name_at(call->table, is_move ? entry->from : entry->to, entry->index));

    if (label != NULL) {
        value_put_string(call->arena, labels, label, entry->subject);
    }
    /* Alerts with the same labels would be one. A conflict is told once as critical, once not, and ends once. */
    return value_fill(call->arena, labels, "to %s?, severity %s", is_move && entry->to >= 0 ? api_get_node_name_at_index(call->table, entry->to, entry->index) : NULL,
                      severity_text(is_conflict ? SEVERITY_CRITICAL : item->severity));
}

/* What has no end of its own is over after an hour; the rest after a day, should its end never be told. An end has the time of its event:
 * Alertmanager ignores one that by its own clock is yet to come, so `at_ms` of an end may be earlier. */
static struct value *alert_of(const struct api_call *call, struct value *labels, struct value *annotations, int64_t at_ms, bool over, bool lasts)
{
    return value_row(call->arena, "status %s, labels %p, annotations %p, startsAt %s, endsAt %s, generatorURL %s", status_of(over), labels, annotations,
                     stamp_of(call, at_ms), stamp_of(call, over ? at_ms : call->view->wall_ms + (lasts ? 24 : 1) * HOUR_MS), "");
}

/* An end that comes later in the same message, and has the same labels. */
static bool has_ended(const struct notice *notice, unsigned i)
{
    const struct notice_item *item = &notice->items[i];

    for (unsigned k = i + 1; k < notice->n_items && (EVENT_KINDS[item->entry->kind].flags & EVENT_BEGINS_PROBLEM) != 0; k++) {
        const struct history *other = notice->items[k].entry;
        if (notice->items[k].over && other->to == item->entry->to && streq(other->subject, item->entry->subject)) {
            return true;
        }
    }
    return false;
}

/* Ends are `apart_ms` earlier than they were. */
static struct value *alerts_of(const struct api_call *call, const struct notice *notice, int64_t apart_ms)
{
    struct value *alerts = value_array(call->arena);
    bool all_held = notice->unheld == 0;

    for (unsigned i = 0; i < notice->n_items; i++) {
        const struct notice_item *item = &notice->items[i];

        if (!has_ended(notice, i)) {
            value_push(call->arena, alerts, alert_of(call, labels_of(call, item), value_row(call->arena, "summary %s", item->text),
                                              item->entry->at_ms - (item->over ? apart_ms : 0), item->over,
                                              (EVENT_KINDS[item->entry->kind].flags & EVENT_BEGINS_PROBLEM) != 0));
        }
    }
    if (!all_held || notice->receiver->unheld > 0 || notice->n_items == 0) {
        value_push(call->arena, alerts, alert_of(call, value_row(call->arena, "alertname %s, cluster %s, severity %s", "VipdVipDown", call->table->cluster, "critical"),
                                          value_row(call->arena, "summary %p, description %s",
                                                    value_format(call->arena, "%u VIP%s held by nobody", notice->unheld, notice->unheld == 1 ? " is" : "s are"),
                                                    notice->text.bytes),
                                          call->view->wall_ms - (all_held ? apart_ms : 0), all_held, true));
    }
    return alerts;
}

/* From "version" on as Alertmanager tells its receivers. */
static struct value *message_of(const struct api_call *call, const struct notice *notice)
{
    const struct receiver *receiver = notice->receiver;

    return value_row(call->arena,
                     "text %p, id %s, cluster %s, title %s, severity %s, first_event %ju, next_event %ju, vips %p, version %s, status %s, groupKey %s, "
                     "receiver %s, truncatedAlerts %u, groupLabels %p, commonLabels %p, commonAnnotations %p, externalURL %s, alerts %p",
                     value_format(call->arena, "*%s*\n```\n%s```", notice->title, notice->text.bytes), notice->id, call->table->cluster, notice->title,
                     severity_text(notice->severity), receiver->told, receiver->end,
                     value_row(call->arena, "held %u, moving %u, unheld %u, disabled %u", notice->held, notice->moving, notice->unheld, notice->disabled), "4",
                     status_of(notice->over), notice->id, receiver->name, notice->n_more, value_map(call->arena), value_row(call->arena, "cluster %s", call->table->cluster),
                     value_map(call->arena), "", alerts_of(call, notice, 0));
}

void notice_json(const struct notice *notice, bool alerts, struct buffer *to)
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct api_call call = API_INTERNAL_CALL(notice->view, &arena);
    char *json = to->bytes + to->used;

    value_json(alerts ? alerts_of(&call, notice, CLOCKS_APART_MS) : message_of(&call, notice), to);
    buffer_put(to, "\n");
    while ((json = strpbrk(json, "<>&")) != NULL) { /* Slack takes them for links */
        *json = '\'';
    }
}
