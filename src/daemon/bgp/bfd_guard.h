#ifndef VIPD_DAEMON_VIP_BFD_GUARD_H
#define VIPD_DAEMON_VIP_BFD_GUARD_H

/* Keeps vipd's BIRD off the BFD port while another daemon of the host uses that port.
 *
 * BFD daemons bind their UDP port with SO_REUSEADDR, and the last one gets all packets. vipd's BIRD would so
 * end the other daemon's BFD sessions, and with them its routing sessions. */

#include "daemon/context.h"

struct bfd_guard;

/* The event loop calls on_first_result() when the first check after enabling BFD has ended. */
struct bfd_guard *bfd_guard_new(const struct context *context, void (*on_first_result)(void *ud), void *ud);

/* Frees the guard, after the workers have stopped. */
void bfd_guard_free(struct bfd_guard *guard);

/* Has a worker check the port, if that is due. `is_in_file` is whether BIRD's file has BFD, and `is_running`
 * whether BIRD ran BFD when it was last queried. Returns whether this call has started the first check. */
bool bfd_guard_poll_port_use(struct bfd_guard *guard, bool is_in_file, bool is_running);

/* Returns whether vipd's BIRD must not run BFD. */
bool bfd_guard_is_port_taken(const struct bfd_guard *guard);

#endif
