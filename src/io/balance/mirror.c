/* A map of the kernel that is brought to what is wanted, by the difference. */

#include "io/balance/private.h"

struct mirror mirror_of(const struct bpf_map *map)
{
    const struct map_entry *entry;

    if (bpf_map__key_size(map) > sizeof entry->key || bpf_map__value_size(map) > sizeof entry->value) {
        abort();
    }
    return (struct mirror){
        .fd = bpf_map__fd(map), .key_size = bpf_map__key_size(map), .value_size = bpf_map__value_size(map), .array = bpf_map__type(map) == BPF_MAP_TYPE_ARRAY};
}

int mirror_want(struct mirror *mirror, const void *key, const void *value)
{
    if (!HEAP_GROW(mirror->wanted, mirror->n_wanted)) {
        return fence_fail(-ENOMEM, "out of memory");
    }
    struct map_entry *entry = &mirror->wanted[mirror->n_wanted];
    *entry = (struct map_entry){.order = mirror->n_wanted++};
    memcpy(entry->key, key, mirror->key_size);
    memcpy(entry->value, value, mirror->value_size);
    return 0;
}

static int by_key(const void *a, const void *b)
{
    return memcmp(a, b, offsetof(struct map_entry, value));
}

static int by_key_and_order(const void *a, const void *b)
{
    const struct map_entry *x = a, *y = b;
    return by_key(x, y) ? by_key(x, y) : (int)x->order - (int)y->order;
}

/* By their keys, each once. */
static void sort(struct mirror *mirror)
{
    uint32_t kept = 0;

    if (mirror->n_wanted) {
        qsort(mirror->wanted, mirror->n_wanted, sizeof *mirror->wanted, by_key_and_order);
    }
    FOR_FIRST(entry, mirror->wanted, mirror->n_wanted) {
        if (kept == 0 || by_key(&mirror->wanted[kept - 1], entry) != 0) {
            entry->order = kept;
            mirror->wanted[kept++] = *entry;
        }
    }
    mirror->n_wanted = kept;
}

static struct map_entry *find(const struct mirror *mirror, struct map_entry *entries, size_t n, const void *key)
{
    struct map_entry wanted = {0};
    memcpy(wanted.key, key, mirror->key_size);
    return n ? bsearch(&wanted, entries, n, sizeof wanted, by_key) : NULL;
}

void *mirror_written(const struct mirror *mirror, const void *key)
{
    struct map_entry *entry = find(mirror, mirror->written, mirror->n_written, key);
    return entry ? entry->value : NULL;
}

static int failed(int r)
{
    return r == -E2BIG ? fence_fail(-ENOSPC, "more services, ports or backends than the kernel's tables have room for")
                       : fence_if_failed(r, "cannot write to the kernel's tables of services");
}

int mirror_write(struct mirror *mirror)
{
    int r = 0;

    sort(mirror);
    FOR_FIRST(entry, mirror->wanted, r ? 0 : mirror->n_wanted) {
        const void *there = mirror->known ? mirror_written(mirror, entry->key) : NULL;
        r = there && memcmp(there, entry->value, mirror->value_size) == 0 ? 0 : bpf_map_update_elem(mirror->fd, entry->key, entry->value, BPF_ANY);
    }
    mirror->known = mirror->known && r == 0;
    return failed(r);
}

int mirror_let_end(struct mirror *mirror, bool (*ends)(void *value, uint32_t now_s), uint32_t now_s)
{
    sort(mirror);
    const uint32_t n = mirror->n_wanted;
    FOR_FIRST(written, mirror->written, mirror->n_written) {
        struct map_entry entry = *written;
        if (!find(mirror, mirror->wanted, n, entry.key) && ends(entry.value, now_s) && mirror_want(mirror, entry.key, entry.value)) {
            return -ENOMEM;
        }
    }
    return (int)(mirror->n_wanted - n);
}

/* 1: it was not wanted, and is gone. */
static int prune_key(const struct mirror *mirror, int fd, const void *key)
{
    if (find(mirror, mirror->wanted, mirror->n_wanted, key)) {
        return 0;
    }
    int r = bpf_map_delete_elem(fd, key);
    return r == 0 || r == -ENOENT ? 1 : failed(r);
}

/* Of the mirror's own map, or of one that has the same keys. What an earlier run left, or a write that failed, the kernel is asked for. */
static int prune(const struct mirror *mirror, int fd)
{
    struct map_entry at, next = {0};
    int r = 0;

    for (uint32_t i = 0; r >= 0 && mirror->known && i < mirror->n_written; i++) {
        r = prune_key(mirror, fd, mirror->written[i].key);
    }
    for (const void *from = NULL; r >= 0 && !mirror->known && bpf_map_get_next_key(fd, from, next.key) == 0;) {
        r = prune_key(mirror, fd, next.key);
        at = next;
        from = r ? NULL : at.key; /* the order is gone with it */
    }
    return MIN(r, 0);
}

int mirror_prune(struct mirror *mirror)
{
    struct map_entry *spare = mirror->written;
    int r = mirror->array ? 0 : prune(mirror, mirror->fd);

    FOR_ALL(fd, mirror->counts) {
        r = r || !*fd ? r : prune(mirror, *fd);
    }
    mirror->written = mirror->wanted;
    mirror->n_written = mirror->n_wanted;
    mirror->wanted = NULL;
    mirror->n_wanted = 0;
    mirror->known = r == 0;
    free(spare);
    return r;
}

int mirror_sync(struct mirror *mirror, int r)
{
    r = r ? r : mirror_write(mirror);
    r = r ? r : mirror_prune(mirror);
    mirror->n_wanted = 0;
    return r;
}
