#ifndef VIPD_IO_NET_NETLINK_BATCH_H
#define VIPD_IO_NET_NETLINK_BATCH_H

/*
 * Sends batches of requests about addresses and interim routes to the kernel. Only netlink_address.c uses
 * these functions.
 *
 * The requester's thread (requester.h) sends a batch of up to RTSOCK_BATCH requests with one system call.
 * Normally the batch is complete when netlink_add() or netlink_del() returns. If the kernel takes too long,
 * the caller gets REQUESTER_LATE, and the callback ops.address reports each address later. The results of a
 * batch enter the netlink cache (mirror.h) before any newer notification. After a transport error the
 * results are unknown, and a dump rebuilds the cache.
 */

#include "io/net/netlink_private.h"

/*
 * Reads the pending netlink notifications, and begins a batch. Returns 0, REQUESTER_BUSY if the previous
 * batch has timed out and is still running, or another -errno.
 */
int netlink_batch_begin(struct netlink *nl);

/* Appends a request to the batch that has begun. `valid_s` is the lifetime of an added address. */
void netlink_batch_append(struct netlink *nl, enum rtsock_act act, const struct mirror_address *address,
                          uint32_t valid_s);

/* Submits the batch. Each request keeps its result until the next batch begins.
 *
 * Returns 0, or -errno if some requests have no reply or the netlink cache is stale. */
int netlink_batch_submit(struct netlink *nl);

/* Returns whether the kernel's reply to a deletion means that the address or route is gone. */
bool netlink_batch_has_deleted(int result);

/*
 * Passes the items to process_slice() a few at a time, until `budget_ms` is used up. The speed of each slice
 * determines the size of the next one. Returns the number of processed items. The first slice is processed
 * even if the budget is 0.
 */
int netlink_batch_process_within_budget(struct netlink *nl, struct netlink_item *items, int n,
                                        uint32_t valid_s, uint32_t budget_ms, uint64_t first_slice_items,
                                        void (*process_slice)(struct netlink *nl, struct netlink_item *items,
                                                              int n, uint32_t valid_s));

#endif
