/*
 * Finds the clients that share a subnet with a backend in mode dnat, although this host does not know that
 * subnet because a router lies in between. The backend would reply to such a client directly, so the client's
 * flows must use SNAT.
 */

#include "io/balance/private.h"

/* After this time a client tries mode dnat again, because the backend may merely have lacked a route. */
#define NEIGHBOUR_LIFETIME_S 3600

bool neighbours_add_client(const struct balance *balance, const struct tuple *key,
                           const struct flow_value *flow)
{
    struct backend_value backend;

    if (bpf_map_lookup_elem(MAP_FD(balance, backends), &flow->backend, &backend) != 0) {
        return false;
    }
    if (flow->ifindex != backend.ifindex || !(backend.flags & BACKEND_WORKING)) {
        return false;
    }
    const struct addr client_addr = make_endpoint(key->source, 0, key->family).addr;
    const struct addr backend_addr = make_endpoint(backend.addr, 0, key->family).addr;
    if (!reply_routes_is_same_inner_network(balance, &client_addr, &backend_addr)) {
        return false;
    }
    const struct share_key neighbour = {.client = key->source[0], .backend = flow->backend};
    const uint32_t until_s = read_boottime_s() + NEIGHBOUR_LIFETIME_S;
    return bpf_map_update_elem(MAP_FD(balance, neighbours), &neighbour, &until_s, BPF_ANY) == 0;
}

/* The missing replies of a backend that has failed say nothing about its subnet. */
static bool has_expired(const struct balance *balance, const struct share_key *neighbour)
{
    struct backend_value backend;
    uint32_t until_s;

    if (bpf_map_lookup_elem(MAP_FD(balance, backends), &neighbour->backend, &backend) != 0 ||
        bpf_map_lookup_elem(MAP_FD(balance, neighbours), neighbour, &until_s) != 0) {
        return true;
    }
    return !(backend.flags & BACKEND_WORKING) || read_boottime_s() >= until_s;
}

void neighbours_expire(const struct balance *balance)
{
    const int fd = MAP_FD(balance, neighbours);
    struct share_key next;
    int err = bpf_map_get_next_key(fd, NULL, &next);

    while (err == 0) {
        const struct share_key neighbour = next;

        err = bpf_map_get_next_key(fd, &neighbour, &next);
        if (has_expired(balance, &neighbour)) {
            (void)bpf_map_delete_elem(fd, &neighbour); /* The next call tries again. */
        }
    }
}
