/* Receivers of notifications as text. */

#include "table/receiver.h"

#include "base/secret.h"
#include "base/url.h"
#include "table/attribute.h"
#include "table/target.h"

const struct attribute RECEIVER_ATTRIBUTES[RECEIVER_KEYS_N] = {
    [RECEIVER_KEY_MAIL] = {"mail", .type = ATTRIBUTE_RECEIVER_LIST, .expected = "addresses, like ops@example.com"},
    [RECEIVER_KEY_WEBHOOK] = {"webhook", .type = ATTRIBUTE_RECEIVER, .expected = "a URL, like https://chat.example.com/hooks/abc"},
    [RECEIVER_KEY_EXEC] = {"exec", .type = ATTRIBUTE_RECEIVER,
                           .expected = "the name of a program in the nodes' hooks-dir, without path and arguments"},
    [RECEIVER_KEY_SEVERITY] = {"severity", .type = ATTRIBUTE_RECEIVER, .expected = "info, warning or critical"},
    [RECEIVER_KEY_VIPS] = {"vips", .type = ATTRIBUTE_RECEIVER_LIST, .expected = "names of VIPs, like web or db-*"},
    [RECEIVER_KEY_GROUPS] = {"groups", .type = ATTRIBUTE_RECEIVER_LIST, .expected = "names of groups, like web or db-*"},
    [RECEIVER_KEY_NODES] = {"nodes", .type = ATTRIBUTE_RECEIVER_LIST, .expected = "names of nodes, like a or rack1-*"},
};

static const char *const SEVERITIES[SEVERITIES_N] = {"info", "warning", "critical"};

const char *severity_text(enum severity severity)
{
    return severity < SEVERITIES_N ? SEVERITIES[severity] : "unknown";
}

void receiver_default(struct receiver *receiver)
{
    memset(receiver, 0, sizeof *receiver);
    receiver->severity = SEVERITY_WARNING;
}

/* ------------------------------------------------------------------ what may be */

static bool is_plain(const char *text, const char *refused)
{
    for (const char *c = text; *c != '\0'; c++) {
        if (*c <= ' ' || *c > '~' || strchr(refused, *c) != NULL) {
            return false;
        }
    }
    return text[0] != '\0';
}

/* "ops@example.com", and "root": a mail server knows its own users. Nothing that ends an SMTP command or is an option. */
static bool is_address(const char *text, size_t len)
{
    char address[NAME_SIZE * 4];

    if (len == 0 || !text_fill(address, sizeof address, text, len)) {
        return false;
    }
    const char *at = strchr(address, '@');
    return is_plain(address, "<>()[]\\,;:\"'`|&$!/") && address[0] != '-' && address[0] != '.' &&
           (at == NULL || (at > address && at[1] != '\0' && at[1] != '.' && strchr(at + 1, '@') == NULL));
}

static bool are_addresses(const char *text)
{
    for (;; text++) {
        size_t len = strcspn(text, ",");

        if (!is_address(text, len)) {
            return false;
        }
        text += len;
        if (*text == '\0') {
            return true;
        }
    }
}

/* Where the host begins, behind the scheme; NULL: neither http nor https. */
static const char *behind_scheme(const char *url)
{
    return strncasecmp(url, "https://", 8) == 0 ? url + 8 : strncasecmp(url, "http://", 7) == 0 ? url + 7 : NULL;
}

/* NULL, or what is wrong: RECEIVER_ATTRIBUTES' `expected`, or a clause. */
static const char *wrong_url(const char *text)
{
    return behind_scheme(text) != NULL && is_plain(text, "\"\\<>^`{|}") ? url_trouble(text)
                                                                        : RECEIVER_ATTRIBUTES[RECEIVER_KEY_WEBHOOK].expected;
}

bool receiver_next(const char **at, char ret[NAME_SIZE])
{
    size_t n = strcspn(*at, ",");

    if (n == 0 || !text_fill(ret, NAME_SIZE, *at, n)) {
        return false;
    }
    *at += n + ((*at)[n] == ',' && (*at)[n + 1] != '\0');
    return true;
}

static bool is_filter(const char *text)
{
    char name[NAME_SIZE];

    if (text[0] != '\0' && !is_plain(text, "\"'\\")) {
        return false;
    }
    while (*text != '\0') {
        if (!receiver_next(&text, name)) {
            return false;
        }
    }
    return true;
}

const char *receiver_wrong(const struct receiver *receiver)
{
    if (receiver->way >= RECEIVER_WAYS_N || receiver->severity >= SEVERITIES_N) {
        return "has a way or a severity that there is not";
    }
    if (receiver->target[0] == '\0') {
        return "needs --mail ADDRESS, --webhook URL or --exec PROGRAM";
    }
    if (receiver->way == RECEIVER_MAIL && !are_addresses(receiver->target)) {
        return "has a mail address that is none";
    }
    if (receiver->way == RECEIVER_WEBHOOK && wrong_url(receiver->target) != NULL) {
        return "has a webhook that is no URL of http or https";
    }
    if (receiver->way == RECEIVER_WEBHOOK && receiver_is_hidden(receiver)) {
        return "has a webhook whose secret part is hidden (" RECEIVER_HIDDEN "): its URL has to be given in full";
    }
    if (receiver->way == RECEIVER_EXEC && (strlen(receiver->target) > HOOK_PROGRAM_MAX_LEN || !target_is_program(receiver->target))) {
        return "names a program with a path, or with characters that no program in hooks-dir has";
    }
    return is_filter(receiver->vips) && is_filter(receiver->groups) && is_filter(receiver->nodes)
               ? NULL
               : "has a filter that is no list of names";
}

/* ------------------------------------------------------------------ reading and writing */

static char *text_of(struct receiver *receiver, int key, size_t *ret_size)
{
    *ret_size = RECEIVER_FILTER_SIZE;
    switch (key) {
    case RECEIVER_KEY_VIPS:
        return receiver->vips;
    case RECEIVER_KEY_GROUPS:
        return receiver->groups;
    case RECEIVER_KEY_NODES:
        return receiver->nodes;
    default:
        *ret_size = RECEIVER_TARGET_SIZE;
        return receiver->target;
    }
}

void receiver_empty(struct receiver *receiver, int key)
{
    size_t size = 0;

    if (key == RECEIVER_KEY_SEVERITY) {
        receiver->severity = SEVERITY_WARNING;
    } else {
        char *text = text_of(receiver, key, &size);

        memset(text, 0, size);
    }
}

static const char *read_severity(struct receiver *receiver, const char *text)
{
    for (int i = 0; i < SEVERITIES_N; i++) {
        if (strcasecmp(text, SEVERITIES[i]) == 0) {
            receiver->severity = (enum severity)i;
            return NULL;
        }
    }
    return RECEIVER_ATTRIBUTES[RECEIVER_KEY_SEVERITY].expected;
}

const char *receiver_read(struct receiver *receiver, int key, const char *text)
{
    bool filters = key >= RECEIVER_KEY_VIPS;
    size_t size = 0, len = strlen(text), used;

    if (key == RECEIVER_KEY_SEVERITY) {
        return read_severity(receiver, text);
    }
    if (filters && (strcasecmp(text, "all") == 0 || strcasecmp(text, "none") == 0 || streq(text, "*"))) {
        return NULL;
    }
    if (key == RECEIVER_KEY_EXEC ? len > HOOK_PROGRAM_MAX_LEN || !target_is_program(text)
        : key == RECEIVER_KEY_MAIL ? !are_addresses(text)
        : key != RECEIVER_KEY_WEBHOOK && (len == 0 || !is_filter(text))) {
        return RECEIVER_ATTRIBUTES[key].expected;
    }
    if (key == RECEIVER_KEY_WEBHOOK && wrong_url(text) != NULL) {
        return wrong_url(text);
    }
    if (!filters && (int)receiver->way != key) {
        receiver->way = (enum receiver_way)key;
        receiver_empty(receiver, key);
    }
    char *to = text_of(receiver, key, &size);
    used = (RECEIVER_ATTRIBUTES[key].type == ATTRIBUTE_RECEIVER_LIST) ? strlen(to) : 0;
    if (used + (used > 0) + len >= size) {
        return key == RECEIVER_KEY_WEBHOOK ? "is too long: it has at most 511 bytes" : filters ? "makes the list longer than 255 characters" : "makes the list longer than 511 characters";
    }
    if (used > 0) {
        to[used++] = ',';
    }
    text_fill(to + used, size - used, text, len);
    return NULL;
}

const char *receiver_value(const struct receiver *receiver, int key)
{
    size_t size = 0;

    if (key == RECEIVER_KEY_SEVERITY) {
        return receiver->severity == SEVERITY_WARNING ? "" : severity_text(receiver->severity);
    }
    return key < RECEIVER_WAYS_N && (int)receiver->way != key ? "" : text_of((struct receiver *)receiver, key, &size);
}

/* ------------------------------------------------------------------ secrets */

const char *receiver_public(const struct receiver *receiver, char ret[RECEIVER_TARGET_SIZE])
{
    return secret_hide(receiver->target, ret, RECEIVER_TARGET_SIZE);
}

bool receiver_is_hidden(const struct receiver *receiver)
{
    const char *host = receiver->way == RECEIVER_WEBHOOK ? behind_scheme(receiver->target) : NULL;

    return host != NULL && streq(host + strcspn(host, "/?#"), "/" RECEIVER_HIDDEN);
}

/* ------------------------------------------------------------------ comparing */

bool receiver_equal(const struct receiver *a, const struct receiver *b)
{
    return a->way == b->way && a->severity == b->severity && streq(a->target, b->target) && streq(a->vips, b->vips) &&
           streq(a->groups, b->groups) && streq(a->nodes, b->nodes);
}

/* Goes back to the last star only, so it takes at most as many steps as both lengths multiplied. */
static bool matches(const char *pattern, const char *name)
{
    const char *star = NULL, *from = NULL;

    while (*name != '\0') {
        if (*pattern == '*') {
            star = ++pattern;
            from = name;
        } else if (*pattern == *name) {
            pattern++;
            name++;
        } else if (star != NULL) {
            pattern = star;
            name = ++from;
        } else {
            return false;
        }
    }
    while (*pattern == '*') {
        pattern++;
    }
    return *pattern == '\0';
}

bool receiver_filter_has(const char *filter, const char *name)
{
    char item[NAME_SIZE];
    bool found = filter[0] == '\0';

    while (!found && *filter != '\0' && receiver_next(&filter, item)) {
        found = matches(item, name);
    }
    return found;
}
