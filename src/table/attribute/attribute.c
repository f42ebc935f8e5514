/* This file has the tables of attributes for VIPs, health checks, groups and settings, and the functions
 * that read, write and compare attributes through these tables. */

#include "table/attribute/attribute.h"

#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "table/attribute/type.h"
#include "table/format.h"
#include "table/target.h"
#include "table/vip/vmac.h"

/* These macros fill in a row's `offset` together with its `size` or, for a list, its `n_offset`. */
#define MEMBER(tag, member) offsetof(struct tag, member), sizeof((struct tag *)0)->member
#define LIST_MEMBER(tag, member, n)                                                                          \
    .offset = offsetof(struct tag, member), .n_offset = offsetof(struct tag, n)
#define SETTING_FIELD(name) MEMBER(vip_settings, name), .part = ATTRIBUTE_IN_VIP_SETTINGS
#define SETTING_LIST(name, n) LIST_MEMBER(vip_settings, name, n), .part = ATTRIBUTE_IN_VIP_SETTINGS
#define STRING_FIELD(name) MEMBER(vip_texts, name), .part = ATTRIBUTE_IN_VIP_TEXTS

/* clang-format off */

/* The rows of VIP_ATTRIBUTES are in the order in which documents list the attributes. */
const struct attribute VIP_ATTRIBUTES[] = {
    /** Default: required. The address with the prefix length of its subnet. With `bgp` or `attach`, you can
     * omit the length. Put an IPv6 address in quotes. */
    {"address", VIP_SET_LEN, &ATTRIBUTE_ADDRESS, MEMBER(vip_spec, address), .help = "the address and prefix length; only the prefix length can be changed"},
    {"name", VIP_SET_NAME, &ATTRIBUTE_NAME, MEMBER(vip_spec, name), .letter = 'n', .value = "NAME", .help = "name of the VIP (default: its address)"},
    /** Default: automatic. The VIP's interface. By default, it is the one whose subnet contains the
     * address. */
    {"dev", VIP_SET_DEV, &ATTRIBUTE_DEV, SETTING_FIELD(dev), .letter = 'd', .value = "IF",
     .help = "interface for the VIP (default, or \"none\": the interface whose subnet contains the VIP)"},
    {"group", VIP_SET_GROUP, &ATTRIBUTE_GROUP, MEMBER(vip_spec, group), .letter = 'g', .value = "GROUP",
     .help = "put the VIP in this group, whose VIPs move together; \"none\" removes it from its group"},
    /** Default: `all`. Only these nodes may hold the VIP. */
    {"nodes", VIP_SET_NODES, &ATTRIBUTE_NODES, SETTING_FIELD(nodes), .value = "A,B",
     .help = "allow only these nodes to hold the VIP; \"all\" allows every node"},
    /** This maps preferred nodes to weights from 1 to 65535, and the highest weight wins. `"*"` stands for
     * all current nodes that the map does not name. The preferences of the VIP's group take priority. */
    {"prefer", VIP_SET_PREFERS, &ATTRIBUTE_PREFERS, SETTING_LIST(prefers, n_prefers), .letter = 'p', .value = "A=100,B=50",
     .help = "preferred nodes and their weights (default weight: 100); the highest weight wins; \"none\" clears the list"},
    {"apart-from", VIP_SET_APART, &ATTRIBUTE_APART, SETTING_LIST(apart, n_apart), .letter = 'a', .value = "V,W",
     .help = "keep the VIP apart from these VIPs, even if one of them is then down; \"none\" clears the list"},
    {"enabled", VIP_SET_ENABLED, &ATTRIBUTE_BOOL, SETTING_FIELD(enabled), .standard = true, .help = "if false, no node holds the VIP"},
    {"probe", VIP_SET_PROBE, &ATTRIBUTE_NEGATED_BOOL, SETTING_FIELD(no_probe), .value = "yes|no",
     .help = "probe for an address conflict before a node takes a VIP that had no owner (default: yes)"},
    /** In an [address conflict](../configure/vips.md#address-conflicts), `defend` keeps the VIP and announces
     * it again, and `yield` releases it. */
    {"conflict", VIP_SET_CONFLICT, &ATTRIBUTE_WORD, SETTING_FIELD(yield), .words = {"defend", "yield"}, .value = "POLICY",
     .help = "when another host announces the address: defend it (default), or yield it to that host"},
    {"require", VIP_SET_CHECKS, &ATTRIBUTE_CHECKS, SETTING_FIELD(checks), .letter = 'r', .value = "C,D",
     .help = "health checks that a node must pass to get the VIP, unless they have a weight; \"none\" clears the list"},
    /** This maps events to [programs](../configure/hooks.md), as in `{before-take: NAME, after-take: {run:
     * NAME, timeout: 5s}}`. */
    {"hooks", VIP_SET_HOOKS, &ATTRIBUTE_HOOKS, .offset = offsetof(struct vip_spec, hooks), .option = "hook", .value = "WHEN=PROGRAM[,..]",
     .help = "run PROGRAM, a file in each node's hooks-dir, when the VIP moves; WHEN is before-take, after-take, before-release or after-release; \"none\" removes all hooks"},
    {"reset-connections", VIP_SET_RESET, &ATTRIBUTE_NEGATED_BOOL, SETTING_FIELD(no_reset), .value = "yes|no",
     .help = "when the VIP moves, send a TCP reset to the clients of servers on its old node, so that they reconnect at once (default: yes)"},
    /** Default: as in `settings`. In a group, the group's value applies. If the group has none, the most
     * restrictive value among its VIPs applies. */
    {"failback", VIP_SET_FAILBACK, &ATTRIBUTE_FAILBACK, SETTING_FIELD(failback), .max = OWN_FAILBACK_MAX, .value = "never|auto|TIME",
     .help = "when the VIP returns to a preferred node: never, auto (as soon as possible), or after the node has been healthy for a time such as 10m; \"default\" uses the cluster's setting"},
    {"track", VIP_SET_TRACK, &ATTRIBUTE_LINKS, STRING_FIELD(track), .since = 2, .value = "IF,..",
     .help = "additional interfaces that must be up on the VIP's node, such as the uplink of a bridge; \"none\" clears the list"},
    {"route", VIP_SET_ROUTE, &ATTRIBUTE_ROUTES, STRING_FIELD(route), .since = 2, .value = "\"default via G\"",
     .help = "a route to install on the node that holds the VIP, in the syntax of `ip route add`; \"none\" removes all routes"},
    {"rule", VIP_SET_RULE, &ATTRIBUTE_RULES, STRING_FIELD(rule), .since = 2, .value = "\"from A table N\"",
     .help = "a policy routing rule to install on the node that holds the VIP, in the syntax of `ip rule add`; \"none\" removes all rules"},
    {"source", VIP_SET_SOURCE, &ATTRIBUTE_BOOL, SETTING_FIELD(source), .since = 2, .value = "yes|no",
     .help = "use the VIP as the source address of its routes (--route), or of the node's default route if the VIP has no routes (default: no)"},
    /** Default: `false`. The last byte of a [virtual MAC
     * address](../configure/vips.md#virtual-mac-addresses), from 1 to 255, or `true` for the last byte of the
     * VIP. */
    {"vmac", VIP_SET_VMAC, &ATTRIBUTE_VMAC, SETTING_FIELD(vmac), .max = VMAC_FROM_ADDRESS, .since = 2, .value = "yes|1..255",
     .help = "give the VIP the virtual MAC address 00:00:5e:00:01:NN, as in VRRP; with \"yes\", NN is the last byte of the VIP's address"},
    {"bgp", VIP_SET_BGP, &ATTRIBUTE_BOOL, SETTING_FIELD(bgp), .since = 3, .value = "yes|no",
     .help = "announce the VIP to routers with BGP; it must be outside the subnets of the nodes (default: no)"},
    {"every-node", VIP_SET_EVERY_NODE, &ATTRIBUTE_BOOL, SETTING_FIELD(every_node), .since = 4, .value = "yes|no",
     .help = "with --bgp: every node in the owner's network announces the VIP and forwards the connections of its services in mode direct (default: no)"},
    {"community", VIP_SET_COMMUNITY, &ATTRIBUTE_COMMUNITIES, STRING_FIELD(community), .since = 6, .value = "AS:N,..",
     .help = "with --bgp: BGP communities for the VIP's route, in addition to the setting bgp.communities; \"none\" clears the list"},
    {"attach", VIP_SET_ATTACH, &ATTRIBUTE_PROGRAM, SETTING_FIELD(attach), .since = 3, .value = "PROGRAM",
     .help = "hcloud, aws-route, or a program in each node's hooks-dir; it makes a cloud provider route the VIP to its owner; the VIP then need not be in a subnet of the nodes; \"none\" removes the program"},
    {"unit", VIP_SET_UNIT, &ATTRIBUTE_UNITS, STRING_FIELD(unit), .since = 6, .value = "UNIT,..",
     .help = "systemd units that run only on the node that holds the VIP, in start order; \"none\" clears the list"},
    {"source-subnet", VIP_SET_SOURCE_SUBNET, &ATTRIBUTE_BOOL, SETTING_FIELD(source_subnet), .since = 7, .value = "yes|no",
     .help = "use the VIP as the source address for the hosts in its own subnet (default: no)"},
    {"stateless", VIP_SET_STATELESS, &ATTRIBUTE_BOOL, SETTING_FIELD(stateless), .since = 8, .value = "yes|no",
     .help = "the servers behind the VIP may run on several nodes at once: open connections then survive a move, and the VIP is served without a quorum (default: no)"},
    MANAGED_BY_ROW(VIP_SET_MANAGED_BY, STRING_FIELD(managed_by)),
    /** A list such as `[80, 443, 53/udp, 10000-20000/udp]` [closes the VIP's other ports](../design/ports.md) to
     * other hosts. The protocols are `tcp`, which is the default, `udp` and `sctp`. */
    {"ports", VIP_SET_PORTS, &ATTRIBUTE_OPEN_PORTS, STRING_FIELD(ports), .since = 8, .value = "PORT,..",
     .help = "close all ports to other hosts, except these and those of the VIP's services; an example is 443/tcp,53/udp,10000-20000/udp (default: all)"},
    /** Default: `[22/tcp]`. vipd neither probes nor judges these ports, and still counts their clients. The value is a
     * list as in `ports`, `all` or `none`. */
    {"ignore-ports", VIP_SET_IGNORE_PORTS, &ATTRIBUTE_IGNORED_PORTS, STRING_FIELD(ignore_ports), .since = 11, .value = "PORT,..",
     .help = "neither probe nor judge these ports, such as 25/tcp,5060/udp; also takes \"all\" and \"none\" (default: 22/tcp)"},
    {"pinned", VIP_SET_PINNED, &ATTRIBUTE_PINNED, SETTING_FIELD(pinned), .help = "whether vip move has pinned the VIP to a node"},
};
const int VIP_ATTRIBUTES_N = countof(VIP_ATTRIBUTES);
static_assert(countof(VIP_ATTRIBUTES) <= VIP_ATTRIBUTES_MAX, "each attribute has a bit of its own");

#define CHECK_ROW(from, kind_of_value, member, key, how, ...) {key, 0, &(how), MEMBER(check_spec, member), from, __VA_ARGS__},

const struct attribute CHECK_ATTRIBUTES[] = {
    [CHECK_HTTP] = {"http", .type = &ATTRIBUTE_TARGET, .value = "URL", .expected = "a URL, like \"http://127.0.0.1:8404/healthz\"",
                    .help = "request http[s]://ADDRESS[:PORT][/PATH] with GET; passes on a 2xx or 3xx status"},
    [CHECK_TCP] = {"tcp", .type = &ATTRIBUTE_TARGET, .value = "ADDRESS:PORT", .expected = "ADDRESS:PORT, like 127.0.0.1:5432",
                   .help = "passes if a TCP connection is accepted; here and in a URL, {address} stands for the node's own address"},
    [CHECK_EXEC] = {"exec", .type = &ATTRIBUTE_TARGET, .value = "NAME", .expected = "a program name",
                    .help = "run this program from the node's checks-dir; passes if it exits with 0"},
    [CHECK_PROCESS] = {"process", .type = &ATTRIBUTE_TARGET, .value = "NAME", .expected = "a process name",
                       .help = "passes while a process with this name is running"},
    [CHECK_FILE] = {"file", .type = &ATTRIBUTE_TARGET, .value = "PATH", .expected = "an absolute path", .help = "passes while this file exists"},
    [CHECK_PING] = {"ping", .type = &ATTRIBUTE_TARGET, .value = "ADDRESS|gateway", .expected = "an address, or gateway",
                    .help = "passes if this address, or the node's gateway, replies to a ping"},
    [CHECK_UNIT] = {"unit", .type = &ATTRIBUTE_TARGET, .value = "UNIT", .expected = "the name of a systemd unit",
                    .help = "passes while this systemd unit is active"},
    /** This passes if a name server answers a query with NOERROR or NXDOMAIN. The default server is 127.0.0.1. */
    [CHECK_DNS] = {"dns", .type = &ATTRIBUTE_TARGET, .value = "NAME[@ADDRESS]", .expected = "a domain name, like example.com or example.com@10.0.0.1:53",
                   .help = "passes if the name server at ADDRESS[:PORT] (default: 127.0.0.1) answers a query for NAME with NOERROR or NXDOMAIN"},
    CHECK_ROWS(CHECK_ROW, CHECK_ROW, CHECK_ROW, 2)
    MANAGED_BY_ROW(0, MEMBER(check_spec, managed_by)),
};
const int CHECK_ATTRIBUTES_N = countof(CHECK_ATTRIBUTES);
static_assert(countof(CHECK_ATTRIBUTES) == NODE_CHECK_KINDS_N + countof((struct attribute[]){CHECK_ROWS(CHECK_ROW, CHECK_ROW, CHECK_ROW, 2)}) + 1,
               "each kind of health check has a row");

const struct attribute GROUP_ATTRIBUTES[] = {
    {"prefer", .type = &ATTRIBUTE_PREFERS, LIST_MEMBER(group, prefers, n_prefers), .help = "the preferred nodes of the group"},
    {"require", 0, &ATTRIBUTE_CHECKS, MEMBER(group, checks), .help = "health checks that a node must pass to hold the group's VIPs"},
    {"hooks", .type = &ATTRIBUTE_HOOKS, .offset = offsetof(struct group, hooks), .help = "programs that run when a VIP of the group is taken or released"},
    /** Default: as in `settings`. */
    {"failback", 0, &ATTRIBUTE_FAILBACK, MEMBER(group, failback), .help = "overrides the cluster's failback setting"},
};
const int GROUP_ATTRIBUTES_N = countof(GROUP_ATTRIBUTES);

/* The rows of SETTING_ATTRIBUTES are sorted by name, which is the order in which changes are shown to
 * users. */
const struct attribute SETTING_ATTRIBUTES[] = {
    {"announce", .type = &ATTRIBUTE_SECTION, .max = 4, .expected = "a map with the keys count, interval and refresh, and optionally rate",
     .help = "gratuitous ARP and unsolicited neighbour advertisements"},
    {"announce.count", 0, &ATTRIBUTE_NUMBER, MEMBER(settings, announce_count), .min = 1, .max = 100, .standard = 5,
     .help = "number of announcements in a burst"},
    {"announce.interval", 0, &ATTRIBUTE_TIME, MEMBER(settings, announce_interval_ms), .min = 10, .max = 60000, .standard = 200,
     .help = "time between the announcements of a burst"},
    {"announce.refresh", 0, &ATTRIBUTE_TIME, MEMBER(settings, announce_refresh_ms), .min = 1000, .max = REFRESH_MAX_MS, .standard = 60000,
     .or_zero = true, .expected = "0s (never), or a time from 1s to 1d", .help = "how often a held VIP is announced again, or less often on a node with more than 120 VIPs"},
    /** Each physical port of a node sends at most this many announcements and probes of new VIPs per
     * second, for switches that limit ARP. With `0`, only a cluster with up to eight VIPs has
     * [a limit](../design/addresses.md#the-limit). */
    {"announce.rate", 0, &ATTRIBUTE_NUMBER, MEMBER(settings, announce_rate), .since = 3, .max = ANNOUNCE_RATE_MAX,
     .expected = "0 (no limit), or a number from 1 to 10000",
     .help = "maximum announcements per second from one port, for switches that rate-limit ARP"},
    /** Default: `unset`. The [tie-breaker of a
     * pair](../start/two-machines.md#give-exclusive-vips-a-tie-breaker): `none`, `gateway`, or the name of
     * a program. `unset` acts as `none`, but a pair then refuses new exclusive VIPs. `auto` means `unset`. */
    {"arbiter", 0, &ATTRIBUTE_ARBITER, MEMBER(settings, arbiter), .since = 6,
     .help = "decides which of two nodes takes over: unset, none, gateway, or a program in hooks-dir"},
    {"bgp", .type = &ATTRIBUTE_SECTION, .max = 8, .since = 3, .expected = "a map with the keys as, hold, bfd, communities, as-path, extensions, port and table", .help = "how nodes announce VIPs with BGP"},
    /** Default: none. */
    {"bgp.as", 0, &ATTRIBUTE_NUMBER, MEMBER(settings, bgp_as), .since = 3, .max = UINT32_MAX,
     .expected = "an AS number from 1 to 4294967295, or 0 for none", .help = "the AS number of the nodes"},
    /** Default: `9s`. */
    {"bgp.hold", 0, &ATTRIBUTE_TIME, MEMBER(settings, bgp_hold_ms), .since = 3, .min = 3000, .max = 3600000, .or_zero = true,
     .expected = "a time from 3s to 1h, or 0s for the default of 9s", .help = "time after which a router withdraws the routes of an unreachable node"},
    {"bgp.bfd", 0, &ATTRIBUTE_WORD, MEMBER(settings, bgp_bfd), .since = 3, .words = {"off", "on"}, .help = "whether BFD is used to detect a failed node sooner"},
    {"bgp.communities", 0, &ATTRIBUTE_COMMUNITIES, MEMBER(settings, bgp_communities), .since = 6, .help = "BGP communities for the routes of all VIPs"},
    {"bgp.as-path", 0, &ATTRIBUTE_WORD, MEMBER(settings, bgp_has_short_path), .since = 7, .words = {"long", "short"},
     .help = "whether a route's AS path normally has 11 or 6 entries"},
    {"bgp.extensions", 0, &ATTRIBUTE_WORD, MEMBER(settings, bgp_lacks_extensions), .since = 7, .words = {"on", "off"},
     .help = "whether sessions support a router's graceful restart, and IPv4 routes over link-local IPv6"},
    {"bgp.port", 0, &ATTRIBUTE_WORD, MEMBER(settings, bgp_uses_port_179), .since = 7, .words = {"7479", "179"},
     .help = "the TCP port on which vipd's BIRD listens"},
    {"bgp.table", 0, &ATTRIBUTE_WORD, MEMBER(settings, bgp_uses_main_table), .since = 7, .words = {"separate", "main"},
     .help = "the kernel's routing table for the routes that vipd's BIRD announces"},
    {"drain-timeout", 0, &ATTRIBUTE_TIME, MEMBER(settings, drain_timeout_ms), .since = 8, .max = DRAIN_TIMEOUT_MAX_MS, .standard = 30000,
     .expected = "a time of at most 24h", .help = "how long a drain waits for the open connections of stateless VIPs"},
    /** Default: `never`. With `auto`, a VIP [returns to its preferred node](../configure/vips.md#failback) as
     * soon as that node can hold it. With a time such as `10m`, it returns when the node has been able to for
     * that long. */
    {"failback", 0, &ATTRIBUTE_CLUSTER_FAILBACK, MEMBER(settings, failback_ms), .help = "whether VIPs return to their preferred nodes"},
    {"hold-down", .type = &ATTRIBUTE_SECTION, .max = 4, .expected = "a map with the keys after, window, first and max",
     .help = "how long a flapping node is kept from holding VIPs"},
    {"hold-down.after", 0, &ATTRIBUTE_NUMBER, MEMBER(settings, hold_after), .max = 1000, .standard = 5,
     .help = "number of consecutive failures that a node is allowed before its first hold-down"},
    {"hold-down.window", 0, &ATTRIBUTE_TIME, MEMBER(settings, hold_window_ms), .max = HOLD_MAX_MS, .standard = 60000,
     .help = "time without a failure or hold-down after which the failure count is reset"},
    {"hold-down.first", 0, &ATTRIBUTE_TIME, MEMBER(settings, hold_first_ms), .max = HOLD_MAX_MS, .standard = 1000,
     .help = "length of the first hold-down; each further one is twice as long"},
    {"hold-down.max", 0, &ATTRIBUTE_TIME, MEMBER(settings, hold_max_ms), .max = HOLD_MAX_MS, .standard = 8000,
     .help = "maximum length of a hold-down; 0s disables hold-downs"},
    /** This sets the lease of a node without delays under [automatic timing](timing.md#automatic-timing). */
    {"min-lease", 0, &ATTRIBUTE_WORD, MEMBER(settings, min_lease), .since = 7, .words = {"auto", "timing", "patient"},
     .standard = MIN_LEASE_PATIENT, .standard_since = PATIENT_LEASE_FORMAT,
     .help = "how the shortest lease of the automatic timing depends on a node's VIPs"},
    /** With `one`, [only one node votes](arbiters.md#use-only-one-voter) in a pair without an arbiter. */
    {"pair-voters", 0, &ATTRIBUTE_WORD, MEMBER(settings, pair_has_one_voter), .since = 7, .words = {"both", "one"},
     .help = "which nodes vote in a cluster of two that has no arbiter"},
    {"rebalance", 0, &ATTRIBUTE_WORD, MEMBER(settings, rebalance), .since = 2, .words = {"never", "auto"},
     .help = "whether VIPs are moved automatically to spread them evenly"},
    /** Default: `auto`. The [timing](timing.md): `auto`, one of the profiles `fast`, `default` and `wan`, or
     * a map of timeouts. */
    {"timing", .type = &ATTRIBUTE_TIMING, .since = 2, .help = "how quickly a failure is detected"},
    /** A VIP avoids a node on which its unit has failed for this time. With `0s`, the failure stays until you
     * clear it, and that node does not count for the redundancy. */
    {"unit-failure-expiry", 0, &ATTRIBUTE_TIME, MEMBER(settings, unit_failure_expiry_ms), .since = 8, .max = UNIT_FAILURE_EXPIRY_MAX_MS, .standard = 600000,
     .expected = "a time of at most 24h", .help = "how long a VIP avoids a node on which its systemd unit has failed"},
    /** A unit that has failed its owner check is killed if it has not stopped after this time. With `0s`,
     * only systemd's own timeout applies. */
    {"unit-kill-after", 0, &ATTRIBUTE_TIME, MEMBER(settings, unit_kill_after_ms), .since = 8, .max = UNIT_KILL_AFTER_MAX_MS, .standard = 5000,
     .expected = "a time of at most 5m", .help = "how long a systemd unit that has failed its check may take to stop"},
};
const int SETTING_ATTRIBUTES_N = countof(SETTING_ATTRIBUTES);

#define TIMING_ROW(name, member, text) {name, 0, &ATTRIBUTE_TIME, MEMBER(timing, member), .max = 600000, .expected = "a time of at most 10m", .help = (text)}

const struct attribute TIMING_ATTRIBUTES[TIMING_ATTRIBUTES_N] = {
    TIMING_ROW("interval", interval_ms, "time between two heartbeats of a node"),
    TIMING_ROW("suspect", suspect_ms, "heartbeat timeout, after which the leader fences a node"),
    TIMING_ROW("promise", promise_ms, "how long a voter's acknowledgement of a heartbeat supports the node's lease"),
    TIMING_ROW("margin", margin_ms, "how much earlier than the promise a lease expires, in addition to clock drift"),
    TIMING_ROW("election", election_ms, "Raft's election timeout, used if no quick election takes place"),
};

const struct attribute VOTING_ATTRIBUTES[VOTING_ATTRIBUTES_N] = {
    /** Default: required. The cluster keeps this number of voters, if it has enough nodes. `vipctl init` sets
     * 3, and a `peers` list its own length, rounded up. */
    {"count", 0, &ATTRIBUTE_NUMBER, MEMBER(voting, count), .min = 3, .max = VOTERS_MAX, .odd = true, .expected = "3, 5 or 7", .help = "how many nodes vote"},
    {"replace", 0, &ATTRIBUTE_TIME, MEMBER(voting, replace_ms), .min = 1000, .max = 86400000, .standard = VOTER_REPLACE_MS,
     .help = "time after which a standby replaces a voter that is down"},
};

const struct attribute NODE_CAPACITY = {"capacity", .type = &ATTRIBUTE_NUMBER, .size = sizeof(uint16_t), .min = 1, .max = CAPACITY_MAX,
                                        .standard = CAPACITY_DEFAULT, .help = "the node's share of the VIPs relative to other nodes; the default is 100"};

/* clang-format on */

const struct attribute *attribute_find_by_bit(uint32_t bit)
{
    FOR_FIRST(attribute, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N) {
        if (attribute->bit == bit) {
            return attribute;
        }
    }
    return NULL;
}

const char *attribute_get_short_name(const struct attribute *attribute)
{
    const char *dot = strchr(attribute->name, '.');

    return dot != NULL ? dot + 1 : attribute->name;
}

const char *attribute_format_json_key(const struct attribute *attribute, char ret[ATTRIBUTE_KEY_SIZE])
{
    const char *name = attribute_get_short_name(attribute);
    size_t n = 0;

    for (; name[n] != '\0' && n < ATTRIBUTE_KEY_SIZE - 1; n++) {
        ret[n] = name[n] == '-' ? '_' : name[n];
    }
    snprintf(ret + n, ATTRIBUTE_KEY_SIZE - n, "%s", attribute->type == &ATTRIBUTE_TIME ? "_ms" : "");
    return ret;
}

uint32_t attribute_get_bits_in_format(uint32_t format)
{
    uint32_t set = 0;

    FOR_FIRST(attribute, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N) {
        if (attribute->since <= format) {
            set |= attribute->bit;
        }
    }
    return set;
}

struct vip_settings vip_settings_default(void)
{
    return (struct vip_settings){.enabled = true, .pinned = SLOT_NONE};
}

const char *attribute_get_string(const struct attribute *attribute, const void *object)
{
    /* A string is recognized by its size: no other field is larger than a uint64_t. */
    if (attribute->size <= sizeof(uint64_t)) {
        return NULL;
    }
    return (const char *)object + attribute->offset;
}

uint64_t attribute_get_number(const struct attribute *attribute, const void *object)
{
    const char *field = (const char *)object + attribute->offset;

    switch (attribute->size) {
    case sizeof(uint8_t):
        return *(const uint8_t *)field;
    case sizeof(uint16_t):
        return *(const uint16_t *)field;
    case sizeof(uint32_t):
        return *(const uint32_t *)field;
    case sizeof(uint64_t):
        return *(const uint64_t *)field;
    default:
        return 0;
    }
}

void attribute_set_number(const struct attribute *attribute, void *object, uint64_t number)
{
    char *field = (char *)object + attribute->offset;

    /* The field may be an enum or a bool, so it is written with memcpy(). */
    switch (attribute->size) {
    case sizeof(uint8_t):
        memcpy(field, &(uint8_t){(uint8_t)number}, sizeof(uint8_t));
        break;
    case sizeof(uint16_t):
        memcpy(field, &(uint16_t){(uint16_t)number}, sizeof(uint16_t));
        break;
    case sizeof(uint32_t):
        memcpy(field, &(uint32_t){(uint32_t)number}, sizeof(uint32_t));
        break;
    case sizeof(uint64_t):
        memcpy(field, &number, sizeof number);
        break;
    default:
        break;
    }
}

void vip_settings_assign(struct vip_settings *to, const struct vip_settings *from, uint32_t set)
{
    FOR_FIRST(attribute, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N) {
        if ((set & attribute->bit) != 0 && attribute->part == ATTRIBUTE_IN_VIP_SETTINGS) {
            attribute_copy(attribute, to, from);
        }
    }
}

uint32_t vip_settings_find_differences(const struct vip_settings *a, const struct vip_settings *b)
{
    uint32_t set = 0;

    FOR_FIRST(attribute, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N) {
        if (attribute->part == ATTRIBUTE_IN_VIP_SETTINGS && !attribute_is_equal(attribute, a, b)) {
            set |= attribute->bit;
        }
    }
    return set;
}

uint32_t vip_texts_find_differences(const struct vip_texts *a, const struct vip_texts *b)
{
    uint32_t set = 0;

    FOR_FIRST(attribute, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N) {
        size_t offset = attribute->offset;

        if (attribute_is_vip_string(attribute) &&
            !streq((const char *)a + offset, (const char *)b + offset)) {
            set |= attribute->bit;
        }
    }
    return set;
}

uint32_t vip_find_non_default_attributes(const struct vip_settings *settings, const struct vip_texts *texts)
{
    static const struct vip_texts no_texts;
    const struct vip_settings defaults = vip_settings_default();

    return vip_settings_find_differences(settings, &defaults) | vip_texts_find_differences(texts, &no_texts);
}

struct settings table_settings_default(void)
{
    struct settings settings = {.rebalance = false};

    FOR_FIRST(attribute, SETTING_ATTRIBUTES, SETTING_ATTRIBUTES_N) {
        attribute_set_number(attribute, &settings, attribute->standard);
    }
    return settings;
}
