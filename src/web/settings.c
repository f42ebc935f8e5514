#include <ctype.h>

#include "base/buffer.h"
#include "web/settings.h"

static bool port_parse(const char *text, uint16_t *ret)
{
    size_t n = strspn(text, "0123456789");
    unsigned long port = n > 0 && n < 6 && text[n] == '\0' ? strtoul(text, NULL, 10) : 0;

    if (port == 0 || port > UINT16_MAX) {
        return false;
    }
    *ret = (uint16_t)port;
    return true;
}

bool settings_listen(const char *text, struct endpoint *ret)
{
    static const char local[] = "localhost";
    struct endpoint endpoint = { .port = SETTINGS_PORT };
    char bare[ADDR_TEXT_MAX + 2];
    size_t n = strlen(text);

    if (strncasecmp(text, local, sizeof local - 1) == 0) {
        const char *rest = text + sizeof local - 1;
        (void)!addr_parse("127.0.0.1", &endpoint.addr);
        if (rest[0] != '\0' && !(rest[0] == ':' && port_parse(rest + 1, &endpoint.port))) {
            return false;
        }
    } else if (port_parse(text, &endpoint.port)) {
        (void)!addr_parse("127.0.0.1", &endpoint.addr);
    } else if (text[text[0] == '*'] == ':' && port_parse(text + 1 + (text[0] == '*'), &endpoint.port)) { /* ":80", "*:80" */
        (void)!addr_parse("::", &endpoint.addr);
    } else if (n > 2 && n < sizeof bare && text[0] == '[' && text[n - 1] == ']') {
        TEXT_PRINT(bare, "%.*s", (int)n - 2, text + 1);
        if (addr_parse(bare, &endpoint.addr) != 0) {
            return false;
        }
    } else if (addr_parse(text, &endpoint.addr) != 0 && endpoint_parse(text, &endpoint) != 0) {
        return false;
    }
    *ret = endpoint;
    return true;
}

bool settings_is_loopback(const struct endpoint *listen)
{
    static const uint8_t six[16] = { [15] = 1 };

    return listen->addr.family == 4 ? listen->addr.bytes[0] == 127 : memcmp(listen->addr.bytes, six, sizeof six) == 0;
}

static bool refuse(struct settings_fault *ret, const char *error, const char *hint)
{
    TEXT_COPY(ret->error, error);
    TEXT_COPY(ret->hint, hint);
    return false;
}

bool settings_allow(const struct settings *settings, struct settings_fault *ret)
{
    if ((settings->certificate == NULL) != (settings->key == NULL)) {
        return refuse(ret, settings->key == NULL ? "--certificate needs its private key" : "--key needs its certificate",
                      settings->key == NULL ? "add --key FILE" : "add --certificate FILE");
    }
    if (settings_is_loopback(&settings->listen) || settings->behind_proxy) {
        return true;
    }
    if (settings->certificate != NULL && settings->passwords != NULL) {
        return true;
    }
    return refuse(ret, PHRASE("%s is reached by other hosts, so the page needs %s", ENDPOINT_TEXT(&settings->listen),
             settings->certificate != NULL ? "a password file" : settings->passwords != NULL ? "a certificate" : "a certificate and a password file"), "add --certificate FILE --key FILE --passwords FILE; or --behind-proxy when a proxy encrypts and asks for the "
                              "password; or listen on 127.0.0.1 and use ssh -L 7480:127.0.0.1:7480");
}
