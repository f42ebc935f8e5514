#include "base/utf8.h"
#include "base/base.h"

/* RFC 3629: no longer form than needed, no surrogates, nothing above U+10FFFF. */
size_t utf8_take(const char *text, uint32_t *ret_code)
{
    static const uint32_t LEAST[] = {0, 0, 0x80, 0x800, 0x10000};
    const unsigned char *at = (const unsigned char *)text;
    size_t len = at[0] < 0x80 ? 1 : at[0] < 0xc0 ? 0 : at[0] < 0xe0 ? 2 : at[0] < 0xf0 ? 3 : at[0] < 0xf8 ? 4 : 0;
    uint32_t code = len <= 1 ? at[0] : at[0] & (0x7fu >> len);

    for (size_t i = 1; i < len; i++) {
        if ((at[i] & 0xc0) != 0x80) { /* the end of the text, too */
            len = 0;
            break;
        }
        code = code << 6 | (at[i] & 0x3fu);
    }
    if (len == 0 || code < LEAST[len] || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) {
        *ret_code = UTF8_INVALID;
        return 1;
    }
    *ret_code = code;
    return len;
}

bool utf8_is_control(uint32_t code)
{
    return code < 0x20 || (code >= 0x7f && code < 0xa0) || code == 0x61c || code == 0x200e || code == 0x200f ||
           (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069) || code == 0xfeff || code == UTF8_INVALID;
}

void utf8_clean(char *text, char instead)
{
    char *to = text;

    while (*text != '\0') {
        uint32_t code;
        size_t len = utf8_take(text, &code);

        if (utf8_is_control(code)) {
            *to++ = instead;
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

        at += utf8_take(at, &code);
        if (code == ' ' || code == 0xa0 || utf8_is_control(code)) {
            return false;
        }
    }
    return at > text;
}

bool utf8_is_invisible(uint32_t code)
{
    return code == 0xad || code == 0x34f || code == 0x61c || code == 0x115f || code == 0x1160 || (code >= 0x180b && code <= 0x180e) ||
           (code >= 0x200b && code <= 0x200f) || (code >= 0x202a && code <= 0x202e) || (code >= 0x2060 && code <= 0x206f) ||
           code == 0x3164 || code == 0xfeff || code == 0xffa0 || (code >= 0xe0000 && code <= 0xe007f);
}

bool utf8_is_odd_blank(uint32_t code)
{
    return code == 0xa0 || code == 0x1680 || (code >= 0x2000 && code <= 0x200a) || code == 0x202f || code == 0x205f || code == 0x3000;
}

static bool is_latin(uint32_t code)
{
    return (code >= 'a' && code <= 'z') || (code >= 'A' && code <= 'Z');
}

/* Greek and Cyrillic letters that look like Latin ones. */
static bool is_lookalike(uint32_t code)
{
    static const uint16_t letters[] = {0x391, 0x392, 0x395, 0x396, 0x397, 0x399, 0x39a, 0x39c, 0x39d, 0x39f, 0x3a1, 0x3a4, 0x3a5, 0x3a7,
                                       0x3b1, 0x3b9, 0x3bd, 0x3bf, 0x3c1, 0x3c5, 0x405, 0x406, 0x408, 0x410, 0x412, 0x415, 0x41a, 0x41c,
                                       0x41d, 0x41e, 0x420, 0x421, 0x422, 0x423, 0x425, 0x430, 0x435, 0x43e, 0x440, 0x441, 0x443, 0x445,
                                       0x455, 0x456, 0x458, 0x4bb, 0x4cf, 0x501};

    FOR_ALL(letter, letters) {
        if (*letter == code) {
            return true;
        }
    }
    return false;
}

/* Where the word at text ends; *ret_latin: all of its letters look Latin. */
static const char *word_end(const char *text, bool *ret_latin)
{
    uint32_t code;
    size_t len = utf8_take(text, &code);

    *ret_latin = true;
    while (*text != '\0' && (is_latin(code) || (code >= 0xc0 && !utf8_is_invisible(code) && !utf8_is_odd_blank(code) && !utf8_is_control(code)))) {
        *ret_latin = *ret_latin && (is_latin(code) || is_lookalike(code));
        text += len;
        len = utf8_take(text, &code);
    }
    return text;
}

const char *utf8_reveal(const char *text, char *ret, size_t size)
{
    const char *end = text;
    bool latin = false;
    size_t to = 0;

    while (*text != '\0') {
        char shown[16] = "?";
        uint32_t code;

        end = text >= end ? word_end(text, &latin) : end;
        size_t len = utf8_take(text, &code);
        if (utf8_is_invisible(code) || utf8_is_odd_blank(code) || (text < end && latin && is_lookalike(code))) {
            TEXT_PRINT(shown, "<U+%04X>", (unsigned)code);
        } else if (!utf8_is_control(code)) {
            TEXT_PRINT(shown, "%.*s", (int)len, text);
        }
        size_t width = strlen(shown);
        if (to + width >= size) {
            break;
        }
        memcpy(ret + to, shown, width);
        to += width;
        text += len;
    }
    ret[to] = '\0';
    return ret;
}
