/* Converts the causes of findings to and from their words. */

#include "base/problem_cause.h"

#include "base/base.h"

static const char *const CAUSES[] = {
    /** This row of `vipctl doctor` reports something that works. */
    [PROBLEM_OK] = "ok",
    /** The node is waiting for other nodes before it can create or load the cluster. */
    [PROBLEM_NOT_STARTED] = "not-started",
    /** This node can reach too few voters. */
    [PROBLEM_NO_QUORUM] = "no-quorum",
    /** This node receives heartbeats from enough voters, but too few of them acknowledge its own. */
    [PROBLEM_NOT_ACKNOWLEDGED] = "not-acknowledged",
    /** A node is connected by TCP, but its UDP heartbeats do not arrive. If a firewall drops only the UDP
     * packets *to* a node, `vipctl doctor` on that node reports this cause, and `vipctl status` reports
     * `node-cannot-receive`. */
    [PROBLEM_UDP_BLOCKED] = "udp-blocked",
    /** The interface through which this node reaches the other nodes is down. */
    [PROBLEM_CLUSTER_LINK_DOWN] = "cluster-link-down",
    /** The cluster has no leader. Nodes that still have a quorum keep their VIPs, but no VIP can fail
     * over. */
    [PROBLEM_NO_LEADER] = "no-leader",
    /** The election of a leader is waiting for a slow disk. */
    [PROBLEM_ELECTION_WAITS_FOR_DISK] = "election-waits-for-disk",
    /** The cluster has a leader, but this node has no TCP connection to it. */
    [PROBLEM_LEADER_UNREACHABLE] = "leader-unreachable",
    /** This node has not yet received the latest changes. */
    [PROBLEM_CATCHING_UP] = "catching-up",
    /** A node has stopped sending heartbeats. */
    [PROBLEM_NODE_DOWN] = "node-down",
    /** vipd was shut down cleanly on a node. */
    [PROBLEM_NODE_STOPPED] = "node-stopped",
    /** Two nodes reject each other's connections. */
    [PROBLEM_NODE_REJECTED] = "node-rejected",
    /** A node failed repeatedly, and must wait before it may hold VIPs again. */
    [PROBLEM_NODE_HOLD_DOWN] = "node-hold-down",
    /** A node sends heartbeats, but receives no acknowledgements from a quorum. */
    [PROBLEM_NODE_CANNOT_RECEIVE] = "node-cannot-receive",
    /** A node is drained. */
    [PROBLEM_NODE_DRAINED] = "node-drained",
    /** All of a node's interfaces for VIPs are down. */
    [PROBLEM_NODE_LINKS_DOWN] = "node-links-down",
    /** Two running nodes cannot exchange messages. */
    [PROBLEM_PATH_BROKEN] = "path-broken",
    /** A node's disk is not responding. */
    [PROBLEM_DISK_STALLED] = "disk-stalled",
    /** A node cannot write to its disk, often because the file system has become read-only. Its daemon exits
       at the next change or failover, so repair the disk before another node fails. */
    [PROBLEM_DISK_ERROR] = "disk-error",
    /** A node's disk is slow. This is a note. */
    [PROBLEM_DISK_SLOW] = "disk-slow",
    /** A node's clock is being sped up or slowed down. */
    [PROBLEM_CLOCK_SLEWED] = "clock-slewed",
    /** Another host has or announces a VIP's address, or uses its virtual MAC address. */
    [PROBLEM_ADDRESS_CONFLICT] = "address-conflict",
    /** A health check is failing on at least one node. */
    [PROBLEM_CHECK_FAILING] = "check-failing",
    /** A VIP depends on a health check that runs on every node and tests the VIP's own address or unit, which
     * cannot show that another node works. Or it requires a check with scope `owner`, and has no unit. */
    [PROBLEM_CHECK_CIRCULAR] = "check-circular",
    /** No node passes a role check. */
    [PROBLEM_ROLE_MISSING] = "role-missing",
    /** Several nodes pass a role check. */
    [PROBLEM_ROLE_DUPLICATED] = "role-duplicated",
    /** At least one VIP is not held by any node. */
    [PROBLEM_VIP_UNHELD] = "vip-unheld",
    /** At least one VIP is [held, but not serving](../configure/health.md#held-but-not-serving). */
    [PROBLEM_VIP_NOT_SERVING] = "vip-not-serving",
    /** A VIP has been moving for more than 10 s, and no node answers for it meanwhile. */
    [PROBLEM_VIP_MOVE_OVERDUE] = "vip-move-overdue",
    /** A node serves a stateless VIP [without a quorum](../configure/stateless.md#without-a-quorum). That is
     * a warning, and no outage. */
    [PROBLEM_SERVED_WITHOUT_QUORUM] = "served-without-quorum",
    /** A stateless VIP was [made exclusive](../configure/stateless.md#make-a-vip-exclusive-again), but some
     * node may not know that yet. */
    [PROBLEM_VIP_NOT_YET_EXCLUSIVE] = "vip-not-yet-exclusive",
    /** VIPs cannot fail over until a fenced node's [long lease](without-quorum.md#long-leases) expires. If
     * that node is off, `vipctl takeover` ends the wait. */
    [PROBLEM_LONG_LEASE_WAIT] = "long-lease-wait",
    /** A VIP has moved automatically at least six times in ten minutes. */
    [PROBLEM_VIP_FLAPPING] = "vip-flapping",
    /** A VIP is held, but does not answer probes. */
    [PROBLEM_VIP_UNREACHABLE] = "vip-unreachable",
    /** Some nodes can reach a VIP, and others cannot. */
    [PROBLEM_VIP_PARTLY_REACHABLE] = "vip-partly-reachable",
    /** No other host answers a node on one of its interfaces. */
    [PROBLEM_LINK_ISOLATED] = "link-isolated",
    /** The kernel or the attach program of a VIP's owner refuses the address. Only notifications have this
     * cause; `vipctl status` reports `vip-unheld`. */
    [PROBLEM_ADDRESS_REFUSED] = "address-refused",
    /** The kernel of a VIP's owner rejects a route or routing rule of the VIP. */
    [PROBLEM_ROUTE_REJECTED] = "route-rejected",
    /** A rolling maintenance has stopped or is waiting. */
    [PROBLEM_MAINTENANCE_INTERRUPTED] = "maintenance-interrupted",
    /** The nodes run different versions of vipd. */
    [PROBLEM_MIXED_VERSIONS] = "mixed-versions",
    /** A setting has the [default of an earlier version](../changelog.md#defaults-that-have-changed).
     * This is a note. */
    [PROBLEM_EARLIER_DEFAULT] = "earlier-default",
    /** No node can hold all the VIPs of a group. */
    [PROBLEM_GROUP_SPLIT] = "group-split",
    /** The cluster has only two voters, and loses its quorum if either fails. It cannot work as a pair,
     * because it has further nodes or has not finished an [upgrade](../operate/upgrading.md). */
    [PROBLEM_TWO_VOTERS] = "two-voters",
    /** A pair has no arbiter, so it does not fail over automatically. This is a note. */
    [PROBLEM_NO_ARBITER] = "no-arbiter",
    /** The arbiter program does not support [trials](arbiters.md#trials-of-the-arbiter). This is
     * a note. */
    [PROBLEM_ARBITER_UNTRIED] = "arbiter-untried",
    /** The heartbeats use an interface that carries no VIP, which is one more point of failure. This is a
     * note. */
    [PROBLEM_HEARTBEAT_NETWORK] = "heartbeat-network",
    /** The failure of one node would take VIPs down, or leave a service without a working backend. This is
     * a note. */
    [PROBLEM_NO_REDUNDANCY] = "no-redundancy",
    /** A node is repeatedly delayed for longer than the timing allows. */
    [PROBLEM_TIMING_TOO_FAST] = "timing-too-fast",
    /** A node has no default gateway and no configured BGP router. */
    [PROBLEM_BGP_NO_ROUTER] = "bgp-no-router",
    /** BIRD is not running on a node. */
    [PROBLEM_BIRD_NOT_RUNNING] = "bird-not-running",
    /** BIRD rejects the configuration that vipd wrote. */
    [PROBLEM_BIRD_CONFIG_REJECTED] = "bird-config-rejected",
    /** BIRD announces fewer routes than it should. */
    [PROBLEM_BIRD_ROUTES_MISSING] = "bird-routes-missing",
    /** BFD is off because another daemon uses its UDP port. */
    [PROBLEM_BFD_PORT_IN_USE] = "bfd-port-in-use",
    /** The BGP session is up, but BFD is down. */
    [PROBLEM_BFD_DOWN] = "bfd-down",
    /** The router expects a different AS number from the node. */
    [PROBLEM_BGP_LOCAL_AS_REJECTED] = "bgp-local-as-rejected",
    /** The router has a different AS number than the node expects. */
    [PROBLEM_BGP_ROUTER_AS_MISMATCH] = "bgp-router-as-mismatch",
    /** The router refuses the node's TCP connection. */
    [PROBLEM_BGP_CONNECTION_REFUSED] = "bgp-connection-refused",
    /** The router does not respond. */
    [PROBLEM_BGP_NO_RESPONSE] = "bgp-no-response",
    /** The BGP session is down for another reason. */
    [PROBLEM_BGP_SESSION_DOWN] = "bgp-session-down",
    /** The BGP session is up, but has another fault. */
    [PROBLEM_BGP_SESSION_FAULT] = "bgp-session-fault",
    /** The router does not accept routes of an address family that VIPs need. */
    [PROBLEM_BGP_FAMILY_REFUSED] = "bgp-family-refused",
    /** The router refused the route to a VIP, or a firewall dropped the VIP's packets. */
    [PROBLEM_BGP_ROUTE_REFUSED] = "bgp-route-refused",
    /** A routed VIP is inside a node's subnet, where hosts ignore its route. */
    [PROBLEM_BGP_VIP_IN_SUBNET] = "bgp-vip-in-subnet",
    /** A VIP's systemd unit is not running on the VIP's owner, or fails a check with scope `owner`. */
    [PROBLEM_UNIT_DOWN] = "unit-down",
    /** A VIP's systemd unit failed on a node that no longer holds the VIP. */
    [PROBLEM_UNIT_FAILED_ELSEWHERE] = "unit-failed-elsewhere",
    /** The program that moves a VIP through a cloud provider's API failed. */
    [PROBLEM_PROVIDER_FAILED] = "provider-failed",
    /** A backend fails its health check. Only notifications have this cause. */
    [PROBLEM_BACKEND_FAILING] = "backend-failing",
    /** All backends of a service are drained. */
    [PROBLEM_BACKENDS_DRAINED] = "backends-drained",
    /** All backends of a service are failing their health check. */
    [PROBLEM_BACKENDS_FAILING] = "backends-failing",
    /** Several backends of a service pass its role check. */
    [PROBLEM_BACKEND_ROLE_DUPLICATED] = "backend-role-duplicated",
    /** A backend leaves connections unanswered. */
    [PROBLEM_BACKEND_UNRESPONSIVE] = "backend-unresponsive",
    /** The replies of a backend in mode `dnat` do not come back through the VIP's owner. */
    [PROBLEM_BACKEND_ROUTE_MISSING] = "backend-route-missing",
    /** The connection table of the services is more than 90% full. Its size is fixed, so close idle
       connections sooner, or put services on different VIPs and nodes. */
    [PROBLEM_FLOW_TABLE_FULL] = "flow-table-full",
    /** A notification cannot be delivered. */
    [PROBLEM_NOTIFICATION_FAILING] = "notification-failing",
    /** A notification was lost in the last day. */
    [PROBLEM_NOTIFICATION_LOST] = "notification-lost",
    /** The key file begins with a different key than the node uses. Only `vipctl doctor` reports this. */
    [PROBLEM_KEY_FILE_STALE] = "key-file-stale",
    /** A node's listen address is missing, is used by another host, or differs from the cluster's record. The
       usual causes are a new DHCP lease and a cloned machine. */
    [PROBLEM_LISTEN_ADDRESS] = "listen-address",
    /** A configured interface is down or missing, or the node has too many interfaces. */
    [PROBLEM_INTERFACE_UNUSABLE] = "interface-unusable",
    /** Another program added a VIP's address to an interface, and vipd removed it. The node reports this
     * for an hour, or until its vipd restarts. */
    [PROBLEM_ADDRESS_ADDED_EXTERNALLY] = "address-added-externally",
    /** For 20 s or more, the node has received packets for a VIP that it does not hold, and its packet fence
     * [has dropped them](../configure/firewalls.md#port-forwards). The report ends 15 s after the last one.
     */
    [PROBLEM_VIP_PACKETS_DROPPED] = "vip-packets-dropped",
    /** A node with `fence: addresses` may hold a VIP that has `--ports`, and cannot close its other ports. */
    [PROBLEM_PORTS_NOT_CLOSED] = "ports-not-closed",
    /** The host has a routing rule for its own address, and vipd could not add [the same rule for a
     * VIP](configuration.md#routes-and-rules-that-vipd-adds). */
    [PROBLEM_RULE_MISSING] = "rule-missing",
    /** The load balancer cannot run on a node, because its kernel rejects the eBPF program or its packet
       fence is not `kernel`. */
    [PROBLEM_SERVICES_UNAVAILABLE] = "services-unavailable",
    /** A node has more routes than the replies of services can follow. This is a note. */
    [PROBLEM_TOO_MANY_ROUTES] = "too-many-routes",
    /** A policy routing table leads through the interface of a VIP with services, but no rule selects it by
       the VIP's address. This is a note. */
    [PROBLEM_ROUTING_TABLE_UNSELECTED] = "routing-table-unselected",
    /** A node has a layer 3 tunnel, through which services reach neither clients nor backends. This is a
       note. */
    [PROBLEM_TUNNEL_NOT_BALANCED] = "tunnel-not-balanced",
    /** A service's only backend is a port that this node publishes for a container, so clients on the node
       cannot use it. This is a note. */
    [PROBLEM_PUBLISHED_PORT_ALONE] = "published-port-alone",
    /** A backend is a port that this node publishes for a container, and a proxy such as Docker's listens
       there too. Clients on the node cannot use it. This is a note. */
    [PROBLEM_PUBLISHED_PORT_PROXIED] = "published-port-proxied",
    /** The packet fence is missing or not working on a node. */
    [PROBLEM_PACKET_FENCE] = "packet-fence",
    /** A node's disk is almost full. */
    [PROBLEM_DISK_FULL] = "disk-full",
    /** A rotation of the cluster key has not been finished on a node. */
    [PROBLEM_KEY_ROTATION_UNFINISHED] = "key-rotation-unfinished",
    /** A node's kernel cannot reset connections. */
    [PROBLEM_RESET_UNSUPPORTED] = "reset-unsupported",
    /** A node [cannot keep the connections](../configure/stateless.md#connections-that-are-not-kept) of some
       stateless VIPs at a move. The message names them, and the reason. This is a note. */
    [PROBLEM_KEEPING_UNSUPPORTED] = "keeping-unsupported",
    /** In the last hour, many VIPs have replied to the node's probes only late, as behind [a switch that
     * limits ARP](../design/reachability.md#a-switch-that-limits-arp). This is a note. */
    [PROBLEM_ARP_LIMITED] = "arp-limited",
    /** A hook cannot be run, has failed, or was skipped on a node. */
    [PROBLEM_HOOK_FAILING] = "hook-failing",
    /** A file with a secret is readable by too many users. */
    [PROBLEM_SECRET_EXPOSED] = "secret-exposed",
    /** A VIP's systemd unit cannot be started on a node, or is enabled at boot. */
    [PROBLEM_UNIT_MISCONFIGURED] = "unit-misconfigured",
    /** A node of a pair cannot use the arbiter. */
    [PROBLEM_ARBITER_UNUSABLE] = "arbiter-unusable",
    /** A pair's arbiter is [a gateway that `auto` would
       decline](arbiters.md#gateways-that-auto-declines). */
    [PROBLEM_GATEWAY_UNSUITABLE] = "gateway-unsuitable",
    /** A pair's heartbeats share a link with VIPs, but not with the gateway that is its arbiter. The VIPs of
     * a node that loses this link do not fail over. */
    [PROBLEM_HEARTBEATS_OFF_GATEWAY_LINK] = "heartbeats-off-gateway-link",
    /** The arbiter program has not yet recorded a [manual
     * takeover](../repair/quorum.md#what-to-do). */
    [PROBLEM_TAKEOVER_UNRECORDED] = "takeover-unrecorded",
    /** Another node reported a problem that this version does not know. */
    [PROBLEM_OTHER] = "other",
};
_Static_assert(LENGTH(CAUSES) == PROBLEM_CAUSES_N, "each cause has a word");

const char *problem_cause_to_string(enum problem_cause cause)
{
    return CAUSES[cause];
}

enum problem_cause problem_cause_from_string(const char *word)
{
    for (int i = 0; i < PROBLEM_CAUSES_N; i++) {
        if (streq(CAUSES[i], word)) {
            return (enum problem_cause)i;
        }
    }
    return PROBLEM_OTHER;
}
