#ifndef VIPD_API_DISPATCH_DOCUMENT_H
#define VIPD_API_DISPATCH_DOCUMENT_H

/* The operations that compare a YAML document with the cluster, and apply it (docs/design/documents.md). */

#include "api/request/call.h"

/* Handles "diff", which shows what applying a document would change. Returns the result, or NULL after
 * rejecting the request. */
struct value *api_diff_document(const struct api_call *call);

/* Translates "apply" or "rollback" into `command`. Returns false after rejecting the request. */
bool api_apply_document(const struct api_call *call, struct command *command);

/* Replaces a COMMAND_SERVICE_SET by a COMMAND_APPLY, which keeps the present document for a rollback. Returns
 * false after rejecting the request. */
[[nodiscard]] bool api_make_service_change_undoable(const struct api_call *call, struct command *command);

#endif
