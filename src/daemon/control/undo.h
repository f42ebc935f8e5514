#ifndef VIPD_DAEMON_CONTROL_UNDO_H
#define VIPD_DAEMON_CONTROL_UNDO_H

/* On the leader, watches a document that was applied with --undo, and rolls it back if it does harm. See
 * docs/design/changes.md. */

#include "daemon/cluster/raft_node.h"
#include "daemon/context.h"
#include "daemon/control/call.h"
#include "daemon/view/view.h"

struct undo;

struct undo *undo_new(const struct context *context, struct raft_node *raft, struct view_source *view,
                      struct calls *calls);
void undo_free(struct undo *undo);

/* Begins to watch if the table asks for that. Call it whenever the table may have changed. */
void undo_poll(struct undo *undo);

#endif
