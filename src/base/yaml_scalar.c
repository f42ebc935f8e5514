/* The rules for quoting strings in YAML output. */

#include "base/yaml_scalar.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._/-"
#define SENTENCE_CHARACTERS NAME_CHARACTERS "+(), "

/* Returns true if `text` is a word that some YAML reader resolves to a boolean, null or a special value. */
static bool is_reserved_word(const char *text)
{
    static const char *const RESERVED_WORDS[] = {"y",    "n",    "yes", "no",  "on", "off", "true", "false",
                                                 "null", "none", "nan", "inf", "~",  "=",   "<<"};

    FOR_ALL(word, RESERVED_WORDS) {
        if (strcasecmp(*word, text) == 0) {
            return true;
        }
    }
    return false;
}

/*
 * Returns true if a YAML reader could take `text` for a number or a date. YAML 1.1 has many notations for
 * them (0x1f, 017, 1_000, 1:30, 2001-12-14), so any text that begins like a number counts. The exception is
 * a text with a second dot, such as an IPv4 address.
 */
static bool could_be_number_or_date(const char *text)
{
    if (text[0] == '+' || text[0] == '-') {
        text++;
    }
    if (strcasecmp(text, ".inf") == 0 || strcasecmp(text, ".nan") == 0) {
        return true;
    }

    bool has_two_dots = strchr(text, '.') != strrchr(text, '.');
    if (has_two_dots) {
        return false;
    }
    if (text[0] == '.') {
        return text[1] == '\0' || text[1] == '_' || isdigit((unsigned char)text[1]);
    }
    return isdigit((unsigned char)text[0]);
}

bool yaml_is_ambiguous(const char *text)
{
    return text[0] == '\0' || is_reserved_word(text) || could_be_number_or_date(text);
}

bool yaml_needs_quotes(const char *text, enum yaml_context context)
{
    if (yaml_is_ambiguous(text)) {
        return true;
    }

    size_t len = strlen(text);
    unsigned char first = (unsigned char)text[0];
    bool is_plain = false;

    switch (context) {
    case YAML_CONTEXT_FLOW:
        is_plain = (isalnum(first) || first == '/') && strspn(text, NAME_CHARACTERS) == len;
        break;
    case YAML_CONTEXT_BLOCK:
        is_plain = isalpha(first) && text[len - 1] != ' ' && strspn(text, SENTENCE_CHARACTERS) == len;
        break;
    }
    return !is_plain;
}

void yaml_append_scalar(struct buffer *out, const char *text)
{
    if (!yaml_needs_quotes(text, YAML_CONTEXT_FLOW)) {
        buffer_append(out, text);
        return;
    }
    buffer_append(out, "\"");
    for (const char *c = text; *c != '\0'; c++) {
        if (*c == '"' || *c == '\\') {
            buffer_append(out, "\\");
        }
        buffer_append_bytes(out, c, 1);
    }
    buffer_append(out, "\"");
}
