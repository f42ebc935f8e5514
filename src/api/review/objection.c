/* Turns the objections of a review into refusals and warnings, and locates them in the document. */

#include "api/review/objection.h"

#include <stdarg.h>

#include "api/request/refusal.h"
#include "base/heap.h"

enum response
{
    RESPONSE_IGNORE,
    RESPONSE_WARN,
    RESPONSE_REFUSE,
};

static enum response choose_response(const struct review *review, enum objection_level level)
{
    switch (level) {
    case OBJECTION_WARNS:
        return RESPONSE_WARN;
    case OBJECTION_REFUSES_COMMANDS:
        if (review->is_forced) {
            return RESPONSE_IGNORE;
        }
        return review->document != NULL ? RESPONSE_WARN : RESPONSE_REFUSE;
    case OBJECTION_REFUSES:
        return review->is_forced ? RESPONSE_IGNORE : RESPONSE_REFUSE;
    case OBJECTION_FORBIDS:
        break;
    }
    return RESPONSE_REFUSE;
}

bool review_needs_message(struct review *review, enum objection_level level)
{
    enum response response = choose_response(review, level);

    if (response == RESPONSE_WARN && review->n_warnings >= REVIEW_WARNINGS_MAX) {
        review->n_warnings++;
        return false;
    }
    return response != RESPONSE_IGNORE;
}

/* Returns the value of the key `name`, or `map` itself if there is no such key. */
static const struct document_node *descend(const struct document_node *map, const char *name)
{
    if (name == NULL || map->kind != DOCUMENT_MAP) {
        return map;
    }
    FOR_VALUES(value, map) {
        if (streq(value->key->text, name)) {
            return value;
        }
    }
    return map;
}

/* Returns the message, after the position of the objection's attribute if the change is a document. */
static const char *add_position(const struct review *review, const struct objection *objection,
                                const char *message)
{
    char located[DOCUMENT_ERROR_SIZE];

    if (review->document == NULL) {
        return message;
    }
    const struct document_node *at = descend(document_root(review->document), objection->section);
    at = descend(at, objection->name);
    if (objection->attribute != NULL) {
        at = cluster_place(at, objection->attribute);
    }
    (void)document_fault(review->document, at, located, "%s", message); /* The result is always -EINVAL. */
    return api_format(review->call, "%s", located);
}

bool review_object(struct review *review, const struct objection *objection, const char *format, ...)
{
    const struct api_call *call = review->call;
    va_list args;

    if (!review_needs_message(review, objection->level)) {
        return true;
    }
    va_start(args, format);
    const char *message = api_vformat(call, format, args);
    va_end(args);
    if (choose_response(review, objection->level) == RESPONSE_WARN) {
        message = api_format(call, "warning: %s", message);
        value_say(review->arena, review->warnings, "%s", add_position(review, objection, message));
        review->n_warnings++;
        return true;
    }
    if (review->offline_errors != NULL) {
        const char *hint = objection->hint != NULL ? api_format(call, "; %s", objection->hint) : "";

        value_say(review->arena, review->offline_errors, "%s%s", add_position(review, objection, message),
                  hint);
        return true;
    }
    enum error_cause cause = objection->cause;
    if (cause == ERROR_INVALID_ARGUMENT && review->document != NULL) {
        cause = ERROR_INVALID_DOCUMENT;
    }
    api_reject(call, cause, objection->hint, "%s", add_position(review, objection, message));
    call->reply->retry = objection->may_end_soon;
    call->reply->is_retry_brief = objection->may_end_soon;
    return false;
}

const char *review_spell_attribute(const struct review *review, const char *attribute)
{
    if (review->document != NULL) {
        return api_format(review->call, "'%s'", attribute);
    }
    return api_format(review->call, "--%s", attribute);
}

const struct table *review_get_result(struct review *review)
{
    struct outcome outcome;

    if (review->result == NULL) {
        review->result = HEAP_NEW(struct table, 1);
        if (review->result == NULL) {
            review->is_out_of_memory = true;
            return NULL;
        }
        table_copy(review->result, review->table);
        table_apply(review->result, review->table->applied + 1, review->command, &outcome);
        review->is_result_valid = outcome.code == OUTCOME_DONE;
    }
    return review->is_result_valid ? review->result : NULL;
}

const struct settings *review_get_settings(const struct review *review)
{
    const struct command *command = review->command;

    if (command->type == COMMAND_SETTINGS) {
        return &command->settings;
    }
    if (command->type == COMMAND_APPLY && command->apply.has_settings) {
        return &command->apply.settings;
    }
    return &review->table->settings;
}
