#ifndef VIPD_DAEMON_CONNECTIONS_FORWARD_PROBES_H
#define VIPD_DAEMON_CONNECTIONS_FORWARD_PROBES_H

/* Ends the port forwards whose clients have been reset by another node, at an earlier move. Neither the
 * server nor connection tracking has learnt of that, so they look like open connections. A probe makes the
 * server send an ACK, to which such a client replies with a reset (docs/design/kept-connections.md). */

#include "io/net/connections.h"

/* The progress of the probes after a move. A move sets it to zero. */
struct forward_probes
{
    unsigned n_rounds_done;
    uint32_t next_index;
};

/* Sends the next few probes if a round is due `elapsed_ms` after the move. Only a worker may call it. */
void forward_probes_send(struct forward_probes *probes, const struct connection_list *forwards,
                         uint64_t elapsed_ms);

#endif
