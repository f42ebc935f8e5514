#ifndef VIPD_TABLE_SERVING_H
#define VIPD_TABLE_SERVING_H

/* A VIP is serving if it is held, and nothing that its clients need is known to fail. This module finds such
 * faults in the table. See docs/design/serving.md. */

#include "table/table.h"

#define SERVING_FORMAT 7 /* the first data format that has COMMAND_SERVING */

enum serving_fault_kind
{
    SERVING_FAULT_NONE = 0,
    SERVING_FAULT_UNIT,     /* A unit of the VIP does not run on its owner. */
    SERVING_FAULT_CHECK,    /* A required check fails on its owner. */
    SERVING_FAULT_BACKENDS, /* All backends of one of its services fail. */
};

struct serving_fault
{
    enum serving_fault_kind kind;
    const char *name; /* the list of units, the check or the service; valid until the table changes */
    bool is_role;     /* The failing check tests for a role, which may be moving to another server. */
};

/* Returns why the VIP in `slot` would serve no client even while its owner holds it. */
struct serving_fault serving_find_fault(const struct table *table, int slot);

/* Fills `ret` with the set of VIPs that have such a fault. This is faster than a search for each VIP. */
void serving_find_faulty_vips(const struct table *table, uint64_t ret[VIPS_MAX / 64]);

#endif
