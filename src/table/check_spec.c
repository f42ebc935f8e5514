/* Copies, compares and validates the definitions of health checks. */

#include "table/check_spec.h"

#include "base/utf8.h"
#include "table/attribute/type.h"
#include "table/target.h"

#define DIGITS "0123456789"
#define HOST_NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ._-" DIGITS

struct check_spec check_spec_default(void)
{
    struct check_spec spec;

    memset(&spec, 0, sizeof spec);
    FOR_CHECK_OPTIONS(option) {
        attribute_set_number(option, &spec, option->standard);
    }
    return spec;
}

void check_spec_assign(struct check_spec *to, const struct check_spec *from)
{
    memset(to, 0, sizeof *to);
    TEXT_COPY(to->name, from->name);
    TEXT_COPY(to->target, from->target);
    to->kind = from->kind;
    to->port = from->port;
    FOR_CHECK_OPTIONS(option) {
        const char *string = attribute_get_string(option, from);

        if (string != NULL) {
            text_copy((char *)to + option->offset, option->size, string);
        } else {
            attribute_set_number(option, to, attribute_get_number(option, from));
        }
    }
}

bool check_spec_equal(const struct check_spec *a, const struct check_spec *b)
{
    FOR_CHECK_OPTIONS(option) {
        if (!attribute_is_equal(option, a, b)) {
            return false;
        }
    }
    return a->kind == b->kind && a->port == b->port && streq(a->target, b->target);
}

bool check_spec_runs_same(const struct check_spec *a, const struct check_spec *b)
{
    struct check_spec other = *b;

    /* These options only say when the check runs, and what follows from its results. */
    other.every_ms = a->every_ms;
    other.fall = a->fall;
    other.rise = a->rise;
    other.weight = a->weight;
    if (a->scope != CHECK_SCOPE_OWNER && b->scope != CHECK_SCOPE_OWNER) {
        other.scope = a->scope;
    }
    other.release = a->release;
    other.role = a->role;
    TEXT_COPY(other.managed_by, a->managed_by);
    return streq(a->name, b->name) && check_spec_equal(a, &other);
}

uint32_t check_spec_get_min_format(const struct check_spec *spec)
{
    uint32_t format = target_get_min_format(spec);

    FOR_CHECK_OPTIONS(option) {
        if (!attribute_is_omitted(option, spec)) {
            format = MAX(format, option->since);
        }
    }
    if (spec->scope == CHECK_SCOPE_OWNER) {
        format = MAX(format, (uint32_t)CHECK_SCOPE_OWNER_FORMAT);
    }
    return format;
}

/* Returns what follows the name or the bracketed IPv6 address at the start of `text`, or NULL without one. */
static const char *skip_host_name(const char *text)
{
    if (text[0] == '[') {
        size_t len = strspn(text + 1, DIGITS "abcdefABCDEF:.");
        return len > 0 && text[len + 1] == ']' ? text + len + 2 : NULL;
    }
    size_t len = strspn(text, HOST_NAME_CHARACTERS);
    return len > 0 && text[0] != '.' && text[0] != '-' ? text + len : NULL;
}

bool check_is_valid_host(const char *text)
{
    const char *rest = skip_host_name(text);

    if (rest == NULL || strlen(text) > CHECK_TEXT_MAX_LEN) {
        return false;
    }
    if (rest[0] == '\0') {
        return true;
    }
    if (rest[0] != ':' || rest[1 + strspn(rest + 1, DIGITS)] != '\0') {
        return false;
    }
    unsigned long port = strtoul(rest + 1, NULL, 10);
    return port >= 1 && port <= UINT16_MAX;
}

bool check_is_valid_text(const char *text)
{
    if (strlen(text) > CHECK_TEXT_MAX_LEN) {
        return false;
    }
    while (*text != '\0') {
        uint32_t code = 0;

        text += utf8_decode_char(text, &code);
        if (utf8_is_control(code)) {
            return false;
        }
    }
    return true;
}

const char *check_spec_validate_scope(const struct check_spec *spec)
{
    if (spec->scope == CHECK_SCOPE_OWNER && (spec->weight > 0 || spec->role || spec->release)) {
        return "scope owner excludes a weight, a role and all-failed release";
    }
    return NULL;
}

const char *check_spec_validate_options(const struct check_spec *spec)
{
    if (spec->ca[0] != '\0' && !target_is_program(spec->ca)) {
        return "ca must be the name of a file in checks-dir, without a path";
    }
    if (spec->host[0] != '\0' && !check_is_valid_host(spec->host)) {
        return "host must be a host name";
    }
    if (!check_is_valid_text(spec->expect)) {
        return "expect must not contain control characters";
    }
    const char *wrong = check_spec_validate_scope(spec);
    if (wrong != NULL) {
        return wrong;
    }
    return target_wrong_numbers(spec);
}
