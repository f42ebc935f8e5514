#ifndef VIPD_DAEMON_CONTROL_CALL_ANSWER_H
#define VIPD_DAEMON_CONTROL_CALL_ANSWER_H

/* Makes the answers to calls. An answer that could take longer than a lease is made by a forked child. */

#include "daemon/context.h"
#include "daemon/control/call.h"
#include "daemon/control/call_document.h"

struct call_answerer;

/* The work of a child. */
struct call_child_ops
{
    /* Makes the reply, in the child. It may also write a payload into `payload`, whose size is
     * COMMAND_BYTES_MAX, and then sets call->command_len. */
    void (*make)(void *ud, struct call *call, const struct api_view *view, struct value_arena *arena,
                 void *payload, struct control_reply *ret);
    /* Gets a reply with a payload, in the daemon. Both are NULL if the child has failed. A reply without a
     * payload goes straight to the client. This may be NULL if make() never writes one. */
    void (*receive)(void *ud, struct call *call, const struct control_reply *reply, const void *payload,
                    size_t len);
};

/* `payload_buffer` has COMMAND_BYTES_MAX bytes. Only children write to it, each to its own copy. */
struct call_answerer *call_answerer_new(const struct context *context, struct document_parser *parser,
                                        void *payload_buffer);
void call_answerer_free(struct call_answerer *answerer);

/* Kills the running children. */
void call_answerer_close(struct call_answerer *answerer);

/* Answers a call that changes nothing. `local` says that no leader has confirmed this node's table. */
void call_answer(struct call_answerer *answerer, struct call *call, bool local);

/* Has a child work on a call that has a document or is for one node. If another child is running, the call is
 * dispatched again later. Returns false if the caller must do the work itself. */
bool call_fork(struct call_answerer *answerer, struct call *call, const struct api_view *view,
               const struct call_child_ops *ops, void *ud);

#endif
