#include "base/duration.h"
#include "base/base.h"

#include <strings.h>

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS_MAX 9
#define DAY_MS UINT64_C(86400000)
#define MAX_MS (36500 * DAY_MS)

static const struct
{
    const char *names[5];
    uint64_t ms;
} UNITS[] = {
    {{"ms", "msec", "msecs", "millisecond", "milliseconds"}, 1},
    {{"s", "sec", "secs", "second", "seconds"}, 1000},
    {{"m", "min", "mins", "minute", "minutes"}, 60000},
    {{"h", "hr", "hrs", "hour", "hours"}, 3600000},
    {{"d", "day", "days"}, DAY_MS},
};

/* Milliseconds of the unit that the text begins with, and how long its name is; 0: it is none. */
static uint64_t unit_of(const char *text, size_t *ret_len)
{
    size_t len = strspn(text, LETTERS);

    if (len == 1 && text[0] == 'M') {
        return 0; /* a month, perhaps */
    }
    FOR_ALL(unit, UNITS) {
        for (size_t k = 0; k < 5 && unit->names[k] != NULL; k++) {
            if (strlen(unit->names[k]) == len && strncasecmp(unit->names[k], text, len) == 0) {
                *ret_len = len;
                return unit->ms;
            }
        }
    }
    return 0;
}

/* "1.5 min" at the beginning of the text; what is behind it, or NULL. */
static const char *read_part(const char *text, uint64_t *sum_ms)
{
    size_t whole = strspn(text, DIGITS), part = text[whole] == '.' ? strspn(text + whole + 1, DIGITS) : 0, len = 0;
    const char *behind = text + whole + (text[whole] == '.' ? 1 + part : 0);
    const char *unit = behind + strspn(behind, " ");
    uint64_t each = unit_of(unit, &len), scale = 1;

    if (whole == 0 || whole > DIGITS_MAX || (text[whole] == '.' && part == 0) || part > DIGITS_MAX || each == 0) {
        return NULL;
    }
    uint64_t fraction = part > 0 ? strtoul(text + whole + 1, NULL, 10) * each : 0;
    for (size_t i = 0; i < part; i++) {
        scale *= 10;
    }
    if (fraction % scale != 0) {
        return NULL;
    }
    *sum_ms += strtoul(text, NULL, 10) * each + fraction / scale;
    return *sum_ms <= MAX_MS ? unit + len : NULL;
}

bool duration_read(const char *text, uint64_t *ret_ms)
{
    uint64_t sum_ms = 0;
    const char *at = text + strspn(text, " ");

    if (*at == '\0') {
        return false;
    }
    while (at != NULL && *at != '\0') {
        at = read_part(at, &sum_ms);
        at = at != NULL ? at + strspn(at, " ") : NULL;
    }
    if (at == NULL) {
        return false;
    }
    *ret_ms = sum_ms;
    return true;
}
