#ifndef VIPD_DAEMON_VIP_ADOPT_H
#define VIPD_DAEMON_VIP_ADOPT_H

/* Adopts or removes the addresses that an earlier process left in the kernel (docs/reference/safety.md, rule
 * N4). */

#include "daemon/context.h"
#include "daemon/fence/map.h"

struct adopt;

struct adopt *adopt_new(const struct context *context, const struct packet_fence *fence,
                        struct fence_map *map);
void adopt_free(struct adopt *adopt);

/*
 * Finds the addresses with vipd's mark that an earlier process has left. They are kept if this node
 * `is_member` of a cluster and that process's packet fence is in force on every interface; otherwise they
 * are removed.
 *
 * Returns 0, or a negative errno after it has stopped the daemon.
 */
[[nodiscard]] int adopt_open(struct adopt *adopt, bool is_member);

/* Removes the addresses that adopt_open() has kept. Call it only before the table has caught up. */
void adopt_remove_earlier_addresses(struct adopt *adopt);

/*
 * Returns how many addresses of an earlier process have not yet been passed to the ownership state machine.
 */
uint32_t adopt_count_earlier_addresses(const struct adopt *adopt);

/*
 * Returns whether an earlier process left this address, and it has not yet been passed to the ownership
 * state machine.
 */
bool adopt_has_earlier_address(const struct adopt *adopt, const struct addr *addr);

/* Returns whether the table still assigns to this node every VIP that the previous vipd process may have left
 * working in the kernel, either as an address or as a forwarded service. Returns false if this node is not
 * admitted. */
bool adopt_table_agrees_with_kernel(const struct adopt *adopt);

/* Returns whether the previous lease may still cover an address that cannot be held without a leader, by the
 * `stored` table of the whole log. */
bool adopt_needs_leader(const struct adopt *adopt, const struct table *stored);

/* Returns the addresses of the table's VIPs, or only of its stateless ones, for the core. It removes the
 * other addresses from the kernel. The list is valid until adopt_forget(). */
const struct addr *adopt_select_addresses(struct adopt *adopt, bool only_stateless, uint32_t *ret_n);

/* Frees the list of the addresses that an earlier process has left. */
void adopt_forget(struct adopt *adopt);

#endif
