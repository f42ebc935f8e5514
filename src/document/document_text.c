#include "document/document_text.h"

#include "base/buffer.h"
#include "base/utf8.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ZERO_WIDTH_SPACE 0x200b

/* Where the line (from 0) begins. */
static const char *line_at(const char *bytes, const char *end, size_t line)
{
    for (; line > 0 && bytes < end; bytes++) {
        if (*bytes == '\n') {
            line--;
        }
    }
    return bytes;
}

/* Whether the line (from 0) holds [IPv6]:PORT without quotes, which YAML takes for a list with something behind it: a
 * mistake that every user of IPv6 makes once, and libyaml's words do not tell. */
static bool has_bare_ipv6(const char *bytes, size_t size, size_t line)
{
    const char *end = bytes + size;
    const char *c = line_at(bytes, end, line);

    for (bool quoted = false; c < end && *c != '\n'; c++) {
        quoted ^= *c == '"' || *c == '\'';
        if (*c != '[' || quoted) {
            continue;
        }
        size_t left = (size_t)(end - c) - 1, len = 0, colons = 0;
        for (; len < left && (isxdigit((unsigned char)c[1 + len]) || c[1 + len] == ':' || c[1 + len] == '.'); len++) {
            if (c[1 + len] == ':') {
                colons++;
            }
        }
        if (left - len < 2) {
            continue;
        }
        if (colons >= 2 && c[1 + len] == ']' && c[2 + len] == ':') {
            return true;
        }
    }
    return false;
}

/* Returns whether the text has a space that is none to YAML. Text from a web page or a word processor brings these along. */
static bool has_special_space(const char *start, const char *end)
{
    for (const char *c = start; c < end; c++) {
        char character[sizeof "\u3000"] = "";
        uint32_t code = 0;

        memcpy(character, c, MIN(sizeof character - 1, (size_t)(end - c))); /* The text has no NUL at its end. */
        (void)utf8_decode_char(character, &code);
        if (utf8_is_non_ascii_space(code) || code == ZERO_WIDTH_SPACE) {
            return true;
        }
    }
    return false;
}

static bool is_blank_or_comment(const char *start, const char *end)
{
    while (start < end && isspace((unsigned char)*start)) {
        start++;
    }
    return start == end || *start == '#';
}

/* libyaml may report an error only after the comments and blank lines that follow its cause. Returns the number, from 1, of the line with
 * a special space that may have caused an error in `line`, which counts from 0. Returns 0 if there is none. */
static size_t find_line_with_special_space(const char *bytes, size_t size, size_t line)
{
    const char *start = bytes;
    size_t found = 0;

    for (size_t i = 0; i <= line; i++) {
        const char *end = line_at(start, bytes + size, 1);

        if (!is_blank_or_comment(start, end) && has_special_space(start, end)) {
            found = i + 1;
        } else if (!is_blank_or_comment(start, end) && i < line) {
            found = 0;
        }
        start = end;
    }
    return found;
}

/* Whether this line or the one before it begins with the text, blanks aside. */
static bool begins(const char *bytes, size_t size, size_t line, const char *with)
{
    const char *end = bytes + size;

    for (size_t i = line > 0 ? line - 1 : 0; i <= line; i++) {
        const char *at = line_at(bytes, end, i);

        while (at < end && *at == ' ') {
            at++;
        }
        if (strlen(with) > (size_t)(end - at)) {
            continue;
        }
        if (memcmp(at, with, strlen(with)) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns whether a line, counted from 0, begins with the three backticks of a Markdown code block. */
static bool is_markdown_fence(const char *bytes, size_t size, size_t line)
{
    const char *end = bytes + size;
    const char *start = line_at(bytes, end, line);

    if (end - start < 3) {
        return false;
    }
    return memcmp(start, "```", 3) == 0;
}

/* What to do about it. The result may be in `buf`. */
static const char *mend(const char *words, const char *bytes, size_t size, size_t line, char buf[DOCUMENT_ERROR_SIZE])
{
    if (strstr(words, "UTF-8") != NULL) {
        return "; save the file as UTF-8";
    }
    if (has_bare_ipv6(bytes, size, line)) {
        return "; an IPv6 endpoint needs quotes: \"[2001:db8::1]:7400\"";
    }
    size_t spaced_line = find_line_with_special_space(bytes, size, line);
    if (spaced_line != 0) {
        return text_format(buf, DOCUMENT_ERROR_SIZE, "; line %zu contains a special space, such as a no-break space: replace it with a normal space",
                           spaced_line);
    }
    if (is_markdown_fence(bytes, size, line)) {
        return "; remove the lines with ```";
    }
    if (strstr(words, "control characters") != NULL) {
        return "; save the file as plain text in UTF-8";
    }
    if (begins(bytes, size, line, "\xef\xbb\xbf")) {
        return "; there is a byte-order mark inside the file, perhaps from joining two files: remove it";
    }
    if (begins(bytes, size, line, "//") || begins(bytes, size, line, "/*") || begins(bytes, size, line, ";")) {
        return "; a comment begins with #";
    }
    if (begins(bytes, size, line, "<<<<<<<") || begins(bytes, size, line, "=======") || begins(bytes, size, line, ">>>>>>>")) {
        return "; the file contains the markers of an unresolved merge conflict";
    }
    if (strstr(words, "could not find expected ':'") != NULL) {
        return "; a key must be followed by a colon and a space: 'key: value'";
    }
    return "";
}

void document_complaint(const char *words, const char *bytes, size_t size, size_t line, size_t column,
    char ret[DOCUMENT_ERROR_SIZE])
{
    const char *end = bytes + size, *at = line_at(bytes, end, line);

    if (column < (size_t)(end - at) && at[column] == '\t') {
        snprintf(ret, DOCUMENT_ERROR_SIZE, "found a tab: YAML must be indented with spaces");
    } else {
        char advice[DOCUMENT_ERROR_SIZE];

        (void)text_format(ret, DOCUMENT_ERROR_SIZE, "not valid YAML: %s%s", words, mend(words, bytes, size, line, advice));
    }
}

/* The quotation marks of word processors. */
static bool is_curly_quote(uint32_t code)
{
    return (code >= 0x2018 && code <= 0x201f) || code == 0xab || code == 0xbb;
}

/* Control characters have no place in a name, an address or a path, and would garble messages. What cannot be seen makes it another name, address
 * or path than the one that is read; U+200C and U+200D have a meaning in some languages. */
bool document_text_complaint(const char *text, size_t len, bool quoted, char ret[DOCUMENT_ERROR_SIZE])
{
    uint32_t code = 0;

    for (const char *at = text; at < text + len;) {
        if (*at >= ' ' && *at <= '~') {
            at++;
            continue;
        }
        const char *next = at + utf8_decode_char(at, &code);

        if (utf8_is_invisible(code) && code != 0x200c && code != 0x200d) {
            snprintf(ret, DOCUMENT_ERROR_SIZE, "found an invisible character (U+%04X) in '%.100s': retype the text", (unsigned)code, text);
            return true;
        }
        if (utf8_is_control(code)) {
            snprintf(ret, DOCUMENT_ERROR_SIZE, "the text contains a control character or a line break");
            return true;
        }
        if (utf8_is_non_ascii_space(code) && (at == text || next == text + len)) { /* it looks like a blank and is none */
            snprintf(ret, DOCUMENT_ERROR_SIZE, "found a special space (U+%04X), such as a no-break space: replace it with a normal space", (unsigned)code);
            return true;
        }
        if (at == text && !quoted && is_curly_quote(code)) {
            snprintf(ret, DOCUMENT_ERROR_SIZE, "found typographic quotation marks around '%.100s': use \" or no quotes", text);
            return true;
        }
        at = next;
    }
    return false;
}

/* ------------------------------------------------------------------ JSON */

#define ESCAPE_SIZE 6 /* "\ud83d" */
#define PAIR_SIZE (2 * ESCAPE_SIZE)

/* Of "\ud83d"; 0: there is something else. */
static uint32_t escape_at(const char *at)
{
    char digits[5] = "", *end;

    if (at[0] != '\\' || at[1] != 'u') {
        return 0;
    }
    memcpy(digits, at + 2, 4);
    unsigned long code = strtoul(digits, &end, 16);
    return isxdigit((unsigned char)digits[0]) && *end == '\0' ? (uint32_t)code : 0;
}

/* The character that two escapes stand for; 0: they are no pair. */
static uint32_t pair_at(const char *at, const char *end)
{
    if (end - at < PAIR_SIZE) {
        return 0;
    }
    uint32_t high = escape_at(at);
    if (high < 0xd800 || high >= 0xdc00) {
        return 0;
    }
    uint32_t low = escape_at(at + ESCAPE_SIZE);
    if (low < 0xdc00 || low >= 0xe000) {
        return 0;
    }
    return 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00);
}

static bool is_json(const char *at, const char *end)
{
    while (at < end && isspace((unsigned char)*at)) {
        at++;
    }
    return at < end && *at == '{';
}

char *document_join_surrogates(const char *bytes, size_t size, size_t *ret_size)
{
    const char *end = bytes + size;

    if (!is_json(bytes, end) || memmem(bytes, size, "\\u", 2) == NULL) {
        return NULL;
    }
    char *text = malloc(size + 1);
    if (text == NULL) {
        *ret_size = 0;
        return NULL;
    }
    char *to = text;
    for (const char *at = bytes; at < end;) {
        uint32_t code = pair_at(at, end);

        if (code != 0) {
            to += sprintf(to, "\\U%08x", (unsigned)code); /* shorter than the pair */
            at += PAIR_SIZE;
            continue;
        }
        bool escaped = *at == '\\' && at + 1 < end; /* a backslash may follow, which begins nothing */
        *to++ = *at++;
        if (escaped) {
            *to++ = *at++;
        }
    }
    *ret_size = (size_t)(to - text);
    return text;
}
