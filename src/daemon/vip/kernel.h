#ifndef VIPD_DAEMON_VIP_KERNEL_H
#define VIPD_DAEMON_VIP_KERNEL_H

/* Coordinates the modules of vip/ and fence/: opens and closes them in order, and passes netlink's
 * notifications and the changes of the table (the cluster's replicated state) on to them. */

#include "daemon/bgp/bgp.h"
#include "daemon/context.h"
#include "daemon/fence/attachment.h"
#include "daemon/fence/map.h"
#include "daemon/own_report.h"
#include "daemon/vip/addresses.h"
#include "daemon/vip/adopt.h"
#include "daemon/vip/conflict.h"
#include "daemon/vip/host.h"
#include "daemon/vip/links.h"
#include "daemon/vip/routes.h"
#include "table/command.h"

#define INTRUDER_MESSAGE_SIZE (ADDR_TEXT_MAX + NAME_SIZE + DEV_SIZE + 40)

/* Describes the last time that another program added the address of another node's VIP on this host. */
struct intruder
{
    char what[INTRUDER_MESSAGE_SIZE];
    char dev[DEV_SIZE];
    uint8_t family;
    int64_t at_ms; /* Unix time; 0 if this has never happened */
};

struct kernel;

struct kernel_ops
{
    /* The set of VIPs that this node may hold has changed, or is about to be emptied. */
    void (*holdings_changed)(void *ud);
    /* Returns a new table with all entries of the stored log, or NULL. */
    struct table *(*build_stored_table)(void *ud);
};

struct kernel_deps
{
    const struct own_report *own_report;
    struct packet_fence *fence;
    struct fence_map *map;
    struct attachment *attachment;
    struct host *host;
    struct adopt *adopt;
    struct conflict_detector *conflict;
    struct addresses *addresses;
    struct vip_routes *routes;
    struct bgp *bgp;
    struct links *links;
};

struct kernel *kernel_new(const struct context *context, const struct kernel_deps *deps,
                          const struct kernel_ops *ops, void *ud);
void kernel_free(struct kernel *kernel);

/* Opens the netlink adapter, which the caller stores in the context and closes after kernel_close().
 * Returns 0, or a negative errno that has been logged. */
[[nodiscard]] int kernel_open_netlink(struct kernel *kernel, struct netlink **ret);

/* Opens the modules of vip/ and fence/, and adopts or removes what an earlier daemon process left in the
 * kernel. `is_member` says whether the data directory belongs to a cluster. Returns 0, or a negative errno
 * that has been logged. */
[[nodiscard]] int kernel_open(struct kernel *kernel, bool is_member);

/* Makes the packet fence drop all traffic of VIPs, and removes all VIP addresses before it returns. If the
 * daemon is about to restart, the function leaves both as they are, for the next process. */
void kernel_release_all_vips(struct kernel *kernel);

/*
 * Returns whether VIP addresses remain after kernel_release_all_vips(), because of an error or for the next
 * process.
 */
bool kernel_has_remaining_vip_addresses(const struct kernel *kernel);

/*
 * Closes the modules of vip/. It removes the VIPs' routes and rules, unless VIP addresses remain on the
 * host.
 */
void kernel_close(struct kernel *kernel);

/* Executes ACT_LEASE: stores the end of the lease for the packet fence. */
void kernel_set_lease(struct kernel *kernel, time_ns end);

/* Executes ACT_SUCCESSORS. */
void kernel_update_vips_without_successor(struct kernel *kernel);

/* Executes ACT_LINK_DEADLINE: tells the packet fence which stateless VIPs pass without a lease, and until
 * when. */
void kernel_set_link_deadline(struct kernel *kernel, time_ns deadline, bool have_vips_changed);

/* Updates the packet fence, the socket filter of the address conflict detector, and BGP, if the table has
 * changed since the last call. */
void kernel_table_changed(struct kernel *kernel);

/*
 * Marks the table as already handled if `command` affects only the placement of VIPs, so that the next
 * kernel_table_changed() has nothing to do. `changed_before` is table->changed as it was before the command.
 */
void kernel_skip_command(struct kernel *kernel, const struct command *command, uint64_t changed_before);

/*
 * Applies a successful command to the VIPs that this node already holds: updates their interfaces, routes
 * and rules, or announces them again.
 */
void kernel_command_applied(struct kernel *kernel, const struct command *command);

/* Starts to attach the packet fence, and builds the first health report, once the table has caught up with
 * the cluster. If this node goes on holding all the addresses that it has adopted from an earlier process,
 * that process's fence stays until kernel_replace_earlier_fence(), or until a timeout. */
void kernel_caught_up(struct kernel *kernel);

/* Starts to attach this process's fence in the place of the earlier one, if kernel_caught_up() has kept that.
 * The node neither takes a VIP nor reports a release until the new fence is attached
 * (docs/reference/safety.md, N7). */
void kernel_replace_earlier_fence(struct kernel *kernel);

/* Resumes the work that had to wait until this process's packet fence was attached. */
void kernel_fence_attached(struct kernel *kernel);

/* Stops relying on the earlier process's packet fence, which is missing on some interface. The fence is
 * replaced or, if the table has not caught up yet, the earlier process's addresses are removed. */
void kernel_abandon_earlier_fence(struct kernel *kernel);

/* Handles the end of a netlink request that took `ms`, during which the requester thread rejected all other
 * requests. Schedules a repair of addresses, routes and rules, and rebuilds the health report. */
void kernel_retry_after_slow_request(struct kernel *kernel, uint64_t ms);

/* Returns whether this host has the address at which the node listens. */
bool kernel_has_own_address(const struct kernel *kernel);

/* Returns whether duplicate address detection has found the node's listening address on another host. */
bool kernel_is_own_address_duplicate(const struct kernel *kernel);

/* Records that another program has added the address of this VIP, which another node owns. */
void kernel_note_intruder(struct kernel *kernel, const struct vip *vip);

/* Returns what kernel_note_intruder() has recorded last. */
const struct intruder *kernel_last_intruder(const struct kernel *kernel);

#endif
