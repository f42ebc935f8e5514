/* Fuzzes the masking of passwords in strings (base/secret.h). */

#include <stdlib.h>
#include <string.h>

#include "base/secret.h"
#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t shown_size = size > 0 ? data[0] + 1u : 1;
    char *text = malloc(size + 1);
    char *shown = malloc(shown_size);
    char *whole = malloc(4 * size + 16);

    FUZZ_CHECK(text != NULL && shown != NULL && whole != NULL);
    if (size > 0) {
        memcpy(text, data, size);
    }
    text[size] = '\0';
    FUZZ_CHECK(strlen(secret_redact(text, shown, shown_size)) < shown_size);
    secret_redact(text, whole, 4 * size + 16);
    FUZZ_CHECK(strncmp(shown, whole, shown_size - 1) == 0);
    const char *user = strstr(whole, "://");
    FUZZ_CHECK(user == NULL || memchr(user, '@', 3 + strcspn(user + 3, "/?# \t\r\n\"")) == NULL);
    free(text);
    free(shown);
    free(whole);
    return 0;
}
