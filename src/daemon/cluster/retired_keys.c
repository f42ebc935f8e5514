/* The record is a value of this node's store, and no part of the log. See retired_keys.h. */

#include "daemon/cluster/retired_keys.h"

#include <string.h>

#include "io/peers/tls_key.h"

#define STORE_KEY "retired-keys"
#define RETIRED_MAX 64

struct retired_keys
{
    uint64_t ids[RETIRED_MAX]; /* the latest first */
    size_t n;
};

static struct retired_keys load_record(struct storage *storage)
{
    struct retired_keys retired = {0};
    size_t len = 0;
    int err = store_get(storage_store(storage), STORE_KEY, retired.ids, sizeof retired.ids, &len);

    if (err == 0) {
        retired.n = len / sizeof retired.ids[0];
    } else if (err != STORE_ABSENT) {
        storage_fail_on_error(storage, err);
    }
    return retired;
}

void retired_keys_record_rotation(struct storage *storage, uint64_t old_id, uint64_t new_id)
{
    const struct retired_keys before = load_record(storage);
    struct retired_keys after = {.ids = {old_id}, .n = 1};

    FOR_FIRST(id, before.ids, before.n) {
        if (*id != old_id && *id != new_id && after.n < RETIRED_MAX) {
            after.ids[after.n++] = *id;
        }
    }
    int err = store_set(storage_store(storage), STORE_KEY, after.ids, after.n * sizeof after.ids[0]);
    storage_fail_on_error(storage, err);
}

static bool is_retired(const struct retired_keys *retired, uint64_t key_id)
{
    FOR_FIRST(id, retired->ids, retired->n) {
        if (*id == key_id) {
            return true;
        }
    }
    return false;
}

void retired_keys_remove_from(struct storage *storage, struct config_keys *keys)
{
    const struct retired_keys retired = load_record(storage);
    unsigned i = 0;

    while (i < keys->n && keys->n > 1) {
        if (!is_retired(&retired, tls_key_id(keys->key[i]))) {
            i++;
            continue;
        }
        keys->n--;
        memmove(&keys->key[i], &keys->key[i + 1], (keys->n - i) * sizeof keys->key[0]);
        explicit_bzero(keys->key[keys->n], sizeof keys->key[0]);
    }
}
