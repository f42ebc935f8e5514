/* The types of attributes for what nodes run: programs, hooks, systemd units and health checks. */

#include <string.h>

#include "base/buffer.h"
#include "table/apply/apply.h"
#include "table/arbiter.h"
#include "table/attribute/type.h"
#include "table/detail.h"
#include "table/target.h"
#include "table/vip/units.h"

/* ------------------------------------------------------------------ programs */

static bool is_valid_hook_program_name(const char *name)
{
    if (strlen(name) > HOOK_PROGRAM_MAX_LEN) {
        return false;
    }
    return target_is_program(name);
}

/* Parses the name of a program in hooks-dir into a field of type char[HOOK_PROGRAM_SIZE]. */
static int parse_hook_program_name(struct config_reader *reader, const struct document_node *value,
                                   void *field)
{
    if (!is_valid_hook_program_name(value->text)) {
        return config_refuse(reader, value,
                             "'%.70s' is not a valid program name: expected a file in the nodes' hooks-dir "
                             "(1 to %d letters, digits, '.', '_' and '-'), without a path or arguments",
                             value->text, HOOK_PROGRAM_MAX_LEN);
    }
    text_copy_padded(field, HOOK_PROGRAM_SIZE, value->text, strlen(value->text));
    return 0;
}

/* Parses an attribute whose value is a file name without a path. That is a program in hooks-dir, unless the
 * field `expected` of the attribute's row describes another kind of file. */
static int parse_program_attribute(struct config_reader *reader, const struct document_node *value,
                                   void *object)
{
    const struct attribute *row = reader->key->attribute;

    if (row->expected == NULL) {
        return parse_hook_program_name(reader, value, attribute_get_parsed_field(reader, object));
    }
    if (!target_is_program(value->text)) {
        return config_refuse(reader, value, "expected %s, without a path, found '%.60s'", row->expected,
                             value->text);
    }
    text_copy_padded(attribute_get_parsed_field(reader, object), row->size, value->text, strlen(value->text));
    return 0;
}

static bool validate_program(const struct apply *apply, const struct attribute *row, const void *object)
{
    const char *program = attribute_get_field(row, object);

    if (program[0] != '\0' && !target_is_program(program)) {
        return refuse(apply, OUTCOME_INVALID, "%s is not the name of a program in hooks-dir", program);
    }
    return true;
}

const struct attribute_type ATTRIBUTE_PROGRAM = {
    .kinds = CONFIG_SCALAR | CONFIG_NONE,
    .form = FORM_TEXT,
    .expects = "a program name",
    .parse = parse_program_attribute,
    .format = attribute_format_string,
    .validate = validate_program,
};

static int parse_arbiter(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct table *table = cluster_of(reader)->table;
    char *field = attribute_get_parsed_field(reader, object);
    bool is_keyword = streq(value->text, "unset") || streq(value->text, "auto");

    /* An upgraded cluster may use a program that has a keyword's name. */
    if (!is_keyword || streq(table->settings.arbiter, value->text)) {
        return parse_hook_program_name(reader, value, field);
    }
    text_copy_padded(field, HOOK_PROGRAM_SIZE, ARBITER_UNSET_STORED, strlen(ARBITER_UNSET_STORED));
    return 0;
}

static void format_arbiter(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    const char *arbiter = attribute_get_field(row, object);

    if (streq(arbiter, ARBITER_UNSET_STORED)) {
        writer->put_keyword(writer, "unset");
    } else if (arbiter[0] == '\0' && !writer->is_reply) {
        writer->put_keyword(writer, "none");
    } else {
        writer->put_string(writer, arbiter);
    }
}

const struct attribute_type ATTRIBUTE_ARBITER = {
    .kinds = CONFIG_SCALAR | CONFIG_NONE,
    .form = FORM_TEXT,
    .expects = "unset, none, gateway, or a program name",
    .parse = parse_arbiter,
    .format = format_arbiter,
};

/* ------------------------------------------------------------------ hooks */

static const struct attribute TIMEOUT_ATTRIBUTE = {
    .name = "timeout",
    .type = &ATTRIBUTE_TIME,
    .offset = offsetof(struct hook, timeout_ms),
    .size = sizeof(uint32_t),
    .min = HOOK_TIMEOUT_MIN_MS,
    .max = HOOK_TIMEOUT_MAX_MS,
};

/* Parses one user hook into a struct hook. The value is a program's name, or a map with `run` and `timeout`.
 */
static int parse_user_hook(struct config_reader *reader, const struct document_node *value, void *field)
{
    const struct config_key keys[] = {
        {"run", CONFIG_SCALAR | CONFIG_NONE, true, parse_hook_program_name, offsetof(struct hook, program),
         "a program name", "a file in the nodes' hooks-dir", NULL},
        {"timeout", CONFIG_SCALAR, false, ATTRIBUTE_TIME.parse, 0, NULL,
         "the time after which the program is killed", &TIMEOUT_ATTRIBUTE},
    };
    struct hook *hook = field;
    int err;

    hook->timeout_ms = HOOK_TIMEOUT_DEFAULT_MS;
    if (value->kind == DOCUMENT_SCALAR) {
        err = parse_hook_program_name(reader, value, hook->program);
    } else {
        err = config_read_map(reader, value, keys, countof(keys), hook, NULL);
    }
    if (hook->program[0] == '\0') {
        hook->timeout_ms = 0;
    }
    return err;
}

/* Parses the attribute `hooks` into a field of type struct hook[HOOK_POINTS_N]. */
static int parse_hooks(struct config_reader *reader, const struct document_node *value, void *object)
{
    struct config_key keys[HOOK_POINTS_N];

    for (int i = 0; i < HOOK_POINTS_N; i++) {
        keys[i] = (struct config_key){
            .name = hook_point_text((enum hook_point)i),
            .kinds = CONFIG_SCALAR | CONFIG_MAP | CONFIG_NONE,
            .parse = parse_user_hook,
            .offset = reader->key->attribute->offset + (size_t)i * sizeof(struct hook),
            .expects = "a program name, or a map like {run: NAME, timeout: 2s}",
            .help = "",
        };
    }
    return config_read_map(reader, value, keys, HOOK_POINTS_N, object, NULL);
}

/* In a document, a hook with the default timeout is only its program's name. */
static void format_user_hook(struct attribute_writer *writer, const struct hook *hook)
{
    if (!writer->is_reply && hook->timeout_ms == HOOK_TIMEOUT_DEFAULT_MS) {
        writer->put_string(writer, hook->program);
        return;
    }
    writer->begin_map(writer);
    writer->put_key(writer, "run");
    writer->put_string(writer, hook->program);
    writer->put_key(writer, writer->is_reply ? "timeout_ms" : "timeout");
    ATTRIBUTE_TIME.format(writer, &TIMEOUT_ATTRIBUTE, hook);
    writer->end(writer);
}

static void format_hooks(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    const struct hook *hooks = attribute_get_field(row, object);

    writer->begin_map(writer);
    for (int i = 0; i < HOOK_POINTS_N; i++) {
        if (hooks[i].program[0] != '\0') {
            writer->put_key(writer, hook_point_text((enum hook_point)i));
            format_user_hook(writer, &hooks[i]);
        }
    }
    writer->end(writer);
}

static bool are_hooks_omitted(const struct attribute *row, const void *object)
{
    return !hooks_any(attribute_get_field(row, object));
}

static bool are_hooks_equal(const struct attribute *row, const void *a, const void *b)
{
    return hooks_equal(attribute_get_field(row, a), attribute_get_field(row, b));
}

static bool validate_hooks(const struct apply *apply, const struct attribute *row, const void *object)
{
    return check_hooks(apply, attribute_get_field(row, object));
}

const struct attribute_type ATTRIBUTE_HOOKS = {
    .kinds = CONFIG_MAP | CONFIG_NONE,
    .form = FORM_HOOKS,
    .expects = "a map like {after-take: NAME}",
    .parse = parse_hooks,
    .format = format_hooks,
    .is_omitted = are_hooks_omitted,
    .equal = are_hooks_equal,
    .validate = validate_hooks,
};

/* ------------------------------------------------------------------ systemd units */

/* Appends one item of the attribute `unit` to `list`. As for systemctl, a name without a type is a service.
 */
static int append_unit(struct config_reader *reader, const struct document_node *item, struct buffer *list)
{
    int err = cluster_read_scalar(reader, item, "the name of a systemd unit");
    if (err != 0) {
        return err;
    }
    if (strcasecmp(item->text, "none") == 0) {
        return config_refuse(reader, item, "'%s' stands for an empty list: expected no other items with it",
                             item->text);
    }
    const char *name = FORMAT_TEMP("%s%s", item->text, unit_name_has_type(item->text) ? "" : ".service");
    if (!unit_name_is_valid(name)) {
        return config_refuse(reader, item,
                             "'%.60s' is not the name of a systemd unit: expected one like app.service",
                             item->text);
    }
    if (units_list_contains(list->bytes, name)) {
        return config_refuse(reader, item, "'%.60s' is listed twice", name);
    }
    buffer_append(buffer_append_separator(list, ","), name);
    if (list->lost > 0) {
        return config_refuse(reader, item, "'%.60s' makes the list longer than %zu characters", name,
                             list->size - 1);
    }
    return 0;
}

/* Parses a list of systemd units, and stores it as one comma-separated string. */
static int parse_unit_list(struct config_reader *reader, const struct document_node *value, void *object)
{
    char *field = attribute_get_parsed_field(reader, object);

    memset(field, 0, UNITS_SIZE);
    struct buffer list = buffer_from_array(field, UNITS_SIZE);
    FOR_LISTED(item, value) {
        int err = append_unit(reader, item, &list);
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

static bool validate_unit_list(const struct apply *apply, const struct attribute *row, const void *object)
{
    const char *units = attribute_get_field(row, object);

    if (!units_list_is_valid(units)) {
        return refuse(apply, OUTCOME_INVALID, "%s is not a valid list of systemd units", units);
    }
    return true;
}

const struct attribute_type ATTRIBUTE_UNITS = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST | CONFIG_NONE,
    .form = FORM_NAMES,
    .expects = "a list of systemd units, like [app.service]",
    .parse = parse_unit_list,
    .format = attribute_format_comma_list,
    .validate = validate_unit_list,
};

/* ------------------------------------------------------------------ targets of health checks */

/* Returns NULL if `text` is a valid target for this kind of check, or else a description of what is expected.
 */
static const char *validate_check_target(enum check_kind kind, const char *text)
{
    struct target target;

    if (strlen(text) > CHECK_TARGET_MAX_LEN) {
        return "at most 255 bytes";
    }
    return target_parse(kind, text, &target);
}

static int parse_check_target(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = reader->key->attribute;
    struct check_spec *spec = object;
    /* The first rows of CHECK_ATTRIBUTES are indexed by enum check_kind. */
    enum check_kind kind = (enum check_kind)(row - CHECK_ATTRIBUTES);
    char normalized[CHECK_TARGET_SIZE];
    const char *text = target_meant(kind, value->text, normalized);
    const char *expected = validate_check_target(kind, text);

    if (expected != NULL) {
        return config_refuse(reader, value, "'%.60s' is not a valid target for %s: expected %s", value->text,
                             row->name, expected);
    }
    spec->kind = kind;
    text_copy_padded(spec->target, sizeof spec->target, text, strlen(text));
    return 0;
}

static void format_check_target(struct attribute_writer *writer, const struct attribute *row,
                                const void *object)
{
    const struct check_spec *spec = object;

    writer->put_string(writer, spec->target);
}

static bool is_check_target_omitted(const struct attribute *row, const void *object)
{
    const struct check_spec *spec = object;

    return row != &CHECK_ATTRIBUTES[spec->kind];
}

static bool are_check_targets_equal(const struct attribute *row, const void *a, const void *b)
{
    const struct check_spec *spec_a = a;
    const struct check_spec *spec_b = b;

    return spec_a->kind == spec_b->kind && streq(spec_a->target, spec_b->target);
}

const struct attribute_type ATTRIBUTE_TARGET = {
    .kinds = CONFIG_SCALAR | CONFIG_NONE,
    .form = FORM_WORD,
    .parse = parse_check_target,
    .format = format_check_target,
    .is_omitted = is_check_target_omitted,
    .equal = are_check_targets_equal,
};

/* ------------------------------------------------------------------ options of HTTP checks */

static int parse_check_text(struct config_reader *reader, const struct document_node *value, void *object,
                            bool (*is_valid)(const char *text))
{
    const struct attribute *row = reader->key->attribute;

    if (!is_valid(value->text)) {
        return config_refuse(reader, value, "expected %s, found '%.60s'", row->type->expects, value->text);
    }
    text_copy_padded(attribute_get_parsed_field(reader, object), row->size, value->text, strlen(value->text));
    return 0;
}

static int parse_http_host(struct config_reader *reader, const struct document_node *value, void *object)
{
    return parse_check_text(reader, value, object, check_is_valid_host);
}

static int parse_http_text(struct config_reader *reader, const struct document_node *value, void *object)
{
    return parse_check_text(reader, value, object, check_is_valid_text);
}

const struct attribute_type ATTRIBUTE_HTTP_HOST = {
    .kinds = CONFIG_SCALAR | CONFIG_NONE,
    .form = FORM_TEXT,
    .expects = "a host name like www.example.org",
    .parse = parse_http_host,
    .format = attribute_format_string,
};

const struct attribute_type ATTRIBUTE_HTTP_TEXT = {
    .kinds = CONFIG_SCALAR | CONFIG_NONE,
    .form = FORM_TEXT,
    .expects = "one line of at most 255 bytes, without control characters",
    .parse = parse_http_text,
    .format = attribute_format_string,
};
