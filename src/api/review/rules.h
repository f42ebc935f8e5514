#ifndef VIPD_API_REVIEW_RULES_H
#define VIPD_API_REVIEW_RULES_H

/* The rules of the review. Each returns false after rejecting the request. */

#include "api/review/objection.h"

/* What a change does to one VIP. */
struct vip_change
{
    const char *name; /* the VIP's name after the change */
    int slot;         /* SLOT_NONE for a new VIP */
    uint32_t changed; /* the attributes that get another value (enum vip_set); all for a new VIP */
    struct vip after; /* Only `address` and `settings` are valid. */
    const struct vip_texts *texts; /* Only the strings in `changed` are valid. */
    const struct hook *hooks;      /* the VIP's own hooks after the change */
    const char *group_name;        /* the VIP's group after the change, or "" */
    const struct group *group;     /* NULL unless that group has attributes of its own */
    uint64_t nodes;                /* the nodes that are allowed to hold the VIP after the change */
};

/* Returns an objection to an attribute of the VIP. */
static inline struct objection make_vip_objection(const struct vip_change *vip, enum objection_level level,
                                                  enum error_cause cause, const char *attribute)
{
    return (struct objection){
        .level = level, .cause = cause, .section = "vips", .name = vip->name, .attribute = attribute};
}

/* Returns the nodes that are allowed to hold a VIP with these settings. */
uint64_t review_find_allowed_nodes(const struct table *table, const struct vip_settings *settings);

/* Objects if the nodes of the VIP lack an interface or a router for it, or if it is their gateway. */
bool review_network_of_vip(struct review *review, const struct vip_change *vip);

/* Objects if the VIPs track too many interfaces. */
bool review_tracked_interfaces(struct review *review);

/* Warns of settings whose change interrupts the BGP sessions. */
void review_bgp_settings(struct review *review);

/* Returns whether the VIP in `slot` serves its clients now. */
bool review_is_slot_serving(const struct review *review, int slot);

/* Returns whether the VIP serves its clients now, and is meant to go on doing so after the change. */
bool review_is_vip_serving(const struct review *review, const struct vip_change *vip);

/* Objects if the VIP gets a unit, a tracked interface or a program that its nodes do not have. */
bool review_host_needs_of_vip(struct review *review, const struct vip_change *vip);

/* Returns whether review_checks() can object to this check, which saves a copy of the table for others. */
bool review_may_object_to_check(const struct check_spec *check);

/* Objects if a check of a serving VIP, or of its backends, gets a file that the VIP's nodes do not have.
 * Warns if a check that would release such a VIP gets another target. */
bool review_checks(struct review *review);

/* Objects if a VIP loses its last role check. */
bool review_role_checks(struct review *review);
/* Warns if the VIP is moved by hand to a node that may be a stale primary. */
bool review_move_to_barred_node(struct review *review, const struct vip_change *vip);

/* Objects if a mistyped keyword would be taken for the name of an arbiter program. */
bool review_arbiter(struct review *review);

/* Objects to a new exclusive VIP in a pair whose arbiter is unset. */
bool review_exclusive_vips_of_pair(struct review *review);

/* Objects if two VIPs of one group are to be kept apart. */
bool review_apart_rules(struct review *review);

/* Objects if the configuration would refer to a managed object. */
bool review_references_to_managed_objects(struct review *review);

/* Objects if a filter of the notification names something that does not exist. `before` may be NULL. */
bool review_notification(struct review *review, const struct receiver *before, const struct receiver *after);

/* Objects if a VIP cannot be stateless, or cannot safely stop being so. */
bool review_stateless_vips(struct review *review);

/* Warns if a node is removed that may go on serving stateless VIPs. */
bool review_removal(struct review *review);

/* Objects if the VIPs list too many ports. */
bool review_open_ports(struct review *review);

/* Warns if a serving VIP loses a port that it lists. */
bool review_ports_of_vip(struct review *review, const struct vip_change *vip);

/* Objects if the change closes a port that clients use, or gives their VIP another address or interface.
 * Guards a change of a service whose effect on its clients is not known in advance. */
bool review_cut_off_clients(struct review *review);

/* Warns if a VIP stays stateless, but loses its early moves or its kept connections. */
void review_ended_protections(struct review *review);

/* Warns if a drain may move a service to a node that reaches none of its backends. */
bool review_drain(struct review *review);

/* Objects if a VIP would move to a node that fails a port which does not fail now. */
bool review_readiness(struct review *review);

/* Warns if the VIP is moved by hand to such a node. */
bool review_move_of_vip(struct review *review, const struct vip_change *vip);

/* Warns if a VIP with a service is limited to nodes that cannot forward services. */
bool review_nodes_of_vip_with_service(struct review *review, const struct vip_change *vip);

/* Objects if a service would newly accept every client, although its `allow` does not say `all`. */
bool review_clients_of_services(struct review *review);

/* Warns if a service is added or changed, although no node of one of its VIPs can forward it. */
bool review_nodes_of_changed_services(struct review *review);

#endif
