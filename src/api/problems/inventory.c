/* Writes and reads the lists of what a node's host has. See inventory.h. */

#include "api/problems/inventory.h"
#include "api/problems/finding.h"
#include "base/included_programs.h"
#include "base/near.h"
#include "table/target.h"

static const char *const REPORT_KEYS[] = {
    [INVENTORY_UNITS] = "permitted_units",         [INVENTORY_PROGRAMS] = "programs",
    [INVENTORY_CHECK_PROGRAMS] = "check_programs", [INVENTORY_CHECK_FILES] = "check_files",
    [INVENTORY_INTERFACES] = "interfaces",
};
static_assert(countof(REPORT_KEYS) == INVENTORY_INTERFACES + 1, "each list has a key");

#define LACKS_EBPF_KEY "lacks_ebpf"
#define NODES_NAMED_MAX 5
#define DIFFERENCES_MAX 20 /* for each directory */

/* The lists whose names have digests, which a report has in a map from the name to the digest. */
static const struct program_directory
{
    enum inventory_list list;
    const char *report_key;
    const char *config_key;
} PROGRAM_DIRECTORIES[] = {
    {INVENTORY_PROGRAMS, "program_digests", "hooks-dir"},
    {INVENTORY_CHECK_PROGRAMS, "check_digests", "checks-dir"},
};

static bool does_own_node_lack_ebpf(const struct api_daemon *daemon)
{
    return daemon->fence != NULL && !streq(daemon->fence, "kernel");
}

static bool get_names_on_host(const struct api_daemon *daemon, enum inventory_list list,
                              struct inventory *ret)
{
    unsigned (*get_names)(const void *, const char **, unsigned) = daemon->list_files;
    const void *source = NULL;

    switch (list) {
    case INVENTORY_UNITS:
        source = daemon->unit_listing;
        break;
    case INVENTORY_PROGRAMS:
        source = daemon->program_listing;
        break;
    case INVENTORY_CHECK_PROGRAMS:
        source = daemon->check_listing;
        break;
    case INVENTORY_CHECK_FILES:
        source = daemon->check_file_listing;
        break;
    case INVENTORY_INTERFACES:
        get_names = daemon->interfaces;
        source = daemon->interfaces_ud;
        break;
    }
    if (get_names == NULL || source == NULL) {
        return false;
    }
    ret->n = get_names(source, ret->names, countof(ret->names));
    return ret->n <= INVENTORY_NAMES_MAX;
}

/* Each node lists its own role programs, because a node of another version may include other ones. */
static bool get_own_inventory(const struct api_daemon *daemon, enum inventory_list list,
                              struct inventory *ret)
{
    if (!get_names_on_host(daemon, list, ret)) {
        return false;
    }
    if (list != INVENTORY_CHECK_PROGRAMS) {
        return true;
    }
    FOR_FIRST(program, INCLUDED_PROGRAMS, INCLUDED_PROGRAMS_N) {
        if (program->purpose == PURPOSE_ROLE && ret->n < countof(ret->names)) {
            ret->names[ret->n++] = program->name;
        }
    }
    return ret->n <= INVENTORY_NAMES_MAX;
}

static struct value *map_own_digests(const struct api_daemon *daemon, enum inventory_list list,
                                     struct value_arena *arena)
{
    const void *listing = list == INVENTORY_PROGRAMS ? daemon->program_listing : daemon->check_listing;
    struct value *digests = value_map(arena);
    struct inventory inventory;

    if (daemon->get_digest == NULL || !get_names_on_host(daemon, list, &inventory)) {
        return digests;
    }
    for (unsigned i = 0; i < inventory.n; i++) {
        uint64_t digest = daemon->get_digest(listing, i);

        if (digest != 0 && target_is_program(inventory.names[i])) {
            value_put_uint(arena, digests, inventory.names[i], digest);
        }
    }
    return digests;
}

void api_put_own_inventory(const struct api_view *view, struct value_arena *arena, struct value *report)
{
    struct inventory inventory;

    if (does_own_node_lack_ebpf(view->daemon)) {
        value_fill(arena, report, LACKS_EBPF_KEY " %d", true);
    }
    for (enum inventory_list list = 0; list < countof(REPORT_KEYS); list++) {
        if (!get_own_inventory(view->daemon, list, &inventory)) {
            continue;
        }
        struct value *names = value_array(arena);
        FOR_FIRST(name, inventory.names, inventory.n) {
            value_push(arena, names, value_string(arena, *name));
        }
        value_put(arena, report, REPORT_KEYS[list], names);
    }
    FOR_ALL(directory, PROGRAM_DIRECTORIES) {
        value_put(arena, report, directory->report_key,
                  map_own_digests(view->daemon, directory->list, arena));
    }
}

bool api_get_inventory(const struct api_call *call, int node, enum inventory_list list, struct inventory *ret)
{
    const struct api_daemon *daemon = call->daemon;

    if (call->table->nodes[node].id == daemon->id) {
        return get_own_inventory(daemon, list, ret);
    }
    if (daemon->report == NULL) {
        return false;
    }
    const struct value *names = value_get(daemon->report(daemon->reports_ud, node), REPORT_KEYS[list]);
    if (!value_is(names, VALUE_ARRAY) || names->n > INVENTORY_NAMES_MAX) {
        return false;
    }
    ret->n = 0;
    FOR_ITEMS(name, names) {
        ret->names[ret->n++] = value_as_string(name, "");
    }
    return true;
}

bool api_node_lacks_ebpf(const struct api_call *call, int node)
{
    const struct api_daemon *daemon = call->daemon;

    if (call->table->nodes[node].id == daemon->id) {
        return does_own_node_lack_ebpf(daemon);
    }
    return daemon->report != NULL &&
           value_get_bool(daemon->report(daemon->reports_ud, node), LACKS_EBPF_KEY, false);
}

bool inventory_contains(const struct inventory *inventory, const char *name)
{
    FOR_FIRST(listed, inventory->names, inventory->n) {
        if (streq(*listed, name)) {
            return true;
        }
    }
    return false;
}

struct shortage api_find_shortage(const struct api_call *call, uint64_t nodes, enum inventory_list list,
                                  const char *name)
{
    struct shortage shortage = {0};

    FOR_BITS(node, nodes) {
        struct inventory inventory;

        if (call->table->nodes[node].status != NODE_ADMITTED) {
            continue;
        }
        if (!api_get_inventory(call, node, list, &inventory) || inventory_contains(&inventory, name)) {
            shortage.others |= UINT64_C(1) << node;
            continue;
        }
        shortage.lacking |= UINT64_C(1) << node;
        if (shortage.similar == NULL) {
            shortage.similar = near_name(name, inventory.names, inventory.n);
        }
    }
    return shortage;
}

/* ------------------------------------------------------------------ programs that differ */

/* Adds a note if the program differs, unless a node before `first` has it too. Returns whether it has added
 * one. */
static bool note_differing_program(const struct api_call *call, const struct program_directory *directory,
                                   const struct value *const digests[NODES_MAX], int first, const char *name)
{
    uint64_t reference = value_get_uint(digests[first], name, 0);
    uint64_t same = 0;
    uint64_t others = 0;

    FOR_NODES(node, call->table) {
        uint64_t digest = value_get_uint(digests[node], name, 0);

        if (digest != 0 && node < first) {
            return false;
        }
        same |= (uint64_t)(digest == reference) << node;
        others |= (uint64_t)(digest != reference && digest != 0) << node;
    }
    if (others == 0) {
        return false;
    }
    const char *message =
        api_format(call, "program %s in %s differs between the nodes: the file on %s is not the one on %s",
                   name, directory->config_key, api_join_node_names(call, others, NODES_NAMED_MAX),
                   api_join_node_names(call, same, NODES_NAMED_MAX));
    api_add_finding(
        call, message,
        &(struct finding){.cause = PROBLEM_PROGRAM_DIFFERS,
                          .ok = true,
                          .advice = "unless that is intended, copy the right file to every node"});
    return true;
}

static void note_differences_in_directory(const struct api_call *call,
                                          const struct program_directory *directory)
{
    const struct api_daemon *daemon = call->daemon;
    const struct value *digests[NODES_MAX] = {0};
    unsigned n_notes = 0;

    FOR_EACH_NODE(slot, node, call->table) {
        if (node->id == daemon->id) {
            digests[slot] = map_own_digests(daemon, directory->list, call->arena);
        } else if (daemon->report != NULL) {
            digests[slot] = value_get(daemon->report(daemon->reports_ud, slot), directory->report_key);
        }
    }
    FOR_NODES(node, call->table) {
        FOR_ITEMS(program, value_is(digests[node], VALUE_MAP) ? digests[node] : NULL) {
            if (n_notes < DIFFERENCES_MAX) {
                n_notes += note_differing_program(call, directory, digests, node, program->key);
            }
        }
    }
}

void api_add_differing_program_notes(const struct api_call *call)
{
    FOR_ALL(directory, PROGRAM_DIRECTORIES) {
        note_differences_in_directory(call, directory);
    }
}
