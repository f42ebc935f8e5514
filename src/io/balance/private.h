#ifndef VIPD_IO_BALANCE_PRIVATE_H
#define VIPD_IO_BALANCE_PRIVATE_H

/* Declarations shared by the files of io/balance. */

#include <stdatomic.h>

#include "balance.skel.h"
#include "io/balance/balance.h"
#include "io/balance/map.h"
#include "io/fence/ebpf/programs.h"
#include "io/net/route.h"
#include "io/process/clock.h"

#define LOCAL_PROGRAMS_N 4 /* cgroup programs: connect and sendmsg, for IPv4 and IPv6 */
#define SHADOW_MAPS_N 13
#define SHADOW_KEY_MAX 32
#define SHADOW_VALUE_MAX 64
#define TRIE_KEY_HEADER_BITS 32u /* In a trie's key, one word precedes the address. */

struct map_entry
{
    alignas(8) uint8_t key[SHADOW_KEY_MAX];     /* padded with zeros */
    alignas(8) uint8_t value[SHADOW_VALUE_MAX]; /* padded with zeros */
    /* insertion order; of two entries with equal keys the first is kept */
    uint32_t order;
};

/* The daemon's copy of a BPF map: the desired entries, and those that were written last. */
struct shadow_map
{
    int fd;
    /* Other maps with the same keys, such as counters; 0 if unused. A key that is deleted from this map is
     * deleted from them too. */
    int dependent_fds[3];
    uint32_t key_size, value_size;
    struct map_entry *desired, *written;
    uint32_t n_desired, n_written;
    bool in_sync;  /* The BPF map contains exactly the entries of `written`. */
    bool is_array; /* Entries of an array map cannot be deleted. */
};

struct balance
{
    struct balance_bpf *skeleton;
    const struct fence *fence; /* the packet fence, which the programs are attached after */
    struct program programs[FENCE_SIDES_N];
    struct program lo_programs[FENCE_SIDES_N]; /* `lo` has none at its egress. */
    union
    {
        struct
        {
            /* balance_set_services() writes these six maps, in this order. */
            struct shadow_map backends, pools, allowed, sources, services, places;
            struct shadow_map forwarders, node_addrs, near, mtus, shared_links, routes, greedy;
        };
        struct shadow_map maps[SHADOW_MAPS_N];
    };
    /*
     * For each slot table (which maps a client's hash to a backend), a hash of the backends from which it was
     * computed; 0 if the table is not written.
     */
    uint64_t pool_hashes[BALANCE_TABLES_MAX];

    /* These fields are copied to struct balance_settings, which describes them. */
    uint64_t local_ports, service_ports, ports6, backend_ports, dnat_ports;
    bool has_direct;
    uint32_t changes;
    uint32_t mtu;
    uint32_t safe_frame_size;
    uint64_t netns;

    bool has_pending_resets;  /* the result of balance_has_pending_resets() */
    atomic_bool has_arrivals; /* the result of balance_has_arrived_vips() */

    /* The ring buffer of flow events, and the arguments of the running balance_poll_flow_events(). */
    struct ring_buffer *ring;
    balance_flow_callback *listener;
    void *listener_ud;
    uint64_t poll_deadline_ns; /* CLOCK_MONOTONIC */

    /* The cgroup programs stay attached while these BPF links are open. */
    int cgroup_links[LOCAL_PROGRAMS_N];
    int inject_fd; /* packet socket for probes, resets and ICMP errors; -1 if it could not be opened */
};

static_assert(offsetof(struct balance, greedy) == offsetof(struct balance, maps[SHADOW_MAPS_N - 1]) &&
                  offsetof(struct balance, pool_hashes) ==
                      offsetof(struct balance, greedy) + sizeof(struct shadow_map),
              "SHADOW_MAPS_N counts the shadow maps");

#define MAP_SET_VALUE (&(const uint32_t){1}) /* the value of every entry in a map that is used as a set */

static inline uint32_t read_boottime_s(void)
{
    return (uint32_t)(clock_ns(CLOCK_BOOTTIME) / 1000000000);
}

/* Returns the max_entries that an LRU map needs to hold `capacity` entries without evicting one. Each CPU may
 * keep free entries for itself. */
uint32_t balance_compute_lru_size(uint32_t capacity, int n_cpus);

/* Returns an empty shadow copy of a loaded BPF map. */
struct shadow_map shadow_map_create(const struct bpf_map *map);

/* Adds an entry to the desired content of the map. Returns 0 or -ENOMEM. */
[[nodiscard]] int shadow_map_add(struct shadow_map *map, const void *key, const void *value);

typedef bool shadow_map_retainer(const struct shadow_map *map, const void *key, void *value, uint32_t now_s);

/*
 * Delays the deletion of entries that are in the BPF map but no longer desired: an entry is kept for as long
 * as `retain` returns true for it. `retain` may change the value. Call this before shadow_map_write().
 * Returns the number of kept entries, or -ENOMEM.
 */
[[nodiscard]] int shadow_map_retain_removed(struct shadow_map *map, shadow_map_retainer *retain,
                                            uint32_t now_s);

/* Returns whether `key` is desired. Only a shadow_map_retainer may call this, with its argument `map`. */
bool shadow_map_is_desired(const struct shadow_map *map, const void *key);

/* Writes the desired entries that are new or changed. If a key was added twice, the first value counts.
 * Returns 0 or a negative errno, after which the content of the BPF map is unknown. */
[[nodiscard]] int shadow_map_write(struct shadow_map *map);

/* Deletes the entries that are not desired from the BPF map, and empties the desired content. Call this after
 * shadow_map_write(). Returns 0 or a negative errno. */
[[nodiscard]] int shadow_map_delete_stale(struct shadow_map *map);

/* Calls shadow_map_write() and shadow_map_delete_stale(). The desired content is empty afterwards, even after
 * an error. Returns 0 or a negative errno. */
[[nodiscard]] int shadow_map_commit(struct shadow_map *map);

/* Empties the desired content without writing it. */
void shadow_map_discard(struct shadow_map *map);

/* Returns the value that was last written for `key`, or NULL. The shadow map owns the memory. */
void *shadow_map_lookup(const struct shadow_map *map, const void *key);

/* Looks up the kernel's route to an address. Returns 0, even if there is no route, or a negative errno. */
[[nodiscard]] int route_find(const struct addr *to, struct found_route *ret);

/* Returns whether one route of this host, other than a default route, leads to both addresses. */
bool reply_routes_is_same_inner_network(const struct balance *balance, const struct addr *a,
                                        const struct addr *b);

/*
 * Makes the client of a FLOW_DNAT, whose replies do not return, use SNAT from now on, if it may be a
 * neighbour of its backend behind a router. Returns whether it has done so; the caller must then delete the
 * flow.
 */
bool neighbours_add_client(const struct balance *balance, const struct tuple *key,
                           const struct flow_value *flow);

/* Forgets the clients that neighbours_add_client() has added long ago, or whose backend has failed. */
void neighbours_expire(const struct balance *balance);

/* Lists an open flow in the map `sticky`, or removes a closed one, if its backend works and belongs to a
 * sticky service. */
void sticky_update_flow(const struct balance *balance, const struct tuple *key, const struct flow_value *flow,
                        const struct backend_value *backend, bool is_open);

/* Returns whether an interface is a port of a bridge, bond or similar master. The master has the addresses
 * and receives the packets. */
bool interface_is_bridge_or_bond_port(unsigned ifindex);

/* Returns the MTU of an interface, or 0 if it is unknown. */
uint32_t interface_read_mtu(unsigned ifindex);

/* Returns the MAC address of an interface as a number, or 0 if the interface has none or is gone. */
uint64_t interface_read_mac(unsigned ifindex);

/* Returns whether the MAC address of a local interface is in the map `forwarders`, so that other nodes accept
 * the packets that this node forwards through it. */
bool nodes_is_interface_mac_registered(const struct balance *balance, unsigned ifindex);

/* Copies the network bits of a prefix into `ret`, which must be zeroed. */
void prefix_to_words(const struct prefix *prefix, __u64 ret[2]);

/*
 * Returns the key for the first `len` bits of an address in the trie `near`, which maps this host's
 * addresses and subnets to interfaces.
 */
struct near_key make_local_subnet_key(const struct addr *addr, unsigned len);

/* Returns the destination address of a tuple as a key of the map `places`. */
struct fence_key tuple_get_vip(const struct tuple *key);

/* Converts an address and a port in network order, as the maps store them, to an endpoint. */
struct endpoint make_endpoint(const __u64 addr[2], uint16_t port, unsigned family);

/* Returns the tuple of a packet from `from` to `to`. */
struct tuple make_tuple(const struct endpoint *from, const struct endpoint *to, uint8_t protocol);

/* Returns a value for the map `replies` that rewrites a packet's source to `from` and its destination to
 * `to`. */
struct origin make_rewrite_entry(const struct endpoint *from, const struct endpoint *to);

/* Returns the tuple of a backend's replies to a FLOW_NAT or FLOW_DNAT. */
struct tuple make_reply_tuple(const struct tuple *key, const struct backend_value *backend,
                              const struct flow_value *flow);

/* Converts an entry of the map `flows` to the form in which it is sent to other nodes. */
void make_flow_sync_record(const struct tuple *key, const struct flow_value *value, struct flow_copy *ret);

/*
 * If the flow's client is behind this host, such as a container, replaces ret->client with the address and
 * port of this host by which other nodes know the connection.
 */
void transit_export_flow(const struct balance *balance, const struct tuple *key,
                         const struct flow_value *flow, const struct place *place, struct flow_copy *ret);

/* Reverses transit_export_flow() for a flow received from another node. Returns the interface that leads to
 * the client, or 0 if the client is not behind this host. */
uint32_t transit_import_flow(const struct balance *balance, struct flow_copy *flow);

/*
 * Records that a VIP is moving to this node, so that the next balance_adopt_masqueraded_flows() takes over
 * the connections to it.
 */
void transit_schedule_flow_adoption(struct balance *balance, const struct fence_key *vip);

/* Returns the interface that leads to a client in one of this host's subnets, or 0 for any other client. */
uint32_t find_client_ifindex(const struct balance *balance, const struct addr *client);

enum keepalive_reason
{
    KEEPALIVE_IDLE,     /* The client is idle and may be gone. */
    KEEPALIVE_DRAINING, /* The backend drains, so an administrator may be waiting for the flow to end. */
    KEEPALIVE_RESET,    /* The connection must be reset, which needs its sequence numbers. */
};

/* The state of the keepalive probes during one pass over the flow map. */
struct keepalive_pass
{
    const struct balance *balance;
    uint32_t now_s;
    unsigned n_probes_sent;
    struct balance_dead_flows *dead_flows; /* NULL if no probes are to be sent */
};

/*
 * Sends a TCP keepalive probe to the client of an open flow, if one is due. A flow is added to
 * pass->dead_flows instead if it has FLOW_MUST_RESET, or if its client has ignored several probes.
 */
void inject_keepalive_if_due(struct keepalive_pass *pass, const struct tuple *key,
                             const struct flow_value *flow, enum keepalive_reason reason);

/*
 * Tests whether the backend of a FLOW_DNAT routes its packets for the client through this host. A missing
 * reply does not prove the opposite, because some servers never reply. So this sends the backend an ICMP echo
 * request from the client's address. If the echo reply comes here, the flow gets FLOW_ROUTED_BACK.
 */
void inject_route_probe(const struct balance *balance, const struct tuple *key);

/*
 * Tests whether the client of a flow that is connecting would receive a reply. This sends it an ACK that
 * fits no connection. The client replies with a RST, and goes on connecting (RFC 9293, 3.10.7.3). The flow
 * then gets FLOW_CLIENT_EXISTS.
 */
void inject_client_challenge(const struct balance *balance, const struct tuple *key,
                             const struct flow_value *flow);

/* Fewer unanswered clients than this may just be those that the backend's firewall is meant to block. */
#define SILENCE_CLIENTS_MIN 3

/* The search for one backend's unanswered connections during one pass over the flow map. */
struct silence_pass
{
    struct balance_count *count;
    struct handshake last_handshake;
    unsigned n_challenges;
    unsigned n_clients;
    uint16_t clients[SILENCE_CLIENTS_MIN]; /* the hashes of different clients that got no answer */
};

/* Begins that search for the backend with this id, and clears its results in `count`. */
void silence_begin_pass(const struct balance *balance, uint64_t id, struct balance_count *count,
                        struct silence_pass *ret);

/* Counts an open flow if its backend has left it unanswered. */
void silence_count_flow(const struct keepalive_pass *scan, const struct tuple *key,
                        const struct flow_value *flow, struct silence_pass *pass);

/* Sends an ICMP "packet too big" error to the sender of a packet. */
void inject_packet_too_big(const struct balance *balance, const struct too_big *packet);

/* Sends a RST to both ends of a TCP connection. */
void inject_tcp_resets(const struct balance *balance, const struct tuple *key, const struct flow_value *flow);

/* Selects whether the cgroup programs, which serve this host's own processes, are loaded with the skeleton.
 */
void local_set_autoload(struct balance_bpf *skeleton, bool enabled);

/* Attaches the loaded cgroup programs to the cgroup `root_fd`. After a failure,
 * balance_serves_local_clients() is false. */
void local_attach_programs(struct balance *balance, int root_fd);

/* Opens the root of the cgroup v2 hierarchy. Returns a descriptor that the caller owns, or -1. */
int local_open_cgroup_root(void);

#endif
