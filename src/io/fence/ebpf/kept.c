/* Writes the packet fence's map `kept`, and reads its map `withheld`; see kept.h. */

#include "io/fence/ebpf/kept.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

#include "io/fence/ebpf/kept_map.h"
#include "io/fence/ebpf/private.h"

static struct fence_kept_key make_key(const struct addr *vip, uint32_t n_bits)
{
    const uint32_t head[2] = {n_bits, vip->family};
    struct fence_kept_key key = {0};

    memcpy(&key.head, head, sizeof head);
    memcpy(key.vip, vip->bytes, addr_size(vip));
    return key;
}

static struct fence_kept_key make_connection_key(const struct connection *connection)
{
    const uint16_t ports[2] = {htons(connection->remote.port), htons(connection->local.port)};
    struct fence_kept_key key = make_key(&connection->local.addr, FENCE_KEPT_CONNECTION_BITS);

    memcpy(key.client, connection->remote.addr.bytes, addr_size(&connection->remote.addr));
    memcpy(&key.ports, ports, sizeof ports);
    return key;
}

/* Looks up the entry with exactly this key. The trie would return a VIP's entry for an unknown connection. */
static bool lookup_entry(const struct fence *fence, const struct fence_kept_key *key, bool is_vip,
                         struct fence_kept *ret)
{
    return bpf_map_lookup_elem(fence->kept_fd, key, ret) == 0 && (ret->kind == FENCE_KEPT_VIP) == is_vip;
}

static struct fence_key get_vip_key(const struct fence_kept_key *key)
{
    uint32_t head[2];

    memcpy(head, &key->head, sizeof head);
    return (struct fence_key){.family = head[1], .addr = {key->vip[0], key->vip[1]}};
}

static int set_entry(struct fence *fence, const struct fence_kept_key *key, const struct fence_kept *entry)
{
    const struct fence_key vip = get_vip_key(key);
    struct fence_kept previous;

    if (lookup_entry(fence, key, entry->kind == FENCE_KEPT_VIP, &previous)) {
        return bpf_map_update_elem(fence->kept_fd, key, entry, BPF_ANY);
    }
    int err = hints_retain(fence->hints, &vip, FENCE_HINT_KEPT);
    if (err < 0) {
        return err;
    }
    err = bpf_map_update_elem(fence->kept_fd, key, entry, BPF_ANY);
    if (err < 0) {
        hints_release(fence->hints, &vip, FENCE_HINT_KEPT);
        return err;
    }
    (void)__atomic_add_fetch(&fence->lease[FENCE_LEASE_N_KEPT], 1, __ATOMIC_RELEASE);
    return 0;
}

static void delete_entry(struct fence *fence, const struct fence_kept_key *key)
{
    const struct fence_key vip = get_vip_key(key);

    if (bpf_map_delete_elem(fence->kept_fd, key) == 0) {
        hints_release(fence->hints, &vip, FENCE_HINT_KEPT);
        (void)__atomic_sub_fetch(&fence->lease[FENCE_LEASE_N_KEPT], 1, __ATOMIC_RELEASE);
    }
}

int fence_set_kept_vip(struct fence *fence, const struct addr *vip, const struct fence_kept_vip *state)
{
    const struct fence_kept_key key = make_key(vip, FENCE_KEPT_VIP_BITS);
    struct fence_kept entry = {
        .kind = FENCE_KEPT_VIP,
        .vip = {.grace_end_ns = state->grace_end_ns,
                .has_route = state->has_route,
                .is_managed = state->is_managed,
                .ifindex = state->ifindex},
    };

    if (state->own.family == 4) {
        memcpy(&entry.vip.own_ipv4, state->own.bytes, addr_size(&state->own));
    }
    return set_entry(fence, &key, &entry);
}

void fence_delete_kept_vip(struct fence *fence, const struct addr *vip)
{
    const struct fence_kept_key key = make_key(vip, FENCE_KEPT_VIP_BITS);

    delete_entry(fence, &key);
}

bool fence_take_kept_sender(struct fence *fence, const struct addr *vip, uint8_t ret_mac[6])
{
    static const uint8_t NO_SENDER[6];
    const struct fence_kept_key key = make_key(vip, FENCE_KEPT_VIP_BITS);
    struct fence_kept entry;

    if (!lookup_entry(fence, &key, true, &entry) ||
        memcmp(entry.vip.sender, NO_SENDER, sizeof NO_SENDER) == 0) {
        return false;
    }
    memcpy(ret_mac, entry.vip.sender, sizeof entry.vip.sender);
    memset(entry.vip.sender, 0, sizeof entry.vip.sender);
    (void)set_entry(fence, &key, &entry); /* After a failure, the next call reports the same frame. */
    return true;
}

int fence_set_kept_connection(struct fence *fence, const struct connection *connection,
                              const struct fence_kept_path *path, uint64_t tag)
{
    const struct fence_kept_key key = make_connection_key(connection);
    struct fence_kept entry = {.kind = FENCE_KEPT_HERE, .connection.tag = tag};

    if (path != NULL) {
        entry.kind = FENCE_KEPT_ELSEWHERE;
        entry.connection.ifindex = path->ifindex;
        memcpy(&entry.connection.keeper_mac, path->keeper_mac, sizeof path->keeper_mac);
        memcpy(&entry.connection.own_mac, path->own_mac, sizeof path->own_mac);
    }
    return set_entry(fence, &key, &entry);
}

void fence_delete_kept_connection(struct fence *fence, const struct connection *connection, uint64_t tag)
{
    const struct fence_kept_key key = make_connection_key(connection);
    struct fence_kept entry;

    if (lookup_entry(fence, &key, false, &entry) && entry.connection.tag == tag) {
        delete_entry(fence, &key);
    }
}

bool fence_has_kept_connection(const struct fence *fence, const struct connection *connection)
{
    const struct fence_kept_key key = make_connection_key(connection);
    struct fence_kept entry;

    return lookup_entry(fence, &key, false, &entry);
}

static struct connection convert_connection_key(const struct fence_kept_key *key)
{
    uint32_t head[2];
    uint16_t ports[2];

    memcpy(head, &key->head, sizeof head);
    memcpy(ports, &key->ports, sizeof ports);
    struct connection connection = {.local = {.addr.family = (uint8_t)head[1], .port = ntohs(ports[1])},
                                    .remote = {.addr.family = (uint8_t)head[1], .port = ntohs(ports[0])}};
    memcpy(connection.local.addr.bytes, key->vip, sizeof key->vip);
    memcpy(connection.remote.addr.bytes, key->client, sizeof key->client);
    return connection;
}

bool fence_find_withheld_reset(const struct fence *fence, const struct connection *previous,
                               struct fence_withheld_reset *ret)
{
    struct fence_kept_key previous_key;
    struct fence_kept_key key;
    uint32_t value[2];

    if (previous != NULL) {
        previous_key = make_connection_key(previous);
    }
    if (bpf_map_get_next_key(fence->withheld_fd, previous != NULL ? &previous_key : NULL, &key) != 0 ||
        bpf_map_lookup_elem(fence->withheld_fd, &key, value) != 0) {
        return false;
    }
    *ret = (struct fence_withheld_reset){.connection = convert_connection_key(&key),
                                         .sequence = ntohl(value[0])};
    return true;
}

void fence_delete_withheld_reset(struct fence *fence, const struct connection *connection)
{
    const struct fence_kept_key key = make_connection_key(connection);

    (void)bpf_map_delete_elem(fence->withheld_fd, &key); /* It fails only if there is no such entry. */
}
