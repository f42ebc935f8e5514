/* The cluster's document: diff, apply, rollback (docs/design/documents.md).
 *
 * Happy path of apply: api_document_text() (document_text.c) puts the text together, the caller has it parsed off the loop and comes with the
 * tree; it is read, judged against the table as it now is, and becomes one command. What is wrong is refused with
 * its place. When the command goes stale, all of it is done again on the new table. */

#include "api/dispatch/document.h"
#include "api/document/document.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "api/api.h"
#include "api/dispatch/command.h"
#include "api/dispatch/outcome.h"
#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/refusal.h"
#include "api/review/review.h"
#include "document/cluster_document.h"
#include "document/cluster_warning.h"
#include "document/deflated.h"
#include "table/object_command.h"
#include "wire/command.h"
#include "wire/value.h"

#define KEPT_PLAIN_BYTES_MAX 65536u /* A larger document is kept compressed. */

/* ------------------------------------------------------------------ diff and apply */

static enum cluster_omission get_omission(const struct api_call *call)
{
    if (streq(call->request->op, "rollback")) {
        return OMISSION_ROLLS_BACK;
    }
    return value_as_bool(api_get_arg(call, "prune"), false) ? OMISSION_RESETS : OMISSION_KEEPS;
}

/* Only --prune and a rollback delete objects, whether or not the request has --force. Returns false after rejecting the request. */
static bool validate_deletions(const struct api_call *call, const struct cluster_document *document)
{
    return get_omission(call) != OMISSION_KEEPS || api_require_no_deletions(call, document);
}

/* Reads and judges into the scratch's document; false after the refusal. */
static bool judge(const struct api_call *call, bool force, struct cluster_document **ret)
{
    const struct api_note *note = call->view->note;
    char error[CONFIG_ERROR_SIZE];
    struct cluster_reader reader = { .config = { .document = note == NULL ? NULL : note->document, .error = error },
                                     .table = call->table,
                                     .into = &call->scratch->document,
                                     .omission = get_omission(call),
                                     .force = force,
                                     .when_free = value_as_bool(api_get_arg(call, "when_free"), false) };

    reader.previews_when_free = streq(call->request->op, "diff") || (reader.when_free && call->request->dry_run);
    if (note == NULL || note->document == NULL) {
        api_reject(call, ERROR_INVALID_DOCUMENT, NULL, "%s", note != NULL && note->error != NULL ? note->error : "the request contains no document");
        return false;
    }
    int err = cluster_read(&reader);
    if (err == 0) {
        err = cluster_judge(&reader);
    }
    if (err != 0) {
        api_reject(call, reader.cause, api_format(call, "%s", reader.hint), "%s", error);
        call->reply->retry = reader.retry;
        return false;
    }
    *ret = reader.into;
    return true;
}

/* What is replaced, to go back to: as it is where it fits, else compressed. False: it does not fit. */
static bool keep(const struct api_call *call, struct command *command)
{
    struct api_scratch *scratch = call->scratch;
    struct buffer text = api_write_document_to_keep(call->table);
    size_t size = text.bytes != NULL ? text.used : SIZE_MAX;
    uint32_t kept_size = (uint32_t)size;
    bool fits = size <= KEPT_PLAIN_BYTES_MAX && size <= sizeof scratch->kept, kept = true;

    if (fits) {
        memcpy(scratch->kept, text.bytes, size);
    } else {
        kept = size <= DOCUMENT_SIZE_MAX && deflated_compress_text(text.bytes, size, scratch->kept, sizeof scratch->kept, &kept_size) >= 0;
    }
    free(text.bytes);
    if (kept) {
        command->apply.kept_size = kept_size;
        command->apply.kept = scratch->kept;
    }
    return kept;
}

#define NOT_KEPT "the current document is too large to keep, so this apply could not be rolled back"
#define NOT_KEPT_HINT "save it to a file with vipctl export --state, then use --force to apply anyway"

bool api_make_service_change_undoable(const struct api_call *call, struct command *command)
{
    const struct service service = command->service.spec; /* The new command overwrites the old one. */
    const struct object_change change = {.kind = OBJECT_SERVICE, .name = service.name, .spec = &service};

    object_command_write_as_list(command, call->table, &change, call->scratch->document.sections[OBJECT_SERVICE].changes);
    if (!keep(call, command)) {
        api_reject(call, ERROR_NO_ROLLBACK, "use --force to make the change anyway",
                   "the current document is too large to keep, so this change could not be undone");
        return false;
    }
    return true;
}

/* Builds and reviews the command that an apply would propose. With `is_lenient`, nothing is refused for being unsafe. Returns false after
 * rejecting the request. */
static bool preview(const struct api_call *call, bool is_lenient, struct command *ret, struct value **ret_warnings)
{
    bool force = is_lenient || call->request->force;
    struct cluster_document *document;

    if (!judge(call, force, &document)) {
        return false;
    }
    if (!is_lenient && !validate_deletions(call, document)) {
        return false;
    }
    *ret = (struct command){.type = COMMAND_APPLY, .format = call->table->format, .at_ms = call->view->wall_ms, .is_forced = force, .apply = document->changes};
    *ret_warnings = value_array(call->arena);
    const struct change change = {.command = ret, .document = call->view->note->document, .is_forced = force};
    return !cluster_changes(&document->changes) || api_review_change(call, &change, call->arena, *ret_warnings);
}

/* What apply would refuse as unsafe is shown with the reason: how else would one see what --force does? The table has a say, too: what it would
 * refuse of an apply is refused here; what could not be taken back is unsafe. */
struct value *api_diff_document(const struct api_call *call)
{
    struct control_reply *reply = call->reply, begun = *reply;
    const struct cluster_document *document = &call->scratch->document;
    struct value *result = value_map(call->arena);
    struct value *warnings;
    struct command command;
    struct outcome outcome;

    if (!preview(call, false, &command, &warnings)) {
        if (reply->code != CONTROL_UNSAFE) {
            return NULL;
        }
        value_fill(call->arena, result, "unsafe %s, hint %s", reply->error, reply->hint);
        *reply = begun;
        if (!preview(call, true, &command, &warnings)) {
            return NULL;
        }
    }
    bool changes = cluster_changes(&document->changes);
    const struct api_effects effects = api_trial(call->view, &command, call->arena, &outcome);
    if (changes && outcome.code != OUTCOME_DONE && outcome.code != OUTCOME_STALE) {
        api_outcome(call->view, call->request, &outcome, call->arena, reply);
        return NULL;
    }
    if (changes && value_get(result, "unsafe") == NULL && !call->request->force && !keep(call, &command)) {
        value_fill(call->arena, result, "unsafe %s, hint %s", NOT_KEPT, NOT_KEPT_HINT);
    }
    value_fill(call->arena, result, "differs %d, revision %ju", changes, call->table->revision);
    api_put_document_changes(call, document, result);
    api_put_predicted_effects(call->arena, result, &effects);
    api_append_warnings(call->arena, warnings, effects.warnings);
    cluster_warn_of_lifted_restrictions(call->view->note->document, call->arena, warnings);
    cluster_note_retired_settings(call->view->note->document, call->arena, warnings);
    api_put_warnings(call->arena, result, warnings);
    return result;
}

/* What a client waits for: the VIPs that change, by name, and those that go, by address. Where none does, those of the document: the same
 * one again is no more real than it was the first time. When they are too many for one request, all VIPs. */
static struct value *wait_of(const struct api_call *call, const struct cluster_document *document)
{
    struct value *wait = value_map(call->arena), *names = value_array(call->arena);
    bool none = document->changes.n_vips + document->changes.n_deletes == 0 && document->has_vips;

    if ((none ? document->n_vips : document->changes.n_vips + document->changes.n_deletes) > API_VIPS_MAX) {
        return wait;
    }
    if (none) {
        for (uint32_t i = 0; i < document->n_vips; i++) {
            value_say(call->arena, names, "%s", call->table->vips[document->vips[i].item.slot].name);
        }
    }
    FOR_FIRST(item, document->items, document->changes.n_vips) {
        value_say(call->arena, names, "%s", cluster_vip_name(call->table, document, item->slot));
    }
    FOR_FIRST(delete, document->deletes, document->changes.n_deletes) {
        const struct vip *vip = &call->table->vips[delete->vip];

        if (addr_zone(&vip->address.addr) != 0) {
            value_say(call->arena, names, "%s%%%s", ADDR_TEXT(&vip->address.addr), vip->settings.dev);
        } else {
            value_say(call->arena, names, "%s", ADDR_TEXT(&vip->address.addr));
        }
    }
    return value_fill(call->arena, wait, "vips %p, until %s", names, "apply");
}

static bool revision_is(const struct api_call *call)
{
    const struct value *wanted = api_get_arg(call, "if_rev");

    if (wanted == NULL || value_as_uint(wanted, 0) == call->table->revision) {
        return true;
    }
    api_reject(call, ERROR_REVISION_CHANGED, "vipctl diff -f FILE shows what would change now; vipctl history shows who changed the configuration",
               "the cluster is at revision %ju, not %ju", call->table->revision,
               value_as_uint(wanted, 0));
    return false;
}

/* The answer's rows and what to wait for must outlive this attempt: they are the call's. */
static void note_changes(const struct api_call *call, const struct cluster_document *document)
{
    struct api_note *note = call->view->note;
    struct api_call lasting = *call;

    lasting.arena = note->arena;
    note->changes = value_map(note->arena);
    api_put_document_changes(&lasting, document, note->changes);
    note->wait = wait_of(&lasting, document);
}

bool api_apply_document(const struct api_call *call, struct command *command)
{
    struct cluster_document *document;
    char source[API_SOURCE_SIZE];
    size_t len;

    if (!revision_is(call)) {
        return false;
    }
    if (!judge(call, call->request->force, &document) || !validate_deletions(call, document)) {
        return false;
    }
    api_get_document_name(call->request, source);
    command->type = COMMAND_APPLY;
    command->apply = document->changes;
    if (document->has_vips) {
        command->probe_rule = api_get_probe_rule(call);
    }
    TEXT_PRINT(command->apply.source, "%.63s",
             strrchr(source, '/') != NULL ? strrchr(source, '/') + 1 : source);
    if (command->apply.source[0] == '\0') {
        TEXT_COPY(command->apply.source, "document"); /* The table tells a document from other changes by its name. */
    }
    if (streq(call->request->op, "rollback")) {
        command->apply.is_rollback = true;
        command->apply.restores = value_as_uint(api_get_arg(call, "revision"), 0);
    }
    if (cluster_changes(&document->changes) && !keep(call, command) && (!call->request->force || api_wants_undo(call->request))) {
        api_reject(call, ERROR_NO_ROLLBACK, api_wants_undo(call->request) ? NOT_KEPT_HINT ", without --undo" : NOT_KEPT_HINT, NOT_KEPT);
        return false;
    }
    command->format = call->table->format;
    if (command_encode(command, NULL, 0, &len) == -EMSGSIZE) {
        api_reject(call, ERROR_TOO_LARGE, "apply the document in several steps, with fewer new VIPs in each step",
                   "%s changes %u VIPs, which exceeds the limit of %zu bytes for one change", source,
                   document->changes.n_vips + document->changes.n_deletes, COMMAND_BYTES_MAX);
        return false;
    }
    note_changes(call, document);
    return true;
}
