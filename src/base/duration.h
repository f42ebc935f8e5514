#ifndef VIPD_BASE_DURATION_H
#define VIPD_BASE_DURATION_H

/* Parses durations as people and other programs write them, such as "1.5s", "2 min" or "1h30m", and formats
 * them. */

#include <stdint.h>

#define DURATION_TEXT_SIZE 24

enum duration_unit
{
    DURATION_MILLISECONDS,
    DURATION_SECONDS,
    DURATION_MINUTES,
    DURATION_HOURS,
    DURATION_DAYS,
};

/* Parses a duration into milliseconds. Returns false, and leaves *ret_ms unchanged, if the text is malformed,
 * lacks a unit, is not a whole number of milliseconds, or exceeds a hundred years. */
bool duration_parse_ms(const char *text, uint64_t *ret_ms);

/* Formats a duration exactly, in the longest unit up to `max_unit` that divides it, such as "90s" or "2h".
 * One minute is "60s". Returns `ret`. */
const char *duration_format(uint64_t ms, enum duration_unit max_unit, char ret[DURATION_TEXT_SIZE]);

/* Formats a duration rounded down, in seconds or in the longest unit up to `max_unit` of which it has at
 * least two, such as "119s" or "2m". Returns `ret`. */
const char *duration_format_roughly(uint64_t ms, enum duration_unit max_unit, char ret[DURATION_TEXT_SIZE]);

#endif
