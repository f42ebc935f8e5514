/* Decoding of UTF-8, and classification of characters that are unsafe or misleading in output. */

#include <string.h>

#include "base/utf8.h"
#include "base/base.h"

#define CODE_POINT_MAX 0x10ffff
#define SURROGATE_MIN 0xd800
#define SURROGATE_MAX 0xdfff
#define LATIN1_LETTERS_MIN 0xc0

/*
 * Returns the length of the UTF-8 sequence that begins with `lead_byte`, or 0 if that is not a valid first
 * byte.
 */
static size_t get_sequence_length(unsigned char lead_byte)
{
    if (lead_byte < 0x80) {
        return 1;
    }
    if (lead_byte < 0xc0) {
        return 0;
    }
    if (lead_byte < 0xe0) {
        return 2;
    }
    if (lead_byte < 0xf0) {
        return 3;
    }
    return lead_byte < 0xf8 ? 4 : 0;
}

size_t utf8_decode_char(const char *text, uint32_t *ret_code)
{
    static const uint32_t MIN_CODE_BY_LENGTH[] = {0, 0, 0x80, 0x800, 0x10000};
    const unsigned char *bytes = (const unsigned char *)text;
    size_t len = get_sequence_length(bytes[0]);

    *ret_code = UTF8_INVALID;
    if (len == 0) {
        return 1;
    }

    uint32_t code = len == 1 ? bytes[0] : bytes[0] & (0x7fu >> len);
    for (size_t i = 1; i < len; i++) {
        /* The terminating NUL is not a continuation byte, so the loop never reads past it. */
        if ((bytes[i] & 0xc0) != 0x80) {
            return 1;
        }
        code = code << 6 | (bytes[i] & 0x3fu);
    }

    /* RFC 3629 forbids overlong forms, surrogates, and code points above U+10FFFF. */
    if (code < MIN_CODE_BY_LENGTH[len] || code > CODE_POINT_MAX ||
        (code >= SURROGATE_MIN && code <= SURROGATE_MAX)) {
        return 1;
    }
    *ret_code = code;
    return len;
}

bool utf8_is_control(uint32_t code)
{
    return code < 0x20 || (code >= 0x7f && code < 0xa0) || code == 0x61c || code == 0x200e ||
           code == 0x200f || (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069) ||
           code == 0xfeff || code == UTF8_INVALID;
}

void utf8_replace_controls(char *text, char replacement)
{
    char *to = text;

    while (*text != '\0') {
        uint32_t code;
        size_t len = utf8_decode_char(text, &code);

        if (utf8_is_control(code)) {
            *to++ = replacement;
        } else {
            memmove(to, text, len);
            to += len;
        }
        text += len;
    }
    *to = '\0';
}

bool utf8_is_word(const char *text)
{
    const char *at = text;

    while (*at != '\0') {
        uint32_t code;

        at += utf8_decode_char(at, &code);
        if (code == ' ' || code == 0xa0 || utf8_is_control(code)) {
            return false;
        }
    }
    return at > text;
}

bool utf8_is_invisible(uint32_t code)
{
    return code == 0xad || code == 0x34f || code == 0x61c || code == 0x115f || code == 0x1160 ||
           (code >= 0x180b && code <= 0x180e) || (code >= 0x200b && code <= 0x200f) ||
           (code >= 0x202a && code <= 0x202e) || (code >= 0x2060 && code <= 0x206f) || code == 0x3164 ||
           code == 0xfeff || code == 0xffa0 || (code >= 0xe0000 && code <= 0xe007f);
}

bool utf8_is_non_ascii_space(uint32_t code)
{
    return code == 0xa0 || code == 0x1680 || (code >= 0x2000 && code <= 0x200a) || code == 0x202f ||
           code == 0x205f || code == 0x3000;
}

static bool is_ascii_letter(uint32_t code)
{
    return (code >= 'a' && code <= 'z') || (code >= 'A' && code <= 'Z');
}

/* Returns true for Greek and Cyrillic letters that look like Latin letters. */
static bool is_latin_lookalike(uint32_t code)
{
    static const uint16_t LOOKALIKES[] = {
        0x391, 0x392, 0x395, 0x396, 0x397, 0x399, 0x39a, 0x39c, 0x39d, 0x39f, 0x3a1, 0x3a4,
        0x3a5, 0x3a7, 0x3b1, 0x3b9, 0x3bd, 0x3bf, 0x3c1, 0x3c5, 0x405, 0x406, 0x408, 0x410,
        0x412, 0x415, 0x41a, 0x41c, 0x41d, 0x41e, 0x420, 0x421, 0x422, 0x423, 0x425, 0x430,
        0x435, 0x43e, 0x440, 0x441, 0x443, 0x445, 0x455, 0x456, 0x458, 0x4bb, 0x4cf, 0x501};

    FOR_ALL(letter, LOOKALIKES) {
        if (*letter == code) {
            return true;
        }
    }
    return false;
}

/* Returns true if the character can be a letter of a word. Every visible character from U+00C0 on counts. */
static bool is_word_character(uint32_t code)
{
    if (is_ascii_letter(code)) {
        return true;
    }
    return code >= LATIN1_LETTERS_MIN && !utf8_is_invisible(code) && !utf8_is_non_ascii_space(code) &&
           !utf8_is_control(code);
}

/* Returns the end of the word that starts at `text`. Sets *ret_looks_latin if each letter of the word is
 * Latin or looks like a Latin letter. */
static const char *find_word_end(const char *text, bool *ret_looks_latin)
{
    *ret_looks_latin = true;
    while (*text != '\0') {
        uint32_t code;
        size_t len = utf8_decode_char(text, &code);

        if (!is_word_character(code)) {
            break;
        }
        if (!is_ascii_letter(code) && !is_latin_lookalike(code)) {
            *ret_looks_latin = false;
        }
        text += len;
    }
    return text;
}

const char *utf8_escape_misleading(const char *text, char *ret, size_t size)
{
    const char *word_end = text;
    bool word_looks_latin = false;
    size_t used = 0;

    while (*text != '\0') {
        char shown[sizeof "<U+FFFFFFFF>"] = "?";
        uint32_t code;
        size_t len = utf8_decode_char(text, &code);

        if (text >= word_end) {
            word_end = find_word_end(text, &word_looks_latin);
        }

        bool is_disguised = text < word_end && word_looks_latin && is_latin_lookalike(code);
        if (utf8_is_invisible(code) || utf8_is_non_ascii_space(code) || is_disguised) {
            TEXT_PRINT(shown, "<U+%04X>", (unsigned)code);
        } else if (!utf8_is_control(code)) {
            TEXT_PRINT(shown, "%.*s", (int)len, text);
        }

        size_t shown_len = strlen(shown);
        if (used + shown_len >= size) {
            break;
        }
        memcpy(ret + used, shown, shown_len);
        used += shown_len;
        text += len;
    }
    ret[used] = '\0';
    return ret;
}
