/* A map of a document by a table of its keys, and what is wrong in it at its place. */

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "table/attribute/config_map.h"

#include "base/buffer.h"
#include "base/duration.h"
#include "base/near.h"
#include "base/utf8.h"

#define WORDS_SIZE 208 /* of a list of words in a message */
#define NAMED_SIZE 192 /* of what is to be written in place of "- name: web" */
#define OTHERS_SIZE 24 /* of " and 16384 others" */

/* "prefer.a: ": the keys that lead to it; none for the object itself, and for a key that it does not have */
static size_t write_path(const struct document_node *key, char *ret, size_t size)
{
    if (key == NULL || key->line == 0) {
        return 0;
    }
    size_t used = write_path(key->key, ret, size);
    return used + (size_t)snprintf(ret + used, size - used, "%s%.63s", used > 0 ? "." : "", key->text);
}

int config_refuse(struct config_reader *reader, const struct document_node *at, const char *format, ...)
{
    char message[DOCUMENT_ERROR_SIZE];
    va_list args;

    va_start(args, format);
    vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    if (!config_is_request(reader)) {
        return document_fault(reader->document, at, reader->error, "%s", message);
    }
    size_t used = write_path(at->key, reader->error, DOCUMENT_ERROR_SIZE / 2);
    if (used > 0) {
        used += (size_t)snprintf(reader->error + used, DOCUMENT_ERROR_SIZE - used, ": ");
    }
    utf8_escape_misleading(message, reader->error + used, DOCUMENT_ERROR_SIZE - used);
    return -EINVAL;
}

/* "a, b, c", or as many as there is room for: "a, b and 5 others" */
static void join_words(const char *const words[], int n, char ret[WORDS_SIZE])
{
    struct buffer to = buffer_from_array(ret, WORDS_SIZE);
    int i = 0;

    for (; i < n && to.used + strlen(words[i]) + OTHERS_SIZE < WORDS_SIZE; i++) {
        buffer_print(&to, "%s%s", i > 0 ? ", " : "", words[i]);
    }
    if (i < n) {
        buffer_print(&to, " and %d others", n - i);
    }
}

/* The key that has another name in documents of other programs; NULL. */
static const char *known_elsewhere(const char *word, const char *const words[], int n)
{
    static const char *const names[][2] = {
        {"interface", "dev"}, {"device", "dev"}, {"iface", "dev"}, {"nic", "dev"},
        {"ip", "address"}, {"ipaddress", "address"}, {"cidr", "address"},
        {"interval", "every"}, {"period", "every"}, {"url", "http"}, {"script", "exec"}, {"command", "exec"},
        {"priority", "prefer"}, {"weight", "prefer"}, {"hosts", "nodes"}, {"members", "nodes"}, {"track_script", "require"},
        {"backends", "to"}, {"servers", "to"}, {"targets", "to"}, {"endpoints", "to"}, {"real_server", "to"},
        {"virtual_ipaddress", "vips"}, {"virtual_ips", "vips"}, {"virtual-ips", "vips"}, {"addresses", "vips"}, {"ips", "vips"},
    };

    for (size_t i = 0; i < countof(names); i++) {
        if (strcasecmp(word, names[i][0]) != 0) {
            continue;
        }
        for (int k = 0; k < n; k++) {
            if (streq(words[k], names[i][1])) {
                return words[k];
            }
        }
    }
    return NULL;
}

int config_refuse_word(struct config_reader *reader, const struct document_node *at, const char *what,
    const char *const words[], int n)
{
    const char *near = known_elsewhere(at->text, words, n);
    char known[WORDS_SIZE], hint[NEAR_HINT_SIZE];

    if (near == NULL) {
        near = near_name(at->text, words, (size_t)n);
    }
    join_words(words, n, known);
    return config_refuse(reader, at, "'%.40s' is not %s: expected one of %s%s", at->text, what, known, near_hint(near, '\'', hint));
}

bool config_key_is(const char *name, const char *key)
{
    while (*name != '\0' && (*name == *key || (*name == '-' && *key == '_'))) {
        name++;
        key++;
    }
    return *name == '\0' && (*key == '\0' || streq(key, "_ms"));
}

static int find_key(const struct config_reader *reader, const struct config_key keys[], int n, const char *name)
{
    for (int i = 0; i < n; i++) {
        if (streq(keys[i].name, name)) {
            return i;
        }
        if (config_is_request(reader) && config_key_is(keys[i].name, name)) {
            return i;
        }
    }
    return -1;
}

static int refuse_key(struct config_reader *reader, const struct document_node *at, const struct config_key keys[],
    int n)
{
    const char *names[ATTRIBUTES_MAX];

    if (strchr(at->text, ':') != NULL) {
        return config_refuse(reader, at, "'%.60s' is not a key: put a space after the colon", at->text);
    }
    for (int i = 0; i < n; i++) {
        names[i] = keys[i].name;
    }
    return config_refuse_word(reader, at, "a key", names, n);
}

bool config_is_nothing(const struct document_node *value)
{
    static const char *const words[] = {"", "~", "null", "Null", "NULL"};

    if (value->kind != DOCUMENT_SCALAR || value->quoted) {
        return false;
    }
    for (int i = 0; i < (int)countof(words); i++) {
        if (streq(value->text, words[i])) {
            return true;
        }
    }
    return false;
}

int config_refuse_octal(struct config_reader *reader, const struct document_node *value)
{
    size_t digits = strspn(value->text, "0123456789"), zeros = strspn(value->text, "0");

    if (value->quoted || value->text[digits] != '\0' || zeros == 0 || digits == 1) {
        return 0;
    }
    return config_refuse(reader, value, "'%.40s' has a leading zero, which some YAML parsers read as octal: expected %s", value->text,
        value->text + (zeros == digits ? digits - 1 : zeros));
}

bool config_is_none(const struct document_node *value)
{
    if (value->kind == DOCUMENT_LIST && value->n == 1 && value->first->kind == DOCUMENT_SCALAR) {
        value = value->first; /* [none] */
    }
    return config_is_nothing(value) || (value->kind == DOCUMENT_SCALAR && (value->text[0] == '\0' || strcasecmp(value->text, "none") == 0));
}

bool config_is_blank(const struct document_node *value)
{
    if (value->kind == DOCUMENT_LIST && value->n == 1) {
        value = value->first;
    }
    return value->kind == DOCUMENT_SCALAR && value->text[0] == '\0';
}

const char *config_found(const struct document_node *value)
{
    return config_is_nothing(value) ? "nothing" : document_kind_text(value->kind);
}

/* An empty list in the place of an empty map, or the other way round: programs that know one kind of both write that. */
static bool is_other_empty(const struct config_key *key, const struct document_node *value)
{
    return value->kind != DOCUMENT_SCALAR && value->n == 0 && (key->kinds & CONFIG_NONE) != 0 && (key->kinds & (CONFIG_LIST | CONFIG_MAP)) != 0;
}

/* "- name: web" where a map of names is expected: how that is written; "" for another value. */
static const char *named_meant(const struct document_node *value, const struct config_key *key, char ret[NAMED_SIZE])
{
    const struct document_node *item = value->kind == DOCUMENT_LIST && (key->kinds & CONFIG_MAP) != 0 ? value->first : NULL;
    const struct document_node *name = item != NULL && item->kind == DOCUMENT_MAP ? item->first : NULL;

    while (name != NULL && !streq(name->key->text, "name")) {
        name = name->next;
    }
    ret[0] = '\0';
    if (name != NULL && name->kind == DOCUMENT_SCALAR) {
        snprintf(ret, NAMED_SIZE, "; instead of '- name: %.63s', write '%.63s:'", name->text, name->text);
    }
    return ret;
}

static const char *expected(const struct config_key *key, char ret[ATTRIBUTE_EXPECTED_SIZE])
{
    if (key->expects != NULL) {
        return key->expects;
    }
    return attribute_describe_valid_values(key->attribute, ret);
}

static int read_value(struct config_reader *reader, const struct document_node *value, const struct config_key *key,
    void *base)
{
    char text[ATTRIBUTE_EXPECTED_SIZE];
    bool as_given = (key->kinds & CONFIG_AS_GIVEN) != 0 && config_is_request(reader);

    if (!as_given && (key->kinds & CONFIG_NONE) != 0 && config_is_none(value)) {
        return 0;
    }
    if (!as_given && config_is_nothing(value)) {
        return config_refuse(reader, value->key, "'%s' has no value: expected %s", key->name, expected(key, text));
    }
    if (!as_given && (key->kinds & (1u << value->kind)) == 0 && !is_other_empty(key, value)) {
        char named[NAMED_SIZE];
        return config_refuse(reader, value, "'%s' is %s: expected %s%s", key->name, document_kind_text(value->kind),
            expected(key, text), named_meant(value, key, named));
    }
    reader->key = key;
    return key->parse(reader, value, (char *)base + key->offset);
}

int config_defer_error(struct config_reader *reader, int err)
{
    if (err == 0 || reader->collect_error == NULL) {
        return err;
    }
    if (reader->error[0] != '\0') {
        reader->collect_error(reader);
        reader->error[0] = '\0';
    }
    return 0;
}

int config_read_map(struct config_reader *reader, const struct document_node *map, const struct config_key keys[],
    int n, void *base, const struct document_node *ret_values[])
{
    char text[ATTRIBUTE_EXPECTED_SIZE];
    uint64_t given = 0;
    int failure = 0;

    if (ret_values != NULL) {
        memset(ret_values, 0, (size_t)n * sizeof(ret_values[0]));
    }
    FOR_VALUES(value, map) {
        int i = find_key(reader, keys, n, value->key->text);
        if (i >= 0 && config_is_request(reader)) {
            ((struct document_node *)value->key)->text = keys[i].name; /* people are told the name that documents have */
        }
        int err = i < 0 ? refuse_key(reader, value->key, keys, n) : read_value(reader, value, &keys[i], base);
        if (config_defer_error(reader, err) != 0) {
            return err;
        }
        if (err != 0) {
            failure = err;
            continue;
        }
        given |= 1ull << i;
        if (ret_values != NULL) {
            ret_values[i] = value;
        }
    }
    if (failure != 0) {
        return failure;
    }
    for (int i = 0; i < n; i++) {
        if (keys[i].required && !has_bit(given, i)) {
            return config_refuse(reader, map, "key '%s' is missing: expected %s (%s)", keys[i].name, expected(&keys[i], text),
                keys[i].help);
        }
    }
    return 0;
}

int config_check_root(struct config_reader *reader, const char *example)
{
    const struct document_node *root = document_root(reader->document), start = {.line = 1, .column = 1};

    if (root == NULL) {
        return config_refuse(reader, &start, "expected keys and values, like '%s', found nothing", example);
    }
    if (root->kind != DOCUMENT_MAP) {
        return config_refuse(reader, root, "expected keys and values, like '%s', found %s", example, document_kind_text(root->kind));
    }
    return 0;
}

int config_parse_bool(struct config_reader *reader, const struct document_node *value, void *field)
{
    bool yes = strcasecmp(value->text, "true") == 0, no = strcasecmp(value->text, "false") == 0; /* True and TRUE are YAML, too */

    if ((!yes && !no) || value->quoted) {
        return config_refuse(reader, value, "expected true or false, found '%.40s'%s", value->text, yes || no ? " in quotes" : "");
    }
    memcpy(field, &yes, sizeof(yes));
    return 0;
}

int config_read_time(struct config_reader *reader, const struct document_node *value, uint32_t *ret_ms)
{
    const char *key = value->key != NULL ? value->key->text : "", *number = value->text + strspn(value->text, "0");
    size_t digits = strspn(value->text, "0123456789");
    uint64_t ms = 0;

    if (digits > 0 && value->text[digits] == '\0') {
        if (*number == '\0') {
            number--; /* The value has only zeros, so one of them is shown. */
        }
        return config_refuse(reader, value, "'%.40s' lacks a unit: did you mean %.40s%s?", value->text, number,
            strlen(number) > 2 || streq(key, "interval") || streq(key, "margin") ? "ms" : "s");
    } else if (!duration_parse_ms(value->text, &ms)) {
        return config_refuse(reader, value, "'%.40s' is not a duration: expected a number and a unit (ms, s, m, h, d), like 200ms or 60s", value->text);
    }
    *ret_ms = ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
    return 0;
}
