#ifndef VIPD_CORE_LINK_H
#define VIPD_CORE_LINK_H

#include <stdint.h>

#include "base/addr.h"
#include "table/enum_count.h"
#include "table/format.h"
#include "table/limits.h"

/* An interface that a node reported. */
struct link
{
    char name[DEV_SIZE];
    bool up; /* administratively and operationally */
    bool no_ipv6; /* the kernel refuses IPv6 addresses there: it is switched off */
    uint8_t bgp; /* set of LINK_IPV4, LINK_IPV6: a router behind it takes routes to VIPs of that family */
    uint8_t out; /* likewise: the host's default route leads there */
    uint8_t mac[MAC_SIZE]; /* zero where it has none: what it sends is no foreign host's */
    bool answered;    /* since format 3, both where VIPs could be: somebody answers this node there; neither: it is not known yet */
    bool is_flapping; /* The interface has gone down again and again of late (daemon/vip/interface_flaps.h). */
    int64_t alone_ms; /* Unix: since when it is known that nobody in a subnet of VIPs answers this node there; 0 = it is not so */
    uint8_t n_prefixes;
    struct prefix prefixes[LINK_PREFIXES_MAX]; /* of its own addresses, VIPs left out */
    uint8_t n_hops;
    struct addr hops[LINK_HOPS_MAX]; /* gateways of the host's routes */
};

/* Returns how many entries a node may report in a cluster of this format, alternative names included. */
static inline unsigned link_names_limit(uint32_t format)
{
    return format >= MORE_LINKS_FORMAT ? LINK_NAMES_MAX : LINKS_MAX_FORMAT_5;
}

/* Replaces the `*n_to` entries of `to` by the `n_from` entries of `from`, and zeroes the entries that
 * become unused. An array of links is large and mostly unused. This function writes to no other entry, so
 * the unused part takes no resident memory. */
void links_assign(struct link *to, uint16_t *n_to, const struct link *from, uint16_t n_from);

#define LINK_IPV4 1
#define LINK_IPV6 2

/* Returns LINK_IPV4 or LINK_IPV6 for the address family 4 or 6. */
static inline uint8_t link_family_bit(uint8_t family)
{
    return family == 6 ? LINK_IPV6 : LINK_IPV4;
}

enum neighbor_bfd : uint8_t
{
    NEIGHBOR_BFD_OFF = 0,
    NEIGHBOR_BFD_DOWN,
    NEIGHBOR_BFD_UP,
};

/* The errors that BIRD reports for a session, as far as vipd tells them apart. These values are stored. */
enum neighbor_error : uint8_t
{
    NEIGHBOR_ERROR_OTHER = 0, /* also if there is no error */
    NEIGHBOR_ERROR_HOLD_TIMER_EXPIRED,
    NEIGHBOR_ERROR_LOCAL_AS_REJECTED,
    NEIGHBOR_ERROR_ROUTER_AS_MISMATCH,
    NEIGHBOR_ERROR_CONNECTION_REFUSED,
};
#define NEIGHBOR_ERRORS_N 5
ASSERT_ENUM_COUNT(neighbor_error, NEIGHBOR_ERRORS_N);

/* A fault of a BGP session that vipd has found itself. */
enum neighbor_fault : uint8_t
{
    NEIGHBOR_FAULT_NONE = 0,
    NEIGHBOR_FAULT_BIRD_NOT_RUNNING,
    NEIGHBOR_FAULT_CONFIG_REJECTED,
    NEIGHBOR_FAULT_ROUTES_MISSING,
    NEIGHBOR_FAULT_BFD_PORT_IN_USE,
    NEIGHBOR_FAULT_BFD_DOWN,
};
#define NEIGHBOR_FAULTS_N 6
ASSERT_ENUM_COUNT(neighbor_fault, NEIGHBOR_FAULTS_N);

/* What a node reports about a BGP session. Before format 6, all is zero. */
struct neighbor_details
{
    int64_t since_ms;       /* the Unix time at which the session went up or down */
    uint32_t router_as;     /* 0 while it is neither configured nor learnt */
    uint32_t n_routes;      /* the routes that BIRD has exported to the router */
    struct addr source;     /* the node's address in the session; family 0 if it is not known */
    uint8_t families;       /* LINK_IPV4 and LINK_IPV6: the VIPs that the node offers on the session */
    uint8_t up_families;    /* those of `families` that the router has accepted */
    uint8_t multihop_ttl;   /* 0 for a router on the link */
    enum neighbor_bfd bfd;
    enum neighbor_fault fault; /* `why` describes it. */
    enum neighbor_error error; /* `why` describes it too. It exists since NEIGHBOR_ERROR_FORMAT. */
    bool is_gateway;        /* The node's file does not name the router; it is a default gateway. */
    bool is_restarting;     /* The router is in a graceful restart, and keeps the node's routes. */
    bool uses_host_daemon;  /* The host's own routing daemon has the session, and `up` is only assumed. */
    bool has_password;
};

/* A router to which a node announces VIPs by BGP, as the node reported it. */
struct neighbor
{
    struct endpoint at;
    char dev[DEV_SIZE]; /* the interface that leads to it; empty: there is none */
    uint32_t as;        /* the node's own, with this router */
    bool up;
    char why[NEIGHBOR_WHY_SIZE]; /* why the session is down or, while it is up, what is wrong with it; may be empty */
    struct neighbor_details details;
};

/* One that VIPs need besides their own, as a node reported it; down where it is missing. */
struct tracked_link
{
    char name[DEV_SIZE];
    bool up;
};

#endif
