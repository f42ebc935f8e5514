/* Fuzzes the parser for the file with the cluster's keys (document/key_text.h). */

#include <errno.h>
#include <string.h>

#include "document/key_text.h"
#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct config_keys NONE;
    struct config_keys keys = NONE;
    char why[KEY_TEXT_ERROR_SIZE] = "";
    char *text = malloc(size > 0 ? size : 1);

    FUZZ_CHECK(text != NULL);
    if (size > KEY_TEXT_MAX) {
        free(text);
        return 0;
    }
    if (size > 0) {
        memcpy(text, data, size);
    }
    int err = key_text_parse(text, size, &keys, why);
    if (err == 0) {
        FUZZ_CHECK(keys.n >= 1 && keys.n <= CONFIG_KEYS_MAX);
    } else {
        FUZZ_CHECK(err == -EINVAL && why[0] != '\0' && memchr(why, '\0', sizeof why) != NULL);
    }
    free(text);
    return 0;
}
