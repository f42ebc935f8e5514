/* Fuzzes the decompression of a stored cluster document (document/deflated.h), which may come from another
 * node's snapshot. */

#include <errno.h>
#include <string.h>

#include "document/deflated.h"
#include "fuzz.h"

#define LEN_MAX 65536

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text;
    size_t len;
    int err = deflated_extract_text(data, size, LEN_MAX, &text, &len);

    if (err != 0) {
        FUZZ_CHECK(err == -EFBIG || err == -EBADMSG);
        return 0;
    }
    FUZZ_CHECK(len <= LEN_MAX && len == deflated_get_text_len(data, size) && text[len] == '\0');
    free(text);
    return 0;
}
