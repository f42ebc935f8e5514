#ifndef VIPD_IO_NET_NLPARSE_H
#define VIPD_IO_NET_NLPARSE_H

/*
 * Parsers of the kernel's netlink messages: one for each kind of message (link, address, route and so on).
 * Each validates the attributes with a libnl policy.
 *
 * Every parser returns false if the message is of another kind, is too short, or violates the policy. A
 * missing attribute leaves its field zero, and a missing string is empty. The pointers in a result point
 * into the message. The parsers do no I/O, and any thread may call them.
 */

#include <linux/fib_rules.h>
#include <linux/inet_diag.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <netlink/attr.h>

#include "base/addr.h"
#include "io/net/kernel_reason.h"

/* IFA_PROTO, which exists since Linux 5.18 and is missing from older headers. */
#define NLPARSE_IFA_PROTO 11

#define NLPARSE_ALTNAMES_MAX 64 /* The parser ignores further alternative names of an interface. */
#define NLPARSE_HOPS_MAX 64     /* The parser ignores further next hops of a route. */

/* Parses an NLMSG_ERROR or NLMSG_DONE message. Returns 0 or the kernel's -errno, and always
 * sets *ret_reason. */
[[nodiscard]] int nlparse_ack(const struct nlmsghdr *message, struct kernel_reason *ret_reason);

struct parsed_link
{
    struct ifinfomsg header;
    const char *name;
    const char *altnames[NLPARSE_ALTNAMES_MAX];
    int n_altnames;
    const char *kind;        /* the link type, such as "veth" or "vrf" */
    const char *master_kind; /* the link type of the interface's master, such as "bridge" */
    uint32_t vrf_table_id;   /* the routing table of a VRF, or 0 for other link types */
    int parent_ifindex;      /* the lower interface of a VLAN or macvlan */
    int master_ifindex;      /* the interface's master, or 0 */
    uint8_t operstate;       /* the operational state of RFC 2863 */
    uint8_t mac[6];          /* the MAC address, or zeros if the hardware address is not 6 bytes long */
};

/* Parses RTM_NEWLINK or RTM_DELLINK. */
[[nodiscard]] bool nlparse_link(const struct nlmsghdr *message, struct parsed_link *ret);

/* Returns whether the interface is a port of a bridge, a bond or the like. The master then receives its
 * packets. */
bool nlparse_link_is_port(const struct parsed_link *link);

struct parsed_address
{
    struct ifaddrmsg header;
    struct addr local;
    struct addr peer;    /* The peer equals `local`, except for a point-to-point address. */
    uint32_t flags;      /* IFA_F_* flags */
    uint32_t created_cs; /* the creation time in hundredths of a second since boot */
    uint32_t metric;     /* the metric of the address's prefix route */
    bool has_protocol;
    uint8_t protocol;
};

/* Parses RTM_NEWADDR or RTM_DELADDR of IPv4 or IPv6. */
[[nodiscard]] bool nlparse_address(const struct nlmsghdr *message, struct parsed_address *ret);

struct parsed_hop
{
    int ifindex;
    uint8_t flags; /* RTNH_F_* flags */
    bool has_gateway;
    struct addr gateway; /* The address has family 0 if there is no gateway of the route's own family. */
};

struct parsed_route
{
    struct rtmsg header;
    struct prefix destination; /* The address has family 0 for a default route. */
    struct addr preferred_source;
    uint32_t table;
    uint32_t priority;
    bool has_preference;
    uint8_t preference;           /* the router preference of RFC 4191 */
    const struct nlattr *metrics; /* the RTA_METRICS attribute, or NULL */
    bool is_multipath;
    int n_hops; /* A parsed route has at least one next hop. */
    struct parsed_hop hops[NLPARSE_HOPS_MAX];
};

/* Parses RTM_NEWROUTE or RTM_DELROUTE of IPv4 or IPv6. */
[[nodiscard]] bool nlparse_route(const struct nlmsghdr *message, struct parsed_route *ret);

struct parsed_rule
{
    struct fib_rule_hdr header;
    struct prefix source;
    uint32_t table;
    uint32_t priority;
    int32_t suppress_prefixlen; /* The value is -1 if the rule suppresses no routes. */
    uint8_t protocol;
    bool has_other_selectors; /* The rule matches on more than the source address. */
};

/* Parses RTM_NEWRULE or RTM_DELRULE of IPv4 or IPv6. */
[[nodiscard]] bool nlparse_rule(const struct nlmsghdr *message, struct parsed_rule *ret);

struct parsed_neighbour
{
    struct ndmsg header;
    struct addr addr;
    uint8_t mac[6];
};

/* Parses RTM_NEWNEIGH of IPv4 or IPv6. */
[[nodiscard]] bool nlparse_neighbour(const struct nlmsghdr *message, struct parsed_neighbour *ret);

struct parsed_tc
{
    struct tcmsg header;
    const char *kind; /* the type of the qdisc or filter, such as "clsact" or "bpf" */
    uint32_t chain;
    const char *bpf_name; /* the program name of a "bpf" filter, and otherwise empty */
    uint32_t bpf_id;
};

/* Parses RTM_NEWQDISC or RTM_NEWTFILTER. */
[[nodiscard]] bool nlparse_tc(const struct nlmsghdr *message, struct parsed_tc *ret);

/* One direction of a connection that netfilter tracks. */
struct parsed_tuple
{
    struct endpoint source;
    struct endpoint destination;
    uint8_t protocol;
};

/* Parses a conntrack entry. Returns false also for a protocol without ports, such as ICMP. */
[[nodiscard]] bool nlparse_conntrack(const struct nlmsghdr *message, struct parsed_tuple *ret_original,
                                     struct parsed_tuple *ret_reply);

/* Returns the state of a conntrack entry for TCP, or TCP_CONNTRACK_NONE if it has none. */
uint8_t nlparse_conntrack_tcp_state(const struct nlmsghdr *message);

/* Parses an entry of a dump of sockets (SOCK_DIAG_BY_FAMILY). */
[[nodiscard]] bool nlparse_socket(const struct nlmsghdr *message, struct inet_diag_msg *ret);

#endif
