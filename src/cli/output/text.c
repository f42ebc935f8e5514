/* Values as people read and type them. */

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/duration.h"
#include "base/utf8.h"
#include "cli/cli.h"

uint64_t now_ms(void)
{
    struct timespec now = { 0 };

    (void)clock_gettime(CLOCK_BOOTTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

int64_t wall_ms(void)
{
    struct timespec now = { 0 };

    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

const char *text_ago(int64_t ms, char buf[TEXT_SIZE])
{
    int64_t age_ms = wall_ms() - ms;
    char age[DURATION_TEXT_SIZE];

    if (ms <= 0) {
        return text_format(buf, TEXT_SIZE, "-");
    }
    if (age_ms < 1000) { /* also when the clocks of two hosts differ a little */
        return text_format(buf, TEXT_SIZE, "now");
    }
    return text_format(buf, TEXT_SIZE, "%s ago", duration_format_roughly((uint64_t)age_ms, DURATION_DAYS, age));
}

const char *text_time_left(uint64_t ms, char buf[TEXT_SIZE])
{
    uint64_t seconds = (ms + 999) / 1000;
    uint64_t minutes = (seconds + 59) / 60;

    if (seconds < 120) {
        return text_format(buf, TEXT_SIZE, "%jus", seconds);
    }
    if (minutes < 120) {
        return text_format(buf, TEXT_SIZE, "%jum", minutes);
    }
    return text_format(buf, TEXT_SIZE, "%juh %jum", minutes / 60, minutes % 60);
}

const char *text_time(int64_t ms, char buf[TEXT_SIZE])
{
    clock_format(ms, "%F %T", buf);
    return buf[0] != '\0' ? buf : "-";
}

const char *text_duration(uint64_t ms, char buf[TEXT_SIZE])
{
    bool seconds = ms > 0 && ms % 1000 == 0;

    return text_format(buf, TEXT_SIZE, "%ju%s", seconds ? ms / 1000 : ms, seconds ? "s" : "ms");
}

const char *text_took(int64_t ms, char buf[32])
{
    ms = MAX(ms, 0); /* clocks of two hosts */
    if (ms < 1000) {
        snprintf(buf, 32, "%jdms", ms);
    } else if (ms < 60000) {
        snprintf(buf, 32, "%jd.%jds", ms / 1000, ms % 1000 / 100);
    } else if (ms < 3600000) {
        snprintf(buf, 32, "%jdm %02jds", ms / 60000, ms % 60000 / 1000);
    } else {
        snprintf(buf, 32, "%jdh %02jdm", ms / 3600000, ms % 3600000 / 60000);
    }
    return buf;
}

const char *text_clean(const char *text, char *buf, size_t size)
{
    size_t to = 0, n;

    for (; *text != '\0'; text += n) {
        uint32_t code;

        n = utf8_decode_char(text, &code);
        bool control = utf8_is_control(code);
        if (to + (control ? 1 : n) >= size) {
            break;
        }
        memmove(buf + to, control ? "?" : text, control ? 1 : n);
        to += control ? 1 : n;
    }
    buf[to] = '\0';
    return buf;
}

#define ROOM_MIN 16 /* where a terminal has less, it breaks the lines itself */

/* The columns that a character takes: those of East Asia two. */
static size_t columns_of(uint32_t code)
{
    bool wide = (code >= 0x1100 && code <= 0x115f) || (code >= 0x2e80 && code <= 0xa4cf) || (code >= 0xac00 && code <= 0xd7a3) ||
                (code >= 0xf900 && code <= 0xfaff) || (code >= 0xff00 && code <= 0xff60) || (code >= 0x1f300 && code <= 0x1faff);

    return wide ? 2 : 1;
}

size_t text_width(const char *text)
{
    size_t width = 0;

    while (*text != '\0') {
        uint32_t code;

        text += utf8_decode_char(text, &code);
        width += columns_of(code);
    }
    return width;
}

/* The bytes of its beginning that fit into so many columns. */
static size_t bytes_within(const char *text, size_t room)
{
    size_t at = 0, width = 0, n;

    for (; text[at] != '\0'; at += n) {
        uint32_t code;

        n = utf8_decode_char(text + at, &code);
        width += columns_of(code);
        if (width > room) {
            break;
        }
    }
    return at;
}

void text_wrap(FILE *to, const char *text, unsigned width, unsigned indent)
{
    size_t at = 0, room = width > indent + ROOM_MIN ? width - indent : ROOM_MIN;

    while (text_width(text + at) > room) {
        size_t n = bytes_within(text + at, room), back = n;
        while (back > 0 && text[at + back] != ' ') {
            back--;
        }
        n = back > 0 ? back : n;
        fprintf(to, "%.*s\n%*s", (int)n, text + at, (int)indent, "");
        at += n + (text[at + n] == ' ');
    }
    fprintf(to, "%s\n", text + at);
}

const char *text_join(const struct vipd_value *list, const char *between, char buf[TEXT_SIZE])
{
    bool map = vipd_type(list) == VIPD_MAP;
    char number[24];
    struct buffer text = buffer_from_array(buf, TEXT_SIZE);

    FOR_EACH (item, list) {
        TEXT_PRINT(number, "%ju", vipd_uint(item, 0));
        buffer_print(buffer_append_separator(&text, between), "%s%s%s", map ? vipd_key(item) : "", map ? "=" : "",
                     vipd_text(item, vipd_type(item) == VIPD_MAP ? get_text(item, "run") : number));
    }
    if (text.lost > 0) {
        strcpy(buf + TEXT_SIZE - 4, "...");
    }
    return buf;
}

const char *text_backend(const struct vipd_value *row, char buf[TEXT_SIZE])
{
    const char *address = get_text(row, "address");
    bool six = strchr(address, ':') != NULL;

    if (get_uint(row, "port") == 0) { /* The backend serves all ports. */
        return text_format(buf, TEXT_SIZE, "%s", address);
    }
    return text_format(buf, TEXT_SIZE, "%s%s%s:%ju", six ? "[" : "", address, six ? "]" : "", get_uint(row, "port"));
}

enum colour text_state_colour(const char *state)
{
    static const struct
    {
        const char *state;
        enum colour colour;
    } of[] = {
        { "held", COLOUR_GOOD },     { "up", COLOUR_GOOD },       { "moving", COLOUR_WARN }, { "attaching", COLOUR_WARN }, { "draining", COLOUR_WARN },
        { "drained", COLOUR_WARN },  { "unheld", COLOUR_BAD },    { "fenced", COLOUR_BAD },  { "down", COLOUR_BAD },
        { "disabled", COLOUR_FAINT }, { "unknown", COLOUR_FAINT },  { "passes", COLOUR_GOOD }, { "fails", COLOUR_BAD },
        { "done", COLOUR_GOOD },     { "failed", COLOUR_BAD },    { "stopped", COLOUR_BAD }, { "waiting", COLOUR_FAINT },
        { "skipped", COLOUR_FAINT }, { "running", COLOUR_WARN },  { "paused", COLOUR_WARN }, { "returning", COLOUR_WARN },
    };

    for (size_t i = 0; i < countof(of); i++) {
        if (streq(of[i].state, state)) {
            return of[i].colour;
        }
    }
    return COLOUR_NONE;
}

/* ---------------------------------------------------------------------------------------------- lines that are alike */

#define ALIKE_SHOWN 3 /* of each kind */

static bool has_digit(const char *word, size_t len)
{
    return strcspn(word, "0123456789") < len;
}

/* Whether two texts differ in one word at most, times and numbers aside. */
static bool is_alike(const char *a, const char *b)
{
    int others = 0;

    while (*a != '\0' && *b != '\0') {
        size_t n = strcspn(a, " "), m = strcspn(b, " ");
        others += (n != m || strncmp(a, b, n) != 0) && !(others > 0 && has_digit(a, n) && has_digit(b, m));
        a += n + (a[n] == ' ');
        b += m + (b[m] == ' ');
    }
    return *a == *b && others <= 1;
}

bool alike_shown(struct alike *alike, const char *text)
{
    bool again = alike->last != NULL && is_alike(alike->last, text);

    alike->more = again ? alike->more : 0;
    alike->n = again ? alike->n + 1 : 1;
    alike->last = text;
    if (alike->n <= ALIKE_SHOWN) {
        return true;
    }
    alike->more++;
    return false;
}

unsigned alike_more(const struct alike *alike, const char *next)
{
    return alike->more > 0 && (next == NULL || !is_alike(alike->last, next)) ? alike->more : 0;
}

/* ---------------------------------------------------------------------------------------------------- points of time */

#define DAY_S 86400
#define YEARS_100_MS (UINT64_C(100) * 365 * DAY_S * 1000)
#define NUMBER_MAX 7 /* digits of a number of seconds: longer ones are Unix times, or dates without dashes */

/* Two digits; -1: there is something else. */
static int two_digits(const char *text)
{
    return isdigit((unsigned char)text[0]) && isdigit((unsigned char)text[1]) ? (text[0] - '0') * 10 + text[1] - '0' : -1;
}

/* What may stand behind a time: nothing, which is this host's time zone; Z, UTC, GMT; +HH:MM, +HHMM, +HH, also behind a blank. false: something
 * else. */
static bool zone_of(const char *text, bool *ret_given, int *ret_east_s)
{
    text += *text == ' ';
    *ret_given = *text != '\0';
    *ret_east_s = 0;
    if (*text == '\0' || strcasecmp(text, "Z") == 0 || streq(text, "UTC") || streq(text, "GMT")) {
        return true;
    }
    if (*text != '+' && *text != '-') {
        return false;
    }
    int hours = two_digits(text + 1);
    if (hours < 0 || hours > 14) {
        return false;
    }
    const char *rest = text + 3;
    int minutes = 0;
    if (*rest != '\0') {
        if (*rest == ':') {
            rest++;
        }
        minutes = two_digits(rest);
        if (minutes < 0 || minutes > 59) {
            return false;
        }
        if (rest[2] != '\0') {
            return false;
        }
    }
    *ret_east_s = (hours * 3600 + minutes * 60) * (*text == '-' ? -1 : 1);
    return true;
}

/* The time as this host or, if a zone is given, as that one reckons; false: there is no such day. */
static bool unix_of(struct tm tm, bool zoned, int east_s, int64_t *ret_ms)
{
    int day = tm.tm_mday;
    time_t seconds;

    if (zoned) {
        seconds = timegm(&tm) - east_s;
    } else {
        seconds = mktime(&tm);
    }
    *ret_ms = (int64_t)seconds * 1000;
    return tm.tm_mday == day;
}

/* A date, or a date and a time; seconds may have a fraction, which is cut. */
static bool date_of(const char *text, int64_t *ret_ms)
{
    static const char *const formats[] = { "%Y-%m-%d %H:%M:%S", "%Y-%m-%dT%H:%M:%S", "%Y%m%dT%H%M%S", "%Y-%m-%d %H:%M", "%Y-%m-%dT%H:%M",
                                           "%Y-%m-%d" };

    for (size_t i = 0; i < countof(formats); i++) {
        struct tm tm = { .tm_isdst = -1 };
        const char *rest = strptime(text, formats[i], &tm);
        bool given;
        int east_s;
        if (rest != NULL && *rest == '.' && i < 3) {
            rest += 1 + strspn(rest + 1, "0123456789");
        }
        if (rest != NULL && zone_of(rest, &given, &east_s)) {
            return unix_of(tm, given, east_s, ret_ms);
        }
    }
    return false;
}

/* Some days ago at that time of this host's clock. */
static int64_t days_ago(time_t now, int days, const struct tm *at)
{
    struct tm tm;

    localtime_r(&now, &tm);
    tm.tm_hour = at->tm_hour;
    tm.tm_min = at->tm_min;
    tm.tm_sec = at->tm_sec;
    tm.tm_mday -= days;
    tm.tm_isdst = -1;
    return (int64_t)mktime(&tm) * 1000;
}

/* "12:30", "12:30:05": the last time that it was. */
static bool clock_of(const char *text, time_t now, int64_t *ret_ms)
{
    struct tm tm = { 0 };
    const char *rest = strptime(text, "%H:%M:%S", &tm);

    if (rest == NULL) {
        tm = (struct tm){ 0 };
        rest = strptime(text, "%H:%M", &tm);
    }
    if (rest != NULL && *rest == '.') {
        rest += 1 + strspn(rest + 1, "0123456789");
    }
    if (rest == NULL || *rest != '\0') {
        return false;
    }
    *ret_ms = days_ago(now, 0, &tm);
    if (*ret_ms > (int64_t)now * 1000) {
        *ret_ms = days_ago(now, 1, &tm);
    }
    return true;
}

/* "10m", "10m ago", "-10m". */
static bool ago(const char *text, uint64_t *ret_ms)
{
    static const char AGO[] = " ago";
    char copy[64];
    size_t len = strlen(text);

    if (len >= sizeof copy || (len > NUMBER_MAX && text[strspn(text, "0123456789")] == '\0')) {
        return false;
    }
    memcpy(copy, text, len + 1);
    if (len > sizeof AGO - 1 && streq(copy + len - (sizeof AGO - 1), AGO)) {
        copy[len - (sizeof AGO - 1)] = '\0';
    }
    return arguments_duration(copy + (copy[0] == '-'), YEARS_100_MS, ret_ms);
}

bool text_since(const char *text, int64_t *ret_ms)
{
    const struct tm midnight = { 0 };
    int64_t now = wall_ms();
    uint64_t ago_ms = 0;
    char *end;
    if (text[0] == '@') {
        long long seconds = strtoll(text + 1, &end, 10);
        if (text[1] == '\0' || *end != '\0' || seconds < 0 || seconds > INT64_MAX / 1000) {
            return false;
        }
        *ret_ms = seconds * 1000;
        return true;
    }
    if (streq(text, "now") || ago(text, &ago_ms)) {
        *ret_ms = now - (int64_t)ago_ms;
        return true;
    }
    if (streq(text, "today") || streq(text, "yesterday")) {
        *ret_ms = days_ago(now / 1000, text[0] == 'y', &midnight);
        return true;
    }
    if (clock_of(text, now / 1000, ret_ms)) {
        return true;
    }
    return date_of(text, ret_ms);
}
