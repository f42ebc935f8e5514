#ifndef VIPD_DAEMON_REACH_GATEWAY_WATCH_H
#define VIPD_DAEMON_REACH_GATEWAY_WATCH_H

/* Decides when this node pings its gateways, and what their silence means (docs/design/stateless.md). The
 * functions are pure, and count time in the prober's ticks of 200 ms. */

#include "table/node_fault.h"

/* What the node knows in one tick. */
struct gateway_facts
{
    unsigned n_gateways;
    bool is_holder;       /* The node owns or holds a stateless VIP. */
    bool has_lost_uplink; /* It lacks an own address or a default route that it has had. */
    bool has_quorum;
    bool is_parted;           /* It has no quorum, or some member is fenced. */
    bool suspects_firewall;   /* It has no quorum, and its clients may be getting no answers. */
    bool is_doubt_recorded;   /* The table says that this node's gateways are doubtful or lost. */
    bool is_other_in_doubt;   /* The table says so of another member. */
    uint64_t owners_in_doubt; /* those of these other members that own a stateless VIP */
};

/* It begins zeroed. */
struct gateway_watch
{
    struct gateway_facts facts; /* those of the last tick */
    uint8_t n_idle_ticks;       /* since the last request */
    uint8_t n_due_requests;     /* So many of the next ticks have a request in any case. */
    uint8_t n_requests;         /* since the last reply */
    uint8_t n_recorded_ticks;   /* For so long, the table has shown the present silence. */
    uint8_t n_owed_replies;    /* So many more replies in a row make this node a refuge for another's VIPs. */
    uint8_t n_limited_replies; /* The gateways count as limiting pings until so many more replies in a row. */
    bool has_replied;          /* A gateway has replied since this node has had one. */
    bool has_other_symptom;    /* Since the last reply, the cluster or the clients have shown a fault too. */
    bool is_silence_shared;    /* Other nodes had missed their gateways too before the cluster changed. */
    bool is_cut_off;           /* The node has lost an uplink as a holder, and still lacks it. */
};

/* Advances by one tick. Returns whether the caller must send an echo request to each gateway. */
bool gateway_watch_step(struct gateway_watch *watch, const struct gateway_facts *facts);

/* Records a gateway's reply. */
void gateway_watch_record_reply(struct gateway_watch *watch);

/* Returns whether the gateways' replies show that IP packets reach this node. */
bool gateway_watch_is_answered(const struct gateway_watch *watch);

/* Returns whether the gateways' silence makes this node isolated. */
bool gateway_watch_is_isolated(const struct gateway_watch *watch);

/* Returns what the other nodes and the leader should know about this node's gateways. */
enum gateway_contact gateway_watch_get_contact(const struct gateway_watch *watch);

#endif
