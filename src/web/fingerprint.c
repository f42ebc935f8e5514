#include <ctype.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/fnv.h"
#include "web/fingerprint.h"

/* Times go on by themselves, as members whose name ends with _ms and in sentences ("not heard for 5s"): their digits do not count, and neither do
 * the counters at the end. */
void fingerprint_of(const char *status, char ret[FINGERPRINT_SIZE])
{
    static const char counters[] = "\"counters\": ", time[] = "_ms\": ";
    uint64_t hash = FNV64_OFFSET_BASIS;
    bool quoted = false, sentence = false;

    for (const char *at = status; *at != '\0'; at++) {
        if (!quoted && strncmp(at, counters, sizeof counters - 1) == 0) {
            break;
        }
        if (*at == '"' && (at == status || at[-1] != '\\')) {
            quoted = !quoted;
            sentence = false;
        }
        sentence = sentence || (quoted && *at == ' ');
        if (sentence && isdigit((unsigned char)*at)) {
            continue;
        }
        hash = fnv64_update(hash, at, 1);
        if (quoted && strncmp(at, time, sizeof time - 1) == 0) {
            at += sizeof time - 2; /* to the blank */
            at += strspn(at + 1, "0123456789");
            quoted = false;
        }
    }
    snprintf(ret, FINGERPRINT_SIZE, "%016jx", hash);
}
