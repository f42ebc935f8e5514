/*
 * Computes the fingerprint of the cluster's status.
 *
 * The status contains times, which change even when the cluster does not. They appear as the values of JSON
 * keys that end with "_ms", and as digits in messages such as "not heard for 5s". The hash skips both, and
 * it ignores everything from the key "counters" onwards.
 */

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/fnv.h"
#include "web/fingerprint.h"

#define COUNTERS_KEY "\"counters\": "
#define TIME_KEY_SUFFIX "_ms\": "

void fingerprint_compute_for_status(const char *status, char ret[FINGERPRINT_SIZE])
{
    uint64_t hash = FNV64_OFFSET_BASIS;
    bool in_string = false;
    bool in_message =
        false; /* The current JSON string has contained a space, so it is a message and not a name. */

    for (const char *at = status; *at != '\0'; at++) {
        if (!in_string && strncmp(at, COUNTERS_KEY, strlen(COUNTERS_KEY)) == 0) {
            break;
        }
        if (*at == '"' && (at == status || at[-1] != '\\')) {
            in_string = !in_string;
            in_message = false;
        }
        if (in_string && *at == ' ') {
            in_message = true;
        }
        if (in_message && isdigit((unsigned char)*at)) {
            continue;
        }
        hash = fnv64_update(hash, at, 1);
        if (in_string && strncmp(at, TIME_KEY_SUFFIX, strlen(TIME_KEY_SUFFIX)) == 0) {
            /* This skips the rest of the key and its value, and leaves `at` on the last byte that is skipped.
             */
            const char *value = at + strlen(TIME_KEY_SUFFIX);
            at = value + strspn(value, "0123456789") - 1;
            in_string = false;
        }
    }
    snprintf(ret, FINGERPRINT_SIZE, "%016jx", hash);
}
