#include "base/url.h"

#include "base/addr.h"

static bool is_port(const char *text, size_t len)
{
    unsigned port = 0;

    for (size_t i = 0; i < len && port <= UINT16_MAX; i++) {
        if (text[i] < '0' || text[i] > '9') {
            return false;
        }
        port = port * 10 + (unsigned)(text[i] - '0');
    }
    return len == 0 || (port > 0 && port <= UINT16_MAX); /* without digits it is the scheme's own (RFC 3986, 3.2.3) */
}

static bool is_in_brackets(const char *text, size_t len)
{
    char address[ADDR_TEXT_MAX];
    struct addr addr;

    if (len < 2 || text[len - 1] != ']' || !text_fill(address, sizeof address, text + 1, len - 2)) {
        return false;
    }
    address[strcspn(address, "%")] = '\0'; /* the zone of a link-local one */
    return strchr(address, ':') != NULL && addr_parse(address, &addr) == 0;
}

const char *url_trouble(const char *url)
{
    const char *scheme = strstr(url, "://"), *host = scheme != NULL ? scheme + 3 : url;
    size_t len = strcspn(host, "/?#");
    const char *user = memrchr(host, '@', len), *end = host + len;

    host = user != NULL ? user + 1 : host;
    const char *bracket = host[0] == '[' ? memchr(host, ']', (size_t)(end - host)) : NULL;
    const char *behind = bracket != NULL ? bracket + 1 : memchr(host, ':', (size_t)(end - host));

    behind = behind != NULL ? behind : end;
    if (behind == host) {
        return "has no host";
    }
    if (host[0] == '[' && !is_in_brackets(host, (size_t)(behind - host))) {
        return "has no IPv6 address in its brackets";
    }
    if (host[0] != '[' && behind < end && memchr(behind + 1, ':', (size_t)(end - behind - 1)) != NULL) {
        return "has an IPv6 address without brackets: expected [ADDRESS]:PORT";
    }
    return behind == end || (behind[0] == ':' && is_port(behind + 1, (size_t)(end - behind - 1))) ? NULL : "has a port that is none: expected 1 to 65535";
}
