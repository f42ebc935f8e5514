/* Reads as much of an HTTP/1 response (RFC 9112) as a health check needs, in constant memory. */

#include "io/check/http.h"

#include <assert.h>
#include <ctype.h>
#include <strings.h>

#include "io/check/http_status.h"

#define STATUS_SWITCHING_PROTOCOLS 101
#define STATUS_FIRST_FINAL 200
#define STATUS_NO_CONTENT 204
#define STATUS_NOT_MODIFIED 304
#define STATUS_FIRST_ERROR 400

size_t http_format_request(const struct http_query *query, char ret[HTTP_REQUEST_SIZE])
{
    int len = snprintf(ret, HTTP_REQUEST_SIZE,
                       "GET %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: vipd/" VIPD_VERSION
                       "\r\nAccept: */*\r\nConnection: close\r\n\r\n",
                       query->path[0] == '\0' ? "/" : query->path, query->host);

    assert(len > 0 && len < HTTP_REQUEST_SIZE);
    return (size_t)len;
}

static void set_result(struct http_response *response, struct check_result result)
{
    response->result = result;
    response->stage = HTTP_STAGE_DONE;
}

static void set_status_result(struct http_response *response, enum check_outcome outcome, const char *remark)
{
    set_result(response, check_make_result(outcome, "status %u%s", response->status, remark));
}

static void report_missing_text(struct http_response *response)
{
    set_status_result(response, CHECK_DENIED, ", but the body lacks the expected text");
}

static void parse_status_line(struct http_response *response)
{
    unsigned (*parse)(const char *) =
        response->is_lenient ? http_parse_status_line_leniently : http_parse_status_line;
    unsigned status = parse(response->line);

    response->status = status;
    if (status == 0) {
        set_result(response,
                   check_make_result(CHECK_FAILED, "the answer is not HTTP: %.60s", response->line));
    } else if (status == STATUS_SWITCHING_PROTOCOLS || status >= STATUS_FIRST_ERROR) {
        set_status_result(response, CHECK_DENIED, "");
    } else if (status < STATUS_FIRST_FINAL) {
        response->stage = HTTP_STAGE_INTERIM_HEADER;
    } else if (response->query->expect[0] == '\0') {
        set_status_result(response, CHECK_PASSED, "");
    } else if (status == STATUS_NO_CONTENT || status == STATUS_NOT_MODIFIED) {
        report_missing_text(response);
    } else {
        response->stage = HTTP_STAGE_HEADER;
    }
}

/* Returns the value in `line` if that is the header field `name`, or else NULL. */
static const char *find_field_value(const char *line, const char *name)
{
    size_t len = strlen(name);

    if (strncasecmp(line, name, len) != 0 || line[len] != ':') {
        return NULL;
    }
    const char *value = line + len + 1;
    return value + strspn(value, " \t");
}

static void begin_body(struct http_response *response)
{
    if (response->has_length && response->n_left == 0) {
        report_missing_text(response);
    } else {
        response->stage = HTTP_STAGE_BODY;
    }
}

static void parse_header_line(struct http_response *response)
{
    const char *length = find_field_value(response->line, "Content-Length");
    const char *encoding = find_field_value(response->line, "Transfer-Encoding");
    bool is_last = response->line[0] == '\0';

    if (length != NULL && isdigit((unsigned char)length[0])) {
        response->has_length = true;
        response->n_left = strtoull(length, NULL, 10);
    } else if (encoding != NULL) {
        response->is_chunked = strcasestr(encoding, "chunked") != NULL;
    } else if (is_last && response->is_chunked) {
        response->stage = HTTP_STAGE_CHUNK_SIZE;
    } else if (is_last) {
        begin_body(response);
    }
}

static void parse_chunk_size(struct http_response *response)
{
    if (response->line[0] == '\0') {
        return; /* This is the line break after the previous chunk. */
    }
    if (!isxdigit((unsigned char)response->line[0])) {
        set_status_result(response, CHECK_FAILED, ", but the body has an invalid chunk");
        return;
    }
    response->has_length = true;
    response->n_left = strtoull(response->line, NULL, 16);
    begin_body(response);
}

static void parse_line(struct http_response *response)
{
    if (response->line_len > 0 && response->line[response->line_len - 1] == '\r') {
        response->line_len--;
    }
    response->line[response->line_len] = '\0';
    response->line_len = 0;

    switch (response->stage) {
    case HTTP_STAGE_STATUS:
        parse_status_line(response);
        break;
    case HTTP_STAGE_INTERIM_HEADER:
        if (response->line[0] == '\0') {
            response->stage = HTTP_STAGE_STATUS;
        }
        break;
    case HTTP_STAGE_HEADER:
        parse_header_line(response);
        break;
    case HTTP_STAGE_CHUNK_SIZE:
        parse_chunk_size(response);
        break;
    case HTTP_STAGE_BODY:
    case HTTP_STAGE_DONE:
        abort(); /* These stages have no lines. */
    }
}

static void append_to_line(struct http_response *response, char byte)
{
    if (byte == '\n') {
        parse_line(response);
    } else if (response->line_len < HTTP_LINE_MAX) {
        response->line[response->line_len++] = byte;
    } else if (response->stage == HTTP_STAGE_STATUS) {
        /* Another protocol may never send a line break. The rest of the line counts as an unknown field. */
        parse_line(response);
        response->line_len = HTTP_LINE_MAX;
    }
}

/* Searches the next bytes of the body for the expected text. Returns how many of them it has consumed. */
static size_t search_body(struct http_response *response, const char *bytes, size_t n)
{
    const char *expect = response->query->expect;
    size_t expect_len = strlen(expect);

    n = MIN(n, sizeof response->window - response->window_len);
    if (response->has_length) {
        n = (size_t)MIN(n, response->n_left);
        response->n_left -= n;
    }
    assert(n > 0 && expect_len > 0);
    memcpy(response->window + response->window_len, bytes, n);
    size_t len = response->window_len + n;
    if (memmem(response->window, len, expect, expect_len) != NULL) {
        set_status_result(response, CHECK_PASSED, "");
        return n;
    }
    response->window_len = MIN(len, expect_len - 1);
    memmove(response->window, response->window + len - response->window_len, response->window_len);

    bool is_at_end = response->has_length && response->n_left == 0;
    if (is_at_end && response->is_chunked) {
        response->stage = HTTP_STAGE_CHUNK_SIZE;
    } else if (is_at_end) {
        report_missing_text(response);
    }
    return n;
}

bool http_parse_response(struct http_response *response, const char *bytes, size_t n)
{
    size_t offset = 0;

    n = MIN(n, HTTP_RESPONSE_BYTES_MAX - response->n_received);
    response->n_received += n;
    while (offset < n && response->stage != HTTP_STAGE_DONE) {
        if (response->stage == HTTP_STAGE_BODY) {
            offset += search_body(response, bytes + offset, n - offset);
        } else {
            append_to_line(response, bytes[offset]);
            offset++;
        }
    }
    if (response->stage != HTTP_STAGE_DONE && response->n_received == HTTP_RESPONSE_BYTES_MAX) {
        set_status_result(response, CHECK_FAILED,
                          ", but the first MiB of the response lacks what is expected");
    }
    return response->stage == HTTP_STAGE_DONE;
}

void http_end_response(struct http_response *response, const char *error)
{
    const char *reason = error != NULL ? error : "end of file";

    if (response->stage == HTTP_STAGE_STATUS && response->line_len > 0) {
        parse_line(response);
    }
    if (response->stage == HTTP_STAGE_BODY && !response->has_length && error == NULL) {
        report_missing_text(response);
    }
    switch (response->stage) {
    case HTTP_STAGE_STATUS:
    case HTTP_STAGE_INTERIM_HEADER:
        set_result(response,
                   check_make_result(CHECK_FAILED, "connection closed without a response: %s", reason));
        break;
    case HTTP_STAGE_HEADER:
    case HTTP_STAGE_CHUNK_SIZE:
    case HTTP_STAGE_BODY:
        set_result(response, check_make_result(CHECK_FAILED, "the response is incomplete: %s", reason));
        break;
    case HTTP_STAGE_DONE:
        break;
    }
}
