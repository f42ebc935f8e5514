/* Parses and formats durations. A duration is the sum of one or more terms, each a decimal number and a unit.
 */

#include "base/duration.h"
#include "base/buffer.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS_MAX 9 /* digits on each side of the decimal point; the limit prevents overflow */
#define UNIT_NAMES_MAX 5
#define DAY_MS UINT64_C(86400000)
#define DURATION_MAX_MS (36500 * DAY_MS)

static const struct
{
    const char *names[UNIT_NAMES_MAX];
    uint64_t ms;
} UNITS[] = {
    [DURATION_MILLISECONDS] = {{"ms", "msec", "msecs", "millisecond", "milliseconds"}, 1},
    [DURATION_SECONDS] = {{"s", "sec", "secs", "second", "seconds"}, 1000},
    [DURATION_MINUTES] = {{"m", "min", "mins", "minute", "minutes"}, 60000},
    [DURATION_HOURS] = {{"h", "hr", "hrs", "hour", "hours"}, 3600000},
    [DURATION_DAYS] = {{"d", "day", "days"}, DAY_MS},
};

/* Looks up the time unit whose name is the first `len` bytes of `name`. Returns its length in milliseconds,
 * or 0 if there is no such unit. */
static uint64_t lookup_unit_ms(const char *name, size_t len)
{
    if (len == 1 && name[0] == 'M') {
        return 0; /* "M" is rejected because the user may mean months rather than minutes. */
    }
    FOR_ALL(unit, UNITS) {
        for (size_t i = 0; i < UNIT_NAMES_MAX && unit->names[i] != NULL; i++) {
            if (strlen(unit->names[i]) == len && strncasecmp(unit->names[i], name, len) == 0) {
                return unit->ms;
            }
        }
    }
    return 0;
}

/* Parses one term such as "1.5 min" at the start of `text` into *ret_ms. Returns the position after the term,
 * or NULL if the term is invalid. */
static const char *parse_duration_term(const char *text, uint64_t *ret_ms)
{
    size_t n_whole_digits = strspn(text, DIGITS);
    if (n_whole_digits == 0 || n_whole_digits > DIGITS_MAX) {
        return NULL;
    }

    const char *at = text + n_whole_digits;
    uint64_t numerator = 0;
    uint64_t denominator = 1;

    if (*at == '.') {
        at++;
        size_t n_decimals = strspn(at, DIGITS);
        if (n_decimals == 0 || n_decimals > DIGITS_MAX) {
            return NULL;
        }
        numerator = strtoul(at, NULL, 10);
        for (size_t i = 0; i < n_decimals; i++) {
            denominator *= 10;
        }
        at += n_decimals;
    }
    at += strspn(at, " ");

    size_t unit_len = strspn(at, LETTERS);
    uint64_t unit_ms = lookup_unit_ms(at, unit_len);
    if (unit_ms == 0) {
        return NULL;
    }
    if (numerator * unit_ms % denominator != 0) {
        return NULL;
    }
    *ret_ms = strtoul(text, NULL, 10) * unit_ms + numerator * unit_ms / denominator;
    return at + unit_len;
}

bool duration_parse_ms(const char *text, uint64_t *ret_ms)
{
    uint64_t sum_ms = 0;
    const char *at = text + strspn(text, " ");

    if (*at == '\0') {
        return false;
    }
    while (*at != '\0') {
        uint64_t term_ms;

        at = parse_duration_term(at, &term_ms);
        if (at == NULL) {
            return false;
        }
        sum_ms += term_ms;
        if (sum_ms > DURATION_MAX_MS) {
            return false;
        }
        at += strspn(at, " ");
    }
    *ret_ms = sum_ms;
    return true;
}

static const char *format_in_unit(uint64_t ms, enum duration_unit unit, char ret[DURATION_TEXT_SIZE])
{
    return text_format(ret, DURATION_TEXT_SIZE, "%ju%s", ms / UNITS[unit].ms, UNITS[unit].names[0]);
}

const char *duration_format(uint64_t ms, enum duration_unit max_unit, char ret[DURATION_TEXT_SIZE])
{
    enum duration_unit unit = ms > UNITS[DURATION_MINUTES].ms ? max_unit : DURATION_SECONDS;

    while (ms % UNITS[unit].ms != 0) {
        unit--;
    }
    return format_in_unit(ms, unit, ret);
}

const char *duration_format_roughly(uint64_t ms, enum duration_unit max_unit, char ret[DURATION_TEXT_SIZE])
{
    enum duration_unit unit = max_unit;

    while (unit > DURATION_SECONDS && ms < 2 * UNITS[unit].ms) {
        unit--;
    }
    return format_in_unit(ms, unit, ret);
}
