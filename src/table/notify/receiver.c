/* This file parses, validates, formats and compares receivers of notifications. */

#include "table/notify/receiver.h"

#include <stdlib.h>
#include <string.h>

#include "base/secret.h"
#include "base/url.h"
#include "table/attribute/type.h"
#include "table/format.h"
#include "table/table.h"
#include "table/target.h"

#define MAIL_ADDRESS_SIZE 256
#define SEVERITY_NAMES "info", "warning", "critical"

static const char *const SEVERITIES[] = {SEVERITY_NAMES};
static_assert(countof(SEVERITIES) == SEVERITIES_N, "each severity has a name");

const char *severity_text(enum severity severity)
{
    return severity < SEVERITIES_N ? SEVERITIES[severity] : "unknown";
}

void receiver_init_defaults(struct receiver *receiver)
{
    memset(receiver, 0, sizeof *receiver);
    receiver->severity = SEVERITY_WARNING;
}

/* Returns whether a string is not empty and has only visible ASCII characters outside `forbidden`. */
static bool has_only_safe_characters(const char *text, const char *forbidden)
{
    for (const char *c = text; *c != '\0'; c++) {
        if (*c <= ' ' || *c > '~' || strchr(forbidden, *c) != NULL) {
            return false;
        }
    }
    return text[0] != '\0';
}

/* Validates the first `len` bytes of `text` as a mail address. A local user such as "root" is allowed. The
 * address must not be able to end an SMTP command, or be mistaken for a command-line option. */
static bool is_valid_mail_address(const char *text, size_t len)
{
    char address[MAIL_ADDRESS_SIZE];

    if (len == 0) {
        return false;
    }
    if (!text_copy_padded(address, sizeof address, text, len)) {
        return false;
    }
    if (!has_only_safe_characters(address, "<>()[]\\,;:\"'`|&$!/")) {
        return false;
    }
    if (address[0] == '-' || address[0] == '.') {
        return false;
    }
    const char *at_sign = strchr(address, '@');
    if (at_sign == NULL) {
        return true;
    }
    const char *domain = at_sign + 1;
    return at_sign > address && domain[0] != '\0' && domain[0] != '.' && strchr(domain, '@') == NULL;
}

static bool is_valid_mail_address_list(const char *text)
{
    for (;;) {
        size_t len = strcspn(text, ",");

        if (!is_valid_mail_address(text, len)) {
            return false;
        }
        if (text[len] == '\0') {
            return true;
        }
        text += len + 1;
    }
}

/* Returns the part of a URL after "http://" or "https://", or NULL if the URL has another scheme. */
static const char *skip_http_scheme(const char *url)
{
    static const char *const SCHEMES[] = {"https://", "http://"};

    FOR_ALL(scheme, SCHEMES) {
        size_t len = strlen(*scheme);

        if (strncasecmp(url, *scheme, len) == 0) {
            return url + len;
        }
    }
    return NULL;
}

/*
 * Returns NULL if `url` is valid for a webhook. Otherwise returns an error message of the kind that
 * `add_item` of struct attribute_type returns.
 */
static const char *validate_webhook_url(const char *url)
{
    if (skip_http_scheme(url) == NULL || !has_only_safe_characters(url, "\"\\<>^`{|}")) {
        return RECEIVER_ATTRIBUTES[RECEIVER_KEY_WEBHOOK].expected;
    }
    return url_validate_authority(url);
}

static bool is_valid_exec_program_name(const char *name)
{
    return strlen(name) <= HOOK_PROGRAM_MAX_LEN && target_is_program(name);
}

bool receiver_read_list_item(const char **cursor, char ret[NAME_SIZE])
{
    size_t len = strcspn(*cursor, ",");

    if (len == 0) {
        return false;
    }
    if (!text_copy_padded(ret, NAME_SIZE, *cursor, len)) {
        return false;
    }
    const char *rest = *cursor + len;
    /* A trailing comma is not skipped, so that the next call fails on it. */
    if (rest[0] == ',' && rest[1] != '\0') {
        rest++;
    }
    *cursor = rest;
    return true;
}

static bool is_valid_name_filter(const char *text)
{
    char name[NAME_SIZE];

    if (text[0] != '\0' && !has_only_safe_characters(text, "\"'\\")) {
        return false;
    }
    while (*text != '\0') {
        if (!receiver_read_list_item(&text, name)) {
            return false;
        }
    }
    return true;
}

/*
 * Returns NULL if the receiver's target is valid for its delivery method. Otherwise returns an error message
 * that continues "notification NAME ...".
 */
static const char *validate_receiver_target(const struct receiver *receiver)
{
    switch (receiver->way) {
    case RECEIVER_MAIL:
        if (!is_valid_mail_address_list(receiver->target)) {
            return "has an invalid mail address";
        }
        break;
    case RECEIVER_WEBHOOK:
        if (validate_webhook_url(receiver->target) != NULL) {
            return "has a webhook that is not an http or https URL";
        }
        if (receiver_has_redacted_url(receiver)) {
            return "has a webhook whose secret part is hidden (" RECEIVER_REDACTED_PATH
                   "): give the full URL";
        }
        break;
    case RECEIVER_EXEC:
        if (!is_valid_exec_program_name(receiver->target)) {
            return "has an invalid program name: use the name of a file in hooks-dir, without a path";
        }
        break;
    }
    return NULL;
}

const char *receiver_validate(const struct receiver *receiver)
{
    if (receiver->way >= RECEIVER_METHODS_N || receiver->severity >= SEVERITIES_N) {
        return "has an unknown delivery method or severity";
    }
    if (receiver->target[0] == '\0') {
        return "needs --mail ADDRESS, --webhook URL or --exec PROGRAM";
    }
    const char *err = validate_receiver_target(receiver);
    if (err != NULL) {
        return err;
    }
    if (!is_valid_name_filter(receiver->vips) || !is_valid_name_filter(receiver->groups) ||
        !is_valid_name_filter(receiver->nodes)) {
        return "has a filter that is not a list of names";
    }
    return NULL;
}

/* Appends `text` to a comma-separated list in a buffer of `size` bytes. Returns false if it does not fit. */
static bool append_to_list(char *list, size_t size, const char *text)
{
    size_t used = strlen(list);
    size_t start = used > 0 ? used + 1 : 0;
    size_t len = strlen(text);

    if (start + len >= size) {
        return false;
    }
    if (used > 0) {
        list[used] = ',';
    }
    return text_copy_padded(list + start, size - start, text, len);
}

/* Sets the receiver's delivery method, and clears a target that belongs to another method. */
static void select_delivery_method(struct receiver *receiver, enum receiver_method way)
{
    if (receiver->way != way) {
        receiver->way = way;
        memset(receiver->target, 0, sizeof receiver->target);
    }
}

static const char *add_mail_addresses(const struct attribute *row, void *object, const char *text,
                                      const char **ret_invalid)
{
    struct receiver *receiver = object;

    if (!is_valid_mail_address_list(text)) {
        return row->expected;
    }
    select_delivery_method(receiver, RECEIVER_MAIL);
    if (!append_to_list(receiver->target, sizeof receiver->target, text)) {
        return "makes the list longer than 511 characters";
    }
    return NULL;
}

static const char *set_webhook_url(const struct attribute *row, void *object, const char *url,
                                   const char **ret_invalid)
{
    struct receiver *receiver = object;
    const char *err = validate_webhook_url(url);

    if (err != NULL) {
        return err;
    }
    select_delivery_method(receiver, RECEIVER_WEBHOOK);
    if (!text_copy_padded(receiver->target, sizeof receiver->target, url, strlen(url))) {
        return "is too long: the limit is 511 bytes";
    }
    return NULL;
}

static const char *set_program_name(const struct attribute *row, void *object, const char *name,
                                    const char **ret_invalid)
{
    struct receiver *receiver = object;
    static_assert(HOOK_PROGRAM_SIZE <= RECEIVER_TARGET_SIZE, "a valid program name fits");

    if (!is_valid_exec_program_name(name)) {
        return row->expected;
    }
    select_delivery_method(receiver, RECEIVER_EXEC);
    text_copy_padded(receiver->target, sizeof receiver->target, name, strlen(name));
    return NULL;
}

static const char *add_names_to_filter(const struct attribute *row, void *object, const char *text,
                                       const char **ret_invalid)
{
    /* These three words stand for the empty filter, which matches everything. */
    if (strcasecmp(text, "all") == 0 || strcasecmp(text, "none") == 0 || streq(text, "*")) {
        return NULL;
    }
    if (text[0] == '\0' || !is_valid_name_filter(text)) {
        return row->expected;
    }
    if (!append_to_list((char *)object + row->offset, row->size, text)) {
        return "makes the list longer than 255 characters";
    }
    return NULL;
}

static void clear_list(const struct attribute *row, void *object)
{
    memset((char *)object + row->offset, 0, row->size);
}

static bool is_other_method(const struct attribute *row, const void *object)
{
    const struct receiver *receiver = object;

    return row != &RECEIVER_ATTRIBUTES[receiver->way];
}

static bool are_targets_equal(const struct attribute *row, const void *a, const void *b)
{
    if (is_other_method(row, a) != is_other_method(row, b)) {
        return false;
    }
    return is_other_method(row, a) || streq(attribute_get_field(row, a), attribute_get_field(row, b));
}

static void format_webhook_url(struct attribute_writer *writer, const struct attribute *row,
                               const void *object)
{
    const struct receiver *receiver = object;
    char redacted[RECEIVER_TARGET_SIZE];

    if (writer->hides_secrets) {
        writer->put_string(writer, receiver_redact_target(receiver, redacted));
    } else {
        writer->put_string(writer, receiver->target);
    }
}

static const struct attribute_type MAIL_LIST = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST,
    .parse = attribute_parse_items,
    .format = attribute_format_comma_list,
    .is_omitted = is_other_method,
    .equal = are_targets_equal,
    .clear = clear_list,
    .add_item = add_mail_addresses,
};

static const struct attribute_type WEBHOOK_URL = {
    .kinds = CONFIG_SCALAR,
    .parse = attribute_parse_items,
    .format = format_webhook_url,
    .is_omitted = is_other_method,
    .equal = are_targets_equal,
    .add_item = set_webhook_url,
    .secret_name = "the URL",
};

static const struct attribute_type PROGRAM_NAME = {
    .kinds = CONFIG_SCALAR,
    .parse = attribute_parse_items,
    .format = attribute_format_string,
    .is_omitted = is_other_method,
    .equal = are_targets_equal,
    .add_item = set_program_name,
};

static const struct attribute_type NAME_FILTER = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST,
    .parse = attribute_parse_items,
    .format = attribute_format_comma_list,
    .clear = clear_list,
    .add_item = add_names_to_filter,
};

#define FIELD(member) offsetof(struct receiver, member), sizeof(((struct receiver *)0)->member)

/* clang-format off */
const struct attribute RECEIVER_ATTRIBUTES[RECEIVER_KEYS_N] = {
    [RECEIVER_KEY_MAIL] = {"mail", 0, &MAIL_LIST, FIELD(target), .expected = "mail addresses, like ops@example.com", .is_lenient = true,
        .value = "ADDRESS,..", .help = "send mail to these addresses"},
    /** Messages are posted to this URL. */
    [RECEIVER_KEY_WEBHOOK] = {"webhook", 0, &WEBHOOK_URL, FIELD(target), .expected = "a URL, like https://chat.example.com/hooks/abc", .is_lenient = true,
        .value = "URL", .help = "POST JSON to this URL, in a format that Slack and Alertmanager accept; instead of the URL you can give a file that contains it, or - for standard input"},
    [RECEIVER_KEY_EXEC] = {"exec", 0, &PROGRAM_NAME, FIELD(target), .expected = "the name of a program in the nodes' hooks-dir, without a path or arguments", .is_lenient = true,
        .value = "PROGRAM", .help = "run this program from the nodes' hooks-dir, with the JSON on its standard input"},
    /** Default: `warning`. */
    [RECEIVER_KEY_SEVERITY] = {"severity", 0, &ATTRIBUTE_WORD, FIELD(severity), .words = {SEVERITY_NAMES}, .standard = SEVERITY_WARNING, .is_lenient = true,
        .value = "SEVERITY", .help = "the lowest severity to report: info, warning (default) or critical"},
    /** Default: `all`. */
    [RECEIVER_KEY_VIPS] = {"vips", 0, &NAME_FILTER, FIELD(vips), .expected = "names of VIPs, like web or db-*", .is_lenient = true,
        .option = "vip", .value = "VIP,..", .help = "report only events of these VIPs; * matches any characters; \"all\" removes the filter"},
    /** Default: `all`. */
    [RECEIVER_KEY_GROUPS] = {"groups", 0, &NAME_FILTER, FIELD(groups), .expected = "names of groups, like web or db-*", .is_lenient = true,
        .option = "group", .value = "GROUP,..", .help = "report only events of the VIPs in these groups; * matches any characters; \"all\" removes the filter"},
    /** Default: `all`. */
    [RECEIVER_KEY_NODES] = {"nodes", 0, &NAME_FILTER, FIELD(nodes), .expected = "names of nodes, like a or rack1-*", .is_lenient = true,
        .option = "node", .value = "A,B", .help = "report only events of these nodes; * matches any characters; \"all\" removes the filter"},
};
/* clang-format on */

const char *receiver_redact_target(const struct receiver *receiver, char ret[RECEIVER_TARGET_SIZE])
{
    return secret_redact(receiver->target, ret, RECEIVER_TARGET_SIZE);
}

bool receiver_has_redacted_url(const struct receiver *receiver)
{
    if (receiver->way != RECEIVER_WEBHOOK) {
        return false;
    }
    const char *host = skip_http_scheme(receiver->target);
    if (host == NULL) {
        return false;
    }
    const char *path = host + strcspn(host, "/?#");
    return streq(path, "/" RECEIVER_REDACTED_PATH);
}

bool receiver_equal(const struct receiver *a, const struct receiver *b)
{
    FOR_ALL(row, RECEIVER_ATTRIBUTES) {
        if (!attribute_is_equal(row, a, b)) {
            return false;
        }
    }
    return true;
}

/* Returns whether a name matches a pattern in which '*' stands for any characters. The search backtracks
 * only to the last '*', so its steps are bounded by the product of the two lengths. fnmatch() would also
 * treat '?' and '[' specially. */
static bool matches_wildcard_pattern(const char *pattern, const char *name)
{
    const char *after_star = NULL;
    const char *star_match_end = NULL;

    while (*name != '\0') {
        if (*pattern == '*') {
            pattern++;
            after_star = pattern;
            star_match_end = name;
        } else if (*pattern == *name) {
            pattern++;
            name++;
        } else if (after_star != NULL) {
            star_match_end++;
            pattern = after_star;
            name = star_match_end;
        } else {
            return false;
        }
    }
    while (*pattern == '*') {
        pattern++;
    }
    return *pattern == '\0';
}

bool receiver_filter_matches(const char *filter, const char *name)
{
    char item[NAME_SIZE];

    if (filter[0] == '\0') {
        return true;
    }
    while (receiver_read_list_item(&filter, item)) {
        if (matches_wildcard_pattern(item, name)) {
            return true;
        }
    }
    return false;
}

bool receiver_awaits_lone_resolution(const struct table *table, const struct receiver *receiver)
{
    return table->format >= LONE_RESOLUTION_FORMAT && !table->settings.retired.has_basic_alarms &&
           receiver->unheld > 0;
}
