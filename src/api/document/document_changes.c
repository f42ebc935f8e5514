/* What a document changes, as the rows of a diff. */

#include <stdlib.h>
#include <string.h>

#include "api/api.h"
#include "api/document/document.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "document/cluster_document.h"
#include "table/attribute/attribute.h"
#include "table/compact_spec.h"
#include "wire/value.h"

#define CHANGES_MAX 1000 /* rows of a diff */

/* Returns a row for each attribute in which `wanted` differs from `now`, which is NULL for a new object. */
static struct value *list_changed_attributes(const struct api_call *call, const struct cluster_document *document,
                                             const struct attribute rows[], int n, const void *now, const void *wanted)
{
    struct value *attributes = value_array(call->arena);
    char from[CLUSTER_VALUE_SIZE], to[CLUSTER_VALUE_SIZE];

    for (int i = 0; i < n; i++) {
        if (rows[i].type == &ATTRIBUTE_SECTION || (now == NULL && (rows[i].type == &ATTRIBUTE_ADDRESS || rows[i].type == &ATTRIBUTE_NAME))) {
            continue;
        }
        cluster_value(call->table, NULL, &rows[i], now, from);
        cluster_value(call->table, document, &rows[i], wanted, to);
        bool hidden = rows[i].type->secret_name != NULL && now != NULL && !attribute_is_equal(&rows[i], now, wanted);
        if (hidden || !streq(from, to)) {
            value_push(call->arena, attributes,
                       value_row(call->arena, "key %s, from %s, to %s", rows[i].name, from[0] != '\0' ? from : NULL, to[0] != '\0' ? to : NULL));
        }
    }
    return attributes;
}

/* What becomes of one object: `now` is NULL of a new one, `wanted` of one that goes. Returns its row. */
static struct value *push(const struct api_call *call, struct value *list, const struct cluster_document *document, const char *what,
                          const char *name, const struct attribute rows[], int n, const void *now, const void *wanted)
{
    struct value *attributes = NULL;
    const char *change = "delete";

    if (wanted != NULL) {
        attributes = list_changed_attributes(call, document, rows, n, now, wanted);
        change = now == NULL ? "add" : "change";
    }
    struct value *row = value_row(call->arena, "what %s, name %s, change %s, attributes %p?", what, name, change, attributes);
    value_push(call->arena, list, row);
    return row;
}

static void push_vip(const struct api_call *call, struct value *list, const struct cluster_document *document, const struct vip_item *item)
{
    bool is_new = !call->table->vips[item->slot].used;
    struct vip_spec now, wanted = vip_spec_expand(&item->spec);

    if (!is_new) {
        cluster_spec(call->table, item->slot, &now);
    }
    memcpy(wanted.name, cluster_vip_name(call->table, document, item->slot), sizeof wanted.name);
    struct value *row = push(call, list, document, "vip", wanted.name, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N, is_new ? NULL : &now, &wanted);
    value_fill(call->arena, row, "address %s", PREFIX_TEXT(&wanted.address));
}

static void push_plain_objects(const struct api_call *call, struct value *list, const struct cluster_document *document, enum object_kind kind)
{
    const struct object_type *type = object_get_type(kind);

    FOR_FIRST(item, document->changes.objects[kind].items, document->changes.objects[kind].n) {
        push(call, list, document, type->name, item->spec.name, type->rows, *type->n_rows, object_find(call->table, kind, item->spec.name),
             item->gone ? NULL : &item->spec);
    }
}

void api_put_document_changes(const struct api_call *call, const struct cluster_document *document, struct value *result)
{
    const struct table *table = call->table;
    struct value *rows = value_array(call->arena);
    uint32_t added = 0, n = 0;

    if (document->changes.has_settings) {
        push(call, rows, NULL, "settings", "settings", SETTING_ATTRIBUTES, SETTING_ATTRIBUTES_N, &table->settings, &document->settings);
    }
    if (document->changes.has_voting) {
        push(call, rows, NULL, "voters", "voters", VOTING_ATTRIBUTES, VOTING_ATTRIBUTES_N, &table->voting, &document->voting);
    }
    push_plain_objects(call, rows, document, OBJECT_CHECK);
    FOR_FIRST(changed_node, document->changed_nodes, document->changes.n_nodes) {
        const struct node *node = &table->nodes[changed_node->node];
        uint16_t now = node->capacity, wanted = changed_node->capacity;
        now = now != 0 ? now : CAPACITY_DEFAULT;
        wanted = wanted != 0 ? wanted : CAPACITY_DEFAULT;
        push(call, rows, NULL, "node", node->name, &NODE_CAPACITY, 1, &now, &wanted);
    }
    FOR_FIRST(wanted, document->changed_groups, document->changes.n_groups) {
        push(call, rows, document, "group", wanted->name, GROUP_ATTRIBUTES, GROUP_ATTRIBUTES_N, object_find(table, OBJECT_GROUP, wanted->name),
             wanted);
    }
    for (uint32_t i = 0; i < document->changes.n_vips; i++) {
        added += !table->vips[document->items[i].slot].used;
        if (n < CHANGES_MAX) {
            push_vip(call, rows, document, &document->items[i]);
            n++;
        }
    }
    for (uint32_t i = 0; i < document->changes.n_deletes && n < CHANGES_MAX; i++, n++) {
        const struct vip *vip = &table->vips[document->deletes[i].vip];
        value_fill(call->arena, push(call, rows, NULL, "vip", vip->name, NULL, 0, vip, NULL), "address %s", PREFIX_TEXT(&vip->address));
    }
    FOR_PLAIN_KINDS(kind) {
        if (kind != OBJECT_CHECK) {
            push_plain_objects(call, rows, document, kind);
        }
    }
    value_fill(call->arena, result, "changes %p, add %u, change %u, delete %u", rows, added, document->changes.n_vips - added, document->changes.n_deletes);
}

/* ---------------------------------------------------------------------------------------------------- the answer */

/* What the answer to an apply has: what changed, and what to wait for. The log keeps it for who asks again. */

void api_pack_note(const struct api_note *note, void **ret, uint32_t *ret_len)
{
    struct value both = { .type = VALUE_MAP }, changes, wait;
    size_t len;

    *ret = NULL;
    *ret_len = 0;
    if (note->changes == NULL || note->wait == NULL || value_failed(note->arena)) {
        return;
    }
    changes = *note->changes;
    wait = *note->wait;
    changes.key = "changes";
    changes.next = &wait;
    wait.key = "wait";
    wait.next = NULL;
    both.n = 2;
    both.items.first = &changes;
    both.items.last = &wait;
    if (value_encode(&both, 0, SESSIONS_ANSWERS_BYTES / 4, ret, &len) == 0) {
        *ret_len = (uint32_t)len;
    }
}

void api_load_result_of_repeated_request(const struct api_call *call)
{
    struct api_note *note = call->view->note;
    const struct session *session = NULL;
    const struct value *both;

    if (sessions_find_request(&call->table->sessions, call->request->id, &session) != SESSION_DUPLICATE || session->answer_size == 0) {
        return;
    }
    uint8_t *bytes = malloc(session->answer_size);
    if (bytes != NULL && sessions_copy_response(&call->table->sessions, session, bytes) &&
        value_decode(note->arena, bytes, session->answer_size, &both) == 0) {
        note->changes = (struct value *)value_get(both, "changes");
        note->wait = (struct value *)value_get(both, "wait");
    }
    free(bytes);
}

void api_put_saved_changes(const struct api_call *call, struct value *result)
{
    struct api_note *note = call->view->note;

    if (note == NULL || note->changes == NULL || value_failed(note->arena)) {
        return;
    }
    for (struct value *item = note->changes->items.first, *next; item != NULL; item = next) {
        next = item->next;
        if (!streq(item->key, "warnings")) {
            value_put_kept(call->arena, result, item->key, item);
        }
    }
    note->changes = NULL;
}

/* The revision is the one that the apply made, whatever came later. */
void api_put_apply_result(const struct api_call *call, const struct outcome *outcome, struct value *result)
{
    value_fill(call->arena, result, "revision %ju", outcome->index > 0 ? outcome->index : call->table->revision);
    api_put_saved_changes(call, result);
}
