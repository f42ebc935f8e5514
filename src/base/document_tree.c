/* Describes the nodes of a document in error messages. */

#include "base/document_tree.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/utf8.h"

const struct document_node *document_root(const struct document *document)
{
    return document->root;
}

const char *document_kind_text(enum document_kind kind)
{
    switch (kind) {
    case DOCUMENT_SCALAR:
        return "a value";
    case DOCUMENT_LIST:
        return "a list";
    case DOCUMENT_MAP:
        break;
    }
    return "a map";
}

int document_fault(const struct document *document, const struct document_node *at,
                   char error[DOCUMENT_ERROR_SIZE], const char *format, ...)
{
    int n = snprintf(error, DOCUMENT_ERROR_SIZE, "%s:%d:%d: ", document->name, at->line, at->column);
    char text[DOCUMENT_ERROR_SIZE];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    utf8_escape_misleading(text, error + n,
                           DOCUMENT_ERROR_SIZE - (size_t)n); /* the name leaves half of it, at least */
    return -EINVAL;
}
