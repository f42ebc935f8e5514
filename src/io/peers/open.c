/* The beginning and the end of the mesh. */

#include <errno.h>
#include <string.h>

#include "io/peers/private.h"

static void or_default(uint32_t *value, uint32_t otherwise)
{
    if (*value == 0) {
        *value = otherwise;
    }
}

static int configure(struct peers *peers, const struct peers_config *config)
{
    struct peers_config *own = &peers->config;

    if (config->self == 0 || config->cluster == NULL || config->name == NULL || config->listen.addr.family == 0) {
        return -EINVAL;
    }
    if (config->n_keys == 0 || config->n_keys > TLS_KEYS_MAX) {
        return -EINVAL;
    }
    if (!TEXT_COPY(peers->cluster, config->cluster)) {
        return -EINVAL;
    }
    if (!TEXT_COPY(peers->name, config->name)) {
        return -EINVAL;
    }
    *own = *config;
    own->cluster = peers->cluster;
    own->name = peers->name;
    own->keys = NULL; /* the caller's; tls has its own */
    or_default(&own->connect_timeout_ms, 500);
    or_default(&own->hello_timeout_ms, 1000);
    or_default(&own->peer_timeout_ms, 5000);
    or_default(&own->user_timeout_ms, 1000);
    or_default(&own->ping_ms, 1500);
    or_default(&own->dead_ms, 4000);
    or_default(&own->retry_min_ms, 50);
    or_default(&own->retry_max_ms, 500);
    or_default(&own->refused_max_ms, 5000);
    or_default(&own->strangers_max, 64);
    or_default(&own->strangers_per_address_max, 16);
    or_default(&own->accepts_per_s, 50);
    or_default(&own->foreign_per_s, 200);
    if (own->queue_max == 0) {
        own->queue_max = channel_max(CHANNEL_RAFT) + ((size_t)1 << 20);
    }
    return own->retry_min_ms <= own->retry_max_ms && own->ping_ms < own->dead_ms ? 0 : -EINVAL;
}

int peers_set_hello(struct peers *peers, const struct hello *hello)
{
    uint8_t buf[4096];
    struct hello probe = *hello;
    size_t len;

    peers_fill_hello(peers, 0, &probe);
    int r = hello_encode(&probe, buf, sizeof buf, &len);
    if (r == 0) {
        peers->hello = *hello;
    }
    return r;
}

static void release(void *self)
{
    struct peers *peers = self;

    tls_free(peers->tls);
    FOR_PEERS(peer, peers) {
        session_free_all(peer);
    }
    explicit_bzero(peers->peers, sizeof peers->peers);
    if (peers->closed != NULL) {
        peers->closed(peers->closed_ud);
    }
}

static int configure_and_listen(struct peers *peers, const struct peers_config *config, const struct hello *hello)
{
    int err = configure(peers, config);

    if (err < 0) {
        return err;
    }
    err = peers_set_hello(peers, hello);
    if (err < 0) {
        return err;
    }
    err = tls_init(&peers->tls, peers->cluster);
    if (err < 0) {
        return err;
    }
    tls_set_keys(peers->tls, config->keys, config->n_keys);
    signal(SIGPIPE, SIG_IGN);
    return peers_listen(peers);
}

int peers_init(struct peers **ret, uv_loop_t *loop, const struct peers_config *config, const struct hello *hello,
               const struct peers_ops *ops, void *ud)
{
    struct peers *peers = HANDLES_NEW(struct peers, loop, release);

    if (peers == NULL) {
        return -ENOMEM;
    }
    peers->ops = *ops;
    peers->ud = ud;
    peers->timer_ms = PEERS_NEVER;
    peers->random = (unsigned)(hello->run ^ uv_hrtime());
    int err = configure_and_listen(peers, config, hello);
    if (err < 0) {
        handles_close(peers);
        return err;
    }
    *ret = peers;
    return 0;
}

void peers_close(struct peers *peers, void (*closed)(void *ud), void *ud)
{
    if (peers == NULL) {
        if (closed != NULL) {
            closed(ud);
        }
        return;
    }
    peers->closed = closed;
    peers->closed_ud = ud;
    handles_close(peers); /* which the loop finishes */
    FOR_CONNS(conn, peers) {
        conn_close(conn, "shutting down");
    }
}
