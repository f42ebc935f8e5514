#ifndef VIPD_DAEMON_VIP_BFD_GUARD_H
#define VIPD_DAEMON_VIP_BFD_GUARD_H

/* Keeps vipd's BIRD off the BFD port while another daemon of the host uses that port.
 *
 * BFD daemons bind their UDP port with SO_REUSEADDR, and the last one gets all packets. vipd's BIRD would so
 * end the other daemon's BFD sessions, and with them its routing sessions. */

#include "daemon/context.h"

/* The result of the checks whether another daemon uses the BFD port. The caller initialises the struct with
 * zeros. */
struct bfd_guard
{
    bool is_port_taken;    /* vipd's BIRD must not run BFD. */
    unsigned n_suspicions; /* consecutive checks that have found another daemon's socket */
    uint64_t next_check_ms;
};

/* Updates `is_port_taken`. `is_in_file` is whether BIRD's file has BFD, and `is_running` whether BIRD ran BFD
 * when it was last queried. The event loop calls this function before it generates the file. */
void bfd_guard_poll_port_use(struct bfd_guard *guard, const struct context *context, bool is_in_file,
                             bool is_running);

#endif
