#ifndef VIPD_DAEMON_CONTROL_CALL_LEAD_H
#define VIPD_DAEMON_CONTROL_CALL_LEAD_H

/* Handles calls on the leader. A change becomes a command, is proposed, and is answered when its log entry
 * has been applied. Any other answer waits until a majority has confirmed that this node still leads. */

#include "daemon/cluster/fsm.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/context.h"
#include "daemon/control/call.h"
#include "daemon/control/call_answer.h"
#include "daemon/control/call_document.h"
#include "daemon/control/view.h"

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

/* Takes the next step with a call, which answers it or schedules the step after that. */
void call_leader_handle(struct call_leader *leader, struct call *call);

/* Starts one read round for all calls that call_confirm() has put off. Returns whether that round is
 * confirmed already, which happens if this node is the only voter. */
bool call_leader_begin_read_round(struct call_leader *leader);

/* Records that a majority has confirmed all read rounds up to `round`. */
void call_leader_confirm_rounds(struct call_leader *leader, uint64_t round);

/* Returns whether the call's read round is confirmed, and the table has reached that round's index. */
bool call_leader_is_confirmed(const struct call_leader *leader, const struct call *call);

#endif
