#ifndef VIPD_DAEMON_FENCE_ATTACHMENT_H
#define VIPD_DAEMON_FENCE_ATTACHMENT_H

/*
 * Attaches the eBPF programs of the packet fence and of load-balanced services to the interfaces, and keeps
 * them attached.
 *
 * The fence goes on every interface, not only on those that carry VIPs, because Linux answers for an address
 * on all of them. One pass over the interfaces is called a round. Without the eBPF fence this module does
 * nothing.
 */

#include "daemon/context.h"
#include "daemon/fence/backend.h"
#include "io/balance/balance.h"

struct attachment;

/*
 * Takes over the eBPF programs of an earlier vipd process, whose descriptors have been stored. Call it
 * before this process drops its privileges.
 */
void attachment_inherit(void);

/* Returns whether the next process can get the descriptors of the eBPF programs only from a store. */
bool attachment_needs_stored_descriptors(void);

struct attachment *attachment_new(const struct context *context);
void attachment_free(struct attachment *attachment);

/* Sets the fence to attach. The call must precede attachment_begin() and attachment_check_earlier_fence(). */
void attachment_set_fence(struct attachment *attachment, struct fence *fence,
                          const struct fence_listener *listener);

/* Ends a running pass over the interfaces early, unless it is the first one, and waits for the worker. The
 * eBPF programs stay attached. */
void attachment_close(struct attachment *attachment);

/*
 * Starts the first pass over the interfaces, which replaces the packet fence of an earlier process, and then
 * calls listener->attached(). The fence's map must already have the table's VIPs.
 */
void attachment_begin(struct attachment *attachment);

/*
 * Starts a check of whether an earlier process's packet fence is in force on every interface. If it is not,
 * listener->earlier_fence_incomplete() is called.
 */
void attachment_check_earlier_fence(struct attachment *attachment);

/*
 * Starts a pass over the interfaces on a worker thread. It visits new interfaces and those that carry VIPs
 * and, with `checks_others`, some of the remaining ones. Before attachment_begin() it does nothing.
 */
void attachment_start_round(struct attachment *attachment, bool checks_others);

/*
 * Postpones all passes until attachment_start_full_round(), because the load balancer is being loaded. Its
 * previous programs use the previous packet fence's lease, so both must be replaced in the same pass.
 */
void attachment_await_balance(struct attachment *attachment);

/* Starts a pass over all interfaces, because there are new eBPF programs to attach, or their loading has
 * failed. */
void attachment_start_full_round(struct attachment *attachment);

/* Prepares the store of descriptors. Starts a pass that computes attachment_get_restart_ms(), if that can be
 * more than 0. */
void attachment_prepare_restart(struct attachment *attachment);

/*
 * Returns how long the next process may wait for the kernel while it replaces the eBPF programs. The result
 * is 0 if that process will have their descriptors, and until the pass of attachment_prepare_restart() ends.
 */
uint64_t attachment_get_restart_ms(const struct attachment *attachment);

/* Sets the load balancer's eBPF programs, which later passes attach. NULL means that there are none. */
void attachment_set_balance(struct attachment *attachment, struct balance *balance);

/* Returns whether the first pass over the interfaces has been made, and no other one is running. */
bool attachment_is_idle(const struct attachment *attachment);

/* Returns whether a pass other than the first is running, or the first one is postponed. Some interfaces may
 * then lack the packet fence. */
bool attachment_is_busy(const struct attachment *attachment);

/*
 * Returns whether the last pass found the packet fence in force on the interface.
 *
 * Until the first pass has ended, the result says only whether the eBPF fence supports the interface.
 */
bool attachment_is_interface_fenced(const struct attachment *attachment, const char *dev);

/* Returns whether the last pass over the interfaces attached the load balancer's current eBPF programs. */
bool attachment_is_balancer_attached(const struct attachment *attachment);

/* Returns the error that the last pass found on an interface that carries VIPs, or "". */
const char *attachment_last_error(const struct attachment *attachment);

#endif
