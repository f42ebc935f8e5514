#ifndef VIPD_DAEMON_CONTROL_CALL_DOCUMENT_H
#define VIPD_DAEMON_CONTROL_CALL_DOCUMENT_H

/* Parses the documents of calls on a worker thread. */

#include "daemon/context.h"
#include "daemon/control/call.h"
#include "daemon/control/view.h"

struct document_parser;

struct document_parser *document_parser_new(const struct context *context, struct calls *calls,
                                            struct view_source *view);
void document_parser_free(struct document_parser *parser);

/* Waits for all queued documents. */
void document_parser_close(struct document_parser *parser);

/* Has the call's document parsed. Returns false if it has none or that is done, so the caller can go on.
 * Otherwise the call has been answered, or will be dispatched again. */
bool call_read_document(struct document_parser *parser, struct call *call);

/* Frees a document on the worker's thread, because that takes long too. `document` may be NULL. */
void call_free_document(struct document_parser *parser, struct document *document);

#endif
