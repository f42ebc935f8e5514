/* The log. See say.h. */

#include "kubernetes/support/say.h"

#include "base/fnv.h"
#include "kubernetes/support/clock.h"

#define LINE_SIZE 1024
#define REPEAT_AFTER_MS 60000
#define RECENT_LINES_N 32

struct recent_line
{
    uint64_t digest;
    uint64_t written_ms;
};

static bool is_repetition(const char *line)
{
    static _Thread_local struct recent_line recent[RECENT_LINES_N];
    uint64_t digest = fnv64_update(FNV64_OFFSET_BASIS, line, strlen(line));
    uint64_t now_ms = clock_boot_ms();
    struct recent_line *oldest = recent;

    FOR_ALL(entry, recent) {
        if (entry->digest == digest && now_ms < entry->written_ms + REPEAT_AFTER_MS) {
            return true;
        }
        if (entry->written_ms < oldest->written_ms) {
            oldest = entry;
        }
    }
    *oldest = (struct recent_line){.digest = digest, .written_ms = now_ms};
    return false;
}

void say_make_printable(char *text)
{
    for (; *text != '\0'; text++) {
        if (*text == '\n') {
            *text = ' ';
        } else if (*text < ' ' || *text > '~') {
            *text = '?';
        }
    }
}

void say(const char *format, ...)
{
    char line[LINE_SIZE];
    char timestamp[CLOCK_TIMESTAMP_SIZE];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    say_make_printable(line);
    if (!is_repetition(line)) {
        fprintf(stderr, "%s vipd-kubernetes: %s\n", clock_format_timestamp(timestamp), line);
    }
}
