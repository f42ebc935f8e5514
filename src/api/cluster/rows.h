#ifndef VIPD_API_CLUSTER_ROWS_H
#define VIPD_API_CLUSTER_ROWS_H

/* Describes VIPs and nodes as rows of a reply. Scripts rely on the keys of these rows
 * (docs/reference/json.md). */

#include "api/request/call.h"
#include "api/request/row_cause.h"

/* Says what is wrong with a node, and since when. */
struct node_diagnosis
{
    int64_t since_ms;  /* Unix time at which the node entered its state, or 0 if unknown */
    const char *why;   /* a message for the user, or NULL if the node is healthy */
    const char *cause; /* the code for `why`, or NULL */
};

/* Returns the row that describes the VIP in `slot`. */
struct value *api_make_vip_row(const struct api_call *call, int slot);

/* Returns the row that describes the node in `slot`. */
struct value *api_make_node_row(const struct api_call *call, int slot);

/* Returns an array with a row for each node of the cluster. */
struct value *api_make_node_rows(const struct api_call *call);

/* Returns the name that replies use for a VIP's state, for example "held". */
const char *api_vip_state_to_string(enum vip_state state);

/* Returns the Unix time, in milliseconds, at which the VIP in `slot` entered its current state `state`. */
int64_t api_get_vip_state_start_ms(const struct api_call *call, int slot, enum vip_state state);

/* Stores in `*ret` what is wrong with the node in `slot`, and since when. */
void api_diagnose_node(const struct api_call *call, int slot, struct node_diagnosis *ret);

/*
 * If this node and the node with the index `slot` reject each other's connections, returns ": " followed by
 * the reason. Returns "" otherwise.
 */
const char *api_format_peer_rejection(const struct api_call *call, int slot);

/* Stores in `ret`, by node slot, the number of VIPs that each node owns. */
void api_count_vips_per_node(const struct table *table, uint32_t ret[NODES_MAX]);

#endif
