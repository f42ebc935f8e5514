#ifndef VIPD_BASE_YAML_SCALAR_H
#define VIPD_BASE_YAML_SCALAR_H

/* Decides which strings need quotes in YAML output. The rules are stricter than YAML's own, so that readers
 * of both YAML 1.1 and YAML 1.2 get the same string back. vipd writes its YAML by hand because libyaml's
 * emitter cannot write comments. */

#include "base/buffer.h"

/* The position of a scalar in a document, which determines the characters that it may have without quotes. */
enum yaml_context
{
    YAML_CONTEXT_FLOW,  /* inside [] or {}: only names, paths and IPv4 addresses need no quotes */
    YAML_CONTEXT_BLOCK, /* on its own line: words and sentences that start with a letter need no quotes */
};

/* The size of a buffer that holds any string of `len` bytes with quotes, escapes and a NUL. */
#define YAML_QUOTED_SIZE(len) (2 * (len) + sizeof "\"\"")

/* Returns true if a YAML reader could resolve the unquoted `text` to another type than a string, such as a
 * boolean, null, a number or a date. */
bool yaml_is_ambiguous(const char *text);

/* Returns true if `text` must be written in quotes, because its type is ambiguous or because it has
 * characters that could be YAML syntax in `context`. */
bool yaml_needs_quotes(const char *text, enum yaml_context context);

/* Appends `text` to the buffer as a scalar that is valid in any context, in double quotes if it needs them.
 * `text` must not contain control characters. */
void yaml_append_scalar(struct buffer *out, const char *text);

#endif
