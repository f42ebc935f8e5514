/* The set of VIPs in the kernel. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/fence/ebpf/private.h"

#include "table/limits.h"

static_assert(FENCE_VIPS_MAX == VIPS_MAX, "the kernel's set must have room for the whole table");

static int key_compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct fence_key));
}

static int key_make(const struct addr *vip, struct fence_key *ret)
{
    if (vip->family != 4 && vip->family != 6) {
        return fence_set_error(-EINVAL, "the packet fence was given an invalid address");
    }
    *ret = fence_key_from_addr(vip);
    return 0;
}

static int vips_fail(int r)
{
    if (r == -E2BIG) {
        return fence_set_error(-ENOSPC, "the packet fence supports at most %d VIPs", FENCE_VIPS_MAX);
    }
    return fence_set_error_if_failed(r, "cannot change the packet fence's VIPs");
}

/* The set as it is in the kernel, sorted; keys has room for FENCE_VIPS_MAX. The map is asked and not a copy of ours, so
 * that a half-done replacement needs no care. */
static int vips_read(int fd, struct fence_key *keys, void *values, uint32_t *ret_n)
{
    uint32_t n = FENCE_VIPS_MAX, cursor = 0;
    int r = bpf_map_lookup_batch(fd, NULL, &cursor, keys, values, &n, NULL);
    if (r < 0 && r != -ENOENT) { /* which says: that was all */
        return vips_fail(r);
    }
    qsort(keys, n, sizeof(*keys), key_compare);
    *ret_n = n;
    return 0;
}

/* Moves to the front of `keys` those that are not in `others`, both sorted, and returns their number. */
static uint32_t keys_minus(struct fence_key *keys, uint32_t n, const struct fence_key *others, uint32_t n_others)
{
    uint32_t kept = 0;
    FOR_FIRST(key, keys, n) {
        bool again = kept > 0 && key_compare(&keys[kept - 1], key) == 0;
        if (!again && !bsearch(key, others, n_others, sizeof(*others), key_compare)) {
            keys[kept++] = *key;
        }
    }
    return kept;
}

/* Programs that remember what the set said ask it again. */
static void tell_change(const struct fence *fence)
{
    (void)__atomic_add_fetch(&fence->lease[FENCE_LEASE_CHANGES], 1, __ATOMIC_RELEASE);
}

/* What this needs while it works; about a megabyte, so not on the stack. */
struct replacement
{
    struct fence_key wanted[FENCE_VIPS_MAX], actual[FENCE_VIPS_MAX], surplus[FENCE_VIPS_MAX];
    struct fence_expiring_vip values[FENCE_VIPS_MAX]; /* No set has larger values. */
};

static int vips_replace(struct fence *fence, int fd, struct replacement *work, const struct addr *vips, size_t n)
{
    uint32_t n_wanted = (uint32_t)n, n_actual = 0;
    for (size_t i = 0; i < n; i++) {
        int r = key_make(&vips[i], &work->wanted[i]);
        if (r < 0) {
            return r;
        }
    }
    qsort(work->wanted, n_wanted, sizeof(work->wanted[0]), key_compare);
    int r = vips_read(fd, work->actual, work->values, &n_actual);
    if (r < 0) {
        return r;
    }
    memcpy(work->surplus, work->actual, n_actual * sizeof(work->actual[0]));
    uint32_t n_surplus = keys_minus(work->surplus, n_actual, work->wanted, n_wanted);
    uint32_t n_missing = keys_minus(work->wanted, n_wanted, work->actual, n_actual);
    /* Deleting first makes room; what leaves is no VIP any more, and what comes is on no interface yet. */
    const bool is_vips = fd == fence->vips_fd;
    for (uint32_t i = 0; i < n_surplus && is_vips; i++) {
        if (bpf_map_delete_elem(fence->kernel_has_fd, &work->surplus[i]) == 0) { /* should it be a VIP again, it is not known */
            hints_remove(fence->hints, &work->surplus[i], 1, FENCE_HINT_ABSENT);
        }
        (void)bpf_map_delete_elem(fence->vip_links_fd, &work->surplus[i]);  /* The VIP may have no entry. */
    }
    if (n_surplus) {
        r = bpf_map_delete_batch(fd, work->surplus, &n_surplus, NULL);
        fence_invalidate_ports(fence);
    }
    if (r == 0 && is_vips) {
        hints_remove(fence->hints, work->surplus, n_surplus, FENCE_HINT_VIP);
        r = hints_add(fence->hints, work->wanted, n_missing, FENCE_HINT_VIP);
    }
    if (r == 0 && n_missing) {
        memset(work->values, 0, n_missing * sizeof(work->values[0]));
        r = bpf_map_update_batch(fd, work->wanted, work->values, &n_missing, NULL);
    }
    tell_change(fence);
    if (r) {
        return vips_fail(r);
    }
    return 0;
}

static int replace_set(struct fence *fence, int fd, const struct addr *vips, size_t n)
{
    if (n > FENCE_VIPS_MAX) {
        return vips_fail(-E2BIG);
    }
    struct replacement *work = malloc(sizeof(*work));
    if (!work) {
        return vips_fail(-ENOMEM);
    }
    int err = vips_replace(fence, fd, work, vips, n);
    free(work);
    return err;
}

int fence_replace_expiring_vips(struct fence *fence, const struct fence_expiring_vips *vips)
{
    AUTO_FREE struct fence_key *keys = HEAP_NEW(struct fence_key, vips->n);
    AUTO_FREE struct fence_expiring_vip *values = HEAP_NEW(struct fence_expiring_vip, vips->n);
    uint32_t count = (uint32_t)vips->n;

    if (!keys || !values) {
        return vips_fail(-ENOMEM);
    }
    int err = replace_set(fence, fence->expiring_fd, vips->items, vips->n);
    if (err < 0 || count == 0) {
        return err;
    }
    for (size_t i = 0; i < vips->n; i++) {
        keys[i] = fence_key_from_addr(&vips->items[i]);
        values[i] = (struct fence_expiring_vip){.is_stateless = i < vips->n_stateless};
    }
    return vips_fail(bpf_map_update_batch(fence->expiring_fd, keys, values, &count, NULL));
}

int fence_vips_replace(struct fence *fence, const struct addr *vips, size_t n)
{
    int r = replace_set(fence, fence->vips_fd, vips, n);
    if (r == 0) {
        fence->vips_set = true;
    }
    return r;
}

int fence_vip_add(struct fence *fence, const struct addr *vip)
{
    struct fence_key key;
    const uint8_t value = 0;
    int r = key_make(vip, &key);
    if (r < 0) {
        return r;
    }
    r = hints_add(fence->hints, &key, 1, FENCE_HINT_VIP);
    if (r == 0) {
        r = bpf_map_update_elem(fence->vips_fd, &key, &value, BPF_ANY);
    }
    tell_change(fence);
    if (r) {
        return vips_fail(r);
    }
    return 0;
}

/* Sets the value of the VIPs in a map, and gives them that map's hint or takes it away. */
static int set_values(struct fence *fence, int fd, const struct addr *vips, size_t n, uint8_t value, enum fence_hint hint, bool needs_hint)
{
    AUTO_FREE struct fence_key *keys = calloc(n, sizeof(*keys) + 1); /* and their values behind them */
    if (!keys) {
        return vips_fail(-ENOMEM);
    }
    uint8_t *values = (uint8_t *)(keys + n);
    uint32_t count = (uint32_t)n;
    for (size_t i = 0; i < n; i++) {
        int err = key_make(&vips[i], &keys[i]);
        if (err) {
            return vips_fail(err);
        }
        values[i] = value;
    }
    if (needs_hint && hints_add(fence->hints, keys, n, hint) < 0) {
        return vips_fail(-ENOMEM);
    }
    int err = bpf_map_update_batch(fd, keys, values, &count, NULL);
    if (err) {
        return vips_fail(err);
    }
    if (!needs_hint) {
        hints_remove(fence->hints, keys, n, hint);
    }
    return 0;
}

int fence_vips_here(struct fence *fence, const struct addr *vips, size_t n, enum fence_here here)
{
    int r = set_values(fence, fence->vips_fd, vips, n, (uint8_t)here, FENCE_HINT_VIP, true);
    tell_change(fence);
    return r;
}

int fence_vips_kernel(struct fence *fence, const struct addr *vips, size_t n, enum fence_kernel state)
{
    return set_values(fence, fence->kernel_has_fd, vips, n, (uint8_t)state, FENCE_HINT_ABSENT, state == FENCE_KERNEL_HAS_NOT);
}

int fence_set_vip_links(struct fence *fence, const struct addr *vips, const struct fence_vip_links *links, size_t n)
{
    AUTO_FREE struct fence_key *keys = HEAP_NEW(struct fence_key, n);
    uint32_t count = (uint32_t)n;

    if (!keys) {
        return vips_fail(-ENOMEM);
    }
    for (size_t i = 0; i < n; i++) {
        keys[i] = fence_key_from_addr(&vips[i]);
    }
    int err = bpf_map_update_batch(fence->vip_links_fd, keys, links, &count, NULL);
    fence_invalidate_ports(fence);
    return vips_fail(err);
}

int fence_set_link(struct fence *fence, uint32_t ifindex, const struct fence_link *link)
{
    const uint64_t key = ifindex;
    int err = bpf_map_update_elem(fence->interfaces_fd, &key, link, BPF_ANY);

    return fence_set_error_if_failed(err, "cannot change the packet fence's interfaces");
}

int fence_delete_link(struct fence *fence, uint32_t ifindex)
{
    const uint64_t key = ifindex;
    int err = bpf_map_delete_elem(fence->interfaces_fd, &key);

    return fence_set_error_if_failed(err == -ENOENT ? 0 : err, "cannot change the packet fence's interfaces");
}

int fence_vip_del(struct fence *fence, const struct addr *vip)
{
    struct fence_key key;
    int r = key_make(vip, &key);
    if (r < 0) {
        return r;
    }
    r = bpf_map_delete_elem(fence->vips_fd, &key);
    tell_change(fence);
    if (r && r != -ENOENT) {
        return vips_fail(r);
    }
    hints_remove(fence->hints, &key, 1, FENCE_HINT_VIP);
    return 0;
}
