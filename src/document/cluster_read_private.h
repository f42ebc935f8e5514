#ifndef VIPD_DAEMON_CLUSTER_READ_PRIVATE_H
#define VIPD_DAEMON_CLUSTER_READ_PRIVATE_H

/* What the readers of the cluster's document share: cluster_name.c names, cluster_read.c the whole. Each returns 0, or a
 * negative errno after telling what is wrong at its place. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "document/cluster_document.h"
#include "table/service_judge.h"

/* For qsort(): lists whose order says nothing have that of the slots. */
int cluster_compare_slots(const void *a, const void *b);

/* Refuses a map that has more than one of these rows. */
int cluster_refuse_both(struct config_reader *reader, const struct document_node *map, const struct attribute rows[], int n,
                        const char *why);

/* Reconciles the keys `ca` and `insecure` of a health check, after `map` has been read. A key of `map` replaces the other one's earlier value,
 * and a check that is no longer HTTPS loses both. Refuses a map that sets both, or sets one for another kind of check. */
NODISCARD int cluster_settle_verification(struct config_reader *reader, const struct document_node *map, bool is_https, check_file_name ca,
                                          bool *insecure);

/* An item of a section: its name into name[NAME_SIZE], where that is not NULL, and a map; one with nothing behind its name is an empty one. `what` it
 * is, with an example. */
NODISCARD int cluster_read_item(struct config_reader *reader, const struct document_node *item, const char *what, const char *example, char *name);

/* The slot of a VIP, by its name or address: of this document where that has VIPs, else of the table. */
NODISCARD int cluster_read_vip_name(struct cluster_reader *reader, const struct document_node *at, struct service_vip *ret);

/* `apart-from` of a VIP's map, once all VIPs are known; `self` is its own slot, or SLOT_NONE. */
NODISCARD int cluster_settle_apart(struct cluster_reader *reader, const struct document_node *map, struct vip_spec *spec, int self);

#endif
