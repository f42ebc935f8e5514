#ifndef VIPD_API_REVIEW_REVIEW_H
#define VIPD_API_REVIEW_REVIEW_H

/* Reviews a change of the configuration, whether a command or a document has asked for it
 * (docs/design/changes.md). */

#include "api/request/call.h"

struct change
{
    const struct command *command;
    const struct document *document; /* the document that asks for the change, or NULL */
    bool is_forced;
    /* Without a cluster, nothing is rejected, and this array gets every error. Like the warnings, it belongs
     * to the arena. */
    struct value *offline_errors;
    bool *ret_is_guarded; /* Unless this is nullptr, it is set if the cluster must undo the change on harm. */
};

/* Applies all rules to `change`, and appends their warnings to the array `warnings`, which belongs to
 * `arena`. Returns false after rejecting the request. */
bool api_review_change(const struct api_call *call, const struct change *change, struct value_arena *arena,
                       struct value *warnings);

#endif
