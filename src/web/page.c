#include "base/base.h"

#include "page_html.h"
#include "web/page.h"

const char page_html[] = PAGE_HTML;
const size_t page_html_len = sizeof page_html - 1;

static unsigned digit(char c)
{
    return c <= '9' ? (unsigned)(c - '0') : (unsigned)(c - 'a' + 10);
}

/* The build has hashes in hexadecimal digits, and browsers want them in base64. */
static void base64_of(const char *hex, char ret[64])
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    size_t n = strlen(hex), out = 0; /* 64: 256 bits */

    for (size_t i = 0; i < n; i += 3) { /* 12 bits are two letters */
        unsigned bits = digit(hex[i]) << 8 | (i + 1 < n ? digit(hex[i + 1]) << 4 : 0) | (i + 2 < n ? digit(hex[i + 2]) : 0);
        ret[out++] = letters[bits >> 6];
        if (i + 2 <= n) {
            ret[out++] = letters[bits & 63];
        }
    }
    while (out % 4 != 0) {
        ret[out++] = '=';
    }
    ret[out] = '\0';
}

const char *page_policy(void)
{
    static char policy[512];
    char style[64], script[64];

    if (policy[0] == '\0') {
        base64_of(PAGE_STYLE_SHA256, style);
        base64_of(PAGE_SCRIPT_SHA256, script);
        TEXT_PRINT(policy, "default-src 'none'; style-src 'sha256-%s'; script-src 'sha256-%s'; connect-src 'self'; img-src data:; "
                                        "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
                 style, script);
    }
    return policy;
}

const char *page_tag(void)
{
    return "\"" PAGE_SHA256 "\"";
}
