#ifndef VIPD_IMPORT_MANIFEST_H
#define VIPD_IMPORT_MANIFEST_H

/* Finds the environment variables in a Kubernetes manifest, which is YAML or JSON. */

#include "import/import_private.h"

struct manifest_variable
{
    struct place at;
    const char *name;
    const char *value;
};

struct manifest
{
    struct import *import;
    struct manifest_variable *variables;
    size_t n_variables;
    struct name_index positions; /* maps a name to its last variable that is not empty */
};

/* Adds a variable to `manifest` for each map that has the keys `name` and `value`, in all documents of the
 * file. The variables belong to the import's arena. Returns false after adding an error to the notes. */
bool manifest_read_variables(struct manifest *manifest, const struct import_source *source);

/* Returns the last variable of that name whose value is not empty, or NULL. */
const struct manifest_variable *manifest_find_variable(const struct manifest *manifest, const char *name);

#endif
