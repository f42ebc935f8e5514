/* What is known of the peers, and said to them in every hello. */

#include <errno.h>
#include <string.h>

#include "io/peers/private.h"

struct peer *peers_find(const struct peers *peers, uint64_t id)
{
    FOR_PEERS(peer, peers) {
        if (peer->id == id) {
            return (struct peer *)peer;
        }
    }
    return NULL;
}

struct peer *peers_at(const struct peers *peers, const struct addr *addr)
{
    FOR_PEERS(peer, peers) {
        if (addr_equal(&peer->at.addr, addr)) {
            return (struct peer *)peer;
        }
    }
    return NULL;
}

uint32_t peers_protocol(const struct peers *peers, uint64_t id)
{
    const struct peer *peer = peers_find(peers, id);

    return peer == NULL || peer->protocol == 0 ? FORMAT_FIRST_PEER : peer->protocol;
}

bool peers_is_connected(const struct peers *peers, uint64_t id)
{
    const struct peer *peer = peers_find(peers, id);

    return peer != NULL && peer->active != NULL;
}

bool peers_was_recently_connected(const struct peers *peers, uint64_t id)
{
    const struct peer *peer = peers_find(peers, id);

    if (peer == NULL) {
        return false;
    }
    return peer->active != NULL || (peer->lost_ms != 0 && peers_now(peers) < peer->lost_ms + peers->config.peer_timeout_ms);
}

bool peers_was_asked(const struct peers *peers, uint64_t id)
{
    const struct peer *peer = peers_find(peers, id);

    return peer == NULL || peer->active != NULL || peer->retry_ms > 0;
}

const char *peers_refusal(const struct peers *peers, uint64_t id)
{
    const struct peer *peer = peers_find(peers, id);

    return peer == NULL || peer->active != NULL ? "" : peer->refusal;
}

uint64_t peers_silent_ms(const struct peers *peers, uint64_t id)
{
    const struct peer *peer = peers_find(peers, id);

    if (peer == NULL) {
        return 0;
    }
    return peers_now(peers) - peer->heard_ms;
}

uint64_t peers_get_hint_age_ns(const struct peers *peers, uint64_t id)
{
    const uint64_t ns_per_ms = 1000000;

    return uv_hrtime() - (peers_now(peers) - peers_silent_ms(peers, id)) * ns_per_ms;
}

uint64_t peers_get_tcp_only_ms(const struct peers *peers, uint64_t id)
{
    const struct peer *peer = peers_find(peers, id);

    if (peer == NULL || peer->active == NULL) {
        return 0;
    }
    uint64_t start_ms = MAX(peer->heard_ms, peer->active->since_ms);
    uint64_t end_ms = peer->active->stream.received_ms;
    return end_ms > start_ms ? end_ms - start_ms : 0;
}

int peers_info(const struct peers *peers, uint64_t id, struct peer_info *ret)
{
    const struct peer *peer = peers_find(peers, id);

    if (peer == NULL) {
        return -ENOENT;
    }
    *ret = (struct peer_info){.at = peer->at, .connected = peer->active != NULL};
    if (peer->active != NULL) {
        ret->dialled = peer->active->dialled;
        ret->queued = stream_queued(&peer->active->stream);
        ret->hello = &peer->active->hello;
    }
    return 0;
}

const struct peers_counters *peers_counters(const struct peers *peers)
{
    return &peers->counters;
}

struct endpoint peers_listening(const struct peers *peers)
{
    return peers->listening;
}

void peers_fill_hello(const struct peers *peers, uint64_t to, struct hello *ret)
{
    const struct peer *peer = peers_find(peers, to);

    ret->protocol_min = PROTOCOL_MIN;
    ret->protocol_max = PROTOCOL_MAX;
    ret->refused = false;
    memset(ret->reason, 0, sizeof ret->reason);
    memcpy(ret->cluster, peers->cluster, sizeof ret->cluster);
    memcpy(ret->name, peers->name, sizeof ret->name);
    ret->from = peers->config.self;
    ret->to = to;
    ret->link = peer == NULL ? 0 : peer->link;
}

void peers_greeting(struct peers *peers, uint64_t to, struct hello *ret)
{
    *ret = peers->hello;
    ret->to = to;
    if (peers->ops.greet != NULL) {
        peers->ops.greet(peers->ud, to, ret);
    }
    peers_fill_hello(peers, to, ret);
}
