/* Escaping of strings for JSON output. */

#include "base/json_string.h"

#include <ctype.h>
#include <string.h>

#include "base/base.h"
#include "base/utf8.h"

#define REPLACEMENT_CHARACTER 0xfffdu

/* Returns the number of bytes before the first character that needs an escape. The NUL is such a character.
 */
static size_t count_plain_bytes(const char *text)
{
    const char *at = text;

    for (;;) {
        uint32_t code = (unsigned char)*at;
        size_t len = isascii(*at) ? 1 : utf8_decode_char(at, &code);

        if (code == '"' || code == '\\' || utf8_is_control(code)) {
            return (size_t)(at - text);
        }
        at += len;
    }
}

static void write_escape(uint32_t code, json_write_fn *write_bytes, void *user_data)
{
    char escape[sizeof "\\uffffffff"];

    if (code == '"' || code == '\\') {
        TEXT_PRINT(escape, "\\%c", (int)code);
    } else if (code == '\n') {
        TEXT_COPY(escape, "\\n");
    } else {
        TEXT_PRINT(escape, "\\u%04x", code == UTF8_INVALID ? REPLACEMENT_CHARACTER : code);
    }
    write_bytes(user_data, escape, strlen(escape));
}

void json_write_string(const char *text, json_write_fn *write_bytes, void *user_data)
{
    write_bytes(user_data, "\"", 1);
    while (*text != '\0') {
        size_t len = count_plain_bytes(text);
        uint32_t code;

        if (len > 0) {
            write_bytes(user_data, text, len);
        } else {
            len = utf8_decode_char(text, &code);
            write_escape(code, write_bytes, user_data);
        }
        text += len;
    }
    write_bytes(user_data, "\"", 1);
}
