#ifndef VIPD_IO_CHECK_HTTP_H
#define VIPD_IO_CHECK_HTTP_H

/* Formats the request of an HTTP or HTTPS check, and evaluates the response. The functions do no I/O. */

#include "io/check/result.h"

#define HTTP_TEXT_SIZE 256
#define HTTP_REQUEST_SIZE (2 * HTTP_TEXT_SIZE + 128)
#define HTTP_LINE_MAX 512 /* The rest of a longer line of the header is ignored. */
#define HTTP_READ_BYTES 16384
#define HTTP_RESPONSE_BYTES_MAX 1048576

struct http_query
{
    char host[HTTP_TEXT_SIZE];   /* the value of the Host header */
    char path[HTTP_TEXT_SIZE];   /* "" stands for "/". */
    char expect[HTTP_TEXT_SIZE]; /* text that the body must contain; with "", only the status line is read */
};

enum http_stage
{
    HTTP_STAGE_STATUS = 0,
    HTTP_STAGE_INTERIM_HEADER,
    HTTP_STAGE_HEADER,
    HTTP_STAGE_CHUNK_SIZE,
    HTTP_STAGE_BODY,
    HTTP_STAGE_DONE,
};

/* The state of the parser. The caller zeroes it, sets `query` and `is_lenient`, and later reads `result`. */
struct http_response
{
    const struct http_query *query;
    bool is_lenient; /* The status line may be sloppy. HTTPS checks have always allowed that, as libcurl does.
                      */
    struct check_result result;

    enum http_stage stage;
    unsigned status;
    size_t n_received;
    bool is_chunked;
    bool has_length;
    uint64_t n_left; /* bytes of the body or of the current chunk, if `has_length` is set */
    char line[HTTP_LINE_MAX + 1];
    size_t line_len;
    char window[2 * HTTP_TEXT_SIZE]; /* the last bytes of the body, in which a match may have begun */
    size_t window_len;
};

/* Writes the GET request, and returns its length. */
size_t http_format_request(const struct http_query *query, char ret[HTTP_REQUEST_SIZE]);

/* Parses the next `n` bytes of the response. Returns whether response->result is known. */
bool http_parse_response(struct http_response *response, const char *bytes, size_t n);

/* Sets response->result when the connection has ended. `error` is NULL if the server closed it in order. */
void http_end_response(struct http_response *response, const char *error);

#endif
