/*
 * Deferred writes of the store's key-value pairs: while the store's thread runs, store_set() and store_get()
 * never wait for the disk.
 *
 * The event loop reads from a cache of all values. A changed value is also appended to a queue, which the
 * store's thread writes at the start of its next transaction. So a value is on disk no later than any job
 * that is queued after it.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/store/private.h"

static struct store_value *allocate_value(const char *key, const void *data, size_t len)
{
    struct store_value *value = calloc(1, sizeof *value + len);

    if (value == NULL) {
        return NULL;
    }
    TEXT_COPY(value->key, key);
    value->len = len;
    if (len > 0) {
        memcpy(value->data, data, len);
    }
    return value;
}

static void wipe_and_free_values(struct store_value *value)
{
    while (value != NULL) {
        struct store_value *next = value->next;
        explicit_bzero(value->data, value->len); /* One of the values is this node's private key. */
        free(value);
        value = next;
    }
}

/*
 * Returns the address of the pointer in the cache's linked list that points to the key's value. For an
 * unknown key it returns the address of the NULL pointer that ends the list.
 */
static struct store_value **find_pointer_to_cached_value(struct store *store, const char *key)
{
    struct store_value **link = &store->deferred.cache;

    while (*link != NULL && !streq((*link)->key, key)) {
        link = &(*link)->next;
    }
    return link;
}

static int load_value_cache(struct store *store)
{
    struct sqlite3_stmt *statement = store->statements[SQL_GET_ALL_META];

    for (;;) {
        int found = sql_row(&store->sql, statement);
        if (found <= 0) {
            return found;
        }
        const void *key_bytes = NULL;
        size_t key_len = sql_column_blob(statement, 0, &key_bytes);
        if (key_len == 0 || key_len > STORE_KEY_MAX) {
            continue; /* No caller can request a key of this length. */
        }
        char key[STORE_KEY_MAX + 1] = "";
        memcpy(key, key_bytes, key_len);

        const void *data = NULL;
        size_t len = sql_column_blob(statement, 1, &data);
        struct store_value *value = allocate_value(key, data, len);
        if (value == NULL) {
            sql_reset(statement);
            return -ENOMEM;
        }
        value->damaged = sql_column_u64(statement, 2) != store_value_crc(key, data, len);
        value->next = store->deferred.cache;
        store->deferred.cache = value;
    }
}

int store_defer_begin(struct store *store, void (*wake)(void *ud), void *ud)
{
    int err = load_value_cache(store);

    if (err < 0) {
        store_defer_end(store);
        return err;
    }
    store->deferred.wake = wake;
    store->deferred.ud = ud;
    return 0;
}

void store_defer_end(struct store *store)
{
    wipe_and_free_values(store->deferred.cache);
    wipe_and_free_values(store->deferred.queue);
    store->deferred.cache = NULL;
    store->deferred.queue = NULL;
    store->deferred.wake = NULL;
    store->deferred.n_queued = store->deferred.n_written;
}

int store_defer_get(struct store *store, const char *key, void *ret_value, size_t size, size_t *ret_len)
{
    const struct store_value *value = *find_pointer_to_cached_value(store, key);

    if (value == NULL) {
        return STORE_ABSENT;
    }
    if (value->damaged) {
        return -EBADMSG;
    }
    if (value->len > size) {
        return -ENOBUFS;
    }
    if (value->len > 0) {
        memcpy(ret_value, value->data, value->len);
    }
    *ret_len = value->len;
    return 0;
}

static bool value_equals_data(const struct store_value *value, const void *data, size_t len)
{
    return !value->damaged && value->len == len && (len == 0 || memcmp(value->data, data, len) == 0);
}

static void queue_value_for_disk(struct store *store, struct store_value *value)
{
    pthread_mutex_lock(&store->deferred.mutex);
    struct store_value **link = &store->deferred.queue;
    while (*link != NULL) {
        link = &(*link)->next;
    }
    *link = value;
    pthread_mutex_unlock(&store->deferred.mutex);
}

int store_defer_set(struct store *store, const char *key, const void *data, size_t len)
{
    struct store_value **link = find_pointer_to_cached_value(store, key);
    struct store_value *old = *link;

    if (old != NULL && value_equals_data(old, data, len)) {
        return 0;
    }
    struct store_value *cached = allocate_value(key, data, len);
    struct store_value *queued = allocate_value(key, data, len);
    if (cached == NULL || queued == NULL) {
        wipe_and_free_values(cached);
        wipe_and_free_values(queued);
        return -ENOMEM;
    }
    if (old != NULL) {
        cached->next = old->next;
        old->next = NULL;
        wipe_and_free_values(old);
    }
    *link = cached;

    store->deferred.n_queued++;
    cached->number = store->deferred.n_queued;
    queued->number = store->deferred.n_queued;
    queue_value_for_disk(store, queued);
    store->deferred.wake(store->deferred.ud);
    return 0;
}

int store_defer_write(struct store *store, uint64_t *ret_n_written)
{
    pthread_mutex_lock(&store->deferred.mutex);
    struct store_value *queue = store->deferred.queue;
    store->deferred.queue = NULL;
    pthread_mutex_unlock(&store->deferred.mutex);

    uint64_t n_written = store->deferred.n_written;
    for (const struct store_value *value = queue; value != NULL; value = value->next) {
        int err = store_write_value(store, value->key, value->data, value->len);
        if (err < 0) {
            wipe_and_free_values(queue);
            return err;
        }
        n_written = value->number;
    }
    wipe_and_free_values(queue);
    *ret_n_written = n_written;
    return 0;
}

bool store_has_deferred(const struct store *store)
{
    return store->deferred.n_written < store->deferred.n_queued;
}

bool store_defer_is_pending(struct store *store, const char *key)
{
    const struct store_value *value = *find_pointer_to_cached_value(store, key);

    return value != NULL && value->number > store->deferred.n_written;
}
