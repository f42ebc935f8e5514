/* The cluster's keys of this node, and their change while it runs (docs/operate/security.md).
 *
 * Happy path: the start takes what the configuration read; SIGHUP takes the file as it is then. Both skip a retired key.
 * A change for the whole cluster
 * is driven by `vipctl key rotate`, step by step on each node: accept, use, renew, drop. Failure modes: the file
 * cannot be read, or holds what is no key: all stays as it was, and that is said. The file has two keys, and the node uses
 * a third: refused, since nobody could say which is to go. */

#include "daemon/cluster/keys.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/cluster/retired_keys.h"
#include "document/rotated_key.h"

struct keys
{
    const struct context *context;
    const struct members *members;
    struct storage *storage;
    uint64_t chosen_id;      /* the key that a rotation has chosen since the daemon's start, or 0 */
    struct config_keys keys; /* the one in use first */
};

struct keys *keys_new(const struct context *context, const struct members *members)
{
    struct keys *self = daemon_alloc(sizeof *self);

    self->context = context;
    self->members = members;
    self->keys = context->config->keys;
    return self;
}

void keys_free(struct keys *self)
{
    free(self);
}

void keys_open(struct keys *self, struct storage *storage)
{
    self->storage = storage;
    retired_keys_remove_from(self->storage, &self->keys);
}

void keys_close(struct keys *self)
{
    explicit_bzero(&self->keys, sizeof self->keys);
}

const struct config_keys *keys_get(const struct keys *self)
{
    return &self->keys;
}

/* Of a variable with keys. */
#define WIPED CLEANUP(wipe)

static void wipe(struct config_keys *keys)
{
    explicit_bzero(keys, sizeof *keys);
}

/* Takes effect, and is told. */
static void take(struct keys *self, const struct config_keys *keys)
{
    char other[32] = "none";
    if (keys->n == self->keys.n && memcmp(keys->key, self->keys.key, sizeof keys->key[0] * keys->n) == 0) {
        return;
    }
    self->keys = *keys;
    peers_set_keys(members_peers(self->members), self->keys.key, self->keys.n);
    if (keys->n > 1) {
        TEXT_PRINT(other, "%016jx", tls_key_id(keys->key[1]));
    }
    log_write(LOG_KEYS, "uses=%016jx accepts_too=%s", tls_key_id(keys->key[0]), other);
}

void keys_reload(struct keys *self)
{
    WIPED struct config_keys keys;
    char error[CONFIG_ERROR_SIZE];

    if (rotated_key_load(self->context->config, &keys, error)) {
        log_write(LOG_KEYS_BAD, "what=\"%s\"", error);
        return;
    }
    retired_keys_remove_from(self->storage, &keys);
    take(self, &keys);
    peers_renew(members_peers(self->members));
}

int keys_accept(struct keys *self, const struct config_keys *file, char error[CONFIG_ERROR_SIZE])
{
    WIPED struct config_keys keys = self->keys;

    keys.n = 1;
    FOR_FIRST(key, file->key, file->n) {
        if (memcmp(key, keys.key[0], sizeof *key) == 0) {
            continue;
        }
        if (keys.n == CONFIG_KEYS_MAX) {
            snprintf(error, CONFIG_ERROR_SIZE, "key file %.200s contains two keys, but not the key that this node is using", self->context->config->key_file);
            return -EINVAL;
        }
        memcpy(keys.key[keys.n++], key, sizeof *key);
    }
    explicit_bzero(keys.key + keys.n, (CONFIG_KEYS_MAX - keys.n) * sizeof *keys.key);
    take(self, &keys);
    return 0;
}

int keys_use(struct keys *self, uint64_t id)
{
    WIPED struct config_keys keys = self->keys;

    for (unsigned i = 0; i < keys.n; i++) {
        if (tls_key_id(keys.key[i]) == id) {
            memcpy(keys.key[0], self->keys.key[i], sizeof keys.key[0]);
            memcpy(keys.key[i], self->keys.key[0], sizeof keys.key[0]);
            take(self, &keys);
            self->chosen_id = id;
            return 0;
        }
    }
    return -ENOENT;
}

void keys_drop_second_key(struct keys *self)
{
    WIPED struct config_keys keys = {.n = 1};

    /* A node that has restarted or reloaded in the middle of a rotation uses the old key again, and must not retire the new one. */
    if (self->keys.n > 1 && tls_key_id(self->keys.key[0]) == self->chosen_id) {
        retired_keys_record_rotation(self->storage, tls_key_id(self->keys.key[1]), self->chosen_id);
    }
    memcpy(keys.key[0], self->keys.key[0], sizeof keys.key[0]);
    take(self, &keys);
}
