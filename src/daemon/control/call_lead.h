#ifndef VIPD_DAEMON_CONTROL_CALL_LEAD_H
#define VIPD_DAEMON_CONTROL_CALL_LEAD_H

/*
 * Handles client requests (struct call) on the leader. A change becomes a Raft command, and is answered when
 * its log entry has been applied. Any other answer waits for a read round, in which a majority confirms that
 * this node is still the leader (Raft's ReadIndex).
 */

#include "daemon/cluster/fsm.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/context.h"
#include "daemon/control/call.h"
#include "daemon/control/call_answer.h"
#include "daemon/control/call_document.h"
#include "daemon/view/view.h"

struct call_leader;

struct call_leader_deps
{
    struct raft_node *raft;
    struct fsm *fsm;
    struct view_source *view;
    struct calls *calls;
    struct document_parser *parser;
    struct call_answerer *answerer;
};

struct call_leader *call_leader_new(const struct context *context, const struct call_leader_deps *deps);
void call_leader_free(struct call_leader *leader);

/* Processes a request as far as is possible now: answers it, or arranges for it to be continued later. */
void call_leader_handle(struct call_leader *leader, struct call *call);

/*
 * Starts one read round for all requests that call_confirm() has left waiting for a majority's confirmation
 * of the leadership. Returns whether that round is confirmed already, which happens if this node is the only
 * voter.
 */
bool call_leader_begin_read_round(struct call_leader *leader);

/* Records that a majority has confirmed all read rounds up to `round`. */
void call_leader_confirm_rounds(struct call_leader *leader, uint64_t round);

/*
 * Returns whether a majority has confirmed the request's read round, and the log has been applied up to that
 * round's read index.
 */
bool call_leader_is_read_confirmed(const struct call_leader *leader, const struct call *call);

#endif
