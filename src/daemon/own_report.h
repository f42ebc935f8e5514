#ifndef VIPD_DAEMON_OWN_REPORT_H
#define VIPD_DAEMON_OWN_REPORT_H

/*
 * This node's health report: its interfaces, its faults, and the requests that its kernel has refused.
 *
 * The ownership state machine sends the report to the leader, which writes it into the table. vip/links.c
 * builds the list of interfaces; other modules read it here, or update single fields.
 */

#include "daemon/context.h"

struct own_report;

struct own_report *own_report_new(const struct context *context);
void own_report_free(struct own_report *own);

/* Returns this node's current health report. The pointer stays valid until the module is freed. */
const struct report *own_report_get(const struct own_report *own);

/* Returns the interface with that name in this node's health report, or NULL. */
const struct link *own_report_find_link(const struct own_report *own, const char *name);

/* Replaces the report by a copy of `report`. `is_fence_attached` says whether this process had attached its
 * packet fence when `report` was built. The caller then calls own_report_post_to_core(). */
void own_report_replace(struct own_report *own, const struct report *report, bool is_fence_attached);

/* Returns true until the report shows on which interfaces this process's packet fence is in force. In that
 * time the node must not add or renew an address (docs/reference/safety.md, rule N7). */
bool own_report_awaits_fence(const struct own_report *own);

/* Passes this node's health report to the ownership state machine, which sends it to the leader. */
void own_report_post_to_core(struct own_report *own);

/*
 * Records whether other hosts reply on the interface `dev`, if it is up. `is_answered` says that some host
 * does, and `is_alone` that certainly none does; if both are false, it is unknown. Returns whether that
 * changed the report; the caller then calls own_report_post_to_core().
 */
bool own_report_set_link_reply_state(struct own_report *own, const char *dev, bool is_answered,
                                     bool is_alone);

/* Records that the kernel refused a VIP's address or, without `is_about_address`, one of its routes or rules.
 */
void own_report_add_kernel_error(struct own_report *own, const struct addr *vip, bool is_about_address,
                                 const char *message);

/* Removes a VIP's error from the report, if it has one. */
void own_report_clear_kernel_error(struct own_report *own, const struct addr *vip, bool is_about_address);

/*
 * Records why the packet fence does not work, or "" if it does. After the startup, the caller must have the
 * report rebuilt, because the fault makes every interface count as down.
 */
void own_report_set_fence_fault(struct own_report *own, const char *reason);

/* Records why this node cannot forward services. An empty `reason` clears the fault. */
void own_report_set_services_fault(struct own_report *own, const char *reason);

/* Records the VIPs whose units this node could not start. */
void own_report_set_blocked_vips(struct own_report *own, const struct blocked_vips *blocked);

/* Records whether this node's gateways reply. */
void own_report_set_gateway_contact(struct own_report *own, enum gateway_contact contact);

/* Returns whether the report's errors or faults differ from those that the table has for this node. */
bool own_report_has_unreported_errors(const struct own_report *own);

#endif
