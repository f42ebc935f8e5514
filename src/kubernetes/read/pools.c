/* Reads all pools, and keeps the former definitions of the invalid ones. See pools.h. */

#include "kubernetes/read/pools.h"

#include "kubernetes/read/pool.h"
#include "kubernetes/support/memory.h"

static void report_invalid_pool(struct pools *pools, const char *name, const char *why)
{
    *MUST_APPEND(pools->errors, pools->n_errors) = (struct pool_error){
        .pool = must_copy(name),
        .message = must_format("The pool %.100s is invalid, so it is not changed: %s", name, why)};
}

/* Appends the former definition of a pool, if it has one. */
static void keep_former_pool(struct pools *pools, const struct pools *former, const char *name)
{
    const struct pool *pool = pools_find_by_name(former, name);

    if (pool != NULL) {
        free(pool_read(pool->name, pool->definition, MUST_APPEND(pools->items, pools->n_items)));
    }
}

static bool is_unchanged(const struct pool *pool, const struct pools *former)
{
    const struct pool *before = pools_find_by_name(former, pool->name);

    return before != NULL && json_equal(before->definition, pool->definition);
}

static bool do_pools_overlap(const struct pool *a, const struct pool *b)
{
    FOR_FIRST(in_a, a->ranges, a->n_ranges) {
        FOR_FIRST(in_b, b->ranges, b->n_ranges) {
            if (addr_compare(&in_a->first, &in_b->last) <= 0 &&
                addr_compare(&in_b->first, &in_a->last) <= 0) {
                return true;
            }
        }
    }
    return false;
}

static const struct pool *find_overlapping_pool(const struct pools *pools, const struct pool *pool)
{
    FOR_FIRST(other, pools->items, pools->n_items) {
        if (other != pool && do_pools_overlap(pool, other)) {
            return other;
        }
    }
    return NULL;
}

/* Undoes the change of each pool that overlaps another. Returns whether it has undone any. */
static bool undo_overlapping_changes(struct pools *pools, const struct pools *former)
{
    struct pools all = *pools;
    AUTO_FREE bool *is_undone = MUST_NEW(bool, all.n_items);
    bool has_undone = false;

    pools->items = NULL;
    pools->n_items = 0;
    for (size_t i = 0; i < all.n_items; i++) {
        const struct pool *pool = &all.items[i];
        const struct pool *other = is_unchanged(pool, former) ? NULL : find_overlapping_pool(&all, pool);

        if (other == NULL) {
            *MUST_APPEND(pools->items, pools->n_items) = *pool;
            continue;
        }
        AUTO_FREE char *why = must_format("it overlaps the pool %.100s", other->name);
        report_invalid_pool(pools, pool->name, why);
        keep_former_pool(pools, former, pool->name);
        is_undone[i] = true;
        has_undone = true;
    }
    for (size_t i = 0; i < all.n_items; i++) {
        if (is_undone[i]) {
            pool_clear(&all.items[i]);
        }
    }
    free(all.items);
    return has_undone;
}

static int compare_pools(const void *a, const void *b)
{
    const struct pool *first = a;
    const struct pool *second = b;
    int order = (json_array_size(first->namespaces) == 0) - (json_array_size(second->namespaces) == 0);

    return order != 0 ? order : strcmp(first->name, second->name);
}

static void read_each_pool(struct pools *pools, const struct pools *former, json_t *definitions,
                           pool_test_fn *test, void *ud)
{
    const char *name;
    json_t *definition;
    size_t n_ranges = 0;

    json_object_foreach(definitions, name, definition) {
        struct pool pool;

        if (json_is_null(definition)) {
            continue; /* This is how Helm deletes a key. */
        }
        AUTO_FREE char *error = pool_read(name, definition, &pool);
        if (error == NULL && n_ranges + pool.n_ranges > POOL_RANGES_MAX) {
            error = must_format("all pools together can have at most %d ranges", POOL_RANGES_MAX);
        }
        if (error == NULL && test != NULL && !is_unchanged(&pool, former)) {
            error = test(ud, &pool);
        }
        if (error != NULL) {
            report_invalid_pool(pools, name, error);
            keep_former_pool(pools, former, name);
            pool_clear(&pool);
            continue;
        }
        n_ranges += pool.n_ranges;
        *MUST_APPEND(pools->items, pools->n_items) = pool;
    }
}

void pools_update(struct pools *pools, const char *text, pool_test_fn *test, void *ud)
{
    AUTO_JSON json_t *definitions = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    struct pools former = *pools;

    *pools = (struct pools){0};
    if (json_is_object(definitions) && json_object_size(definitions) <= POOLS_MAX) {
        read_each_pool(pools, &former, definitions, test, ud);
    } else {
        MUST_APPEND(pools->errors, pools->n_errors)->message =
            must_format("No pool is changed, because pools is not a JSON map of at most %d pools", POOLS_MAX);
        FOR_FIRST(pool, former.items, former.n_items) {
            keep_former_pool(pools, &former, pool->name);
        }
    }
    /* A former definition may overlap the change of another pool. The former pools overlap no other. */
    while (undo_overlapping_changes(pools, &former)) {
    }
    if (pools->n_items > 0) {
        qsort(pools->items, pools->n_items, sizeof *pools->items, compare_pools);
    }
    pools_clear(&former);
}

void pools_clear(struct pools *pools)
{
    for (size_t i = 0; i < pools->n_items; i++) {
        pool_clear(&pools->items[i]);
    }
    for (size_t i = 0; i < pools->n_errors; i++) {
        free(pools->errors[i].pool);
        free(pools->errors[i].message);
    }
    free(pools->items);
    free(pools->errors);
    *pools = (struct pools){0};
}

const struct pool *pools_find_by_name(const struct pools *pools, const char *name)
{
    FOR_FIRST(pool, pools->items, pools->n_items) {
        if (streq(pool->name, name)) {
            return pool;
        }
    }
    return NULL;
}

const struct pool *pools_find_by_address(const struct pools *pools, const struct addr *addr)
{
    FOR_FIRST(pool, pools->items, pools->n_items) {
        FOR_FIRST(range, pool->ranges, pool->n_ranges) {
            if (addr_compare(&range->first, addr) <= 0 && addr_compare(addr, &range->last) <= 0) {
                return pool;
            }
        }
    }
    return NULL;
}

const char *pools_find_error(const struct pools *pools, const char *name)
{
    FOR_FIRST(error, pools->errors, pools->n_errors) {
        if (name == NULL || error->pool == NULL || streq(error->pool, name)) {
            return error->message;
        }
    }
    return NULL;
}

bool pool_is_stateless(const struct pool *pool)
{
    const json_t *value = json_object_get(pool->attributes, "stateless");

    return json_is_true(value) || streq(json_get_text(pool->attributes, "stateless"), "yes");
}

bool pool_serves_namespace(const struct pool *pool, const char *namespace)
{
    FOR_JSON(name, pool->namespaces) {
        if (streq(json_string_value(name), namespace)) {
            return true;
        }
    }
    return json_array_size(pool->namespaces) == 0;
}
