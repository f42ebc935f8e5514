#ifndef VIPD_TABLE_VIP_ROUTE_H
#define VIPD_TABLE_VIP_ROUTE_H

/* This module parses the routes and policy routing rules that are installed together with a VIP (`vip set
 * --route` and `--rule`). The table stores them as comma-separated lists in the syntax of ip-route(8) and
 * ip-rule(8), such as "default via 10.0.0.1,192.0.2.0/24 via 10.0.0.2 table 100". */

#include "table/table.h"

#define VIP_HOPS_MAX 8 /* the maximum number of next hops of one route */

/* The type of a route. Only unicast routes have next hops. */
enum vip_route_kind : uint32_t
{
    VIP_ROUTE_UNICAST = 0,
    VIP_ROUTE_BLACKHOLE,
    VIP_ROUTE_UNREACHABLE,
    VIP_ROUTE_PROHIBIT,
    VIP_ROUTE_THROW,
};
#define VIP_ROUTE_KINDS_N 5
ASSERT_ENUM_COUNT(vip_route_kind, VIP_ROUTE_KINDS_N);

/* The parameters that the kernel stores for the destination of a route (RTAX_*). */
enum vip_route_metric
{
    VIP_ROUTE_MTU = 0,
    VIP_ROUTE_ADVMSS,
    VIP_ROUTE_WINDOW,
    VIP_ROUTE_HOPLIMIT,
    VIP_ROUTE_INITCWND,
    VIP_ROUTE_INITRWND,
    VIP_ROUTE_QUICKACK,
};
#define VIP_ROUTE_METRICS_N 7
ASSERT_ENUM_COUNT(vip_route_metric, VIP_ROUTE_METRICS_N);

struct vip_hop
{
    struct addr via;    /* the gateway; family 0 means that the destination is directly connected */
    char dev[DEV_SIZE]; /* the output interface, or empty for the VIP's interface */
    uint16_t weight;    /* the hop's share in a multipath route, from 1 to 256 */
    bool onlink;
};

/* This value of `scope` means that the user gave no scope. No named scope has this number. */
#define VIP_SCOPE_UNSPECIFIED 1

/* A parsed route. Routes are compared with memcmp(), so their padding and unused fields must be zero. */
struct vip_route
{
    enum vip_route_kind kind;
    uint32_t table;                        /* the routing table, or 0 for the main table */
    uint32_t priority;                     /* the route's metric, or 0 for the kernel's default */
    uint32_t metrics[VIP_ROUTE_METRICS_N]; /* values by enum vip_route_metric; 0 if not given */
    struct prefix to;                      /* the destination; length 0 for a default route */
    struct addr source;                    /* the preferred source address; family 0 if not given */
    /* If `vrf` is not empty, the route goes into that VRF's table, whose number may differ between nodes. */
    char vrf[DEV_SIZE];
    uint8_t tos;
    uint8_t scope;
    uint8_t n_hops;
    struct vip_hop hops[VIP_HOPS_MAX];
};

/* The action of a policy routing rule. */
enum vip_rule_action : uint32_t
{
    VIP_RULE_LOOKUP = 0,
    VIP_RULE_BLACKHOLE,
    VIP_RULE_UNREACHABLE,
    VIP_RULE_PROHIBIT,
    VIP_RULE_GOTO, /* The kernel continues with the rule whose priority is `target`. */
};

struct vip_ports
{
    uint16_t first, last; /* an inclusive range of ports; 0 matches any port */
};

/* A parsed policy routing rule. Rules are compared with memcmp(), so their padding must be zero. */
struct vip_rule
{
    enum vip_rule_action act;
    uint32_t table;
    uint32_t priority; /* the rule's priority, or 0 for VIP_RULE_PRIORITY_DEFAULT */
    uint32_t target;   /* the priority of the rule to jump to, for VIP_RULE_GOTO */
    /* If `has_uids` is 1, the rule matches only packets sent by processes with a user id in this range. */
    uint32_t has_uids, uid_first, uid_last;
    uint32_t l3mdev;        /* 1 to look up the table of the VRF that the packet belongs to */
    uint32_t mark, mask;    /* the firewall mark to match, and its mask */
    int32_t suppress;       /* the value of suppress_prefixlength, or -1 if not given */
    struct prefix from, to; /* the source and destination to match; family 0 matches any address */
    char iif[DEV_SIZE], oif[DEV_SIZE];
    struct vip_ports sport, dport;
    uint8_t protocol; /* the IP protocol number to match, or 0 for any protocol */
    uint8_t tos;
    uint8_t family;   /* the IP version, 4 or 6, or 0 if the rule contains no address */
    uint8_t inverted; /* 1 if the rule has the keyword "not" */
};

/*
 * With this default priority, the kernel evaluates a rule before its own rule that looks up the main table.
 */
#define VIP_RULE_PRIORITY_DEFAULT 32000

#define ROUTE_ERROR_WORD_SIZE 48

/* A syntax error in a route or rule. */
struct route_error
{
    char word[ROUTE_ERROR_WORD_SIZE]; /* the word at which parsing failed */
    const char *expected;             /* a static description of what the parser expected instead */
};

/* Parses the next route of a comma-separated list, and advances *cursor past it. Returns false at the end of
 * the list or on a syntax error. A syntax error is described in *error, unless `error` is NULL. */
bool vip_route_parse_next(const char **cursor, struct vip_route *ret, struct route_error *error);

/* Parses the next rule of a comma-separated list, and advances *cursor past it. Returns false at the end of
 * the list or on a syntax error. A syntax error is described in *error, unless `error` is NULL. */
bool vip_rule_parse_next(const char **cursor, struct vip_rule *ret, struct route_error *error);

/* Returns whether a string is a valid list of routes that all have the IP version `family`, 4 or 6. With
 * family 0, the routes may have either version, but not both. */
bool vip_route_list_is_valid(const char *routes, uint8_t family);

/* Returns whether a string is a valid list of rules that all have the IP version `family`, 4 or 6. With
 * family 0, the rules may have either version, but not both. */
bool vip_rule_list_is_valid(const char *rules, uint8_t family);

/* Returns whether `text` is exactly one valid rule (if `is_rule`) or route. A syntax error is described in
 * *error, unless `error` is NULL or the text contains a comma. */
bool vip_route_or_rule_is_valid(bool is_rule, const char *text, struct route_error *error);

#endif
