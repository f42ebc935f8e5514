#ifndef VIPD_TABLE_VIP_KIND_CHANGE_H
#define VIPD_TABLE_VIP_KIND_CHANGE_H

/* Tracks the changes of a VIP's kind, which is stateless or exclusive (docs/design/stateless.md). A node
 * without a quorum serves the VIPs that are stateless in its own copy of the log. So an address is exclusive
 * only when no node has such a copy (rule S4), and a node must know that the entry which made a VIP stateless
 * was committed (rule S5).
 *
 * An entry *grants* if it makes an address stateless, and *revokes* if it makes a stateless VIP exclusive or
 * deletes it. */

#include "table/vip/vip.h"

#define DELETED_ADDRESSES_MAX 1024

/* The address of a deleted VIP that some node may still take for stateless. */
struct deleted_address
{
    struct prefix address;
    struct kind_change change;
};

struct kind_changes
{
    uint64_t last_grant;          /* the index of the last entry that granted */
    uint64_t last_revocation;     /* the index of the last entry that revoked */
    uint64_t committed;           /* The grants up to this index are committed. */
    uint64_t observed;            /* Every member observes the revocations up to this index. */
    int64_t open_since_ms;        /* the Unix time since which `observed` has been below `last_revocation` */
    char removed_node[NAME_SIZE]; /* the last node that was removed without its knowledge, to show */
    uint16_t n_deleted;
    struct deleted_address deleted[DELETED_ADDRESSES_MAX]; /* The oldest is first. */
};

/* The leader raises the two indexes of `struct kind_changes` with this command. */
struct kinds_command
{
    uint64_t committed;
    uint64_t observed;
};

struct apply;
struct table;

/* Returns whether the VIP is configured as exclusive, but some node may still take it for stateless. */
bool kind_change_is_pending(const struct table *table, const struct vip *vip);

/* Returns whether the table proves that the entry which made the VIP stateless was committed. */
bool kind_change_is_committed(const struct table *table, const struct vip *vip);

/* Records the kind of a VIP that the entry has added. */
void kind_change_record_addition(const struct apply *apply, struct vip *vip);

/* Records that the entry has set the attribute `stateless` of an existing VIP, possibly to the same value. */
void kind_change_record_attribute(const struct apply *apply, struct vip *vip, bool was_stateless);

/* Remembers the address of a VIP that the entry deletes, if some node may take it for stateless. */
void kind_change_record_deletion(const struct apply *apply, const struct vip *vip);

/* Records that the node `name` leaves the table, but may go on serving the VIPs that it takes for stateless.
 */
void kind_change_record_unaware_removal(struct table *table, const char *name);

/* Applies COMMAND_KINDS. */
void kind_change_apply_confirmation(const struct apply *apply);

#endif
