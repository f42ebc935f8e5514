#ifndef VIPD_KUBERNETES_READ_POOL_H
#define VIPD_KUBERNETES_READ_POOL_H

/* Reads the definition of one pool. Only pools.c uses this. */

#include "kubernetes/read/pools.h"

/* Fills in *ret, which the caller clears in any case. Returns NULL, or a message that the caller frees. */
char *pool_read(const char *name, json_t *definition, struct pool *ret);

void pool_clear(struct pool *pool);

#endif
