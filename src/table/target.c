#include "table/target.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/utf8.h"

#define HTTP "http://"
#define HTTP_PORT 80

static bool is_plain(const char *text)
{
    for (const char *c = text; *c != '\0'; c++) {
        if (*c <= ' ' || *c > '~') {
            return false;
        }
    }
    return text[0] != '\0';
}

/* "ADDRESS", "ADDRESS:PORT", "[v6]", "[v6]:PORT" of len bytes. */
static bool parse_host(const char *text, size_t len, struct endpoint *ret)
{
    char host[ENDPOINT_TEXT_MAX + 1];
    struct endpoint endpoint = {.port = HTTP_PORT};

    if (len < 2) {
        return false;
    }
    if (len >= sizeof host) {
        return false;
    }
    memcpy(host, text, len);
    host[len] = '\0';
    if (endpoint_parse(host, ret) == 0) {
        return true;
    }
    bool has_brackets = text[0] == '[' && text[len - 1] == ']';
    const char *address = host;
    if (has_brackets) {
        host[len - 1] = '\0';
        address++;
    }
    if (addr_parse(address, &endpoint.addr) != 0) {
        return false;
    }
    if (endpoint.addr.family == 6 && !has_brackets) {
        return false;
    }
    *ret = endpoint;
    return true;
}

static const char *parse_http(const char *text, struct target *target)
{
    const char *host = text + sizeof HTTP - 1;

    if (strncmp(text, "https:", 6) == 0) {
        return "http://, without TLS; https is asked by a program (--exec), like curl -fsS --cacert CA.pem URL";
    }
    if (strncmp(text, HTTP, sizeof HTTP - 1) != 0 || !is_plain(text)) {
        return "http://ADDRESS[:PORT][/PATH], in ASCII and without blanks";
    }
    target->host = host;
    target->host_len = (int)strcspn(host, "/");
    target->text = host + target->host_len;
    if (!parse_host(host, (size_t)target->host_len, &target->at)) {
        return "http:// and an address (no name), like http://127.0.0.1:8080/healthz or http://[::1]/";
    }
    return NULL;
}

/* Adds a missing "http://" and a missing '/' before the query. Returns `ret`, or `text` if the result is invalid. */
static const char *complete_url(const char *text, char ret[CHECK_TARGET_SIZE])
{
    bool is_url = strncasecmp(text, HTTP, sizeof HTTP - 1) == 0;
    const char *host = is_url ? text + sizeof HTTP - 1 : text;
    int len = (int)strcspn(host, "/?");
    const char *colon = strchr(text, ':');
    struct target target;

    if (!is_url && colon != NULL && strncmp(colon, "://", 3) == 0) {
        return text;
    }
    int n = snprintf(ret, CHECK_TARGET_SIZE, HTTP "%.*s%s%s", len, host, host[len] == '?' ? "/" : "", host + len);
    if (n >= CHECK_TARGET_SIZE) {
        return text;
    }
    if (parse_http(ret, &target) != NULL) {
        return text;
    }
    return ret;
}

const char *target_meant(enum check_kind kind, const char *text, char ret[CHECK_TARGET_SIZE])
{
    switch (kind) {
    case CHECK_HTTP:
        return complete_url(text, ret);
    case CHECK_TCP:
    case CHECK_EXEC:
    case CHECK_PROCESS:
    case CHECK_FILE:
    case CHECK_PING:
        break;
    }
    return text;
}

bool target_is_program(const char *text)
{
    size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");

    return len > 0 && len <= NAME_MAX_LEN && text[len] == '\0' && text[0] != '.' && text[0] != '-';
}

const char *target_parse(enum check_kind kind, const char *text, struct target *ret)
{
    struct target target = {.text = text};
    const char *wrong = NULL;

    switch (kind) {
    case CHECK_HTTP:
        wrong = parse_http(text, &target);
        break;
    case CHECK_TCP:
        if (endpoint_parse(text, &target.at) != 0) {
            wrong = "ADDRESS:PORT, like 127.0.0.1:5432 or [::1]:5432";
        }
        break;
    case CHECK_EXEC:
        wrong = target_is_program(text) ? NULL
                                 : "the name of a program in the nodes' directory of checks: letters, digits, '.', '_', "
                                   "'-'; no path and no arguments";
        break;
    case CHECK_PROCESS:
        wrong = utf8_is_word(text) && strlen(text) <= TARGET_PROCESS_MAX && strchr(text, '/') == NULL
                    ? NULL
                    : "the name of a process as ps -e shows it: 1 to 15 bytes, without '/' and blanks";
        break;
    case CHECK_FILE:
        wrong = text[0] == '/' && utf8_is_word(text) ? NULL : "an absolute path, without blanks";
        break;
    case CHECK_PING:
        if (!streq(text, "gateway") && addr_parse(text, &target.at.addr) != 0) {
            wrong = "an address, or gateway";
        }
        break;
    }
    if (wrong == NULL) {
        *ret = target;
    }
    return wrong;
}

/* Returns whether every run of a check of this kind executes a user's program, which is costly. */
static bool kind_runs_program(enum check_kind kind)
{
    switch (kind) {
    case CHECK_EXEC:
        return true;
    case CHECK_HTTP:
    case CHECK_TCP:
    case CHECK_PROCESS:
    case CHECK_FILE:
    case CHECK_PING:
        break;
    }
    return false;
}

uint32_t target_least_ms(enum check_kind kind)
{
    return kind_runs_program(kind) ? 1000 : 100;
}

const char *target_wrong_numbers(const struct check_spec *spec)
{
    if (spec->every_ms < target_least_ms(spec->kind) || spec->every_ms > TARGET_EVERY_MAX_MS) {
        return kind_runs_program(spec->kind) ? "expected a program to run every 1s to 1h" : "expected it to run every 100ms to 1h";
    }
    if (spec->timeout_ms < TARGET_TIMEOUT_MIN_MS || spec->timeout_ms > spec->every_ms) {
        return "expected a timeout from 10ms to 'every'";
    }
    if (spec->fall < 1 || spec->fall > TARGET_COUNT_MAX || spec->rise < 1 || spec->rise > TARGET_COUNT_MAX) {
        return "fall and rise are 1 to 100";
    }
    return NULL;
}
