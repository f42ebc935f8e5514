/* Finds the paths that the sandbox of vipd.service hides. */

#include "base/hidden_path.h"

#include <string.h>

#include "base/base.h"

#define WORD_SEPARATORS " \t\n'\"`=:<>()|&;"

const char *hidden_path_find(const char *text)
{
    static const char *const DIRECTORIES[] = {"/tmp", "/var/tmp", "/home", "/root", "/run/user"};

    while (*text != '\0') {
        size_t word_len = strcspn(text, WORD_SEPARATORS);

        FOR_ALL(directory, DIRECTORIES) {
            size_t len = strlen(*directory);

            if (strncmp(text, *directory, len) == 0 && (len == word_len || text[len] == '/')) {
                return *directory;
            }
        }
        text += word_len;
        text += strspn(text, WORD_SEPARATORS);
    }
    return NULL;
}
