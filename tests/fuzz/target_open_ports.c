/* Fuzzes the parser for the open ports of a VIP (table/vip/open_ports.h). */

#include <string.h>

#include "fuzz.h"
#include "table/limits.h"
#include "table/vip/open_ports.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *list = calloc(1, size + 1);
    struct open_ports item;

    FUZZ_CHECK(list != NULL);
    if (size > 0) {
        memcpy(list, data, size);
    }
    int n_items = open_ports_count(list);
    if (n_items >= 0 && n_items <= OPEN_PORTS_MAX) {
        FUZZ_CHECK(strlen(list) < OPEN_PORTS_SIZE);
    }
    for (const char *rest = list; open_ports_parse_next(&rest, &item);) {
        FUZZ_CHECK(item.range.first > 0 && item.range.first <= item.range.last);
    }
    free(list);
    return 0;
}
