#ifndef VIPD_OWNERSHIP_HOLDER_HOLDER_PRIVATE_H
#define VIPD_OWNERSHIP_HOLDER_HOLDER_PRIVATE_H

/* What this node may hold, and how it takes and releases VIPs. Only ownership/ uses these functions. */

#include "ownership/holder/tenure.h"
#include "ownership/lease/lease_private.h"

/* ---------------------------------------------------------------- agent.c */

void agent_table_changed(struct core *core);
void agent_caught_up(struct core *core, const struct addr *earlier, uint32_t n);
/* Does the same with a stored table. The addresses of stateless VIPs then stay while this node asks the link (S3). */
void agent_adopt_by_link(struct core *core, const struct addr *earlier, uint32_t n, time_ns now);
/* Returns the log index that this node reports as applied (N7). */
uint64_t agent_get_reported_index(const struct core *core);
/* Returns for how many more milliseconds the kernel passes the packets of VIPs under this process's lease. */
uint32_t agent_get_kernel_lease_ms(const struct core *core, time_ns now);
/* Returns whether this process's packet fence is attached and open. */
bool agent_is_fence_open(const struct core *core, time_ns now);
void agent_kernel(struct core *core, const struct event *event, struct actions *actions);
/* `turned`: the loop has turned since the step before. */
void agent_step(struct core *core, bool turned, time_ns now, struct actions *actions);
/* Does the part of agent_step() that serves stateless VIPs from a stored table. */
void agent_step_without_lease(struct core *core, bool turned, time_ns now, struct actions *actions);
/* Has every VIP that is in the kernel announced again. */
void agent_announce_all_again(struct core *core);

/* ---------------------------------------------------------------- doubt.c */

void doubt_record_run(struct core *core, int check, const struct damping *before, time_ns now);
uint64_t doubt_get_own_checks(const struct core *core, time_ns now);

/* ---------------------------------------------------------------- dry_run.c */

/* Notes the dry runs that the table requests from this node. */
void dry_run_table_changed(struct core *core);
/* Starts and stops the programs of this node's dry runs. */
void dry_run_step(struct core *core, time_ns now, struct actions *actions);
/* Handles the end of an attach program, if it belongs to a dry run. */
void dry_run_handle_result(struct core *core, const struct event *event);
/* Appends the results that the table lacks to the report's conflicts. */
void dry_run_add_results(const struct core *core, struct report *report);

/* ---------------------------------------------------------------- health.c */

void health_table_changed(struct core *core);
/* Returns the set of checks that have yet to pass after this node's maintenance command. It is empty at other times. */
uint64_t health_get_unconfirmed_checks(const struct core *core);
void health_result(struct core *core, const struct event *event, struct actions *actions);

/* ---------------------------------------------------------------- hook.c */

/* Whether a VIP that this node owns may be added; if not, what it waits for is asked
 * for, and counted in `n`, and hook.due is when it is waited for no longer. */
bool hook_prepare_take(struct core *core, unsigned vip, unsigned *n, time_ns now, struct actions *actions);
void hook_ended(struct core *core, const struct event *event);
/* Requests the run of a hook, which may take the time `within`. */
void hook_request(unsigned vip, enum hook_point point, enum hook_cause cause, uint64_t moved, time_ns within, struct actions *actions);
/* The hooks of what was taken and released since. */
void hook_step(struct core *core, time_ns now, struct actions *actions);

/* ---------------------------------------------------------------- report.c */

void report_send(struct core *core, time_ns now, struct actions *actions);
/* Whether the table has what the node says of itself, conflicts aside. */
bool report_known(const struct table *table, int node, const struct report *report);
/* Lets the next report be sent at once. */
void report_cancel_delay(struct core *core);

/* ---------------------------------------------------------------- right.c */

bool core_lacks_all_links(const struct core *core); /* There are VIPs, but none has an interface that is up. */
bool right_denied(const struct core *core, unsigned vip); /* by the table alone; `released` is about that */
bool right_permitted(const struct core *core, unsigned vip, time_ns now); /* N2 but for the lease */
bool right_allowed(const struct core *core, unsigned vip, time_ns now); /* ... and no other host has it (N6): it may be in the kernel */
/* Returns whether the kernel may have an address that neither N2 nor the link's decision allows. */
bool right_has_unleased_address(const struct core *core, time_ns now);

/* ---------------------------------------------------------------- units.c */

void units_handle_event(struct core *core, const struct event *event);
/* Returns whether the VIP has units that are not known to have stopped on this node. */
bool units_may_be_running(const struct core *core, unsigned vip);

#endif
