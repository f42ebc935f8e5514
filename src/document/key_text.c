#include "document/key_text.h"

#define DIGITS ((size_t)2 * CONFIG_KEY_SIZE)

#define refuse(ret_why, ...) (snprintf(ret_why, KEY_TEXT_WHY_SIZE, __VA_ARGS__), -EINVAL)

static int digit(char c)
{
    if (c >= '0' && c <= '9') {
        return c - '0';
    }
    if (c >= 'a' && c <= 'f') {
        return c - 'a' + 10;
    }
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

/* UTF-16 with a byte-order mark, as PowerShell's redirection writes it, becomes bytes; what is not ASCII becomes a NUL, which is no
 * digit. Returns the new length. */
static size_t narrow(char *text, size_t len)
{
    bool little = len >= 2 && memcmp(text, "\xff\xfe", 2) == 0;
    size_t n = 0;

    if (!little && (len < 2 || memcmp(text, "\xfe\xff", 2) != 0)) {
        return len;
    }
    for (size_t i = 2; i + 1 < len; i += 2) {
        char low = text[little ? i : i + 1], high = text[little ? i + 1 : i];

        text[n++] = (char)(high == 0 ? low : 0);
    }
    return n;
}

static int take_key(const char *digits, struct config_keys *ret, char ret_why[KEY_TEXT_WHY_SIZE])
{
    if (ret->n == CONFIG_KEYS_MAX) {
        return refuse(ret_why, "it holds more than %d keys", CONFIG_KEYS_MAX);
    }
    for (size_t i = 0; i < CONFIG_KEY_SIZE; i++) {
        ret->key[ret->n][i] = (uint8_t)(digit(digits[2 * i]) * 16 + digit(digits[2 * i + 1]));
    }
    ret->n++;
    return 0;
}

/* One line without the blanks around it. */
static int take_line(const char *line, size_t len, unsigned number, struct config_keys *ret, char ret_why[KEY_TEXT_WHY_SIZE])
{
    for (size_t i = 0; i < len; i++) {
        if (digit(line[i]) < 0) {
            return refuse(ret_why, "character %zu of line %u is no hexadecimal digit", i + 1, number);
        }
    }
    if (len % DIGITS != 0) {
        return refuse(ret_why, "line %u has %zu hexadecimal digits", number, len);
    }
    for (size_t i = 0; i < len; i += DIGITS) {
        int rv = take_key(line + i, ret, ret_why);

        if (rv != 0) {
            return rv;
        }
    }
    return 0;
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

int key_text_parse(char *text, size_t len, struct config_keys *ret, char ret_why[KEY_TEXT_WHY_SIZE])
{
    struct config_keys keys = {0};
    unsigned number = 0;
    int rv = 0;

    if (len > KEY_TEXT_MAX) {
        return refuse(ret_why, "it is longer than %d bytes", KEY_TEXT_MAX);
    }
    len = narrow(text, len);
    const char *at = text, *end = text + len;
    if (len >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0) {
        at += 3;
    }
    while (rv == 0 && at < end) {
        const char *next = memchr(at, '\n', (size_t)(end - at));
        const char *stop = next != NULL ? next : end;

        number++;
        while (at < stop && is_blank(*at)) {
            at++;
        }
        while (stop > at && is_blank(stop[-1])) {
            stop--;
        }
        if (at < stop && *at != '#') {
            rv = take_line(at, (size_t)(stop - at), number, &keys, ret_why);
        }
        at = next != NULL ? next + 1 : end;
    }
    if (rv == 0 && keys.n == 0) {
        rv = refuse(ret_why, "it is empty");
    }
    if (rv == 0) {
        *ret = keys;
    }
    explicit_bzero(&keys, sizeof keys);
    return rv;
}
