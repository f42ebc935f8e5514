/* Recognises common mistakes in IP addresses, for error messages. */

#include "base/addr_error.h"

#include <ctype.h>
#include <stddef.h>
#include <string.h>

/*
 * Returns true if one of the numbers in a dotted IPv4 address has a leading zero. Some programs read such a
 * number as octal.
 */
static bool has_leading_zero(const char *text)
{
    for (const char *at = text; *at != '\0' && *at != ':'; at++) {
        bool starts_number = at == text || at[-1] == '.';

        if (starts_number && at[0] == '0' && at[1] >= '0' && at[1] <= '9') {
            return true;
        }
    }
    return false;
}

const char *prefix_explain_error(const char *text)
{
    const char *colon = strchr(text, ':');

    for (const char *c = text; *c != '\0'; c++) {
        if ((unsigned char)*c >= 0x80) {
            return "it contains a character that is not ASCII, such as a no-break space or a curly quote";
        }
    }
    if (text[0] == '[' || strchr(text, ']') != NULL) {
        return "leave out the brackets, which belong to an address with a port";
    }
    if (strchr(text, '%') != NULL) {
        return "leave out the zone, and name the interface with 'dev'";
    }
    if (strchr(text, '#') != NULL) {
        return "put a space in front of the # that starts a comment";
    }
    if (strpbrk(text, " ,") != NULL) {
        return "give a single address, without spaces or commas";
    }
    if (isalpha((unsigned char)text[0]) && colon == NULL) {
        return "host names are not resolved";
    }
    if (strpbrk(text, "*-") != NULL) {
        return "give one address, not a range";
    }
    if (has_leading_zero(text)) {
        return "leave out the leading zeros";
    }
    if (colon != NULL && colon == strrchr(text, ':') && strchr(text, '.') != NULL) {
        return "leave out the port";
    }
    return NULL;
}
