#ifndef VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_RULE_H
#define VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_RULE_H

/* The rule for stateless VIPs, as pure functions (docs/design/stateless.md): a node takes a VIP if it knows
 * of no holder, or only of a less fit one, and every better candidate has had its turn. A holder lets go only
 * when it knows of a better holder. */

#include "ownership/core_state.h"

/* What a node knows about a VIP and the rest of its group. */
struct link_facts
{
    enum link_stage stage; /* the present one */
    struct link_rank self;
    struct link_rank holder; /* the best other holder, valid with `has_holder` */
    bool has_holder;
    bool has_stranger; /* A host outside the cluster answers for the address. */

    bool is_candidate;    /* The configuration lets this node take the VIP. */
    bool is_excluded;     /* The interface is down, or a check with `all-failed: release` fails. */
    bool is_attended;     /* The VIP has a leased owner, or the leader is about to give it one. */
    bool is_leased_owner; /* That owner is this node. */
    bool is_holding;

    bool is_grace_over; /* The leader has had its time to move the VIP, or the VIP need not wait for that. */
    bool is_own_turn;   /* No host has answered, and the better candidates have had their turns. */
    bool may_let_go;    /* The other holder has had its time to draw the clients to itself. */
    bool is_relieved;   /* The leased owner has the VIP, or has had its time to take it. */
};

/* Returns whether the first node goes before the second one. Both nodes come to the same result. */
bool link_rule_is_better(const struct link_rank *rank, const struct link_rank *other);

/* Returns whether this node leaves the VIP to the other holder. */
bool link_rule_loses(const struct link_facts *facts);

/* Returns the VIP's next stage. */
enum link_stage link_rule_decide(const struct link_facts *facts);

#endif
