#include "base/secret.h"
#include "base/base.h"

#define ALERTS "/api/v2/alerts"

static bool is_known(const char *path, size_t len)
{
    return len == 0 || (len == 1 && path[0] == '/') || (len == strlen(ALERTS) && memcmp(path, ALERTS, len) == 0);
}

/* Where the copy goes on behind a secret that begins here, with what is shown of it in parts[2]; NULL: none does. */
static const char *behind(const char *text, const char *parts[2], size_t lens[2])
{
    size_t mark = strlen(SECRET_INVITATION), all = strcspn(text, " \t\r\n\"");
    size_t host = 3 + strcspn(text + MIN(all, 3), "/?# \t\r\n\"");

    parts[0] = text;
    lens[0] = mark;
    parts[1] = SECRET_HIDDEN;
    lens[1] = strlen(SECRET_HIDDEN);
    if (strncmp(text, SECRET_INVITATION, mark) == 0 && all > mark) {
        return text + all;
    }
    if (strncmp(text, "://", 3) != 0) {
        return NULL;
    }
    const char *user = memrchr(text, '@', host);
    if (user == NULL && is_known(text + host, all - host)) {
        return NULL;
    }
    parts[0] = user != NULL ? user + 1 : text + 3;
    lens[0] = (size_t)(text + host - parts[0]);
    parts[1] = "/" SECRET_HIDDEN;
    lens[1]++;
    return text + all;
}

const char *secret_hide(const char *text, char *ret, size_t size)
{
    size_t used = 0;

    ret[0] = '\0';
    while (*text != '\0' && used + 1 < size) {
        const char *parts[2], *next;
        size_t lens[2];

        if ((next = behind(text, parts, lens)) == NULL) {
            ret[used++] = *text++;
            ret[used] = '\0';
            continue;
        }
        used += (size_t)snprintf(ret + used, size - used, "%s%.*s%.*s", text[0] == ':' ? "://" : "", (int)lens[0], parts[0],
                                 (int)lens[1], parts[1]);
        text = next;
    }
    return ret;
}
