/* `notify` and `bgp` of the node's file: how it sends notifications, and announces routed VIPs. */

#include "base/url.h"
#include "document/cluster_read_private.h"

/* Printable, without blanks and quotes, and below the limit. */
static int check_word(struct config_reader *reader, const struct document_node *value, const char *expected)
{
    size_t n = 0;

    while (value->text[n] > ' ' && value->text[n] <= '~' && strchr("\"'<>\\", value->text[n]) == NULL) {
        n++;
    }
    if (n == 0 || value->text[n] != '\0' || n >= CONFIG_URL_SIZE) {
        return config_refuse(reader, value, "'%.60s': expected %s, with at most %d bytes", value->text, expected, CONFIG_URL_SIZE - 1);
    }
    return 0;
}

/* What a user writes in a URL would be seen by whoever reads the file: there is `credentials` for that. */
static int parse_url(struct config_reader *reader, const struct document_node *value, const char *a, const char *b, const char *expected,
    void *field)
{
    if (strchr(value->text, '@') != NULL) {
        return config_refuse(reader, value, "a URL with a user: expected user and password in the file that 'credentials' names");
    }
    int rv = check_word(reader, value, expected);
    if (rv == 0 && strncasecmp(value->text, a, strlen(a)) != 0 && strncasecmp(value->text, b, strlen(b)) != 0) {
        return config_refuse(reader, value, "'%.60s': expected %s", value->text, expected);
    }
    if (rv == 0 && url_trouble(value->text) != NULL) {
        return config_refuse(reader, value, "'%.60s' %s", value->text, url_trouble(value->text));
    }
    return config_take_text(rv, value, field);
}

static int parse_relay(struct config_reader *reader, const struct document_node *value, void *field)
{
    return parse_url(reader, value, "smtp://", "smtps://", "the URL of a mail server, like smtp://mail.example.com:587", field);
}

static int parse_proxy(struct config_reader *reader, const struct document_node *value, void *field)
{
    return parse_url(reader, value, "http://", "https://", "the URL of a proxy, like http://proxy.example.com:3128", field);
}

static int parse_from(struct config_reader *reader, const struct document_node *value, void *field)
{
    int rv = check_word(reader, value, "a mail address, like vipd@example.com");

    return config_take_text(rv, value, field);
}

static const struct config_key KEYS[] = {
    {"relay", CONFIG_SCALAR, false, parse_relay, offsetof(struct config_notify, relay), "a URL, like smtp://mail.example.com:587",
        "the mail server; default smtp://localhost:25", NULL},
    {"from", CONFIG_SCALAR, false, parse_from, offsetof(struct config_notify, from), "a mail address, like vipd@example.com",
        "the sender of mails; default vipd at this host's name", NULL},
    {"credentials", CONFIG_SCALAR, false, config_parse_path, offsetof(struct config_notify, credentials), "an absolute path",
        "users and passwords of mail servers, webhooks and proxies, as netrc(5)", NULL},
    {"ca-file", CONFIG_SCALAR, false, config_parse_path, offsetof(struct config_notify, ca), "an absolute path",
        "certificates to trust besides those of the host, like the mail server's own", NULL},
    {"proxy", CONFIG_SCALAR, false, parse_proxy, offsetof(struct config_notify, proxy), "a URL, like http://proxy.example.com:3128",
        "the proxy by which webhooks go", NULL},
};

int config_parse_notify(struct config_reader *reader, const struct document_node *value, void *field)
{
    return config_read_map(reader, value, KEYS, LENGTH(KEYS), field, NULL);
}

/* ------------------------------------------------------------------ bgp */

static int parse_neighbors(struct config_reader *reader, const struct document_node *value, void *field)
{
    struct config_bgp *bgp = field;

    if (value->n == 0 || value->n > NEIGHBORS_MAX) {
        return config_refuse(reader, value, "%d routers: expected 1 to %d", value->n, NEIGHBORS_MAX);
    }
    FOR_VALUES(item, value) {
        if (item->kind != DOCUMENT_SCALAR || addr_parse(item->text, &bgp->neighbors[bgp->n]) != 0 || !addr_is_unicast(&bgp->neighbors[bgp->n])) {
            return config_refuse(reader, item, "expected a router's address, like 10.1.0.1, found '%.40s'", item->kind == DOCUMENT_SCALAR ? item->text : document_kind_text(item->kind));
        }
        bgp->n++;
    }
    return 0;
}

static int parse_as(struct config_reader *reader, const struct document_node *value, void *field)
{
    static const struct attribute as = {.min = 1, .max = UINT32_MAX};

    return cluster_read_number(reader, value, &as, field);
}

/* Not those of the kernel itself: local, main and default. */
static int parse_table(struct config_reader *reader, const struct document_node *value, void *field)
{
    static const struct attribute table = {.min = 1, .max = UINT32_MAX, .expected = "a table's number, but not 253 to 255"};
    uint32_t number = 0;
    int rv = cluster_read_number(reader, value, &table, &number);

    if (rv == 0 && number >= 253 && number <= 255) {
        return config_refuse(reader, value, "%u is a table of the host itself: expected another one, or no key 'table' for the main one", number);
    }
    memcpy(field, &number, sizeof number);
    return rv;
}

int config_parse_bgp(struct config_reader *reader, const struct document_node *value, void *field)
{
    static const struct config_key keys[] = {
        {"neighbors", CONFIG_LIST, false, parse_neighbors, 0, "a list of addresses, like [10.1.0.1]",
            "the routers; default: the default gateways", NULL},
        {"as", CONFIG_SCALAR, false, parse_as, offsetof(struct config_bgp, as), "an AS number from 1 to 4294967295",
            "this node's AS number; default: the cluster's", NULL},
        {"password-file", CONFIG_SCALAR, false, config_parse_password, offsetof(struct config_bgp, password), "an absolute path",
            "a file with the password of the sessions, mode 0600", NULL},
        {"table", CONFIG_SCALAR, false, parse_table, offsetof(struct config_bgp, table), "a number",
            "the kernel's table for the routes; default: the main one", NULL},
    };

    return config_read_map(reader, value, keys, LENGTH(keys), field, NULL);
}
