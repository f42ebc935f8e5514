/* Escaping of strings for JSON output. */

#include "base/json_string.h"

#include <string.h>

#include "base/base.h"
#include "base/utf8.h"

#define REPLACEMENT_CHARACTER 0xfffdu

void json_write_string(const char *text, json_write_fn *write_bytes, void *user_data)
{
    write_bytes(user_data, "\"", 1);
    while (*text != '\0') {
        uint32_t code;
        size_t len = utf8_decode_char(text, &code);

        if (code == '"' || code == '\\') {
            write_bytes(user_data, "\\", 1);
            write_bytes(user_data, text, len);
        } else if (code == '\n') {
            write_bytes(user_data, "\\n", 2);
        } else if (utf8_is_control(code)) {
            char escape[sizeof "\\uffffffff"];

            TEXT_PRINT(escape, "\\u%04x", code == UTF8_INVALID ? REPLACEMENT_CHARACTER : code);
            write_bytes(user_data, escape, strlen(escape));
        } else {
            write_bytes(user_data, text, len);
        }
        text += len;
    }
    write_bytes(user_data, "\"", 1);
}
