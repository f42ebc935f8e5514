/* Whether a backend in mode direct has the VIP: a connection to its own address is turned into one to the VIP on its way out, and the answers
 * back on their way in, by the tables that answers of backends go by. */

#include "io/balance/private.h"

#include <netinet/in.h>

/* It is shown as one from `from` to `to`. */
static int show(int fd, const struct tuple *packet, const struct endpoint *from, const struct endpoint *to)
{
    const struct origin origin = packet_shown(from, to);
    return fence_if_failed(bpf_map_update_elem(fd, packet, &origin, BPF_ANY), "cannot write a flow");
}

int balance_probe(struct balance *balance, const struct endpoint *own, const struct endpoint *backend, const struct endpoint *vip)
{
    int fd = MAP_FD(balance, replies);
    const struct tuple out = packet_tuple(own, backend, IPPROTO_TCP), in = packet_tuple(vip, own, IPPROTO_TCP);
    struct origin taken;
    if (bpf_map_lookup_elem(fd, &in, &taken) == 0 && memcmp(taken.client, own->addr.bytes, sizeof taken.client) != 0) {
        return fence_fail(-EADDRINUSE, "a client's connection has the port %u", own->port);
    }
    int r = show(fd, &in, backend, own);
    return r ? r : show(fd, &out, own, vip);
}
