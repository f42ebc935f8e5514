#ifndef VIPD_VALIDATE_VALIDATE_H
#define VIPD_VALIDATE_VALIDATE_H

/* Validates a cluster document without a cluster, by the rules of `apply` (docs/design/documents.md). */

#include "base/base.h"

/* The messages have the form "FILE:LINE:COLUMN: text", and are sorted by position. */
struct validation_messages
{
    char **items;
    size_t n;
};

struct validation
{
    struct validation_messages errors;
    struct validation_messages warnings;
};

/* Validates the `size` bytes of the file `name`. Returns 0, also for an invalid document, or -ENOMEM. In both
 * cases, the caller passes *ret to validation_clear(). */
[[nodiscard]] int validate_document(const char *name, const void *bytes, size_t size, struct validation *ret);

void validation_clear(struct validation *validation);

#endif
