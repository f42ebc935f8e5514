#ifndef VIPD_DAEMON_CONNECTIONS_KEEP_RULES_H
#define VIPD_DAEMON_CONNECTIONS_KEEP_RULES_H

/* Decides which connections of a stateless VIP stay on its former owner (docs/design/kept-connections.md).
 * The functions are pure. keeper.c collects the facts about VIPs, and kept_needs.c those about connections.
 */

#include "base/base.h"

/* A keeper and a holder wait this long for a node that has lost its lease. */
#define KEEP_GRACE_MS 5000
/* A running former owner lists its connections at once. A client that nobody keeps is reset after this time,
 * by a tickle ACK, its first repetition or the client's own retransmission, and so within five seconds. */
#define KEEP_PLANNED_GRACE_MS 2500
/* A keeper gives up after so many rounds of probes without a reply, which is within five seconds too. */
#define KEEP_PROBE_INTERVAL_MS 250
#define KEEP_SILENT_ROUNDS_MAX 14

/* ---------------------------------------------------------------- A VIP that arrives */

struct arrival_facts
{
    bool is_owner;            /* The table gives the VIP to this node, so it has the reason for the move. */
    bool has_moved_for_fault; /* See keeping_has_moved_for_fault(). */
    bool was_owner_running;   /* The former owner has released the VIP itself. */
    bool has_limit;           /* This node could not keep the connections, so the others hardly can. */
    bool has_temporary_limit; /* The former owner has one; see keeping_find_temporary_limit(). */
};

/* Returns for how long the new holder withholds its resets for unknown connections. */
uint64_t keep_choose_grace_ms(const struct arrival_facts *facts);

/* ---------------------------------------------------------------- A VIP that has left */

struct departure_facts
{
    const char *obstacle; /* See keeping_find_obstacle(). */
    bool has_lost_routes; /* Another VIP has lately taken routes away from this node. */
    bool is_needed;       /* See kept_needs_is_vip_needed(). */
    bool lacks_owner_at_shutdown;
    bool was_absent_too_long;
    bool has_lease;
    uint64_t unable_ms;       /* for how long no packets of kept connections could arrive */
    unsigned n_silent_rounds; /* the rounds of probes since a segment of a client has arrived */
    bool has_drain_timed_out;
    bool is_empty; /* The connections have been listed, and none is left. */
};

/* Returns why the node stops keeping the VIP's connections now, or NULL. */
const char *keep_find_reason_to_end(const struct departure_facts *facts);

/* ---------------------------------------------------------------- One connection */

/* How this host reaches another one, by the kernel's route lookup. */
enum way_kind
{
    WAY_NONE,
    WAY_LOCAL, /* The address is this host's. */
    WAY_DIRECT,
    WAY_GATEWAY,
};

struct way_facts
{
    enum way_kind kind;
    bool link_carries_vips; /* The route's interface is that of a VIP of the cluster. */
    bool link_is_shared;    /* Another node has an address in a subnet of that interface. */
};

/* Returns whether a server or a proxy is this host or one of its containers. Its packets then pass through
 * this host wherever the VIPs are. The connections of any other one are forwarded, and follow the VIP. */
bool keep_is_behind_this_host(const struct way_facts *way);

struct connection_facts
{
    struct way_facts to_client; /* from the VIP, after it has left */
    bool uses_link_of_vip;      /* That route's interface is the one of this VIP. */
    bool is_client_in_subnet;   /* The client is in the VIP's subnet. */
    bool is_client_on_owner;
    bool is_gateway_on_owner;
    bool has_source_rules; /* The host routes by source address, and vipd has removed its copy of the rule. */
    bool is_impersonated;  /* A proxy on this host uses the client's address towards another host. */
};

enum connection_verdict
{
    VERDICT_KEEP,
    VERDICT_NO_ROUTE,
    VERDICT_OTHER_ROUTE,
    VERDICT_CLIENT_HERE,
    VERDICT_CLIENT_BEHIND_OWNER,
    VERDICT_IMPERSONATED,
};
#define CONNECTION_VERDICTS_N (VERDICT_IMPERSONATED + 1)

/* Decides whether a connection can work on the former owner. */
enum connection_verdict keep_decide_connection(const struct connection_facts *facts);

/* Returns the reason for resetting connections with that verdict, or NULL for VERDICT_KEEP. */
const char *keep_describe_verdict(enum connection_verdict verdict);

#endif
