#ifndef VIPD_OWNERSHIP_HOLDER_UNIT_TENURE_H
#define VIPD_OWNERSHIP_HOLDER_UNIT_TENURE_H

/*
 * Decides whether a VIP's systemd units may outlast a gap in the lease (rule U1, docs/design/units.md).
 *
 * A tenure is a period in which this process knows that no other node has run the units. While it lasts,
 * the end of the lease only suspends them. Suspended units must be killed when it ends.
 */

#include "ownership/core.h"

/* The caller keeps one for each VIP with units. It begins zeroed, and zeroing it ends the tenure. */
struct unit_tenure
{
    bool is_open;
    bool is_interrupted; /* The lease has ended, and the units have not been allowed to run since. */
    uint32_t epoch;
    uint64_t moved;
    uint64_t definitions_index;
};

/*
 * Begins, continues or ends the tenure of the VIP in slot `vip`. A call that ends one begins no other. The
 * caller must pass that end on to the units before its next call.
 */
void unit_tenure_update(struct unit_tenure *tenure, const struct core *core, int vip, time_ns now);

#endif
