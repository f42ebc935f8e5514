/* Refuses a document that would delete objects, unless the request asks for that. */

#include "api/document/document.h"
#include "api/request/refusal.h"
#include "document/cluster_document.h"

#define NAMED_MAX 5

struct deletions
{
    const struct api_call *call;
    const char *names; /* the first NAMED_MAX objects, like "VIP web, check ok" */
    unsigned n;
};

static void add_deletion(struct deletions *deletions, const char *kind, const char *name)
{
    if (deletions->n < NAMED_MAX) {
        const char *comma = deletions->n > 0 ? ", " : "";

        deletions->names = api_format(deletions->call, "%s%s%s %s", deletions->names, comma, kind, name);
    }
    deletions->n++;
}

static bool lists_group(const struct cluster_document *document, const char *name)
{
    FOR_FIRST(wanted, document->groups, document->n_groups) {
        if (streq(wanted->group.name, name)) {
            return true;
        }
    }
    return false;
}

bool api_require_no_deletions(const struct api_call *call, const struct cluster_document *document)
{
    const struct apply_command *changes = &document->changes;
    struct deletions deletions = {.call = call, .names = ""};
    char source[API_SOURCE_SIZE];

    FOR_FIRST(deletion, changes->deletes, changes->n_deletes) {
        add_deletion(&deletions, "VIP", call->table->vips[deletion->vip].name);
    }
    FOR_FIRST(group, changes->groups, changes->n_groups) {
        if (!lists_group(document, group->name)) {
            add_deletion(&deletions, "group", group->name);
        }
    }
    FOR_PLAIN_KINDS(kind)
    {
        FOR_FIRST(item, changes->objects[kind].items, changes->objects[kind].n) {
            if (item->gone) {
                add_deletion(&deletions, object_get_type(kind)->name, item->spec.name);
            }
        }
    }
    if (deletions.n == 0) {
        return true;
    }
    if (deletions.n > NAMED_MAX) {
        deletions.names = api_format(call, "%s and %u more", deletions.names, deletions.n - NAMED_MAX);
    }
    api_get_document_name(call->request, source);
    api_reject(call, ERROR_UNSAFE,
               "add what is missing to the document (vipctl export shows it), or use --prune, which deletes "
               "it and resets the omitted settings",
               "%s would delete what it does not list: %s", source, deletions.names);
    return false;
}
