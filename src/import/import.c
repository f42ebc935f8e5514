/*
 * The public functions of the importer. They parse each input file with the reader for its format, which
 * fills the draft (draft.h), and then print the draft as a cluster document.
 */

#include "import/import.h"

#include <stdlib.h>
#include <strings.h>

#include "import/import_private.h"
#include "table/service/service_text.h"

struct import *import_new(const struct import_access *access, const char *cluster)
{
    struct import *import = calloc(1, sizeof *import);

    if (import == NULL) {
        abort();
    }
    import->access = *access;
    import->document.arena = &import->arena;
    import->draft.cluster = cluster;
    import->draft.origin = "another program";
    return import;
}

void import_disable_probes(struct import *import)
{
    import->draft.no_probe = true;
}

void import_write_only_checks(struct import *import)
{
    import->draft.writes_only_checks = true;
}

void import_prefer_stateless(struct import *import)
{
    import->draft.prefers_stateless = true;
}

bool import_allow_clients(struct import *import, const char *item)
{
    struct draft *draft = &import->draft;
    struct service parsed = {0};

    if (strcasecmp(item, "all") == 0) {
        draft->allows_all_clients = true;
        return draft->n_allowed_networks == 0;
    }
    if (draft->allows_all_clients || draft->n_allowed_networks == SERVICE_ALLOW_MAX) {
        return false;
    }
    if (service_parse_attribute(&parsed, SERVICE_ALLOW, item) != NULL || parsed.n_allow != 1) {
        return false;
    }
    const char *network = IMPORT_PRINT(import, "%s", item);
    APPEND(import, draft->allowed_networks, draft->n_allowed_networks, network);
    return true;
}

void import_free(struct import *import)
{
    if (import != NULL) {
        arena_free(&import->arena);
        free(import);
    }
}

void import_add_file(struct import *import, const char *node, const char *path, const void *bytes,
                     size_t size)
{
    struct import_source source = {.node = node, .path = source_sanitize_path(import, path)};

    source.bytes = source_decode_text(import, source.path, bytes, size, &source.size);
    if (source.bytes == NULL) {
        return;
    }
    if (!source_detect_kind(import, &source)) {
        return;
    }
    APPEND(import, import->sources, import->n_sources, source);
}

bool import_convert_sources(struct import *import)
{
    if (!import->failed) {
        keepalived_read_sources(import);
        ctdb_read_sources(import);
        pacemaker_read_sources(import);
        kube_vip_read_sources(import);
    }
    if (!import->failed && import->draft.n_vips == 0 && import->n_sources > 0) {
        import_add_note(import, IMPORT_ERROR, (struct place){import->sources[0].path, 0}, "",
                        "the input contains no address that can become a VIP");
    }
    if (!import->failed) {
        draft_enforce_limits(import);
        if (import->draft.prefers_stateless) {
            draft_make_vips_stateless(import);
        }
        draft_write_document(import);
        if (import->draft.cluster != NULL) {
            draft_write_node_files(import);
        }
    }
    import_sort_notes(import);
    return !import->failed;
}

const char *import_get_document(const struct import *import)
{
    return text_get_string(&import->document);
}

const struct import_note *import_get_notes(const struct import *import, size_t *ret_n)
{
    *ret_n = import->n_notes;
    return import->notes;
}

const struct import_output_file *import_get_output_files(const struct import *import, size_t *ret_n)
{
    *ret_n = import->n_products;
    return import->products;
}
