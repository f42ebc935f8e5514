/* Splits lists. See words.h. */

#include "kubernetes/read/words.h"

#define SPACES " \t\r\n"

bool words_take_next(const char **cursor, char separator, char ret[WORD_SIZE])
{
    if (*cursor == NULL) {
        return false;
    }
    const char *start = *cursor + strspn(*cursor, SPACES);
    const char *end = strchrnul(start, separator);

    *cursor = *end != '\0' ? end + 1 : NULL;
    while (end > start && strchr(SPACES, end[-1]) != NULL) {
        end--;
    }
    size_t len = MIN((size_t)(end - start), WORD_SIZE - 1);
    memcpy(ret, start, len);
    ret[len] = '\0';
    return true;
}
