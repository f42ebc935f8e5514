/* Encodes a notification as mail, or as JSON for chat systems, programs and Alertmanager. */

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "api/events/event.h"
#include "api/notify/alert_rules.h"
#include "api/notify/notice_alerts.h"
#include "api/notify/notices.h"
#include "api/request/call.h"
#include "base/periods.h"
#include "base/buffer.h"
#include "base/fnv.h"
#include "base/utf8.h"
#include "wire/value.h"

/* RFC 5322, section 2.1.1, recommends this line length. Servers reject lines of more than 998 bytes. */
#define MAIL_LINE_COLUMNS_MAX 78

/* RFC 2045, section 6.7, allows this many characters before the "=" of a soft line break. */
#define QUOTED_LINE_CHARS_MAX 75

/* An RFC 2047 encoded word of this length keeps its header line within the limit of 76 characters. */
#define ENCODED_WORD_CHARS_MAX 54

/* The continuation of a wrapped line in a mail's body begins with this indent. */
#define CONTINUATION_INDENT "      "

/* The clocks of this node and of Alertmanager are assumed to differ by at most this much. */
#define CLOCK_SKEW_MAX_MS 60000

#define ZERO_WIDTH_SPACE "\u200b"
#define ESCAPED_CHAR_BYTES_MAX (sizeof "&amp;" - 1)
#define HOUR_MS 3600000
#define TIMESTAMP_SIZE 32

static const char *get_alert_status(bool over)
{
    return over ? "resolved" : "firing";
}

/* Writes the Date header. RFC 5322 requires English names, so the locale's strftime() cannot be used. */
static void write_date_header(struct buffer *out, int64_t ms)
{
    static const char DAYS[7][4] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
    static const char MONTHS[12][4] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                       "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm;

    if (gmtime_r(&seconds, &tm) != NULL) {
        buffer_print(out, "Date: %s, %d %s %d %02d:%02d:%02d +0000\r\n", DAYS[tm.tm_wday], tm.tm_mday,
                     MONTHS[tm.tm_mon], tm.tm_year + 1900, tm.tm_hour, tm.tm_min, tm.tm_sec);
    }
}

/* Returns whether `title` needs RFC 2047 encoding: it is not printable ASCII, or resembles an encoded
 * word. */
static bool subject_needs_encoding(const char *title)
{
    for (const char *c = title; *c != '\0'; c++) {
        if (*c < ' ' || *c > '~' || strncmp(c, "=?", 2) == 0) {
            return true;
        }
    }
    return false;
}

/* Writes the Subject header. If the title is encoded, no UTF-8 character is split between encoded words. */
static void write_subject_header(struct buffer *out, const char *title)
{
    size_t word_len = 0;

    if (!subject_needs_encoding(title)) {
        buffer_print(out, "Subject: %s\r\n", title);
        return;
    }
    buffer_print(out, "Subject: =?utf-8?Q?");
    while (*title != '\0') {
        uint32_t code;
        size_t n_bytes = utf8_decode_char(title, &code);
        bool is_plain =
            (code >= '0' && code <= '9') || (code >= 'A' && code <= 'Z') || (code >= 'a' && code <= 'z');
        size_t encoded_len = is_plain ? 1 : strlen("=XX") * n_bytes;

        if (word_len + encoded_len > ENCODED_WORD_CHARS_MAX) {
            buffer_print(out, "?=\r\n =?utf-8?Q?");
            word_len = 0;
        }
        word_len += encoded_len;
        for (size_t i = 0; i < n_bytes; i++) {
            buffer_print(out, is_plain ? "%c" : "=%02X", (unsigned char)title[i]);
        }
        title += n_bytes;
    }
    buffer_print(out, "?=\r\n");
}

/* Returns how many bytes of `line` fit into `columns` characters. The line breaks at the last space that
 * fits, or within a word that is too long. */
static size_t find_line_break(const char *line, size_t len, size_t columns)
{
    size_t offset = 0;
    size_t last_space = 0;
    size_t indent = strspn(line, " ");

    for (size_t column = 0; offset < len; column++) {
        uint32_t code;

        if (line[offset] == ' ' && offset > indent) {
            last_space = offset;
        }
        if (column == columns) {
            return last_space > 0 ? last_space : offset;
        }
        offset += utf8_decode_char(line + offset, &code);
    }
    return len;
}

static bool is_ascii(const char *text)
{
    for (const char *c = text; *c != '\0'; c++) {
        if ((unsigned char)*c > 0x7f) {
            return false;
        }
    }
    return true;
}

/* Writes one line as quoted-printable text, without its end. */
static void write_quoted_printable(struct buffer *out, const char *line)
{
    size_t column = 0;

    for (const char *c = line; *c != '\0'; c++) {
        bool is_plain = (*c > ' ' && *c <= '~' && *c != '=') || (*c == ' ' && c[1] != '\0');
        size_t encoded_len = is_plain ? 1 : strlen("=XX");

        if (column + encoded_len > QUOTED_LINE_CHARS_MAX) {
            buffer_append(out, "=\r\n");
            column = 0;
        }
        buffer_print(out, is_plain ? "%c" : "=%02X", (unsigned char)*c);
        column += encoded_len;
    }
}

static void write_wrapped_line(struct buffer *out, const char *line, size_t len, bool is_encoded)
{
    const char *end = line + len;
    const char *indent = "";

    do {
        size_t part_len = find_line_break(line, (size_t)(end - line), MAIL_LINE_COLUMNS_MAX - strlen(indent));
        const char *part = FORMAT_TEMP("%s%.*s", indent, (int)part_len, line);

        if (is_encoded) {
            write_quoted_printable(out, part);
        } else {
            buffer_append(out, part);
        }
        buffer_append(out, "\r\n");
        line += part_len;
        line += strspn(line, " ");
        indent = CONTINUATION_INDENT;
    } while (line < end);
}

void notice_write_mail(const struct notice *notice, struct buffer *out)
{
    const char *address = notice->receiver->target;
    bool is_encoded = !is_ascii(notice->text.bytes); /* A server need not accept 8-bit text. */

    buffer_print(out, "To: ");
    while (*address != '\0') {
        size_t len = strcspn(address, ",");
        buffer_print(out, "%s<%.*s>", address == notice->receiver->target ? "" : ",\r\n ", (int)len, address);
        address += len;
        if (*address == ',') {
            address++;
        }
    }
    buffer_print(out, "\r\n");
    write_subject_header(out, notice->title);
    write_date_header(out, notice->view->wall_ms);
    buffer_print(out,
                 "Message-ID: <%s@vipd.invalid>\r\nAuto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n",
                 notice->id);
    buffer_print(out, "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: %s\r\n%s\r\n",
                 is_encoded ? "quoted-printable" : "7bit",
                 notice->severity == SEVERITY_CRITICAL && !notice->over ? "Importance: high\r\n" : "");
    for (const char *line = notice->text.bytes; *line != '\0';) {
        size_t len = strcspn(line, "\n");
        write_wrapped_line(out, line, len, is_encoded);
        line += len;
        if (*line == '\n') {
            line++;
        }
    }
}

static const char *format_rfc3339_time(const struct api_call *call, int64_t ms)
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm;
    char text[TIMESTAMP_SIZE] = "";

    if (gmtime_r(&seconds, &tm) != NULL) {
        strftime(text, sizeof text, "%FT%T", &tm);
    }
    return api_format(call, "%s.%03dZ", text, (int)(ms % 1000));
}

/* Returns the labels of an item's alert. The start and the end of a problem get the same labels, because
 * Alertmanager matches them by their labels. */
static struct value *make_alert_labels(const struct api_call *call, const struct notice_item *item)
{
    const struct history *entry = item->entry;
    const struct event_kind *kind = &EVENT_KINDS[entry->kind];
    bool is_move = entry->kind == HISTORY_MOVE;
    bool is_conflict = entry->kind >= HISTORY_TAKEN && entry->kind <= HISTORY_CONFLICT_END;
    const char *label = NULL;

    if (kind->alert == NULL) {
        label = "subject";
    } else if (item->n == 1) {
        label = kind->label;
    }

    struct value *labels = value_row(
        call->arena, "alertname %s, cluster %s, node %s?", kind->alert != NULL ? kind->alert : "VipdEvent",
        call->table->cluster, table_name_at(call->table, is_move ? entry->from : entry->to, entry->index));

    if (label != NULL) {
        value_put_string(call->arena, labels, label, entry->subject);
    }
    /*
     * The label `to` makes moves to different nodes separate alerts. An address conflict is always labelled
     * critical, so that the alert for its end has the same labels as the alert for its start, whatever the
     * severity of either.
     */
    return value_fill(
        call->arena, labels, "backend %s?, to %s?, severity %s", item->backend,
        is_move && entry->to >= 0 ? api_get_node_name_at_index(call->table, entry->to, entry->index) : NULL,
        severity_text(is_conflict ? SEVERITY_CRITICAL : item->severity));
}

/* Returns a string that is the same for all alerts with these labels. */
static const char *make_fingerprint(const struct api_call *call, const struct value *labels)
{
    uint64_t hash = FNV64_OFFSET_BASIS;

    FOR_ITEMS(label, labels) {
        const char *text = value_as_string(label, "");

        hash = fnv64_update(hash, label->key, strlen(label->key) + 1);
        hash = fnv64_update(hash, text, strlen(text) + 1);
    }
    return api_format(call, "%016jx", (uintmax_t)hash);
}

/* Returns one alert in Alertmanager's format. */
static struct value *make_alert_with_times(const struct api_call *call, struct value *labels,
                                           struct value *annotations, int64_t start_ms, int64_t end_ms,
                                           bool over)
{
    return value_row(call->arena,
                     "status %s, labels %p, annotations %p, startsAt %s, endsAt %s, generatorURL %s, "
                     "fingerprint %s",
                     get_alert_status(over), labels, annotations, format_rfc3339_time(call, start_ms),
                     format_rfc3339_time(call, end_ms), "", make_fingerprint(call, labels));
}

/*
 * Returns an alert of which only one time is known.
 *
 * A resolved alert ends at `at_ms`. Alertmanager ignores an end time that is in the future by its own clock,
 * so the caller may pass an earlier time. A firing alert expires after an hour, or after a day if a later
 * event is expected to resolve it.
 */
static struct value *make_alert(const struct api_call *call, struct value *labels, struct value *annotations,
                                int64_t at_ms, bool over, bool has_end_event)
{
    int64_t lifetime_ms = has_end_event ? 24 * HOUR_MS : HOUR_MS;
    int64_t end_ms = over ? at_ms : call->view->wall_ms + lifetime_ms;

    return make_alert_with_times(call, labels, annotations, at_ms, end_ms, over);
}

/* Returns the times of a problem in their order, and not in the future, whichever node's clock gave them. */
static struct period make_period(const struct api_call *call, int64_t since_ms, int64_t ended_ms)
{
    int64_t now_ms = call->view->wall_ms;
    int64_t start_ms = MIN(since_ms, now_ms);

    return (struct period){start_ms, ended_ms != 0 ? MAX(MIN(ended_ms, now_ms), start_ms) : now_ms};
}

/*
 * An Alertmanager whose clock is behind ignores an end in its future, if that end falls into the firing
 * alert's period. It accepts an end in its past, and one at the alert's very start. So the true resolution
 * follows one of those, which it then replaces. This function returns the period of that first resolution.
 */
static struct period make_period_for_slow_clock(const struct api_call *call, struct period period,
                                                int64_t skew_ms)
{
    return (struct period){period.from_ms,
                           MAX(period.from_ms, MIN(period.until_ms, call->view->wall_ms - skew_ms))};
}

static struct value *make_quorum_labels(const struct api_call *call, const char *node, enum severity severity)
{
    return value_row(call->arena, "alertname %s, cluster %s, node %s, severity %s", "VipdNoQuorum",
                     call->table->cluster, node, severity_text(severity));
}

static struct value *make_quorum_alert(const struct api_call *call, const struct notice *notice,
                                       enum severity severity, struct period period)
{
    struct value *labels = make_quorum_labels(call, call->daemon->node, severity);
    struct value *annotations = value_row(call->arena, "summary %s, description %s, vips %s?", notice->title,
                                          notice->text.bytes, notice->doubted_vips);

    if (notice->over) {
        return make_alert_with_times(call, labels, annotations, period.from_ms, period.until_ms, true);
    }
    return make_alert(call, labels, annotations, period.from_ms, false, true);
}

static void append_quorum_alert(const struct api_call *call, const struct notice *notice,
                                enum severity severity, int64_t skew_ms, struct value *alerts)
{
    const struct period period = make_period(call, notice->quorum_lost_ms, 0);

    if (notice->over && skew_ms > 0) {
        value_push(
            call->arena, alerts,
            make_quorum_alert(call, notice, severity, make_period_for_slow_clock(call, period, skew_ms)));
    }
    value_push(call->arena, alerts, make_quorum_alert(call, notice, severity, period));
}

static const char *get_subject_label(enum alert_subject kind)
{
    switch (kind) {
    case ALERT_SUBJECT_VIP:
        return "vip";
    case ALERT_SUBJECT_CHECK:
        return "check";
    case ALERT_SUBJECT_SERVICE:
        return "service";
    case ALERT_SUBJECT_NONE:
        break;
    }
    return NULL;
}

/* The labels, and their order, must not change, because receivers identify an alert by them. */
static struct value *make_labels_of_stored_alert(const struct api_call *call, const struct alert *alert)
{
    const char *label = get_subject_label(alert->subject_kind);
    struct value *labels = value_row(call->arena, "alertname %s, cluster %s, node %s?", alert->name,
                                     call->table->cluster, alert->node);

    if (label != NULL) {
        value_put_string(call->arena, labels, label, alert->subject);
    }
    return value_fill(call->arena, labels, "backend %s?, cause %s?, severity %s", alert->backend,
                      streq(alert->name, ALERT_NAME_PROBLEM) ? alert->cause : NULL,
                      severity_text(alert->severity));
}

static struct value *make_stored_alert(const struct api_call *call, const struct notice *notice,
                                       const struct alert *alert, struct period period)
{
    char text[NOTICE_ITEM_TEXT_SIZE];
    struct buffer summary = buffer_from_array(text, sizeof text);
    struct value *labels = make_labels_of_stored_alert(call, alert);

    notice_describe_alert(call->table, alert, notice->resolves, &summary);
    struct value *annotations = value_row(call->arena, "summary %s", text);
    /* The body is long, so only one alert of a message has it. */
    if (alert == notice->alerts[0] && alert->severity == SEVERITY_CRITICAL) {
        value_fill(call->arena, annotations, "description %s", notice->text.bytes);
    }
    if (notice->resolves) {
        return make_alert_with_times(call, labels, annotations, period.from_ms, period.until_ms, true);
    }
    return make_alert(call, labels, annotations, period.from_ms, false, true);
}

static void append_stored_alert(const struct api_call *call, const struct notice *notice,
                                const struct alert *alert, int64_t skew_ms, struct value *alerts)
{
    const struct period period = make_period(call, alert->since_ms, alert->ended_ms);

    if (notice->resolves && skew_ms > 0) {
        value_push(call->arena, alerts,
                   make_stored_alert(call, notice, alert, make_period_for_slow_clock(call, period, skew_ms)));
    }
    value_push(call->arena, alerts, make_stored_alert(call, notice, alert, period));
}

static struct value *make_end_of_node_failure(const struct api_call *call, int node, int64_t skew_ms)
{
    const char *name = call->table->nodes[node].name;
    struct value *labels = value_row(call->arena, "alertname %s, cluster %s, node %s, severity %s",
                                     ALERT_NAME_NODE_DOWN, call->table->cluster, name, "warning");
    struct value *annotations = value_row(call->arena, "summary %s", api_format(call, "node %s is up", name));

    return make_alert(call, labels, annotations, call->view->wall_ms - skew_ms, true, true);
}

static struct value *make_end_of_lost_quorum(const struct api_call *call, const char *node,
                                             enum severity severity, int64_t skew_ms)
{
    struct value *annotations = value_row(call->arena, "summary %s", "the cluster has a quorum");

    return make_alert(call, make_quorum_labels(call, node, severity), annotations,
                      call->view->wall_ms - skew_ms, true, true);
}

/* Returns whether the item at `index` starts a problem that a later item of the same notification ends. */
static bool is_problem_ended_by_later_item(const struct notice *notice, unsigned index)
{
    const struct notice_item *item = &notice->items[index];

    if ((EVENT_KINDS[item->entry->kind].flags & EVENT_BEGINS_PROBLEM) == 0) {
        return false;
    }

    for (unsigned i = index + 1; i < notice->n_items; i++) {
        const struct history *other = notice->items[i].entry;
        if (notice_item_is_ended_by(item, &notice->items[i]) && streq(other->subject, item->entry->subject)) {
            return true;
        }
    }
    return false;
}

/*
 * Returns the notification as an array of Alertmanager alerts. The receiver's clock may be
 * `skew_ms` behind.
 */
static struct value *make_alert_list(const struct api_call *call, const struct notice *notice,
                                     int64_t skew_ms)
{
    struct value *alerts = value_array(call->arena);

    if (notice->is_about_quorum) {
        append_quorum_alert(call, notice, notice->severity, skew_ms, alerts);
        if (notice->over && notice->has_warned) {
            append_quorum_alert(call, notice, SEVERITY_WARNING, skew_ms, alerts);
        }
        return alerts;
    }
    FOR_BITS(node, notice->cleared_nodes) {
        value_push(call->arena, alerts, make_end_of_node_failure(call, node, skew_ms));
    }
    FOR_FIRST(node, notice->quorum_nodes, notice->n_quorum_nodes) {
        value_push(call->arena, alerts, make_end_of_lost_quorum(call, *node, SEVERITY_CRITICAL, skew_ms));
        value_push(call->arena, alerts, make_end_of_lost_quorum(call, *node, SEVERITY_WARNING, skew_ms));
    }
    for (unsigned i = 0; i < notice->n_alerts; i++) {
        append_stored_alert(call, notice, notice->alerts[i], skew_ms, alerts);
    }
    for (unsigned i = 0; i < notice->n_items; i++) {
        const struct notice_item *item = &notice->items[i];

        if (item->alert != NULL || is_problem_ended_by_later_item(notice, i)) {
            continue;
        }
        struct value *labels = make_alert_labels(call, item);
        struct value *annotations = value_row(call->arena, "summary %s", item->text);
        int64_t at_ms = item->entry->at_ms - (item->over ? skew_ms : 0);
        value_push(call->arena, alerts, make_alert(call, labels, annotations, at_ms, item->over, false));
    }

    if (notice->receiver->unheld > 0 || alerts == NULL || alerts->n == 0) {
        struct value *labels = value_row(call->arena, "alertname %s, cluster %s, severity %s", "VipdVipDown",
                                         call->table->cluster, "critical");
        struct value *annotations = value_row(call->arena, "summary %s, description %s",
                                              "0 VIPs are not held by any node", notice->text.bytes);
        int64_t at_ms = call->view->wall_ms - skew_ms;
        value_push(call->arena, alerts, make_alert(call, labels, annotations, at_ms, true, true));
    }
    return alerts;
}

/* Appends text so that a chat shows it literally. Slack needs entities for three characters. A zero-width
 * space between backticks keeps them from ending the code block. */
static void append_escaped_for_chat(struct buffer *out, const char *text)
{
    for (const char *c = text; *c != '\0'; c++) {
        if (*c == '&') {
            buffer_append(out, "&amp;");
        } else if (*c == '<') {
            buffer_append(out, "&lt;");
        } else if (*c == '>') {
            buffer_append(out, "&gt;");
        } else if (c[0] == '`' && c[1] == '`') {
            buffer_append(out, "`" ZERO_WIDTH_SPACE);
        } else {
            buffer_append_bytes(out, c, 1);
        }
    }
}

/* Returns the message as Markdown for chats: the title in bold, then the body as a code block. The message
 * may be longer than the 1023 bytes at which value_format() truncates. */
static struct value *make_chat_text(const struct api_call *call, const struct notice *notice)
{
    size_t size =
        ESCAPED_CHAR_BYTES_MAX * (strlen(notice->title) + strlen(notice->text.bytes)) + sizeof "**\n```\n```";
    char *markdown = value_arena_take(call->arena, size);

    if (markdown == NULL) {
        return NULL;
    }
    struct buffer text = buffer_from_array(markdown, size);
    buffer_append(&text, "*");
    append_escaped_for_chat(&text, notice->title);
    buffer_append(&text, "*\n```\n");
    append_escaped_for_chat(&text, notice->text.bytes);
    buffer_append(&text, "```");
    return value_string(call->arena, markdown);
}

/*
 * Returns the JSON body of a webhook request. The key `version` and the keys after it are the same as in
 * Alertmanager's own webhooks.
 */
static struct value *make_webhook_body(const struct api_call *call, const struct notice *notice)
{
    const struct receiver *receiver = notice->receiver;
    struct value *text = make_chat_text(call, notice);
    struct value *vips = value_row(call->arena, "held %u, moving %u, unheld %u, disabled %u", notice->held,
                                   notice->moving, notice->unheld, notice->disabled);
    struct value *body =
        value_row(call->arena, "text %p, id %s, cluster %s, title %s, severity %s", text, notice->id,
                  call->table->cluster, notice->title, severity_text(notice->severity));

    value_fill(call->arena, body, "first_event %ju, next_event %ju, vips %p", receiver->told, receiver->end,
               vips);
    value_fill(call->arena, body, "version %s, status %s, groupKey %s, receiver %s, truncatedAlerts %u", "4",
               get_alert_status(notice->over), notice->incident[0] != '\0' ? notice->incident : notice->id,
               receiver->name, notice->n_more);
    value_fill(call->arena, body, "groupLabels %p, commonLabels %p, commonAnnotations %p",
               value_map(call->arena), value_row(call->arena, "cluster %s", call->table->cluster),
               value_map(call->arena));
    return value_fill(call->arena, body, "externalURL %s, alerts %p", "", make_alert_list(call, notice, 0));
}

void notice_write_json(const struct notice *notice, bool alerts_only, struct buffer *out)
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct api_call call = API_INTERNAL_CALL(notice->view, &arena);

    if (alerts_only) {
        value_json(make_alert_list(&call, notice, CLOCK_SKEW_MAX_MS), out);
    } else {
        value_json(make_webhook_body(&call, notice), out);
    }

    buffer_append(out, "\n");
}
