/* Lists flows in the map `sticky` that the eBPF program has not listed itself (sticky.bpf.h): those of other
 * nodes and of an earlier daemon, and those for which there was no room. */

#include "io/balance/private.h"

#include "io/balance/flow_open.h"

/* Returns the position of the flow, or else a free one, or else the last. */
static struct flow_ports *find_position(struct sticky_flows *known, const struct tuple *key)
{
    struct flow_ports *position = &known->of[STICKY_FLOWS_N - 1];

    FOR_ALL(ports, known->of) {
        if (ports->client == key->source_port && ports->vip == key->target_port) {
            return ports;
        }
        if (ports->vip == 0 && position->vip != 0) {
            position = ports;
        }
    }
    return position;
}

void sticky_update_flow(const struct balance *balance, const struct tuple *key, const struct flow_value *flow,
                        const struct backend_value *backend, bool is_open)
{
    if (!(backend->flags & BACKEND_STICKY) || !(backend->flags & BACKEND_WORKING)) {
        return;
    }
    struct tuple client = *key;
    struct sticky_flows known = {0};

    client.source_port = 0;
    client.target_port = (uint16_t)backend->table;
    (void)bpf_map_lookup_elem(MAP_FD(balance, sticky), &client, &known); /* A new client has no entry. */

    struct flow_ports *position = find_position(&known, key);
    bool is_listed = position->client == key->source_port && position->vip == key->target_port;
    if (is_listed == is_open) {
        return;
    }
    if (is_open && position->vip != 0 && flow_began_in_drain(flow, backend)) {
        return; /* The flow must not displace one that keeps the client on the backend. */
    }
    *position = (struct flow_ports){.client = key->source_port, .vip = is_open ? key->target_port : 0};
    (void)bpf_map_update_elem(MAP_FD(balance, sticky), &client, &known,
                              BPF_ANY); /* The next scan tries again. */
}
