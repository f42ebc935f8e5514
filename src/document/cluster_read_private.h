#ifndef VIPD_DAEMON_CLUSTER_READ_PRIVATE_H
#define VIPD_DAEMON_CLUSTER_READ_PRIVATE_H

/* What the readers of the cluster's document share: cluster_name.c names, cluster_read.c the whole. Each returns 0, or a
 * negative errno after telling what is wrong at its place. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "document/cluster_document.h"
#include "table/service/service_judge.h"

/* For qsort(): lists whose order says nothing have that of the slots. */
int cluster_compare_slots(const void *a, const void *b);

/* Refuses a map that has more than one of these rows. */
int cluster_refuse_both(struct config_reader *reader, const struct document_node *map, const struct attribute rows[], int n,
                        const char *why);

/* Reconciles the options of a health check with its kind, after `map` has been read. It clears an option that `map` gives as `none`, or that the
 * kind does not have. It refuses a map that sets an option for another kind, or both `ca` and `insecure`. */
[[nodiscard]] int cluster_settle_check_options(struct config_reader *reader, const struct document_node *map, struct check_spec *spec);

/* Sets `*leads_nowhere`, which is the attribute `all-failed` of a check or a service, to its default if `map`
 * changes the attribute `role` without giving it. A role check that passes nowhere leads nowhere by default. */
void cluster_settle_all_failed(const struct document_node *map, bool had_role, bool has_role, bool *leads_nowhere);

/* An item of a section: its name into name[NAME_SIZE], where that is not NULL, and a map; one with nothing behind its name is an empty one. `what` it
 * is, with an example. */
[[nodiscard]] int cluster_read_item(struct config_reader *reader, const struct document_node *item, const char *what, const char *example, char *name);

/* The slot of a VIP, by its name or address: of this document where that has VIPs, else of the table. */
[[nodiscard]] int cluster_read_vip_name(struct cluster_reader *reader, const struct document_node *at, struct service_vip *ret);

/* `apart-from` of a VIP's map, once all VIPs are known; `self` is its own slot, or SLOT_NONE. */
[[nodiscard]] int cluster_settle_apart(struct cluster_reader *reader, const struct document_node *map, struct vip_spec *spec, int self);

/* Refuses an object of a document whose name is that of a managed object. */
[[nodiscard]] int cluster_refuse_managed_name(struct cluster_reader *reader, enum object_kind kind, const struct document_node *item, const char *name);

/* Adds a cause and advice to the error `err`, which is about the managed object in `slot`. Returns `err`. */
int cluster_hint_at_manager(struct cluster_reader *reader, enum error_cause cause, int err, enum object_kind kind, int slot);

/* Parses a section of plain objects into the struct wanted_section at `field`. */
int cluster_parse_section(struct config_reader *config, const struct document_node *value, void *field);

/* Lists what that section changes, once the VIPs have their slots. */
[[nodiscard]] int cluster_compare_section(struct cluster_reader *reader, enum object_kind kind);

/* The functions of the rows in cluster_objects.c. */
int cluster_refuse_required_check(struct cluster_reader *reader, int check);
int cluster_settle_service(struct cluster_reader *reader, struct wanted_object *wanted);
int cluster_settle_url(struct cluster_reader *reader, struct wanted_object *wanted);

/* Refuses a document that deletes a VIP of a service which it leaves as it is. */
[[nodiscard]] int cluster_refuse_deletion_of_service_vips(struct cluster_reader *reader);

#endif
