/* A shadow copy of a BPF map. The caller lists the desired entries, and only the difference is written to the
 * kernel. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/balance/private.h"

struct shadow_map shadow_map_create(const struct bpf_map *map)
{
    if (bpf_map__key_size(map) > SHADOW_KEY_MAX || bpf_map__value_size(map) > SHADOW_VALUE_MAX) {
        abort();
    }
    return (struct shadow_map){.fd = bpf_map__fd(map),
                               .key_size = bpf_map__key_size(map),
                               .value_size = bpf_map__value_size(map),
                               .is_array = bpf_map__type(map) == BPF_MAP_TYPE_ARRAY};
}

int shadow_map_add(struct shadow_map *map, const void *key, const void *value)
{
    if (!HEAP_GROW(map->desired, map->n_desired)) {
        return fence_set_error(-ENOMEM, "out of memory");
    }
    struct map_entry *entry = &map->desired[map->n_desired];
    *entry = (struct map_entry){.order = map->n_desired};
    map->n_desired++;
    memcpy(entry->key, key, map->key_size);
    memcpy(entry->value, value, map->value_size);
    return 0;
}

static int compare_entry_keys(const void *a, const void *b)
{
    return memcmp(a, b, offsetof(struct map_entry, value));
}

static int compare_entry_keys_then_order(const void *a, const void *b)
{
    const struct map_entry *x = a;
    const struct map_entry *y = b;
    int key_order = compare_entry_keys(x, y);

    return key_order ? key_order : (int)x->order - (int)y->order;
}

/* Sorts the desired entries by key. Of entries with equal keys, only the one that was added first is kept. */
static void sort_desired_entries(struct shadow_map *map)
{
    uint32_t kept = 0;

    if (map->n_desired) {
        qsort(map->desired, map->n_desired, sizeof *map->desired, compare_entry_keys_then_order);
    }
    FOR_FIRST(entry, map->desired, map->n_desired) {
        if (kept == 0 || compare_entry_keys(&map->desired[kept - 1], entry) != 0) {
            entry->order = kept;
            map->desired[kept++] = *entry;
        }
    }
    map->n_desired = kept;
}

static struct map_entry *find_entry(const struct shadow_map *map, struct map_entry *entries, size_t n,
                                    const void *key)
{
    struct map_entry probe = {0};

    if (n == 0) {
        return NULL;
    }
    memcpy(probe.key, key, map->key_size);
    return bsearch(&probe, entries, n, sizeof probe, compare_entry_keys);
}

void *shadow_map_lookup(const struct shadow_map *map, const void *key)
{
    struct map_entry *entry = find_entry(map, map->written, map->n_written, key);
    return entry ? entry->value : NULL;
}

static int set_map_write_error(int err)
{
    if (err == -E2BIG) {
        return fence_set_error(-ENOSPC,
                               "too many services, ports or backends for the load balancer's eBPF maps");
    }
    return fence_set_error_if_failed(err, "cannot write to the load balancer's eBPF maps");
}

static bool is_entry_up_to_date(const struct shadow_map *map, const struct map_entry *entry)
{
    if (!map->in_sync) {
        return false;
    }
    const void *written = shadow_map_lookup(map, entry->key);
    return written && memcmp(written, entry->value, map->value_size) == 0;
}

int shadow_map_write(struct shadow_map *map)
{
    sort_desired_entries(map);
    FOR_FIRST(entry, map->desired, map->n_desired) {
        if (is_entry_up_to_date(map, entry)) {
            continue;
        }
        int err = bpf_map_update_elem(map->fd, entry->key, entry->value, BPF_ANY);
        if (err) {
            map->in_sync = false;
            return set_map_write_error(err);
        }
    }
    return 0;
}

bool shadow_map_is_desired(const struct shadow_map *map, const void *key)
{
    return find_entry(map, map->desired, map->n_desired, key) != NULL;
}

int shadow_map_retain_removed(struct shadow_map *map, shadow_map_retainer *retain, uint32_t now_s)
{
    sort_desired_entries(map);
    const uint32_t n = map->n_desired;
    FOR_FIRST(written, map->written, map->n_written) {
        struct map_entry entry = *written;
        struct shadow_map sorted = *map;
        sorted.n_desired = n; /* This leaves out the entries that this loop has appended. */
        if (shadow_map_is_desired(&sorted, entry.key) || !retain(&sorted, entry.key, entry.value, now_s)) {
            continue;
        }
        int err = shadow_map_add(map, entry.key, entry.value);
        if (err) {
            return err;
        }
    }
    return (int)(map->n_desired - n);
}

/* Deletes a key from the map `fd` unless it is desired. Returns 1 if the key is gone, 0 if it is desired, or
 * a negative errno. */
static int delete_key_if_stale(const struct shadow_map *map, int fd, const void *key)
{
    if (find_entry(map, map->desired, map->n_desired, key)) {
        return 0;
    }
    int err = bpf_map_delete_elem(fd, key);
    if (err && err != -ENOENT) {
        return set_map_write_error(err);
    }
    return 1;
}

/*
 * Deletes the keys that are not desired from the BPF map `fd`. That is either the map of which `map` is the
 * shadow copy, or another map with the same keys.
 */
static int delete_stale_keys(const struct shadow_map *map, int fd)
{
    if (map->in_sync) {
        for (uint32_t i = 0; i < map->n_written; i++) {
            int deleted = delete_key_if_stale(map, fd, map->written[i].key);
            if (deleted < 0) {
                return deleted;
            }
        }
        return 0;
    }

    /* A previous daemon or a failed write may have left unknown keys, so the kernel's keys are listed. */
    struct map_entry current;
    struct map_entry next = {0};
    const void *cursor = NULL;
    while (bpf_map_get_next_key(fd, cursor, next.key) == 0) {
        int deleted = delete_key_if_stale(map, fd, next.key);
        if (deleted < 0) {
            return deleted;
        }
        current = next;
        /* bpf_map_get_next_key() cannot continue from a deleted key, so the listing restarts. */
        cursor = deleted ? NULL : current.key;
    }
    return 0;
}

static int delete_stale_keys_in_all_maps(const struct shadow_map *map)
{
    if (!map->is_array) {
        int err = delete_stale_keys(map, map->fd);
        if (err) {
            return err;
        }
    }
    FOR_ALL(fd, map->dependent_fds) {
        if (*fd == 0) {
            continue;
        }
        int err = delete_stale_keys(map, *fd);
        if (err) {
            return err;
        }
    }
    return 0;
}

int shadow_map_delete_stale(struct shadow_map *map)
{
    int err = delete_stale_keys_in_all_maps(map);

    free(map->written);
    map->written = map->desired;
    map->n_written = map->n_desired;
    map->desired = NULL;
    map->n_desired = 0;
    map->in_sync = err == 0;
    return err;
}

void shadow_map_discard(struct shadow_map *map)
{
    map->n_desired = 0;
}

int shadow_map_commit(struct shadow_map *map)
{
    int err = shadow_map_write(map);
    if (err) {
        shadow_map_discard(map);
        return err;
    }
    return shadow_map_delete_stale(map);
}
