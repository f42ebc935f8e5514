/* The web page that the build embeds in vipd-web, and the HTTP headers that depend on its content. */

#include "base/base64.h"

#include "page_html.h"
#include "web/page.h"

static const unsigned char PAGE_BYTES[] = {
#embed PAGE_HTML_FILE
    , '\0'};
const char *const page_html = (const char *)PAGE_BYTES;
const size_t page_html_len = sizeof PAGE_BYTES - 1;

#define SHA256_SIZE 32
#define SHA256_BASE64_SIZE BASE64_ENCODED_SIZE(SHA256_SIZE)
#define POLICY_SIZE 512

static unsigned parse_lowercase_hex_digit(char c)
{
    return c <= '9' ? (unsigned)(c - '0') : (unsigned)(c - 'a' + 10);
}

/* The build provides SHA-256 digests in hexadecimal, but Content-Security-Policy needs them in base64. */
static void convert_digest_to_base64(const char hex[2 * SHA256_SIZE], char ret[SHA256_BASE64_SIZE])
{
    uint8_t digest[SHA256_SIZE];

    for (size_t i = 0; i < SHA256_SIZE; i++) {
        digest[i] =
            (uint8_t)(parse_lowercase_hex_digit(hex[2 * i]) << 4 | parse_lowercase_hex_digit(hex[2 * i + 1]));
    }
    base64_encode(digest, sizeof digest, ret);
}

const char *page_get_security_policy(void)
{
    static char policy[POLICY_SIZE];
    char style[SHA256_BASE64_SIZE];
    char script[SHA256_BASE64_SIZE];

    if (policy[0] == '\0') {
        convert_digest_to_base64(PAGE_STYLE_SHA256, style);
        convert_digest_to_base64(PAGE_SCRIPT_SHA256, script);
        TEXT_PRINT(policy,
                   "default-src 'none'; style-src 'sha256-%s'; script-src 'sha256-%s'; connect-src 'self'; "
                   "img-src data:; "
                   "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
                   style, script);
    }
    return policy;
}

const char *page_get_etag(void)
{
    return "\"" PAGE_SHA256 "\"";
}
