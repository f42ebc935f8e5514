/* Reads a text file and converts it to plain UTF-8. */

#include "base/file_text.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/utf16.h"

#define UTF8_BOM "\xef\xbb\xbf"
#define UTF8_BOM_SIZE (sizeof UTF8_BOM - 1)

char *file_read_as_utf8(const char *path, size_t max_size, bool *ret_unchanged, int *ret_error)
{
    /* One extra byte detects a file that is too long, and another holds the NUL. */
    char *text = calloc(1, max_size + 2);
    if (text == NULL) {
        *ret_error = -ENOMEM;
        return NULL;
    }

    ssize_t n_read = file_read(path, text, max_size + 1);
    if (n_read < 0 || (size_t)n_read > max_size) {
        *ret_error = n_read < 0 ? (int)n_read : -EFBIG;
        free(text);
        return NULL;
    }

    size_t size = (size_t)n_read;
    bool is_utf16 = utf16_is_detected(text, size);
    bool has_utf8_bom = size >= UTF8_BOM_SIZE && memcmp(text, UTF8_BOM, UTF8_BOM_SIZE) == 0;

    if (is_utf16) {
        char *converted = utf16_to_utf8(text, size, &size);

        free(text);
        text = converted;
        if (text == NULL) {
            *ret_error = -ENOMEM;
        }
    } else if (has_utf8_bom) {
        memmove(text, text + UTF8_BOM_SIZE, size - UTF8_BOM_SIZE + 1);
    }
    if (ret_unchanged != NULL) {
        *ret_unchanged = !is_utf16 && !has_utf8_bom;
    }
    return text;
}
