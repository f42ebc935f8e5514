#ifndef VIPD_API_DOCUMENT_DOCUMENT_H
#define VIPD_API_DOCUMENT_DOCUMENT_H

/* Writes the cluster's YAML document, and lists what a document changes (docs/design/documents.md). This
 * header covers all the files of api/document/. */

#include "api/request/call.h"
#include "base/buffer.h"

/* Handles "export". Returns the document as an array of strings, or NULL after rejecting the request. */
struct value *api_export_document(const struct api_call *call);

/* Handles "revisions". Returns {rows}: the revisions that a rollback can restore, then the current one. */
struct value *api_list_revisions(const struct api_call *call);

/* Stores in `ret` the name that messages use for the request's document: its file name or "revision N". */
void api_get_document_name(const struct control_request *request, char ret[API_SOURCE_SIZE]);

/* Writes the document that a rollback restores. It has the secrets, and names every setting, so that it keeps
 * its meaning if a default changes. The caller frees the buffer's `bytes`, which is NULL if memory ran out.
 */
struct buffer api_write_document_to_keep(const struct table *table);

/* Returns false after rejecting the request if the validated `document` deletes any object. */
bool api_require_no_deletions(const struct api_call *call, const struct cluster_document *document);

/*
 * Adds to `result` a row for each part of the configuration, such as a VIP or a service, that the validated
 * `document` adds, changes or deletes.
 */
void api_put_document_changes(const struct api_call *call, const struct cluster_document *document,
                              struct value *result);

/* Puts the revision and the changes of a finished "apply" or "rollback" into `result`. */
void api_put_apply_result(const struct api_call *call, const struct outcome *outcome, struct value *result);

/*
 * Moves the list of changes that was saved for this request in call->view->note into `result`, without the
 * warnings. A second call adds nothing.
 */
void api_put_saved_changes(const struct api_call *call, struct value *result);

/*
 * For a request that a client has repeated: loads the result that was stored when the request was first
 * applied, and saves it in call->view->note.
 */
void api_load_result_of_repeated_request(const struct api_call *call);

/* Returns whether the request is an `apply --undo`. */
bool api_wants_undo(const struct control_request *request);

#endif
