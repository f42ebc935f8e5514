#ifndef VIPD_DAEMON_CONTROL_CALL_DOCUMENT_H
#define VIPD_DAEMON_CONTROL_CALL_DOCUMENT_H

/* Parses the YAML cluster documents in client requests on a worker thread. */

#include "daemon/context.h"
#include "daemon/control/call.h"
#include "daemon/view/view.h"

struct document_parser;

struct document_parser *document_parser_new(const struct context *context, struct calls *calls,
                                            struct view_source *view);
void document_parser_free(struct document_parser *parser);

/* Cancels the parsing of all queued documents, and waits for the worker threads. */
void document_parser_close(struct document_parser *parser);

/*
 * Starts to parse the request's cluster document on the worker thread.
 *
 * Returns false if the request has no document, or if the document has been parsed already; the caller then
 * goes on with the request. Returns true if the request has been answered, or will be dispatched again
 * later.
 */
bool call_read_document(struct document_parser *parser, struct call *call);

/* Frees the call's parsed document, if it has one, on the worker thread, so as not to delay the loop. */
void call_free_document(struct document_parser *parser, struct call *call);

#endif
