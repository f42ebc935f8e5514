/* Finds and redacts invitation tokens and the secret parts of URLs. */

#include <string.h>

#include "base/secret.h"
#include "base/buffer.h"

#define ALERTMANAGER_PATH "/api/v2/alerts"
#define SCHEME_SEPARATOR "://"
#define WORD_DELIMITERS " \t\r\n\""

/* Returns true if the URL path of `len` bytes cannot contain a secret. */
static bool is_public_url_path(const char *path, size_t len)
{
    if (len == 0 || (len == 1 && path[0] == '/')) {
        return true;
    }
    return len == strlen(ALERTMANAGER_PATH) && memcmp(path, ALERTMANAGER_PATH, len) == 0;
}

/* If `text` begins with an invitation token, appends its redacted form to `out`. Returns the length of the
 * token, or 0 if there is none. */
static size_t redact_invitation(const char *text, struct buffer *out)
{
    size_t prefix_len = strlen(SECRET_INVITATION);
    if (strncmp(text, SECRET_INVITATION, prefix_len) != 0) {
        return 0;
    }

    size_t len = strcspn(text, WORD_DELIMITERS);
    if (len == prefix_len) {
        return 0;
    }
    buffer_append(out, SECRET_INVITATION SECRET_HIDDEN);
    return len;
}

/* If `text` begins with the "://" of a URL that may contain a secret, appends the redacted rest of the URL to
 * `out`. Returns the number of bytes of `text` that this replaces, or 0 if there is nothing to redact. */
static size_t redact_url(const char *text, struct buffer *out)
{
    if (strncmp(text, SCHEME_SEPARATOR, strlen(SCHEME_SEPARATOR)) != 0) {
        return 0;
    }

    const char *authority = text + strlen(SCHEME_SEPARATOR);
    size_t authority_len = strcspn(authority, "/?#" WORD_DELIMITERS);
    const char *path = authority + authority_len;
    size_t path_len = strcspn(path, WORD_DELIMITERS);
    const char *at_sign = memrchr(authority, '@', authority_len);

    if (at_sign == NULL && is_public_url_path(path, path_len)) {
        return 0;
    }

    const char *host = at_sign != NULL ? at_sign + 1 : authority;
    buffer_append(out, SCHEME_SEPARATOR);
    buffer_append_bytes(out, host, (size_t)(path - host));
    buffer_append(out, "/" SECRET_HIDDEN);
    return (size_t)(path + path_len - text);
}

const char *secret_redact(const char *text, char *ret, size_t size)
{
    struct buffer out = buffer_from_array(ret, size);

    while (*text != '\0' && out.used + 1 < size) {
        size_t n_consumed = redact_invitation(text, &out);

        if (n_consumed == 0) {
            n_consumed = redact_url(text, &out);
        }
        if (n_consumed == 0) {
            buffer_append_bytes(&out, text, 1);
            n_consumed = 1;
        }
        text += n_consumed;
    }
    return ret;
}
