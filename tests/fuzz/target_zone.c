/* Fuzzes the parser for the names of link-local VIPs, such as "fe80::1%eth0/64" (table/zone.h). */

#include <string.h>

#include "fuzz.h"
#include "table/zone.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct table empty;
    struct addr addr;
    char *text = calloc(size + 1, 1);

    FUZZ_CHECK(text != NULL);
    if (size > 0) {
        memcpy(text, data, size);
    }
    FUZZ_CHECK(zone_find_vip(&empty, text, NULL) == SLOT_NONE);
    FUZZ_CHECK(zone_of_interface(text) != 0);
    if (addr_parse(text, &addr) == 0) {
        const struct addr zoned = addr_with_zone(&addr, zone_of_interface(text));
        const struct addr restored = addr_without_zone(&zoned);
        FUZZ_CHECK(addr_equal(&restored, &addr));
    }
    free(text);
    return 0;
}
