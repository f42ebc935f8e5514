/* Parses and validates the kernel's netlink messages; see nlparse.h. */

#include "io/net/nlparse.h"

#include <errno.h>
#include <string.h>

#include <arpa/inet.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/pkt_cls.h>
#include <linux/sock_diag.h>
#include <netlink/msg.h>

#define INTERFACE_NAME_SIZE 16 /* the same as IFNAMSIZ */
#define IPV4_BYTES 4
#define IPV6_BYTES 16
#define MAC_BYTES 6

/* The policy of an attribute that holds an IPv4 or IPv6 address. */
/* clang-format off */
#define IP_ADDRESS_POLICY {.minlen = IPV4_BYTES, .maxlen = IPV6_BYTES}
/* clang-format on */

/* ------------------------------------------------------------------ attributes */

/* Validates a message, copies its family header, and indexes its attributes by type.
 * `policy` and `ret_attrs` both have `n_types` entries. */
static bool parse_header_and_attributes(const struct nlmsghdr *message, void *ret_header, size_t header_size,
                                        const struct nla_policy *policy, struct nlattr **ret_attrs,
                                        size_t n_types)
{
    if (nlmsg_parse((struct nlmsghdr *)message, (int)header_size, ret_attrs, (int)n_types - 1, policy) < 0) {
        return false;
    }
    memcpy(ret_header, nlmsg_data(message), header_size);
    return true;
}

/* Validates and indexes the attributes within `nested`. A missing `nested` counts as an empty one. */
static bool parse_nested_attributes(struct nlattr *nested, const struct nla_policy *policy,
                                    struct nlattr **ret_attrs, size_t n_types)
{
    if (nested == NULL) {
        memset(ret_attrs, 0, n_types * sizeof *ret_attrs);
        return true;
    }
    return nla_parse_nested(ret_attrs, (int)n_types - 1, nested, policy) == 0;
}

static uint8_t get_u8_attribute(const struct nlattr *attr, uint8_t fallback)
{
    return attr != NULL ? nla_get_u8(attr) : fallback;
}

static uint32_t get_u32_attribute(const struct nlattr *attr, uint32_t fallback)
{
    return attr != NULL ? nla_get_u32(attr) : fallback;
}

static const char *get_string_attribute(const struct nlattr *attr)
{
    return attr != NULL ? nla_get_string(attr) : "";
}

/* Returns an address of family 0 if the attribute is missing or has the length of neither family. */
static struct addr get_address_attribute(const struct nlattr *attr)
{
    struct addr addr = {0};

    if (attr == NULL) {
        return addr;
    }
    if (nla_len(attr) != IPV4_BYTES && nla_len(attr) != IPV6_BYTES) {
        return addr;
    }
    addr.family = nla_len(attr) == IPV4_BYTES ? 4 : 6;
    nla_memcpy(addr.bytes, attr, sizeof addr.bytes);
    return addr;
}

static void get_mac_attribute(const struct nlattr *attr, uint8_t ret[MAC_BYTES])
{
    if (attr != NULL && nla_len(attr) == MAC_BYTES) {
        nla_memcpy(ret, attr, MAC_BYTES);
    }
}

static bool is_ip_family(uint8_t family)
{
    return family == AF_INET || family == AF_INET6;
}

/* ------------------------------------------------------------------ acks */

/* Copies the text of an extended ack, whose attributes follow `header_size` bytes of payload. */
static void parse_ack_reason(const struct nlmsghdr *message, size_t header_size, struct kernel_reason *ret)
{
    static const struct nla_policy POLICY[] = {[NLMSGERR_ATTR_MSG] = {.type = NLA_STRING}};
    struct nlattr *attrs[countof(POLICY)];

    if ((message->nlmsg_flags & NLM_F_ACK_TLVS) == 0) {
        return;
    }
    if (nlmsg_parse((struct nlmsghdr *)message, (int)header_size, attrs, countof(POLICY) - 1, POLICY) < 0) {
        return;
    }
    TEXT_COPY(ret->text, get_string_attribute(attrs[NLMSGERR_ATTR_MSG]));
}

int nlparse_ack(const struct nlmsghdr *message, struct kernel_reason *ret_reason)
{
    bool ends_dump = message->nlmsg_type == NLMSG_DONE;
    int err = 0;

    ret_reason->text[0] = '\0';
    if (!nlmsg_valid_hdr(message, sizeof err)) {
        return ends_dump ? 0 : -EPROTO;
    }
    memcpy(&err, nlmsg_data(message), sizeof err);
    if (err > 0) {
        return -EPROTO;
    }
    if (err == 0) {
        return 0;
    }
    if (ends_dump) {
        parse_ack_reason(message, sizeof err, ret_reason);
    } else if ((message->nlmsg_flags & NLM_F_CAPPED) != 0) {
        parse_ack_reason(message, sizeof(struct nlmsgerr), ret_reason);
    }
    return err;
}

/* ------------------------------------------------------------------ links */

static bool parse_link_info(struct nlattr *info, struct parsed_link *link)
{
    static const struct nla_policy POLICY[] = {
        [IFLA_INFO_KIND] = {.type = NLA_STRING},
        [IFLA_INFO_DATA] = {.type = NLA_NESTED},
        [IFLA_INFO_SLAVE_KIND] = {.type = NLA_STRING},
    };
    static const struct nla_policy VRF_POLICY[] = {[IFLA_VRF_TABLE] = {.type = NLA_U32}};
    struct nlattr *attrs[countof(POLICY)];
    struct nlattr *vrf_attrs[countof(VRF_POLICY)];

    if (!parse_nested_attributes(info, POLICY, attrs, countof(attrs))) {
        return false;
    }
    link->kind = get_string_attribute(attrs[IFLA_INFO_KIND]);
    link->master_kind = get_string_attribute(attrs[IFLA_INFO_SLAVE_KIND]);
    if (!streq(link->kind, "vrf")) {
        return true;
    }
    if (!parse_nested_attributes(attrs[IFLA_INFO_DATA], VRF_POLICY, vrf_attrs, countof(vrf_attrs))) {
        return false;
    }
    link->vrf_table_id = get_u32_attribute(vrf_attrs[IFLA_VRF_TABLE], 0);
    return true;
}

/* Parses IFLA_PROP_LIST. The list repeats one attribute type, so it cannot be indexed by type: it is
 * validated as a whole and then walked. */
static bool parse_altnames(struct nlattr *list, struct parsed_link *link)
{
    static const struct nla_policy POLICY[] = {[IFLA_ALT_IFNAME] = {.type = NLA_STRING}};
    struct nlattr *attr;
    int remaining;

    if (list == NULL) {
        return true;
    }
    if (nla_validate(nla_data(list), nla_len(list), countof(POLICY) - 1, POLICY) < 0) {
        return false;
    }
    nla_for_each_nested(attr, list, remaining)
    {
        if (nla_type(attr) == IFLA_ALT_IFNAME && link->n_altnames < NLPARSE_ALTNAMES_MAX) {
            link->altnames[link->n_altnames] = nla_get_string(attr);
            link->n_altnames++;
        }
    }
    return true;
}

bool nlparse_link(const struct nlmsghdr *message, struct parsed_link *ret)
{
    static const struct nla_policy POLICY[] = {
        [IFLA_IFNAME] = {.type = NLA_STRING, .maxlen = INTERFACE_NAME_SIZE},
        [IFLA_LINK] = {.type = NLA_U32},
        [IFLA_MASTER] = {.type = NLA_U32},
        [IFLA_OPERSTATE] = {.type = NLA_U8},
        [IFLA_LINKINFO] = {.type = NLA_NESTED},
        [IFLA_LINK_NETNSID] = {.type = NLA_U32},
        [IFLA_PROP_LIST] = {.type = NLA_NESTED},
    };
    struct nlattr *attrs[countof(POLICY)];
    struct parsed_link link = {0};

    if (message->nlmsg_type != RTM_NEWLINK && message->nlmsg_type != RTM_DELLINK) {
        return false;
    }
    if (!parse_header_and_attributes(message, &link.header, sizeof link.header, POLICY, attrs,
                                     countof(attrs))) {
        return false;
    }
    if (!parse_link_info(attrs[IFLA_LINKINFO], &link)) {
        return false;
    }
    if (!parse_altnames(attrs[IFLA_PROP_LIST], &link)) {
        return false;
    }
    link.name = get_string_attribute(attrs[IFLA_IFNAME]);
    /* An index of another network namespace means nothing in this one. */
    if (attrs[IFLA_LINK_NETNSID] == NULL) {
        link.parent_ifindex = (int)get_u32_attribute(attrs[IFLA_LINK], 0);
    }
    link.master_ifindex = (int)get_u32_attribute(attrs[IFLA_MASTER], 0);
    link.operstate = get_u8_attribute(attrs[IFLA_OPERSTATE], 0);
    get_mac_attribute(attrs[IFLA_ADDRESS], link.mac);
    *ret = link;
    return true;
}

bool nlparse_link_is_port(const struct parsed_link *link)
{
    /*
     * A VRF is a master too, but its member interfaces still receive their own packets and have their own
     * addresses.
     */
    return link->master_kind[0] != '\0' && !streq(link->master_kind, "vrf");
}

/* ------------------------------------------------------------------ addresses */

bool nlparse_address(const struct nlmsghdr *message, struct parsed_address *ret)
{
    static const struct nla_policy POLICY[] = {
        [IFA_ADDRESS] = IP_ADDRESS_POLICY,
        [IFA_LOCAL] = IP_ADDRESS_POLICY,
        [IFA_CACHEINFO] = {.minlen = sizeof(struct ifa_cacheinfo)},
        [IFA_FLAGS] = {.type = NLA_U32},
        [IFA_RT_PRIORITY] = {.type = NLA_U32},
        [NLPARSE_IFA_PROTO] = {.type = NLA_U8},
    };
    struct nlattr *attrs[countof(POLICY)];
    struct parsed_address address = {0};
    struct ifa_cacheinfo times = {0};

    if (message->nlmsg_type != RTM_NEWADDR && message->nlmsg_type != RTM_DELADDR) {
        return false;
    }
    if (!parse_header_and_attributes(message, &address.header, sizeof address.header, POLICY, attrs,
                                     countof(attrs))) {
        return false;
    }
    if (!is_ip_family(address.header.ifa_family)) {
        return false;
    }
    /* IPv6 sends IFA_LOCAL only for a point-to-point address. */
    address.local = get_address_attribute(attrs[IFA_LOCAL]);
    address.peer = get_address_attribute(attrs[IFA_ADDRESS]);
    if (address.local.family == 0) {
        address.local = address.peer;
    }
    if (address.peer.family == 0) {
        address.peer = address.local;
    }
    if (address.local.family == 0) {
        return false;
    }
    nla_memcpy(&times, attrs[IFA_CACHEINFO], sizeof times);
    address.created_cs = times.cstamp;
    address.flags = get_u32_attribute(attrs[IFA_FLAGS], address.header.ifa_flags);
    address.metric = get_u32_attribute(attrs[IFA_RT_PRIORITY], 0);
    address.has_protocol = attrs[NLPARSE_IFA_PROTO] != NULL;
    address.protocol = get_u8_attribute(attrs[NLPARSE_IFA_PROTO], 0);
    *ret = address;
    return true;
}

/* ------------------------------------------------------------------ routes */

static const struct nla_policy ROUTE_POLICY[] = {
    [RTA_DST] = IP_ADDRESS_POLICY,
    [RTA_OIF] = {.type = NLA_U32},
    [RTA_GATEWAY] = IP_ADDRESS_POLICY,
    [RTA_PRIORITY] = {.type = NLA_U32},
    [RTA_PREFSRC] = IP_ADDRESS_POLICY,
    [RTA_METRICS] = {.type = NLA_NESTED},
    [RTA_MULTIPATH] = {.minlen = sizeof(struct rtnexthop)},
    [RTA_TABLE] = {.type = NLA_U32},
    [RTA_VIA] = {.minlen = sizeof(struct rtvia)},
    [RTA_PREF] = {.type = NLA_U8},
};

static void append_next_hop(struct parsed_route *route, int ifindex, uint8_t flags,
                            struct nlattr *const *attrs)
{
    route->hops[route->n_hops] = (struct parsed_hop){
        .ifindex = ifindex,
        .flags = flags,
        .has_gateway = attrs[RTA_GATEWAY] != NULL || attrs[RTA_VIA] != NULL,
        .gateway = get_address_attribute(attrs[RTA_GATEWAY]),
    };
    route->n_hops++;
}

/* RTA_MULTIPATH holds a sequence of struct rtnexthop, each followed by its own attributes. */
static bool parse_multipath_hops(const struct nlattr *multipath, struct parsed_route *route)
{
    struct nlattr *attrs[countof(ROUTE_POLICY)];
    struct rtnexthop *hop = nla_data(multipath);
    int remaining = nla_len(multipath);

    while (remaining >= (int)sizeof *hop && route->n_hops < NLPARSE_HOPS_MAX) {
        if (hop->rtnh_len < sizeof *hop) {
            return false;
        }
        if (hop->rtnh_len > remaining) {
            return false;
        }
        int attrs_len = hop->rtnh_len - (int)sizeof *hop;
        if (nla_parse(attrs, countof(attrs) - 1, (struct nlattr *)(hop + 1), attrs_len, ROUTE_POLICY) < 0) {
            return false;
        }
        append_next_hop(route, hop->rtnh_ifindex, hop->rtnh_flags, attrs);
        remaining -= RTNH_ALIGN(hop->rtnh_len);
        hop = RTNH_NEXT(hop);
    }
    return true;
}

bool nlparse_route(const struct nlmsghdr *message, struct parsed_route *ret)
{
    struct nlattr *attrs[countof(ROUTE_POLICY)];
    struct parsed_route route = {0};

    if (message->nlmsg_type != RTM_NEWROUTE && message->nlmsg_type != RTM_DELROUTE) {
        return false;
    }
    if (!parse_header_and_attributes(message, &route.header, sizeof route.header, ROUTE_POLICY, attrs,
                                     countof(attrs))) {
        return false;
    }
    if (!is_ip_family(route.header.rtm_family)) {
        return false;
    }
    route.is_multipath = attrs[RTA_MULTIPATH] != NULL;
    if (!route.is_multipath) {
        append_next_hop(&route, (int)get_u32_attribute(attrs[RTA_OIF], 0), (uint8_t)route.header.rtm_flags,
                        attrs);
    } else if (!parse_multipath_hops(attrs[RTA_MULTIPATH], &route)) {
        return false;
    }
    route.destination =
        (struct prefix){.addr = get_address_attribute(attrs[RTA_DST]), .len = route.header.rtm_dst_len};
    route.preferred_source = get_address_attribute(attrs[RTA_PREFSRC]);
    route.table = get_u32_attribute(attrs[RTA_TABLE], route.header.rtm_table);
    route.priority = get_u32_attribute(attrs[RTA_PRIORITY], 0);
    route.has_preference = attrs[RTA_PREF] != NULL;
    route.preference = get_u8_attribute(attrs[RTA_PREF], 0);
    route.metrics = attrs[RTA_METRICS];
    *ret = route;
    return true;
}

/* ------------------------------------------------------------------ rules */

static bool has_selectors_besides_source(const struct fib_rule_hdr *header, struct nlattr *const *attrs)
{
    static const int SELECTORS[] = {FRA_IIFNAME,   FRA_OIFNAME,     FRA_FWMARK,      FRA_IP_PROTO,
                                    FRA_UID_RANGE, FRA_SPORT_RANGE, FRA_DPORT_RANGE, FRA_TUN_ID};

    for (size_t i = 0; i < countof(SELECTORS); i++) {
        if (attrs[SELECTORS[i]] != NULL) {
            return true;
        }
    }
    return header->dst_len != 0 || header->tos != 0;
}

bool nlparse_rule(const struct nlmsghdr *message, struct parsed_rule *ret)
{
    static const struct nla_policy POLICY[FRA_MAX + 1] = {
        [FRA_SRC] = IP_ADDRESS_POLICY,
        [FRA_PRIORITY] = {.type = NLA_U32},
        [FRA_SUPPRESS_PREFIXLEN] = {.type = NLA_U32},
        [FRA_TABLE] = {.type = NLA_U32},
        [FRA_PROTOCOL] = {.type = NLA_U8},
    };
    struct nlattr *attrs[countof(POLICY)];
    struct parsed_rule rule = {0};

    if (message->nlmsg_type != RTM_NEWRULE && message->nlmsg_type != RTM_DELRULE) {
        return false;
    }
    if (!parse_header_and_attributes(message, &rule.header, sizeof rule.header, POLICY, attrs,
                                     countof(attrs))) {
        return false;
    }
    if (!is_ip_family(rule.header.family)) {
        return false;
    }
    rule.source = (struct prefix){.addr = get_address_attribute(attrs[FRA_SRC]), .len = rule.header.src_len};
    rule.table = get_u32_attribute(attrs[FRA_TABLE], rule.header.table);
    rule.priority = get_u32_attribute(attrs[FRA_PRIORITY], 0);
    rule.suppress_prefixlen = (int32_t)get_u32_attribute(attrs[FRA_SUPPRESS_PREFIXLEN], UINT32_MAX);
    rule.protocol = get_u8_attribute(attrs[FRA_PROTOCOL], 0);
    rule.has_other_selectors = has_selectors_besides_source(&rule.header, attrs);
    *ret = rule;
    return true;
}

/* ------------------------------------------------------------------ neighbours */

bool nlparse_neighbour(const struct nlmsghdr *message, struct parsed_neighbour *ret)
{
    static const struct nla_policy POLICY[] = {
        [NDA_DST] = IP_ADDRESS_POLICY,
        [NDA_LLADDR] = {},
    };
    struct nlattr *attrs[countof(POLICY)];
    struct parsed_neighbour neighbour = {0};

    if (message->nlmsg_type != RTM_NEWNEIGH) {
        return false;
    }
    if (!parse_header_and_attributes(message, &neighbour.header, sizeof neighbour.header, POLICY, attrs,
                                     countof(attrs))) {
        return false;
    }
    neighbour.addr = get_address_attribute(attrs[NDA_DST]);
    if (!is_ip_family(neighbour.header.ndm_family) || neighbour.addr.family == 0) {
        return false;
    }
    get_mac_attribute(attrs[NDA_LLADDR], neighbour.mac);
    *ret = neighbour;
    return true;
}

/* ------------------------------------------------------------------ traffic control */

bool nlparse_tc(const struct nlmsghdr *message, struct parsed_tc *ret)
{
    static const struct nla_policy POLICY[] = {
        [TCA_KIND] = {.type = NLA_STRING},
        [TCA_CHAIN] = {.type = NLA_U32},
    };
    static const struct nla_policy BPF_POLICY[] = {
        [TCA_BPF_NAME] = {.type = NLA_STRING},
        [TCA_BPF_ID] = {.type = NLA_U32},
    };
    struct nlattr *attrs[countof(POLICY)];
    struct nlattr *bpf_attrs[countof(BPF_POLICY)];
    struct parsed_tc tc = {0};

    if (message->nlmsg_type != RTM_NEWQDISC && message->nlmsg_type != RTM_NEWTFILTER) {
        return false;
    }
    if (!parse_header_and_attributes(message, &tc.header, sizeof tc.header, POLICY, attrs, countof(attrs))) {
        return false;
    }
    tc.kind = get_string_attribute(attrs[TCA_KIND]);
    tc.chain = get_u32_attribute(attrs[TCA_CHAIN], 0);

    /* The format of TCA_OPTIONS depends on TCA_KIND, and only the options of a BPF filter are parsed. */
    bool is_bpf_filter = message->nlmsg_type == RTM_NEWTFILTER && streq(tc.kind, "bpf");
    struct nlattr *bpf_options = is_bpf_filter ? attrs[TCA_OPTIONS] : NULL;
    if (!parse_nested_attributes(bpf_options, BPF_POLICY, bpf_attrs, countof(bpf_attrs))) {
        return false;
    }
    tc.bpf_name = get_string_attribute(bpf_attrs[TCA_BPF_NAME]);
    tc.bpf_id = get_u32_attribute(bpf_attrs[TCA_BPF_ID], 0);
    *ret = tc;
    return true;
}

/* ------------------------------------------------------------------ Conntrack entries and sockets */

static bool parse_tuple_addresses(struct nlattr *nested, struct parsed_tuple *tuple)
{
    static const struct nla_policy POLICY[] = {
        [CTA_IP_V4_SRC] = {.type = NLA_U32},
        [CTA_IP_V4_DST] = {.type = NLA_U32},
        [CTA_IP_V6_SRC] = {.minlen = IPV6_BYTES},
        [CTA_IP_V6_DST] = {.minlen = IPV6_BYTES},
    };
    struct nlattr *attrs[countof(POLICY)];

    if (!parse_nested_attributes(nested, POLICY, attrs, countof(attrs))) {
        return false;
    }
    bool is_ipv4 = attrs[CTA_IP_V4_SRC] != NULL;
    tuple->source.addr = get_address_attribute(attrs[is_ipv4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC]);
    tuple->destination.addr = get_address_attribute(attrs[is_ipv4 ? CTA_IP_V4_DST : CTA_IP_V6_DST]);
    return tuple->source.addr.family != 0 && tuple->destination.addr.family != 0;
}

static bool parse_tuple_ports(struct nlattr *nested, struct parsed_tuple *tuple)
{
    static const struct nla_policy POLICY[] = {
        [CTA_PROTO_NUM] = {.type = NLA_U8},
        [CTA_PROTO_SRC_PORT] = {.type = NLA_U16},
        [CTA_PROTO_DST_PORT] = {.type = NLA_U16},
    };
    struct nlattr *attrs[countof(POLICY)];

    if (!parse_nested_attributes(nested, POLICY, attrs, countof(attrs))) {
        return false;
    }
    if (attrs[CTA_PROTO_NUM] == NULL || attrs[CTA_PROTO_SRC_PORT] == NULL ||
        attrs[CTA_PROTO_DST_PORT] == NULL) {
        return false;
    }
    tuple->protocol = nla_get_u8(attrs[CTA_PROTO_NUM]);
    tuple->source.port = ntohs(nla_get_u16(attrs[CTA_PROTO_SRC_PORT]));
    tuple->destination.port = ntohs(nla_get_u16(attrs[CTA_PROTO_DST_PORT]));
    return true;
}

static bool parse_conntrack_tuple(struct nlattr *nested, struct parsed_tuple *ret)
{
    static const struct nla_policy POLICY[] = {
        [CTA_TUPLE_IP] = {.type = NLA_NESTED},
        [CTA_TUPLE_PROTO] = {.type = NLA_NESTED},
    };
    struct nlattr *attrs[countof(POLICY)];

    if (!parse_nested_attributes(nested, POLICY, attrs, countof(attrs))) {
        return false;
    }
    if (!parse_tuple_addresses(attrs[CTA_TUPLE_IP], ret)) {
        return false;
    }
    return parse_tuple_ports(attrs[CTA_TUPLE_PROTO], ret);
}

bool nlparse_conntrack(const struct nlmsghdr *message, struct parsed_tuple *ret_original,
                       struct parsed_tuple *ret_reply)
{
    static const struct nla_policy POLICY[] = {
        [CTA_TUPLE_ORIG] = {.type = NLA_NESTED},
        [CTA_TUPLE_REPLY] = {.type = NLA_NESTED},
    };
    struct nlattr *attrs[countof(POLICY)];
    struct nfgenmsg header;
    struct parsed_tuple original = {0};
    struct parsed_tuple reply = {0};

    if (NFNL_SUBSYS_ID(message->nlmsg_type) != NFNL_SUBSYS_CTNETLINK) {
        return false;
    }
    if (!parse_header_and_attributes(message, &header, sizeof header, POLICY, attrs, countof(attrs))) {
        return false;
    }
    if (!parse_conntrack_tuple(attrs[CTA_TUPLE_ORIG], &original)) {
        return false;
    }
    if (!parse_conntrack_tuple(attrs[CTA_TUPLE_REPLY], &reply)) {
        return false;
    }
    *ret_original = original;
    *ret_reply = reply;
    return true;
}

uint8_t nlparse_conntrack_tcp_state(const struct nlmsghdr *message)
{
    static const struct nla_policy POLICY[] = {[CTA_PROTOINFO] = {.type = NLA_NESTED}};
    static const struct nla_policy INFO_POLICY[] = {[CTA_PROTOINFO_TCP] = {.type = NLA_NESTED}};
    static const struct nla_policy TCP_POLICY[] = {[CTA_PROTOINFO_TCP_STATE] = {.type = NLA_U8}};
    struct nlattr *attrs[countof(POLICY)];
    struct nlattr *info[countof(INFO_POLICY)];
    struct nlattr *tcp[countof(TCP_POLICY)];
    struct nfgenmsg header;

    if (!parse_header_and_attributes(message, &header, sizeof header, POLICY, attrs, countof(attrs))) {
        return TCP_CONNTRACK_NONE;
    }
    if (!parse_nested_attributes(attrs[CTA_PROTOINFO], INFO_POLICY, info, countof(info))) {
        return TCP_CONNTRACK_NONE;
    }
    if (!parse_nested_attributes(info[CTA_PROTOINFO_TCP], TCP_POLICY, tcp, countof(tcp))) {
        return TCP_CONNTRACK_NONE;
    }
    if (tcp[CTA_PROTOINFO_TCP_STATE] == NULL) {
        return TCP_CONNTRACK_NONE;
    }
    return nla_get_u8(tcp[CTA_PROTOINFO_TCP_STATE]);
}

bool nlparse_socket(const struct nlmsghdr *message, struct inet_diag_msg *ret)
{
    if (message->nlmsg_type != SOCK_DIAG_BY_FAMILY) {
        return false;
    }
    if (!nlmsg_valid_hdr(message, sizeof *ret)) {
        return false;
    }
    memcpy(ret, nlmsg_data(message), sizeof *ret);
    return true;
}
