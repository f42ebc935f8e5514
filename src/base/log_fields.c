/* Formats the fields of a log message; see log_fields.h. */

#include "base/log_fields.h"

#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/utf8.h"

#define CUT_MARK " ..."

/* Returns how many bytes the part of `format` before `end` produces, up to LOG_FIELDS_SIZE - 1. */
static size_t measure_output(const char *format, const char *end, va_list args)
{
    char part[LOG_FIELDS_SIZE];
    va_list copy;

    TEXT_PRINT(part, "%.*s", (int)(end - format), format);
    va_copy(copy, args);
    /* The compiler has checked the whole format against the arguments. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    int len = vsnprintf(NULL, 0, part, copy);
#pragma GCC diagnostic pop
    va_end(copy);
    return len < 0 ? 0 : MIN((size_t)len, LOG_FIELDS_SIZE - 1);
}

/* Appends a value in quotes. Returns whether the buffer became full between the quotes. */
static bool append_quoted_value(struct buffer *fields, const char *value, size_t len)
{
    buffer_append(fields, "\"");
    if (fields->lost > 0) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        if (value[i] == '"' || value[i] == '\\') {
            buffer_append(fields, "\\");
        }
        buffer_append_bytes(fields, &value[i], 1);
    }
    buffer_append(fields, "\"");
    return fields->lost > 0;
}

void log_fields_format(char ret[LOG_FIELDS_SIZE], const char *format, va_list args)
{
    struct buffer fields = buffer_from_array(ret, LOG_FIELDS_SIZE - strlen(CUT_MARK "\""));
    char raw[LOG_FIELDS_SIZE] = "";
    size_t raw_done = 0;
    bool is_quote_open = false;
    va_list copy;

    va_copy(copy, args);
    vsnprintf(raw, sizeof raw, format, copy);
    va_end(copy);

    const char *equals = strchr(format, '=');
    while (equals != NULL && fields.lost == 0) {
        size_t quote_len = equals[1] == '"' ? 1 : 0;
        const char *value_format = equals + 1 + quote_len;
        const char *value_format_end = value_format + strcspn(value_format, quote_len > 0 ? "\"" : " ");
        size_t key_end = measure_output(format, equals + 1, args);
        size_t value_end = measure_output(format, value_format_end, args);
        size_t value_start = MIN(key_end + quote_len, value_end);
        size_t value_len = value_end - value_start;

        buffer_append_bytes(&fields, raw + raw_done, key_end - raw_done);
        if (quote_len > 0 || strcspn(raw + value_start, " \"") < value_len) {
            is_quote_open = append_quoted_value(&fields, raw + value_start, value_len);
        } else {
            buffer_append_bytes(&fields, raw + value_start, value_len);
        }
        raw_done = MIN(value_end + quote_len, sizeof raw - 1);
        equals = strchr(value_format_end, '=');
    }
    buffer_append(&fields, raw + raw_done);
    if (fields.lost > 0) {
        text_copy(ret + fields.used, LOG_FIELDS_SIZE - fields.used, is_quote_open ? CUT_MARK "\"" : CUT_MARK);
    }
    utf8_replace_controls(ret, '?'); /* A newline would forge a line, and an escape would steer a terminal. */
}
