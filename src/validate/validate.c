/* Applies a document to an empty table, and collects the errors of each step that `apply` takes. */

#include "validate/validate.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "api/review/result_warnings.h"
#include "api/review/review.h"
#include "base/heap.h"
#include "document/cluster_warning.h"
#include "table/format.h"
#include "table/timing.h"

#define MESSAGES_BYTES_MAX (256u << 20)

struct validator
{
    struct cluster_reader
        reader; /* This member must come first, because collect_error() receives its address. */
    struct value_arena arena;
    struct value *errors;
    struct value *warnings;
    struct cluster_document wanted;
    struct table table;
    struct api_daemon daemon; /* The rules see a daemon that has no reports, and no core. */
};

static void collect_error(struct config_reader *config)
{
    struct validator *validator = (struct validator *)config;
    char *hint = validator->reader.hint;

    value_say(&validator->arena, validator->errors, "%s%s%s", config->error, hint[0] != '\0' ? "; " : "",
              hint);
    hint[0] = '\0';
}

static struct command make_command(const struct table *table, const struct apply_command *changes)
{
    struct command command = {.type = COMMAND_APPLY, .format = table->format, .apply = *changes};

    command.apply.revision = table_get_definitions_index(table);
    return command;
}

static struct outcome apply_changes(struct table *table, const struct apply_command *changes)
{
    const struct command command = make_command(table, changes);
    struct outcome outcome;

    table_apply(table, table->applied + 1, &command, &outcome);
    return outcome;
}

/* ------------------------------------------------------------------ the errors that only the table finds */

/* Reports that the table has rejected the object `name`, or the whole section if that is NULL. */
static void report_outcome(struct validator *validator, const struct outcome *outcome, const char *section,
                           const char *name)
{
    struct config_reader *config = &validator->reader.config;
    const struct document_node *at = cluster_place(document_root(config->document), section);

    if (outcome->code == OUTCOME_DONE) {
        return;
    }
    if (outcome->code == OUTCOME_NOT_FOUND && validator->errors->n > 0) {
        return; /* The object refers to an invalid one. */
    }
    if (name != NULL) {
        at = cluster_place(at, name);
    }
    config_defer_error(config, config_refuse(config, at, "%s", outcome->detail));
}

/* Adds the VIPs to the table. If that fails, it tries each half, until it knows which VIPs are invalid.
 * Returns false once a limit is reached, which further VIPs would exceed too. */
static bool bisect_vips(struct validator *validator, const struct vip_item *items, uint32_t n)
{
    const struct outcome outcome =
        apply_changes(&validator->table, &(struct apply_command){.vips = items, .n_vips = n});

    if (n == 0 || outcome.code == OUTCOME_DONE) {
        return true;
    }
    if (n == 1) {
        report_outcome(validator, &outcome, "vips", items->spec.name);
        return outcome.code != OUTCOME_LIMIT;
    }
    return bisect_vips(validator, items, n / 2) && bisect_vips(validator, items + n / 2, n - n / 2);
}

static void apply_each_object(struct validator *validator, enum object_kind kind)
{
    const struct object_list *list = &validator->wanted.changes.objects[kind];

    for (uint32_t i = 0; i < list->n; i++) {
        const struct object_item *item = &list->items[i];
        struct apply_command part = {0};

        part.objects[kind] = (struct object_list){.items = item, .n = 1};
        const struct outcome outcome = apply_changes(&validator->table, &part);
        report_outcome(validator, &outcome, object_get_type(kind)->section, item->spec.name);
    }
}

/* The table stops at the first error, and knows no positions. It therefore gets the document in parts. */
static void apply_in_parts(struct validator *validator)
{
    struct cluster_document *wanted = &validator->wanted;
    const struct apply_command settings = {.has_settings = wanted->changes.has_settings,
                                           .settings = wanted->settings};
    const struct apply_command voters = {.has_voting = wanted->changes.has_voting, .voting = wanted->voting};
    struct outcome outcome = apply_changes(&validator->table, &settings);

    report_outcome(validator, &outcome, "settings", NULL);
    outcome = apply_changes(&validator->table, &voters);
    report_outcome(validator, &outcome, "voters", NULL);
    apply_each_object(validator, OBJECT_CHECK);
    FOR_FIRST(group, wanted->changed_groups, wanted->changes.n_groups) {
        outcome = apply_changes(&validator->table, &(struct apply_command){.groups = group, .n_groups = 1});
        report_outcome(validator, &outcome, "groups", group->name);
    }
    FOR_FIRST(item, wanted->items, wanted->changes.n_vips) {
        item->spec.settings.n_apart =
            0; /* These may refer to a later part, and the reader has validated them. */
    }
    bisect_vips(validator, wanted->items, wanted->changes.n_vips);
    FOR_PLAIN_KINDS(kind)
    {
        if (kind != OBJECT_CHECK) {
            apply_each_object(validator, kind);
        }
    }
}

/* ------------------------------------------------------------------ the steps of `apply` */

static void init_table(struct table *table)
{
    table->cluster_id = 1;
    table->format = FORMAT_LAST;
    table->timing = *timing_get_step(timing_find_step_for_interval(timing_range_default().fastest_ms));
    table->settings = table_settings_default();
    table->settings = cluster_get_default_settings(table);
}

/* Returns false if memory has run out. */
static bool review_changes(struct validator *validator)
{
    const struct api_view view = {.table = &validator->table, .daemon = &validator->daemon};
    const struct api_call call = API_INTERNAL_CALL(&view, &validator->arena);
    const struct command command = make_command(&validator->table, &validator->wanted.changes);
    const struct change change = {.command = &command,
                                  .document = validator->reader.config.document,
                                  .offline_errors = validator->errors};

    return api_review_change(&call, &change, &validator->arena, validator->warnings);
}

/* Returns false if memory has run out. */
static bool validate_tree(struct validator *validator)
{
    struct cluster_reader *reader = &validator->reader;

    init_table(&validator->table);
    config_defer_error(&reader->config, cluster_read(reader));
    if (document_root(reader->config.document) == NULL) {
        return true;
    }
    config_defer_error(&reader->config, cluster_judge(reader));
    if (!review_changes(validator)) {
        return false;
    }
    struct outcome outcome = apply_changes(&validator->table, &validator->wanted.changes);
    if (outcome.code == OUTCOME_DONE) {
        api_warn_of_result(&validator->table, outcome.index, NULL, &validator->arena, validator->warnings);
    } else {
        apply_in_parts(validator);
    }
    if (validator->errors->n > 0) {
        return true;
    }
    report_outcome(validator, &outcome, "vips",
                   NULL); /* Each part may be valid, although the whole is not. */
    cluster_warn_of_lifted_restrictions(reader->config.document, &validator->arena, validator->warnings);
    cluster_note_retired_settings(reader->config.document, &validator->arena, validator->warnings);
    return true;
}

static int compare_messages(const void *a, const void *b)
{
    return strverscmp(*(char *const *)a, *(char *const *)b);
}

/* Returns false if memory has run out. */
static bool copy_sorted_messages(const struct value *messages, struct validation_messages *ret)
{
    ret->items = HEAP_NEW(char *, messages->n + 1);
    if (ret->items == NULL) {
        return false;
    }
    FOR_ITEMS(message, messages) {
        ret->items[ret->n] = strdup(value_as_string(message, ""));
        if (ret->items[ret->n] == NULL) {
            return false;
        }
        ret->n++;
    }
    qsort((void *)ret->items, ret->n, sizeof ret->items[0], compare_messages);
    return true;
}

int validate_document(const char *name, const void *bytes, size_t size, struct validation *ret)
{
    AUTO_FREE struct validator *validator = HEAP_NEW(struct validator, 1);
    char error[DOCUMENT_ERROR_SIZE] = "";
    struct document *document = NULL;

    *ret = (struct validation){0};
    if (validator == NULL) {
        return -ENOMEM;
    }
    int err = document_parse(name, bytes, size, &document, error);
    validator->reader = (struct cluster_reader){
        .config = {.document = document, .error = error, .collect_error = collect_error},
        .table = &validator->table,
        .offline_table = &validator->table,
        .into = &validator->wanted,
        .omission = OMISSION_RESETS,
    };
    value_arena_init(&validator->arena, MESSAGES_BYTES_MAX);
    validator->errors = value_array(&validator->arena);
    validator->warnings = value_array(&validator->arena);
    config_defer_error(&validator->reader.config, err);

    bool has_memory = err != -ENOMEM && !value_failed(&validator->arena);
    if (has_memory && document != NULL) {
        has_memory = validate_tree(validator) && !value_failed(&validator->arena);
    }
    has_memory = has_memory && copy_sorted_messages(validator->errors, &ret->errors) &&
                 copy_sorted_messages(validator->warnings, &ret->warnings);
    value_arena_close(&validator->arena);
    document_free(document);
    return has_memory ? 0 : -ENOMEM;
}

static void clear_messages(struct validation_messages *messages)
{
    FOR_FIRST(item, messages->items, messages->n) {
        free(*item);
    }
    free((void *)messages->items);
    *messages = (struct validation_messages){0};
}

void validation_clear(struct validation *validation)
{
    clear_messages(&validation->errors);
    clear_messages(&validation->warnings);
}
