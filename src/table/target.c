#include "table/target.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/unit_message.h"
#include "base/utf8.h"
#include "table/format.h"

#define HTTP "http://"
#define HTTP_PORT 80
#define HTTPS "https://"
#define HTTPS_PORT 443
#define OWN_ADDRESS "{address}"
#define DNS_PORT 53
#define DNS_LABEL_MAX_LEN 63
#define DNS_NAME_MAX_LEN 253 /* without a final dot */
#define LOCALHOST "localhost"
#define LOOPBACK "127.0.0.1"

static bool is_plain(const char *text)
{
    for (const char *c = text; *c != '\0'; c++) {
        if (*c <= ' ' || *c > '~') {
            return false;
        }
    }
    return text[0] != '\0';
}

static bool has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Parses "ADDRESS:PORT", "localhost:PORT" or "{address}:PORT" into `target`. Returns whether the text is valid. */
static bool parse_host_with_port(const char *text, struct target *target)
{
    char example[ENDPOINT_TEXT_MAX];
    struct endpoint endpoint;
    bool is_localhost = strncasecmp(text, LOCALHOST ":", strlen(LOCALHOST ":")) == 0;

    if (!is_localhost && !has_prefix(text, OWN_ADDRESS ":")) {
        return endpoint_parse(text, &target->at) == 0;
    }
    /* The port is parsed as that of any other address. */
    if (snprintf(example, sizeof example, LOOPBACK "%s", text + strcspn(text, ":")) >= (int)sizeof example) {
        return false;
    }
    if (endpoint_parse(example, &endpoint) != 0) {
        return false;
    }
    target->at = is_localhost ? endpoint : (struct endpoint){.port = endpoint.port};
    target->is_localhost = is_localhost;
    target->is_own_address = !is_localhost;
    return true;
}

/* "ADDRESS", "[v6]" or "{address}" of len bytes, each with or without ":PORT". */
static bool parse_host(const char *text, size_t len, uint16_t default_port, struct target *target)
{
    char host[ENDPOINT_TEXT_MAX + 1];
    struct endpoint endpoint = {.port = default_port};

    if (len < 2) {
        return false;
    }
    if (len >= sizeof host) {
        return false;
    }
    memcpy(host, text, len);
    host[len] = '\0';
    if (parse_host_with_port(host, target)) {
        return true;
    }
    if (streq(host, OWN_ADDRESS)) {
        target->at = endpoint;
        target->is_own_address = true;
        return true;
    }
    bool has_brackets = text[0] == '[' && text[len - 1] == ']';
    target->is_localhost = strcasecmp(host, LOCALHOST) == 0;
    const char *address = target->is_localhost ? LOOPBACK : host;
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
    target->at = endpoint;
    return true;
}

static const char *parse_http(const char *text, struct target *target)
{
    target->is_https = has_prefix(text, HTTPS);
    const char *scheme = target->is_https ? HTTPS : HTTP;

    if (!has_prefix(text, scheme) || !is_plain(text)) {
        return "http://ADDRESS[:PORT][/PATH] or https://..., in ASCII and without spaces";
    }
    const char *host = text + strlen(scheme);
    target->host = host;
    target->host_len = (int)strcspn(host, "/");
    target->text = host + target->host_len;
    if (!parse_host(host, (size_t)target->host_len, target->is_https ? HTTPS_PORT : HTTP_PORT, target)) {
        return "a URL with an IP address (not a host name) or localhost, like http://127.0.0.1:8080/healthz or https://{address}/; give the name as 'host'";
    }
    return NULL;
}

/* Adds a missing "http://" and a missing '/' before the query. Returns `ret`, or `text` if the result is invalid. */
static const char *complete_url(const char *text, char ret[CHECK_TARGET_SIZE])
{
    const char *scheme = strncasecmp(text, HTTPS, strlen(HTTPS)) == 0 ? HTTPS : HTTP;
    bool is_url = strncasecmp(text, scheme, strlen(scheme)) == 0;
    const char *host = is_url ? text + strlen(scheme) : text;
    int len = (int)strcspn(host, "/?");
    const char *colon = strchr(text, ':');
    struct target target = {0};

    if (!is_url && colon != NULL && strncmp(colon, "://", 3) == 0) {
        return text;
    }
    int n = snprintf(ret, CHECK_TARGET_SIZE, "%s%.*s%s%s", scheme, len, host, host[len] == '?' ? "/" : "", host + len);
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
    case CHECK_UNIT: /* As for systemctl, a name without a type is a service. */
        snprintf(ret, CHECK_TARGET_SIZE, "%.*s%s", UNIT_NAME_SIZE, text, unit_name_has_type(text) ? "" : ".service");
        return ret;
    case CHECK_HTTPS:
    case CHECK_PORT:
    case CHECK_TCP:
    case CHECK_EXEC:
    case CHECK_PROCESS:
    case CHECK_FILE:
    case CHECK_PING:
    case CHECK_DNS:
        break;
    }
    return text;
}

bool target_is_program(const char *text)
{
    size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");

    return len > 0 && len <= NAME_MAX_LEN && text[len] == '\0' && text[0] != '.' && text[0] != '-';
}

bool target_is_dns_name(const char *text, size_t len)
{
    size_t label_len = 0;

    if (len == 0) {
        return false;
    }
    if (text[len - 1] == '.') {
        len--;
    }
    for (size_t i = 0; i < len; i++) {
        bool is_dot = text[i] == '.';
        if (is_dot && label_len == 0) {
            return false;
        }
        if (strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-", text[i]) == NULL) {
            return false;
        }
        label_len = is_dot ? 0 : label_len + 1;
        if (label_len > DNS_LABEL_MAX_LEN) {
            return false;
        }
    }
    return len == 0 || (label_len > 0 && len <= DNS_NAME_MAX_LEN);
}

static const char *parse_dns(const char *text, struct target *target)
{
    const char *at = strchr(text, '@');
    const char *server = at ? at + 1 : LOOPBACK;

    target->name_len = strcspn(text, "@");
    if (!target_is_dns_name(text, target->name_len)) {
        return "a domain name, like example.com or example.com@10.0.0.1:53";
    }
    if (addr_parse(server, &target->at.addr) == 0) { /* Without a port, an IPv6 address needs no brackets. */
        target->at.port = DNS_PORT;
        return NULL;
    }
    if (!parse_host(server, strlen(server), DNS_PORT, target)) {
        return "the name server's IP address after the '@', like example.com@10.0.0.1, example.com@[::1]:5353 or example.com@{address}";
    }
    return NULL;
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
        if (!parse_host_with_port(text, &target)) {
            wrong = "ADDRESS:PORT, like 127.0.0.1:5432, [::1]:5432 or {address}:5432";
        }
        break;
    case CHECK_EXEC:
        wrong = target_is_program(text) ? NULL
                                 : "the name of a program in the nodes' checks-dir (letters, digits, '.', '_' and '-'), without a path or arguments";
        break;
    case CHECK_PROCESS:
        wrong = utf8_is_word(text) && strlen(text) <= TARGET_PROCESS_MAX && strchr(text, '/') == NULL
                    ? NULL
                    : "a process name as ps -e shows it: 1 to 15 bytes, without '/' or spaces";
        break;
    case CHECK_FILE:
        wrong = text[0] == '/' && utf8_is_word(text) ? NULL : "an absolute path, without spaces";
        break;
    case CHECK_PING:
        target.is_localhost = strcasecmp(text, LOCALHOST) == 0;
        if (!streq(text, "gateway") && addr_parse(target.is_localhost ? LOOPBACK : text, &target.at.addr) != 0) {
            wrong = "an address, or gateway";
        }
        break;
    case CHECK_UNIT:
        wrong = unit_name_is_valid(text) ? NULL : "the name of one systemd unit, like app.service";
        break;
    case CHECK_DNS:
        wrong = parse_dns(text, &target);
        break;
    case CHECK_HTTPS:
    case CHECK_PORT:
        wrong = "a kind of check for nodes";
        break;
    }
    if (wrong == NULL) {
        *ret = target;
    }
    return wrong;
}

bool target_is_https(const struct check_spec *spec)
{
    return spec->kind == CHECK_HTTPS || (spec->kind == CHECK_HTTP && has_prefix(spec->target, HTTPS));
}

uint32_t target_get_min_format(const struct check_spec *spec)
{
    struct target target;

    if (spec->kind == CHECK_DNS) {
        return DNS_CHECKS_FORMAT;
    }
    if (spec->kind == CHECK_HTTPS) {
        return HTTPS_FORMAT;
    }
    if (target_parse(spec->kind, spec->target, &target) != NULL) {
        return 1;
    }
    if (spec->kind == CHECK_UNIT || target.is_localhost) {
        return UNIT_CHECKS_FORMAT;
    }
    return target.is_https || target.is_own_address ? HTTPS_FORMAT : 1;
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
    case CHECK_UNIT:
    case CHECK_DNS:
    case CHECK_HTTPS:
    case CHECK_PORT:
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
        return kind_runs_program(spec->kind) ? "expected an interval ('every') from 1s to 1h for a program" : "expected an interval ('every') from 100ms to 1h";
    }
    if (spec->timeout_ms < TARGET_TIMEOUT_MIN_MS || spec->timeout_ms > spec->every_ms) {
        return "expected a timeout from 10ms up to the interval ('every')";
    }
    if (spec->fall < 1 || spec->fall > TARGET_COUNT_MAX || spec->rise < 1 || spec->rise > TARGET_COUNT_MAX) {
        return "fall and rise must be from 1 to 100";
    }
    return NULL;
}
