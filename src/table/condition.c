/* Keeps lists of conditions, and composes their messages from the table of kinds. See condition.h. */

#include "table/condition.h"

#include <assert.h>
#include <string.h>

#include "table/vip/units.h"

const char *condition_get_code(enum condition_kind kind, enum condition_view view)
{
    const struct condition_type *type = &CONDITION_TYPES[kind];

    return type->in[view].code != NULL ? type->in[view].code : type->code;
}

const char *condition_get_message(enum condition_kind kind, enum condition_view view)
{
    return CONDITION_TYPES[kind].in[view].message;
}

/* Returns the placeholder with which `text` begins, or NULL. `list` may be NULL. */
static const struct placeholder *find_placeholder(const struct placeholder *list, const char *text)
{
    for (const struct placeholder *item = list; item != NULL && item->name != NULL; item++) {
        if (strncmp(text, item->name, strlen(item->name)) == 0) {
            return item;
        }
    }
    return NULL;
}

static void expand_template(const char *template, const struct placeholder *placeholders,
                            const struct placeholder *extra, struct buffer *out)
{
    const char *rest = template;

    for (const char *brace = strchr(rest, '{'); brace != NULL; brace = strchr(rest, '{')) {
        const struct placeholder *placeholder = find_placeholder(placeholders, brace);
        if (placeholder == NULL) {
            placeholder = find_placeholder(extra, brace);
        }
        assert(placeholder != NULL);
        buffer_print(out, "%.*s%s", (int)(brace - rest), rest, placeholder->text);
        rest = brace + strlen(placeholder->name);
    }
    buffer_print(out, "%s", rest);
}

void condition_expand_template(const char *template, const struct placeholder *placeholders,
                               struct buffer *out)
{
    expand_template(template, placeholders, NULL, out);
}

void condition_write_text(const struct table *table, const struct condition *condition, const char *template,
                          const struct placeholder *extra, struct buffer *out)
{
    const struct node *node = condition->node != SLOT_NONE ? &table->nodes[condition->node] : NULL;
    const struct vip *vip = condition->vip != SLOT_NONE ? &table->vips[condition->vip] : NULL;
    const struct placeholder placeholders[] = {
        {"{detail}", condition->detail},
        {"{node}", node != NULL ? node->name : ""},
        {"{vip}", vip != NULL ? vip->name : ""},
        {"{program}", vip != NULL ? vip->settings.attach : ""},
        {"{units}", vip != NULL ? units_get_list(table, vip) : ""},
        {NULL, NULL},
    };

    expand_template(template, placeholders, extra, out);
}

void condition_describe(const struct table *table, const struct condition *condition,
                        enum condition_view view, char *ret, size_t size)
{
    const char *template = condition_get_message(condition->kind, view);
    struct buffer out = buffer_from_array(ret, size);

    assert(template != NULL);
    condition_write_text(table, condition, template, NULL, &out);
}

void conditions_init(struct conditions *list, int node, int vip)
{
    list->node = node;
    list->vip = vip;
    list->n = 0;
}

struct condition *conditions_add(struct conditions *list, enum condition_kind kind, const char *detail)
{
    assert(list->n < CONDITIONS_MAX);
    struct condition *condition = &list->items[list->n];

    *condition = (struct condition){.kind = kind, .node = list->node, .vip = list->vip};
    TEXT_COPY(condition->detail, detail);
    list->n++;
    return condition;
}

const struct condition *conditions_find_for_view(const struct conditions *list, enum condition_view view)
{
    FOR_FIRST(condition, list->items, list->n) {
        if (condition_get_message(condition->kind, view) != NULL) {
            return condition;
        }
    }
    return NULL;
}

bool conditions_include(const struct conditions *list, enum condition_kind kind)
{
    FOR_FIRST(condition, list->items, list->n) {
        if (condition->kind == kind) {
            return true;
        }
    }
    return false;
}
