#ifndef VIPD_DOCUMENT_TEXT_H
#define VIPD_DOCUMENT_TEXT_H

/* The text of a document, before and while it is read: what is wrong with it in people's words, and what JSON has and YAML has not. */

#include <stddef.h>

#include "document/document.h"

/* `words` are libyaml's, about the place in the text (line and column from 0). Writes a sentence without the place. */
void document_complaint(const char *words, const char *bytes, size_t size, size_t line, size_t column,
    char ret[DOCUMENT_ERROR_SIZE]);
/* Whether something is wrong with a value or key, and what. */
bool document_text_complaint(const char *text, size_t len, bool quoted, char ret[DOCUMENT_ERROR_SIZE]);

/* JSON writes a character beyond U+FFFF as two escapes, "\ud83d\ude00", which YAML does not know. A copy of the text with "\U0001f600" in
 * their place and its size, which the caller frees; NULL: it is no JSON, or has none, or there is no memory. */
char *document_join_surrogates(const char *bytes, size_t size, size_t *ret_size);

#endif
