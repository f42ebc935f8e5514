/* The text of the cluster's document: what a request brings along, an earlier revision that is kept, the present one. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/api.h"
#include "api/document/document.h"
#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/refusal.h"
#include "base/buffer.h"
#include "document/cluster_document.h"
#include "document/deflated.h"
#include "wire/value.h"

#define PIECE_BYTES (32u << 10)

bool api_has_document(const char *op)
{
    return streq(op, "apply") || streq(op, "diff") || streq(op, "rollback");
}

bool api_wants_undo(const struct control_request *request)
{
    return streq(request->op, "apply") && value_get_bool(request->args, "undo", false);
}

/* The pieces of `text`, joined; NULL after the refusal. */
static char *join(const struct api_call *call, size_t *ret_len)
{
    const struct value *pieces = api_get_arg(call, "text");
    size_t len = 0;

    if (!value_is(pieces, VALUE_ARRAY)) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "the request contains no document");
        return NULL;
    }
    FOR_ITEMS(piece, pieces) {
        len += strlen(value_as_string(piece, ""));
    }
    char *text = malloc(len + 1);
    if (text == NULL) {
        api_reject(call, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
        return NULL;
    }
    struct buffer joined = buffer_from_array(text, len + 1);
    FOR_ITEMS(piece, pieces) {
        buffer_append(&joined, value_as_string(piece, ""));
    }
    *ret_len = len;
    return text;
}

static const struct kept_document *find_kept(const struct table *table, uint64_t revision)
{
    for (uint64_t i = 0; i < table->n_kept && i < KEPT_MAX; i++) {
        if (table->kept[i].revision == revision && table->kept[i].size > 0) {
            return &table->kept[i];
        }
    }
    return NULL;
}

static char *kept_text(const struct api_call *call, size_t *ret_len)
{
    uint64_t revision = value_as_uint(api_get_arg(call, "revision"), 0);
    const struct kept_document *kept = find_kept(call->table, revision);
    char *text;

    if (kept == NULL && revision == call->table->revision) {
        api_reject(call, ERROR_REVISION_CHANGED, "vipctl revisions lists the earlier revisions", "the cluster is already at revision %ju",
                   revision);
        return NULL;
    }
    if (kept == NULL) {
        api_reject(call, ERROR_REVISION_NOT_KEPT, "vipctl revisions lists the available revisions", "the document of revision %ju is not kept",
                   revision);
        return NULL;
    }
    int r = deflated_extract_text(kept->text, kept->size, DOCUMENT_SIZE_MAX, &text, ret_len);
    if (r < 0) {
        api_reject(call, ERROR_FILE_ERROR, "vipctl revisions lists the other revisions", "the document of revision %ju cannot be read: %s",
                   revision, strerror(-r));
        return NULL;
    }
    return text;
}

void api_get_document_name(const struct control_request *request, char ret[API_SOURCE_SIZE])
{
    if (streq(request->op, "rollback")) {
        snprintf(ret, API_SOURCE_SIZE, "revision %ju", value_get_uint(request->args, "revision", 0));
    } else {
        snprintf(ret, API_SOURCE_SIZE, "%s", value_get_string(request->args, "name", "document"));
    }
}

int api_document_text(const struct api_view *view, const struct control_request *request, struct value_arena *arena,
                      char **ret, size_t *ret_len, char ret_name[API_SOURCE_SIZE], struct control_reply *ret_reply)
{
    struct control_reply reply = { .code = CONTROL_FAILED };
    const struct api_call call = api_make_call(view, request, arena, &reply);
    char *text;

    if (streq(request->op, "rollback")) {
        text = kept_text(&call, ret_len);
    } else {
        text = join(&call, ret_len);
    }
    if (text == NULL) {
        *ret_reply = reply;
        return API_ANSWERED;
    }
    api_get_document_name(request, ret_name);
    *ret = text;
    return 0;
}

static bool has_secrets(const struct table *table)
{
    char shown[RECEIVER_TARGET_SIZE];
    bool has = false;

    for (int i = 0; i < RECEIVERS_MAX && !has; i++) {
        has = !streq(receiver_redact_target(&table->receivers[i], shown), table->receivers[i].target);
    }
    return has;
}

static struct buffer write_document(const struct table *table, bool hides, const struct settings *defaults)
{
    struct cluster_text text = { .to.lost = 1, .hides = hides, .defaults = defaults };

    for (size_t size = DOCUMENT_SIZE_MAX; text.to.lost > 0; size *= 2) { /* as much of it as is written takes memory */
        free(text.to.bytes);
        text.to = (struct buffer){ .bytes = malloc(size), .size = size };
        if (text.to.bytes != NULL) {
            cluster_write(table, &text);
        }
    }
    return text.to;
}

struct buffer api_write_document_to_keep(const struct table *table)
{
    return write_document(table, false, NULL);
}

struct value *api_export_document(const struct api_call *call)
{
    bool hides = !value_as_bool(api_get_arg(call, "secrets"), false);
    const struct settings defaults = cluster_get_default_settings(call->table);
    struct buffer text = write_document(call->table, hides, &defaults);
    struct value *pieces = value_array(call->arena);

    if (text.bytes == NULL) {
        api_reject(call, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
        return NULL;
    }
    for (size_t at = 0; at < text.used; at += PIECE_BYTES) {
        value_push(call->arena, pieces, value_text(call->arena, text.bytes + at, MIN(text.used - at, PIECE_BYTES)));
    }
    free(text.bytes);
    return value_row(call->arena, "cluster %s, revision %ju, text %p, secrets %d?", call->table->cluster, call->table->revision, pieces,
                     !hides && has_secrets(call->table));
}

/* {rows}: the revisions that can be gone back to, the oldest first, and the present one. */
struct value *api_list_revisions(const struct api_call *call)
{
    const struct table *table = call->table;
    struct value *rows = value_array(call->arena);

    for (uint64_t i = table->n_kept > KEPT_MAX ? table->n_kept - KEPT_MAX : 0; i < table->n_kept; i++) {
        const struct kept_document *kept = &table->kept[i % KEPT_MAX];

        value_push(call->arena, rows, value_row(call->arena, "revision %ju, until_ms %jd, bytes %ju", kept->revision, kept->until_ms,
                                                (uintmax_t)deflated_get_text_len(kept->text, kept->size)));
    }
    value_push(call->arena, rows, value_row(call->arena, "revision %ju, current %d", table->revision, true));
    const struct last_apply *last = &table->last_apply;
    return value_row(call->arena, "rows %p, last_apply %p", rows,
                     value_row(call->arena, "revision %ju, previous %ju, undone %d, is_current %d", last->revision, last->previous,
                               last->state == UNDO_DONE && !last->is_command, last->revision == table->revision && !last->is_command));
}
