#ifndef VIPD_KUBERNETES_READ_POOLS_H
#define VIPD_KUBERNETES_READ_POOLS_H

/* The pools of addresses, from the chart's value `pools`. */

#include "kubernetes/read/object.h"

#define POOLS_MAX 256
#define POOL_RANGES_MAX 1024 /* of all pools together */

struct address_range
{
    struct addr first;
    struct addr last;
};

struct pool
{
    char *name;
    json_t *definition;
    struct address_range *ranges;
    size_t n_ranges;
    bool is_automatic;
    bool is_balanced;
    uint8_t prefix_len;          /* 0 unless it is given */
    json_t *namespaces;          /* an array of names; with none, the pool serves all namespaces */
    json_t *nodes;               /* an array of names; with none, every member may hold the VIPs */
    const json_t *node_selector; /* the labels that the Nodes must have, as a part of `definition`, or NULL */
    json_t *checks;              /* an array of the names of required checks */
    json_t *attributes;          /* the other attributes of its VIPs, in the words of the cluster document */
    uint64_t digest;             /* of `attributes`; it is never 0 */
};

struct pool_error
{
    char *pool; /* its name, or NULL if the error concerns all pools */
    char *message;
};

struct pools
{
    struct pool *items; /* Those for certain namespaces come first. Each part is sorted by name. */
    size_t n_items;
    struct pool_error *errors;
    size_t n_errors;
};

/* Tests a pool against more than its own text. Returns NULL, or a message that the caller frees. */
typedef char *pool_test_fn(void *ud, const struct pool *pool);

/*
 * Replaces `pools`, which may be zeroed, with those of the JSON `text`. A pool that is invalid or overlaps
 * another keeps its former definition, or is left out if it has none. `test` may be NULL.
 */
void pools_update(struct pools *pools, const char *text, pool_test_fn *test, void *ud);

void pools_clear(struct pools *pools);

/* Each returns the pool, or NULL. */
const struct pool *pools_find_by_name(const struct pools *pools, const char *name);
const struct pool *pools_find_by_address(const struct pools *pools, const struct addr *addr);

/* Returns the message of an error that concerns the pool `name`, or any pool if that is NULL. Returns NULL if
 * there is none. */
const char *pools_find_error(const struct pools *pools, const char *name);

bool pool_is_stateless(const struct pool *pool);
bool pool_serves_namespace(const struct pool *pool, const char *namespace);

#endif
