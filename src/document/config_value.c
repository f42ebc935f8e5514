/* The values of the node's file: names, endpoints, paths, words, and lists and maps of them. */

#include "document/config_schema.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

void config_copy_text(const struct document_node *value, char *field)
{
    memcpy(field, value->text, strlen(value->text) + 1);
}

bool config_is_name(const char *text)
{
    size_t len = strlen(text);

    if (len > NAME_MAX_LEN) {
        return false;
    }
    if (!isalnum((unsigned char)text[0])) {
        return false;
    }
    return strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") == len;
}

static int check_name(struct config_reader *reader, const struct document_node *at)
{
    if (config_is_name(at->text)) {
        return 0;
    }
    return config_refuse(reader, at,
        "'%.70s' is not a valid name: expected 1 to %d letters, digits, '.', '_' and '-', beginning with a letter or digit",
        at->text, NAME_MAX_LEN);
}

int config_parse_name(struct config_reader *reader, const struct document_node *value, void *field)
{
    int err = check_name(reader, value);

    if (err != 0) {
        return err;
    }
    config_copy_text(value, field);
    return 0;
}

static bool is_loopback(const struct addr *addr)
{
    struct addr loopback6 = {.family = 6, .bytes = {[15] = 1}};

    return (addr->family == 4 && addr->bytes[0] == 127) || addr_equal(addr, &loopback6);
}

bool config_is_reachable(const struct addr *addr)
{
    return addr_is_unicast(addr) || is_loopback(addr); /* which serves clusters on one host, for trying out */
}

int config_parse_endpoint(struct config_reader *reader, const struct document_node *value, void *field)
{
    struct endpoint endpoint;
    struct addr addr;
    char meant[ENDPOINT_TEXT_MAX];

    if (endpoint_parse(value->text, &endpoint) != 0) {
        if (endpoint_meant(value->text, meant) != NULL) {
            return config_refuse(reader, value, "'%.60s' has no brackets around its address: expected \"%s\"", value->text, meant);
        }
        if (addr_parse(value->text, &addr) == 0) {
            return config_refuse(reader, value, addr.family == 6 ? "'%.60s' lacks a port: expected \"[%.60s]:PORT\""
                                                               : "'%.60s' lacks a port: expected %.60s:PORT",
                value->text, value->text);
        }
        return config_refuse(reader, value,
            "'%.60s' is not an endpoint: expected ADDRESS:PORT, like 10.1.0.1:7400 or \"[2001:db8::1]:7400\"",
            value->text);
    }
    if (!config_is_reachable(&endpoint.addr)) {
        return config_refuse(reader, value,
            "'%.60s' is not an address that other nodes can reach: expected a unicast address of this node, not a wildcard or link-local address",
            value->text);
    }
    memcpy(field, &endpoint, sizeof(endpoint)); /* with its zeroed padding */
    return 0;
}

static int check_path(struct config_reader *reader, const struct document_node *value, size_t max_len)
{
    size_t len = strlen(value->text);

    if (value->text[0] != '/') {
        return config_refuse(reader, value, "'%.60s' is not an absolute path: expected it to begin with '/'",
            value->text);
    }
    if (len > max_len) {
        return config_refuse(reader, value, "the path is %zu bytes long: expected at most %zu", len, max_len);
    }
    return 0;
}

int config_parse_path(struct config_reader *reader, const struct document_node *value, void *field)
{
    int err = check_path(reader, value, CONFIG_PATH_MAX);

    if (err != 0) {
        return err;
    }
    config_copy_text(value, field);
    return 0;
}

int config_parse_control(struct config_reader *reader, const struct document_node *value, void *field)
{
    int err = check_path(reader, value, CONFIG_CONTROL_SIZE - 1); /* the kernel's limit for a socket's path */

    if (err != 0) {
        return err;
    }
    config_copy_text(value, field);
    return 0;
}

/* Its place among the words; a negative errno after the refusal. */
static int read_word(struct config_reader *reader, const struct document_node *value, const char *what, const char *const words[], int n)
{
    for (int i = 0; i < n; i++) {
        if (streq(words[i], value->text)) {
            return i;
        }
    }
    return config_refuse_word(reader, value, what, words, n);
}

int config_parse_fence(struct config_reader *reader, const struct document_node *value, void *field)
{
    static const char *const words[] = {
        [CONFIG_FENCE_AUTO] = "auto",
        [CONFIG_FENCE_KERNEL] = "kernel",
        [CONFIG_FENCE_NFTABLES] = "nftables",
        [CONFIG_FENCE_ADDRESSES] = "addresses",
    };
    int found = read_word(reader, value, "a type of packet fence", words, countof(words));

    if (found < 0) {
        return found;
    }
    *(enum config_fence *)field = (enum config_fence)found;
    return 0;
}

int config_parse_log(struct config_reader *reader, const struct document_node *value, void *field)
{
    static const char *const words[] = {"error", "warn", "note", "info", "debug", "trace"}; /* The last two mean the same. */
    static_assert(countof(words) == LOG_TRACE - LOG_ERROR + 2, "each log level has a word");
    int found = read_word(reader, value, "a log level", words, countof(words));

    if (found < 0) {
        return found;
    }
    *(enum log_level *)field = (enum log_level)MIN(LOG_ERROR + found, LOG_TRACE);
    return 0;
}

int config_parse_join(struct config_reader *reader, const struct document_node *value, void *field)
{
    struct config *config = field;

    if (value->n == 0 || value->n > CONFIG_JOIN_MAX) {
        return config_refuse(reader, value, "'join' lists %d addresses: expected 1 to %d", value->n, CONFIG_JOIN_MAX);
    }
    FOR_VALUES(item, value) {
        if (item->kind != DOCUMENT_SCALAR) {
            return config_refuse(reader, item, "expected a member's ADDRESS:PORT, found %s", document_kind_text(item->kind));
        }
        int rv = config_parse_endpoint(reader, item, &config->join[config->n_join]);
        if (rv != 0) {
            return rv;
        }
        config->n_join++;
    }
    return 0;
}

/* What the kernel takes for a device's name, except ':' which it keeps for aliases. */
static bool is_interface(const char *text)
{
    size_t len = strlen(text);

    if (len >= DEV_SIZE) {
        return false;
    }
    if (len == 0 || streq(text, ".") || streq(text, "..")) {
        return false;
    }
    for (; *text != '\0'; text++) {
        if (*text == '/' || *text == ':' || isspace((unsigned char)*text)) {
            return false;
        }
    }
    return true;
}

int config_parse_interfaces(struct config_reader *reader, const struct document_node *value, void *field)
{
    struct config *config = field;

    if (value->n == 0) {
        return config_refuse(reader, value, "the list is empty: leave the key out to allow every interface");
    }
    if (value->n > LINKS_MAX) {
        return config_refuse(reader, value, "%d interfaces: expected at most %d", value->n, LINKS_MAX);
    }
    FOR_VALUES(item, value) {
        if (item->kind != DOCUMENT_SCALAR) {
            return config_refuse(reader, item, "expected an interface name, found %s",
                document_kind_text(item->kind));
        }
        if (!is_interface(item->text)) {
            return config_refuse(reader, item,
                "'%.40s' is not a valid interface name: expected 1 to %d bytes, without '/', ':' or spaces", item->text,
                DEV_SIZE - 1);
        }
        FOR_FIRST(interface, config->interfaces, config->n_interfaces) {
            if (streq(*interface, item->text)) {
                return config_refuse(reader, item, "interface '%s' is listed twice", item->text);
            }
        }
        memcpy(config->interfaces[config->n_interfaces++], item->text, strlen(item->text) + 1);
    }
    return 0;
}

static int compare_peers(const void *a, const void *b)
{
    return strcmp(((const struct config_peer *)a)->name, ((const struct config_peer *)b)->name);
}

static int parse_peer(struct config_reader *reader, const struct document_node *value, struct config *config)
{
    struct config_peer *peer = &config->peers[config->n_peers];
    int rv = check_name(reader, value->key);

    if (rv != 0) {
        return rv;
    }
    if (value->kind != DOCUMENT_SCALAR) {
        return config_refuse(reader, value, "expected the endpoint of node '%s', found %s", value->key->text,
            document_kind_text(value->kind));
    }
    rv = config_parse_endpoint(reader, value, &peer->at);
    if (rv != 0) {
        return rv;
    }
    for (int i = 0; i < config->n_peers; i++) {
        if (memcmp(&config->peers[i].at, &peer->at, sizeof(peer->at)) == 0) {
            return config_refuse(reader, value, "nodes '%s' and '%s' have the same endpoint %s", config->peers[i].name,
                value->key->text, ENDPOINT_TEXT(&peer->at));
        }
    }
    memcpy(peer->name, value->key->text, strlen(value->key->text) + 1);
    config->n_peers++;
    return 0;
}

int config_parse_peers(struct config_reader *reader, const struct document_node *value, void *field)
{
    struct config *config = field;

    if (value->n == 0) {
        return config_refuse(reader, value, "'peers' is empty: expected the initial nodes of the cluster, including this one");
    }
    if (value->n > NODES_MAX) {
        return config_refuse(reader, value, "%d peers: expected at most %d", value->n, NODES_MAX);
    }
    FOR_VALUES(peer, value) {
        int rv = parse_peer(reader, peer, config);

        if (rv != 0) {
            return rv;
        }
    }
    qsort(config->peers, (size_t)config->n_peers, sizeof(config->peers[0]), compare_peers);
    return 0;
}
