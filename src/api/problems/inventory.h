#ifndef VIPD_API_PROBLEMS_INVENTORY_H
#define VIPD_API_PROBLEMS_INVENTORY_H

/* Each node lists in its report to the leader what its host has. The review of a change uses these lists to
 * find misspelt names (docs/design/changes.md). */

#include "api/request/call.h"

/* A longer list is not reported, and then counts as unknown. */
#define INVENTORY_NAMES_MAX 128

enum inventory_list
{
    INVENTORY_UNITS = 0,      /* the systemd units that root has permitted */
    INVENTORY_PROGRAMS,       /* the executable files in hooks-dir */
    INVENTORY_CHECK_PROGRAMS, /* the executable files in checks-dir, and the included role programs */
    INVENTORY_CHECK_FILES,    /* the readable files in checks-dir */
    INVENTORY_INTERFACES,
};

struct inventory
{
    const char *names[INVENTORY_NAMES_MAX + 1];
    unsigned n;
};

/* Adds this node's lists to its report. */
void api_put_own_inventory(const struct api_view *view, struct value_arena *arena, struct value *report);

/* Stores one list of `node` in *ret. Returns false if the list is unknown. The names last as long as the
 * call. */
bool api_get_inventory(const struct api_call *call, int node, enum inventory_list list,
                       struct inventory *ret);

bool inventory_contains(const struct inventory *inventory, const char *name);

/* Returns whether `node` is known to lack the eBPF packet fence. The table shows that only once there is a
 * service. */
bool api_node_lacks_ebpf(const struct api_call *call, int node);

/* Adds a note for each program of hooks or checks whose content differs between the nodes. */
void api_add_differing_program_notes(const struct api_call *call);

/* Where a name is missing. Nodes that are down are in neither set. */
struct shortage
{
    uint64_t lacking;    /* These nodes are known to lack the name. */
    uint64_t others;     /* These nodes have it, or their lists are unknown. */
    const char *similar; /* a similar name that a node in `lacking` has, or NULL */
};

/* Looks for `name` in one list of each of `nodes`. */
struct shortage api_find_shortage(const struct api_call *call, uint64_t nodes, enum inventory_list list,
                                  const char *name);

/* Returns whether one of `nodes` is up, and all that are up are known to lack the name. */
static inline bool shortage_affects_all(const struct shortage *shortage, uint64_t nodes)
{
    return (shortage->lacking & nodes) != 0 && (shortage->others & nodes) == 0;
}

#endif
