/* Parses the delivery request of vipd-notify, and classifies its URL. This file does not use libcurl, so
 * that the unit tests and fuzzers can link it without that library. */

#include "notify/delivery_request.h"
#include "base/base.h"
#include "base/buffer.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#define SCHEME_SEPARATOR "://"
#define HOST_TEXT_SIZE 64
#define REDACTED "***"
/* A shorter match between a response and the URL may be a coincidence. */
#define REDACTED_MATCH_MIN_BYTES 8

static bool starts_with_ignoring_case(const char *text, const char *prefix)
{
    return strncasecmp(text, prefix, strlen(prefix)) == 0;
}

/* Stores one "KEY VALUE" line in the request. Returns false if the line is malformed, or if its key is
 * unknown or occurs too often. */
static bool parse_header_line(struct delivery_request *request, char *line)
{
    const struct
    {
        const char *key;
        const char **field;
    } headers[] = {
        {"url", &request->url},     {"from", &request->from}, {"credentials", &request->credentials},
        {"proxy", &request->proxy}, {"ca", &request->ca},
    };
    char *space = strchr(line, ' ');

    if (space == NULL) {
        return false;
    }
    const char *value = space + 1;
    if (*value == '\0') {
        return false;
    }
    *space = '\0';

    if (streq(line, "to")) {
        if (request->n_to >= DELIVERY_RECIPIENTS_MAX) {
            return false;
        }
        request->to[request->n_to++] = value;
        return true;
    }
    FOR_ALL(header, headers) {
        if (streq(line, header->key) && *header->field == NULL) {
            *header->field = value;
            return true;
        }
    }
    return false;
}

/*
 * Returns true if the URL has a supported scheme, and the other fields suit it: a mail must have a sender
 * and recipients, and a webhook must have neither.
 */
static bool is_valid_request(const struct delivery_request *request)
{
    if (request->url == NULL) {
        return false;
    }

    bool is_mail = delivery_is_mail(request);
    bool is_webhook = starts_with_ignoring_case(request->url, "http://") ||
                      starts_with_ignoring_case(request->url, "https://");
    if (!is_mail && !is_webhook) {
        return false;
    }
    if (streq(strstr(request->url, SCHEME_SEPARATOR), SCHEME_SEPARATOR)) {
        return false; /* Nothing follows the scheme. */
    }
    if (is_mail) {
        return request->n_to > 0 && request->from != NULL;
    }
    return request->n_to == 0 && request->from == NULL;
}

bool delivery_request_parse(char *bytes, size_t len, struct delivery_request *ret)
{
    char *line = bytes;
    char *end = bytes + len;

    memset(ret, 0, sizeof *ret);
    while (line < end && *line != '\n') {
        char *newline = memchr(line, '\n', (size_t)(end - line));

        if (newline == NULL) {
            return false;
        }
        if (memchr(line, '\0', (size_t)(newline - line)) != NULL) {
            return false;
        }
        *newline = '\0';
        if (!parse_header_line(ret, line)) {
            return false;
        }
        line = newline + 1;
    }
    if (line == end) {
        return false; /* The empty line before the message is missing. */
    }
    ret->message = line + 1;
    ret->message_len = (size_t)(end - ret->message);
    return is_valid_request(ret);
}

bool delivery_is_mail(const struct delivery_request *request)
{
    return starts_with_ignoring_case(request->url, "smtp://") ||
           starts_with_ignoring_case(request->url, "smtps://");
}

bool delivery_is_to_localhost(const struct delivery_request *request)
{
    const char *separator = strstr(request->url, SCHEME_SEPARATOR);
    if (separator == NULL) {
        return false;
    }

    const char *authority = separator + strlen(SCHEME_SEPARATOR);
    const char *at_sign = memchr(authority, '@', strcspn(authority, "/?#"));
    const char *host = at_sign != NULL ? at_sign + 1 : authority;
    size_t host_len = strcspn(host, host[0] == '[' ? "]" : ":/?#");
    char name[HOST_TEXT_SIZE];
    struct in_addr addr;

    if (!text_copy_padded(name, sizeof name, host, host_len)) {
        return false;
    }

    /* The whole name is compared, because localhost.example.com is another host. */
    if (streq(name, "[::1") || strcasecmp(name, "localhost") == 0 || strcasecmp(name, "localhost.") == 0) {
        return true;
    }
    if (inet_pton(AF_INET, name, &addr) != 1) {
        return false;
    }
    return ntohl(addr.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
}

bool delivery_may_send_password(const struct delivery_request *request)
{
    if (delivery_is_mail(request) || starts_with_ignoring_case(request->url, "https://")) {
        return true;
    }
    return delivery_is_to_localhost(request) && request->proxy == NULL;
}

const char *delivery_add_ehlo_name_to_url(const struct delivery_request *request, const char *host_name,
                                          char *ret, size_t size)
{
    const char *url = request->url;
    size_t authority_offset = strcspn(url, ":") + strlen(SCHEME_SEPARATOR);
    size_t path_offset = authority_offset + strcspn(url + authority_offset, "/");
    bool has_path = url[path_offset] != '\0' && url[path_offset + 1] != '\0';

    if (has_path || strchr(host_name, '.') == NULL) {
        return url;
    }
    if (path_offset + strlen(host_name) + sizeof "/" > size) {
        return url;
    }
    return text_format(ret, size, "%.*s/%s", (int)path_offset, url, host_name);
}

/* Returns the length of the longest prefix of `text` that occurs anywhere in `url`. */
static size_t measure_longest_match_in_url(const char *url, const char *text)
{
    size_t longest = 0;

    for (; *url != '\0'; url++) {
        size_t len = 0;

        while (url[len] != '\0' && url[len] == text[len]) {
            len++;
        }
        longest = MAX(len, longest);
    }
    return longest;
}

void delivery_redact_url_in_response(const struct delivery_request *request, char *response)
{
    const char *separator = strstr(request->url, SCHEME_SEPARATOR);
    const char *url = separator != NULL ? separator + strlen(SCHEME_SEPARATOR) : request->url;
    const char *from = response;
    char *to = response;

    while (*from != '\0') {
        size_t match_len = measure_longest_match_in_url(url, from);

        if (match_len >= REDACTED_MATCH_MIN_BYTES) {
            memcpy(to, REDACTED, strlen(REDACTED));
            to += strlen(REDACTED);
            from += match_len;
        } else {
            *to++ = *from++;
        }
    }
    *to = '\0';
}
