/* The cluster's keys of this node, and their change while it runs (docs/security.md).
 *
 * Happy path: the start takes what the configuration read; SIGHUP takes the file as it is then. A change for the whole
 * cluster is driven by `vipctl key rotate`, step by step on each node: accept, use, renew, drop. Failure modes: the file
 * cannot be read, or holds what is no key: all stays as it was, and that is said. The file has two keys, and the node uses
 * a third: refused, since nobody could say which is to go. */

#include "daemon/daemon.h"

/* Of a variable with keys. */
#define WIPED CLEANUP(wipe)

static void wipe(struct config_keys *keys)
{
    explicit_bzero(keys, sizeof *keys);
}

/* Takes effect, and is told. */
static void take(struct daemon *d, const struct config_keys *keys)
{
    char other[32] = "none";
    if (keys->n == d->keys.n && memcmp(keys->key, d->keys.key, sizeof keys->key[0] * keys->n) == 0) {
        return;
    }
    d->keys = *keys;
    peers_set_keys(d->peers, d->keys.key, d->keys.n);
    if (keys->n > 1) {
        TEXT_PRINT(other, "%016jx", tls_key_id(keys->key[1]));
    }
    log_write(LOG_KEYS, "uses=%016jx accepts_too=%s", tls_key_id(keys->key[0]), other);
}

void keys_reload(struct daemon *d)
{
    WIPED struct config_keys keys;
    char error[CONFIG_ERROR_SIZE];

    if (config_load_keys(d->config->key_file, &keys, error)) {
        log_write(LOG_KEYS_BAD, "what=\"%s\"", error);
        return;
    }
    take(d, &keys);
    peers_renew(d->peers);
}

int keys_accept(struct daemon *d, const struct config_keys *file, char error[CONFIG_ERROR_SIZE])
{
    WIPED struct config_keys keys = d->keys;

    keys.n = 1;
    FOR_FIRST(key, file->key, file->n) {
        if (memcmp(key, keys.key[0], sizeof *key) == 0) {
            continue;
        }
        if (keys.n == CONFIG_KEYS_MAX) {
            snprintf(error, CONFIG_ERROR_SIZE, "key file %.200s holds two keys, and this node uses a third", d->config->key_file);
            return -EINVAL;
        }
        memcpy(keys.key[keys.n++], key, sizeof *key);
    }
    explicit_bzero(keys.key + keys.n, (CONFIG_KEYS_MAX - keys.n) * sizeof *keys.key);
    take(d, &keys);
    return 0;
}

int keys_use(struct daemon *d, uint64_t id)
{
    WIPED struct config_keys keys = d->keys;

    for (unsigned i = 0; i < keys.n; i++) {
        if (tls_key_id(keys.key[i]) == id) {
            memcpy(keys.key[0], d->keys.key[i], sizeof keys.key[0]);
            memcpy(keys.key[i], d->keys.key[0], sizeof keys.key[0]);
            take(d, &keys);
            return 0;
        }
    }
    return -ENOENT;
}

void keys_drop(struct daemon *d)
{
    WIPED struct config_keys keys = {.n = 1};

    memcpy(keys.key[0], d->keys.key[0], sizeof keys.key[0]);
    take(d, &keys);
}
