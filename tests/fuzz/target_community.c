/* Fuzzes the parser for lists of BGP communities (table/vip/community.h). */

#include <string.h>

#include "fuzz.h"
#include "table/vip/community.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *list = calloc(1, size + 1);

    FUZZ_CHECK(list != NULL);
    if (size > 0) {
        memcpy(list, data, size);
    }
    if (community_list_is_valid(list)) {
        FUZZ_CHECK(list[strspn(list, "0123456789:,-abcdefghijklmnopqrstuvwxyz")] == '\0');
    }
    free(list);
    return 0;
}
