#ifndef VIPD_TABLE_VIP_REFUSAL_H
#define VIPD_TABLE_VIP_REFUSAL_H

/* Describes the kinds of refusal (table/vip/obstacle.h), and records which nodes have refused a VIP and why.
 */

#include "table/table.h"

struct refusal_type
{
    enum condition_kind condition;
    bool withholds_address; /* The owner does not have the address while the refusal lasts. */
    uint32_t since;         /* the first data format that remembers this kind for each node */
    bool has_no_events;     /* The move that follows, or the outage, names the cause. */
    enum history_kind begin_event;
    enum history_kind end_event;
};

/* This table has a row for each value of enum refusal_kind. */
extern const struct refusal_type REFUSAL_TYPES[];

/* Returns whether two refusals differ at most in their details. */
bool refusals_equal(const struct refusal *a, const struct refusal *b);

/* Returns the nodes that the VIP avoids because of a refusal of the given kind. */
uint64_t vip_get_refusing_nodes(const struct vip *vip, enum refusal_kind kind);

/* Returns the nodes that have held the VIP, but on which its units or its clients have failed. */
uint64_t vip_get_nodes_without_service(const struct vip *vip);

/* Returns the condition that stands for a refusal of the VIP. */
enum condition_kind refusal_get_condition(const struct vip *vip, enum refusal_kind kind);

/* Returns why `node` has refused the VIP, or REFUSAL_NONE. */
enum refusal_kind vip_get_refusal_of_node(const struct vip *vip, int node);

/* Records that `node` refuses the VIP or, with REFUSAL_NONE, accepts it. `format` is the table's. */
void vip_set_refusal_of_node(struct vip *vip, int node, enum refusal_kind kind, uint32_t format);

#endif
