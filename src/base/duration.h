#ifndef VIPD_BASE_DURATION_H
#define VIPD_BASE_DURATION_H

/* Parses durations as people and other programs write them: "1.5s", "2 min", "1h30m", "500 msec". */

#include <stdint.h>

/* Parses a duration into milliseconds. Returns false, and leaves *ret_ms unchanged, if the text is malformed,
 * lacks a unit, is not a whole number of milliseconds, or exceeds a hundred years. */
bool duration_parse_ms(const char *text, uint64_t *ret_ms);

#endif
