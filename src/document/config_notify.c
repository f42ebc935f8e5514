/* Parses the section `notify` of the node's file, which configures how the node sends notifications. */

#include <string.h>

#include "base/url.h"
#include "document/cluster_read_private.h"

/* Returns whether a URL or mail address fits its field, and consists of printable ASCII characters other than
 * blanks, quotes, angle brackets and backslashes. */
static bool is_plain_ascii_word(const char *text)
{
    size_t len = strlen(text);

    if (len == 0) {
        return false;
    }
    if (len >= CONFIG_URL_SIZE) {
        return false;
    }
    for (const char *c = text; *c != '\0'; c++) {
        if (*c <= ' ' || *c > '~' || strchr("\"'<>\\", *c) != NULL) {
            return false;
        }
    }
    return true;
}

static int validate_plain_ascii_word(struct config_reader *reader, const struct document_node *value,
                                     const char *expected)
{
    if (!is_plain_ascii_word(value->text)) {
        return config_refuse(reader, value, "'%.60s': expected %s, with at most %d bytes", value->text,
                             expected, CONFIG_URL_SIZE - 1);
    }
    return 0;
}

static bool url_has_scheme(const char *url, const char *scheme)
{
    return strncasecmp(url, scheme, strlen(scheme)) == 0;
}

/* Parses a URL that begins with `scheme` or `tls_scheme`. It must not contain a user or password, because
 * every reader of the node's file would see them; they belong in the file that `credentials` names. */
static int parse_url(struct config_reader *reader, const struct document_node *value, const char *scheme,
                     const char *tls_scheme, const char *expected, char ret[CONFIG_URL_SIZE])
{
    if (strchr(value->text, '@') != NULL) {
        return config_refuse(
            reader, value,
            "the URL contains a user name: expected the user and password in the 'credentials' file instead");
    }
    int err = validate_plain_ascii_word(reader, value, expected);
    if (err != 0) {
        return err;
    }
    if (!url_has_scheme(value->text, scheme) && !url_has_scheme(value->text, tls_scheme)) {
        return config_refuse(reader, value, "'%.60s': expected %s", value->text, expected);
    }
    const char *problem = url_validate_authority(value->text);
    if (problem != NULL) {
        return config_refuse(reader, value, "'%.60s' %s", value->text, problem);
    }
    config_copy_text(value, ret);
    return 0;
}

static int parse_smtp_relay_url(struct config_reader *reader, const struct document_node *value, void *field)
{
    return parse_url(reader, value, "smtp://", "smtps://",
                     "the URL of a mail server, like smtp://mail.example.com:587", field);
}

static int parse_proxy_url(struct config_reader *reader, const struct document_node *value, void *field)
{
    return parse_url(reader, value, "http://", "https://",
                     "the URL of a proxy, like http://proxy.example.com:3128", field);
}

static int parse_sender_address(struct config_reader *reader, const struct document_node *value, void *field)
{
    int err = validate_plain_ascii_word(reader, value, "a mail address, like vipd@example.com");
    if (err != 0) {
        return err;
    }
    config_copy_text(value, field);
    return 0;
}

static const struct config_key NOTIFY_KEYS[] = {
    /** The mail server, as `smtp://HOST[:PORT]`, or `smtps://HOST[:PORT]` for implicit TLS. With
     * `smtp://HOST/NAME`, vipd greets it with that name instead of the host's. */
    {"relay", CONFIG_SCALAR, false, parse_smtp_relay_url, offsetof(struct config_notify, relay),
     "a URL, like smtp://mail.example.com:587", "the mail server; default smtp://localhost:25", NULL},
    {"from", CONFIG_SCALAR, false, parse_sender_address, offsetof(struct config_notify, from),
     "a mail address, like vipd@example.com",
     "the sender address of mails; default: vipd@ and this host's name", NULL},
    {"credentials", CONFIG_SCALAR, false, config_parse_path, offsetof(struct config_notify, credentials),
     "an absolute path",
     "a netrc(5) file with the users and passwords for mail servers, webhooks and proxies", NULL},
    /** vipd trusts the certificates in this PEM file, in addition to the host's authorities. The mail server
     * must then always present a valid certificate. */
    {"ca-file", CONFIG_SCALAR, false, config_parse_path, offsetof(struct config_notify, ca),
     "an absolute path", "CA certificates to trust in addition to the system's", NULL},
    {"proxy", CONFIG_SCALAR, false, parse_proxy_url, offsetof(struct config_notify, proxy),
     "a URL, like http://proxy.example.com:3128", "the proxy for webhooks", NULL},
};

int config_parse_notify(struct config_reader *reader, const struct document_node *value, void *field)
{
    return config_read_map(reader, value, NOTIFY_KEYS, countof(NOTIFY_KEYS), field, NULL);
}
