/* Supports health checks that test whether a backend in mode direct has the VIP. Two entries in the map
 * `replies` rewrite a connection to the backend's own address into one to the VIP, and its replies back. */

#include <string.h>

#include "io/balance/private.h"

#include <netinet/in.h>

/* Makes the eBPF program rewrite packets with the tuple `packet` to come from `from` and go to `to`. */
static int install_rewrite_entry(int fd, const struct tuple *packet, const struct endpoint *from,
                                 const struct endpoint *to)
{
    const struct origin origin = make_rewrite_entry(from, to);
    return fence_set_error_if_failed(bpf_map_update_elem(fd, packet, &origin, BPF_ANY),
                                     "cannot write a flow");
}

int balance_redirect_health_check(struct balance *balance, const struct endpoint *own,
                                  const struct endpoint *backend, const struct endpoint *vip)
{
    int fd = MAP_FD(balance, replies);
    const struct tuple out = make_tuple(own, backend, IPPROTO_TCP);
    const struct tuple in = make_tuple(vip, own, IPPROTO_TCP);
    struct origin existing;
    if (bpf_map_lookup_elem(fd, &in, &existing) == 0 &&
        memcmp(existing.client, own->addr.bytes, sizeof existing.client) != 0) {
        return fence_set_error(-EADDRINUSE, "a client's connection uses port %u", own->port);
    }
    int err = install_rewrite_entry(fd, &in, backend, own);
    if (err) {
        return err;
    }
    return install_rewrite_entry(fd, &out, own, vip);
}
