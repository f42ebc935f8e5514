/* Formats and parses the names that record vipd's tcx programs. See tcx_name.h. */

#include "io/fence/ebpf/tcx_name.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A name begins with "lo", because network managers also match alternative names with patterns like "v*". */
static const char *const PREFIXES[] = {
    [PROGRAM_FENCE] = "lo-vipd-fence-", [PROGRAM_BALANCER] = "lo-vipd-balance-"};
static_assert(countof(PREFIXES) == OWN_PROGRAM_KINDS_N, "every kind of program has a prefix");

void tcx_name_format(const struct tcx_record *record, char ret[TCX_NAME_SIZE])
{
    (void)snprintf(ret, TCX_NAME_SIZE, "%s%" PRIu32, PREFIXES[record->kind], record->id);
}

bool tcx_name_parse(const char *name, struct tcx_record *ret)
{
    const char *last_hyphen = strrchr(name, '-');
    if (!last_hyphen) {
        return false;
    }
    /* The comparison below rejects an overflow, and any other character than a digit. */
    uint32_t id = (uint32_t)strtoul(last_hyphen + 1, NULL, 10);
    for (enum program_kind kind = 0; kind < OWN_PROGRAM_KINDS_N; kind++) {
        const struct tcx_record record = {.kind = kind, .id = id};
        char expected[TCX_NAME_SIZE];
        tcx_name_format(&record, expected);
        if (streq(name, expected)) {
            *ret = record;
            return true;
        }
    }
    return false;
}
