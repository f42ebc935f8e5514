#ifndef VIPD_API_PROBLEMS_UNITS_H
#define VIPD_API_PROBLEMS_UNITS_H

/* Reports the systemd units that follow VIPs, for `vipctl status` and `vipctl doctor`. */

#include "base/unit_message.h"

struct api_call;

/* The state, on this node, of one systemd unit that runs wherever its VIP is held. */
struct api_unit
{
    char name[UNIT_NAME_SIZE];
    int vip; /* the slot of the unit's VIP */
    enum unit_order order;
    enum unit_state state;
    bool is_enabled; /* true if systemd starts the unit at boot */
};

struct api_units
{
    const struct api_unit *units;
    unsigned n;
    int connect_error;      /* the errno for which the daemon cannot connect to vipd-units, or 0 */
    uint64_t failed_checks; /* the owner checks that have failed on this node, and have not passed since */
};

/* Returns a clause like "root has not permitted it" for a state that is a fault, and otherwise NULL. */
const char *api_describe_unit_fault(enum unit_state state);

/* Returns the name of a systemd unit, in quotes if a shell would otherwise remove a backslash from it. */
const char *api_quote_unit_name(const struct api_call *call, const char *name);

/* Returns "starting", "active" or "failed" for the units of a VIP that is held, or NULL if it has none. */
const char *api_describe_units_state(const struct api_call *call, int slot);

/* Adds a problem for each unit that could not run on this node, or that would start there without its VIP. */
void api_add_own_unit_findings(const struct api_call *call);

/* Adds a finding for each VIP whose units fail on its owner, or have failed on other nodes. */
void api_add_unit_findings(const struct api_call *call);

#endif
