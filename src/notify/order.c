#include "notify/order.h"
#include "base/base.h"
#include "base/buffer.h"

#include <arpa/inet.h>
#include <strings.h>

static bool take_line(struct order *order, char *line)
{
    const char *value = strchr(line, ' ');
    const struct
    {
        const char *word;
        const char **to;
    } words[] = {{"url", &order->url}, {"from", &order->from}, {"credentials", &order->credentials}, {"proxy", &order->proxy}, {"ca", &order->ca}};

    if (value == NULL || value[1] == '\0') {
        return false;
    }
    line[value++ - line] = '\0';
    if (streq(line, "to") && order->n_to < ORDER_TO_MAX) {
        order->to[order->n_to++] = value;
        return true;
    }
    for (size_t i = 0; i < LENGTH(words); i++) {
        if (streq(line, words[i].word) && *words[i].to == NULL) {
            *words[i].to = value;
            return true;
        }
    }
    return false;
}

bool order_parse(char *bytes, size_t len, struct order *ret)
{
    char *at = bytes, *end = bytes + len;

    memset(ret, 0, sizeof *ret);
    while (at < end && *at != '\n') {
        char *line = at, *stop = memchr(at, '\n', (size_t)(end - at));

        if (stop == NULL || memchr(at, '\0', (size_t)(stop - at)) != NULL) {
            return false;
        }
        *stop = '\0';
        at = stop + 1;
        if (!take_line(ret, line)) {
            return false;
        }
    }
    if (at == end || ret->url == NULL) {
        return false;
    }
    ret->message = at + 1;
    ret->message_len = (size_t)(end - at - 1);
    bool mail = order_is_mail(ret);
    const char *host = strstr(ret->url, "://");
    return (mail || strncasecmp(ret->url, "http://", 7) == 0 || strncasecmp(ret->url, "https://", 8) == 0) && host[3] != '\0' &&
           mail == (ret->n_to > 0) && mail == (ret->from != NULL);
}

bool order_is_mail(const struct order *order)
{
    return strncasecmp(order->url, "smtp://", 7) == 0 || strncasecmp(order->url, "smtps://", 8) == 0;
}

/* The whole name counts: localhost.example.com is somebody else's. */
bool order_is_local(const struct order *order)
{
    const char *host = strstr(order->url, "://");
    char name[64];
    struct in_addr addr;

    if (host == NULL) {
        return false;
    }
    host += 3;
    const char *user = memchr(host, '@', strcspn(host, "/?#"));
    host = user != NULL ? user + 1 : host;
    size_t n = host[0] == '[' ? strcspn(host, "]") : strcspn(host, ":/?#");
    TEXT_PRINT(name, "%.*s", (int)n, host);
    if (n >= sizeof name) {
        return false;
    }
    if (name[0] == '[') {
        return streq(name, "[::1");
    }
    return strcasecmp(name, "localhost") == 0 || strcasecmp(name, "localhost.") == 0 ||
           (inet_pton(AF_INET, name, &addr) == 1 && ntohl(addr.s_addr) >> 24 == 127);
}

bool order_hides_password(const struct order *order)
{
    return order_is_mail(order) || strncasecmp(order->url, "https://", 8) == 0 || (order_is_local(order) && order->proxy == NULL);
}

const char *order_greeting(const struct order *order, const char *name, char *ret, size_t size)
{
    size_t scheme = strcspn(order->url, ":") + strlen("://"), n = scheme + strcspn(order->url + scheme, "/");
    bool has_path = order->url[n] != '\0' && order->url[n + 1] != '\0';

    if (has_path || strchr(name, '.') == NULL || n + strlen(name) + 2 > size) {
        return order->url;
    }
    return text_format(ret, size, "%.*s/%s", (int)n, order->url, name);
}

/* So many bytes at the beginning of the text are somewhere in the URL. */
static size_t repeated(const char *url, const char *text)
{
    size_t most = 0;

    for (; *url != '\0'; url++) {
        size_t n = 0;

        while (url[n] != '\0' && url[n] == text[n]) {
            n++;
        }
        most = MAX(n, most);
    }
    return most;
}

void order_cover(const struct order *order, char *answer)
{
    const char *scheme = strstr(order->url, "://"), *url = scheme != NULL ? scheme + 3 : order->url;
    char *to = answer;

    while (*answer != '\0') {
        size_t n = repeated(url, answer);

        if (n >= ORDER_REPEATED_MIN) {
            memcpy(to, "***", 3);
            to += 3;
            answer += n;
        } else {
            *to++ = *answer++;
        }
    }
    *to = '\0';
}
