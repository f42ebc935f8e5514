#ifndef VIPD_DAEMON_CONTROL_CALL_ANSWER_H
#define VIPD_DAEMON_CONTROL_CALL_ANSWER_H

/*
 * Builds the replies to client requests (struct call). If building a reply could block the event loop until
 * the node's lease expires, a forked child builds it.
 */

#include "daemon/context.h"
#include "daemon/control/call.h"
#include "daemon/control/call_document.h"

struct call_answerer;

/* The callbacks for a request that a forked child works on. */
struct call_child_ops
{
    /* Makes the reply, in the child. It may also write a payload into `payload`, whose size is
     * COMMAND_BYTES_MAX, and then sets call->command_len. */
    void (*make)(void *ud, struct call *call, const struct api_view *view, struct value_arena *arena,
                 void *payload, struct control_reply *ret);
    /*
     * Runs in the daemon when the child has returned a reply with a payload. `reply` and `payload` are NULL
     * if the child has failed. A reply without a payload goes straight to the client instead. This callback
     * may be NULL if make() never writes a payload.
     */
    void (*receive)(void *ud, struct call *call, const struct control_reply *reply, const void *payload,
                    size_t len);
};

/* `payload_buffer` has COMMAND_BYTES_MAX bytes. Only children write to it, each to its own copy. */
struct call_answerer *call_answerer_new(const struct context *context, struct document_parser *parser,
                                        void *payload_buffer);
void call_answerer_free(struct call_answerer *answerer);

/* Kills the running children. */
void call_answerer_close(struct call_answerer *answerer);

/*
 * Answers a read-only request. `local` says that the answer comes from this node's copy of the table, which
 * no leader has confirmed to be current.
 */
void call_answer(struct call_answerer *answerer, struct call *call, bool local);

/*
 * Forks a child that runs `ops` for the request. If another child is still running, the request is
 * dispatched again later. Only changes, and requests that carry a cluster document or are addressed to one
 * particular node, get a child.
 *
 * Returns false for other requests and if the fork fails; the caller must then do the work itself.
 */
bool call_fork(struct call_answerer *answerer, struct call *call, const struct api_view *view,
               const struct call_child_ops *ops, void *ud);

#endif
