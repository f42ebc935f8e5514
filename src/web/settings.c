/* Parses and validates the options of `vipctl web`. */

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "web/settings.h"

#define PORT_DIGITS_MAX 5

static const struct addr IPV4_LOOPBACK = {.family = 4, .bytes = {127, 0, 0, 1}};
static const struct addr IPV6_LOOPBACK = {.family = 6, .bytes = {[15] = 1}};
static const struct addr IPV6_ANY = {.family = 6};

static bool parse_tcp_port(const char *text, uint16_t *ret)
{
    size_t n_digits = strspn(text, "0123456789");

    if (n_digits == 0 || n_digits > PORT_DIGITS_MAX) {
        return false;
    }
    if (text[n_digits] != '\0') {
        return false;
    }
    unsigned long port = strtoul(text, NULL, 10);
    if (port == 0 || port > UINT16_MAX) {
        return false;
    }
    *ret = (uint16_t)port;
    return true;
}

/* Parses a string of the form ":PORT". Returns false if the string has another form. */
static bool parse_port_suffix(const char *text, uint16_t *ret)
{
    if (text[0] != ':') {
        return false;
    }
    return parse_tcp_port(text + 1, ret);
}

/* Parses the value of --listen into *endpoint, whose port is preset to the default. Returns false if the
 * value is malformed. */
static bool parse_listen_endpoint(const char *text, struct endpoint *endpoint)
{
    char unbracketed[ADDR_TEXT_MAX + 2];
    size_t len = strlen(text);

    if (strncasecmp(text, "localhost", strlen("localhost")) == 0) {
        const char *suffix = text + strlen("localhost");
        endpoint->addr = IPV4_LOOPBACK;
        if (suffix[0] == '\0') {
            return true;
        }
        return parse_port_suffix(suffix, &endpoint->port);
    }
    if (parse_tcp_port(text, &endpoint->port)) {
        endpoint->addr = IPV4_LOOPBACK;
        return true;
    }
    /* Both ":80" and "*:80" mean all addresses. */
    const char *after_star = text[0] == '*' ? text + 1 : text;
    if (parse_port_suffix(after_star, &endpoint->port)) {
        endpoint->addr = IPV6_ANY;
        return true;
    }
    if (len > 2 && text[0] == '[' && text[len - 1] == ']') {
        if (len >= sizeof unbracketed) {
            return false;
        }
        TEXT_PRINT(unbracketed, "%.*s", (int)len - 2, text + 1);
        return addr_parse(unbracketed, &endpoint->addr) == 0;
    }
    if (addr_parse(text, &endpoint->addr) == 0) {
        return true;
    }
    return endpoint_parse(text, endpoint) == 0;
}

bool settings_parse_listen_address(const char *text, struct endpoint *ret)
{
    struct endpoint endpoint = {.port = SETTINGS_DEFAULT_PORT};

    if (!parse_listen_endpoint(text, &endpoint)) {
        return false;
    }
    *ret = endpoint;
    return true;
}

bool settings_is_loopback_address(const struct endpoint *listen)
{
    if (listen->addr.family == 4) {
        return listen->addr.bytes[0] == 127;
    }
    return memcmp(listen->addr.bytes, IPV6_LOOPBACK.bytes, sizeof IPV6_LOOPBACK.bytes) == 0;
}

static void set_settings_error(struct settings_error *ret, const char *error, const char *hint)
{
    TEXT_COPY(ret->error, error);
    TEXT_COPY(ret->hint, hint);
}

/*
 * Returns a phrase for an error message that names the missing protection (TLS, passwords or both) of a
 * server that other hosts can reach. Returns NULL if none is missing.
 */
static const char *describe_missing_protection(const struct web_settings *settings)
{
    if (settings->certificate == NULL && settings->passwords == NULL) {
        return "a certificate and a password file";
    }
    if (settings->certificate == NULL) {
        return "a certificate";
    }
    if (settings->passwords == NULL) {
        return "a password file";
    }
    return NULL;
}

bool settings_validate(const struct web_settings *settings, struct settings_error *ret)
{
    if (settings->certificate != NULL && settings->key == NULL) {
        set_settings_error(ret, "--certificate needs its private key", "add --key FILE");
        return false;
    }
    if (settings->certificate == NULL && settings->key != NULL) {
        set_settings_error(ret, "--key needs its certificate", "add --certificate FILE");
        return false;
    }
    if (settings_is_loopback_address(&settings->listen) || settings->behind_proxy) {
        return true;
    }
    const char *missing = describe_missing_protection(settings);
    if (missing == NULL) {
        return true;
    }
    set_settings_error(ret,
                       FORMAT_TEMP("%s is reachable from other hosts, so the page needs %s",
                                   ENDPOINT_TEXT(&settings->listen), missing),
                       "add --certificate FILE --key FILE --passwords FILE; or --behind-proxy when a proxy "
                       "provides TLS and "
                       "authentication; or listen on 127.0.0.1 and use ssh -L 7480:127.0.0.1:7480");
    return false;
}
