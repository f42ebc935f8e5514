/* X(NAME, word, category, alert) lists the causes of problems, as values of struct problem_cause_row.
 * problem_cause.c defines the kinds of alert. A released word, category, alert name or severity never
 * changes. PROBLEM_OTHER must be the last row. */
/* clang-format off */
/** This row of `vipctl doctor` reports something that works. */
X(PROBLEM_OK, "ok", NULL, SILENT)
/** The node is waiting for other nodes before it can create or load the cluster. */
X(PROBLEM_NOT_STARTED, "not-started", "founding", SILENT)
/** This node can reach too few voters. */
X(PROBLEM_NO_QUORUM, "no-quorum", "quorum", NO_QUORUM)
/** This node receives heartbeats from enough voters, but too few of them acknowledge its own. */
X(PROBLEM_NOT_ACKNOWLEDGED, "not-acknowledged", "quorum", NO_QUORUM)
/** A node is connected by TCP, but its UDP heartbeats do not arrive. If a firewall drops only the UDP
 * packets *to* a node, `vipctl doctor` on that node reports this cause, and `vipctl status` reports
 * `node-cannot-receive`. */
X(PROBLEM_UDP_BLOCKED, "udp-blocked", "node", NODE_FAILED)
/** The interface through which this node reaches the other nodes is down. */
X(PROBLEM_CLUSTER_LINK_DOWN, "cluster-link-down", "interfaces", SILENT)
/** The cluster has no leader. Nodes that still have a quorum keep their VIPs, but no VIP can fail
 * over. */
X(PROBLEM_NO_LEADER, "no-leader", "leader", SILENT)
/** The election of a leader is waiting for a slow disk. */
X(PROBLEM_ELECTION_WAITS_FOR_DISK, "election-waits-for-disk", "leader", SILENT)
/** The cluster has a leader, but this node has no TCP connection to it. */
X(PROBLEM_LEADER_UNREACHABLE, "leader-unreachable", "leader", SILENT)
/** This node has not yet received the latest changes. */
X(PROBLEM_CATCHING_UP, "catching-up", "up-to-date", SILENT)
/** A node has stopped sending heartbeats. */
X(PROBLEM_NODE_DOWN, "node-down", "node", NODE_FAILED)
/** vipd was shut down cleanly on a node. */
X(PROBLEM_NODE_STOPPED, "node-stopped", "node",
  {ALERT_SOURCE_PROBLEM, SEVERITY_WARNING, "VipdNodeDown", 120,
  "node {node} was shut down, and has not returned", "node {node} is back"})
/** Two nodes reject each other's connections. */
X(PROBLEM_NODE_REJECTED, "node-rejected", "node", NODE_FAILED)
/** A node failed repeatedly, and must wait before it may hold VIPs again. */
X(PROBLEM_NODE_HOLD_DOWN, "node-hold-down", "node", NODE_FAILED)
/** A node sends heartbeats, but receives no acknowledgements from a quorum. */
X(PROBLEM_NODE_CANNOT_RECEIVE, "node-cannot-receive", "node", NODE_FAILED)
/** A node is drained. */
X(PROBLEM_NODE_DRAINED, "node-drained", "drain", WARNING(900))
/** All of a node's interfaces for VIPs are down. */
X(PROBLEM_NODE_LINKS_DOWN, "node-links-down", "links", WARNING(30))
/** Two running nodes cannot exchange messages. */
X(PROBLEM_PATH_BROKEN, "path-broken", "path", WARNING(30))
/** A node's disk is not responding. */
X(PROBLEM_DISK_STALLED, "disk-stalled", "disk", WARNING(30))
/** A node cannot write to its disk, often because the file system has become read-only. Its daemon exits
   at the next change or failover, so repair the disk before another node fails. */
X(PROBLEM_DISK_ERROR, "disk-error", "disk", WARNING(10))
/** A node's disk is slow. This is a note. */
X(PROBLEM_DISK_SLOW, "disk-slow", "disk", SILENT)
/** A node's clock is being sped up or slowed down. */
X(PROBLEM_CLOCK_SLEWED, "clock-slewed", "clock", WARNING(120))
/** Another host has or announces a VIP's address, or uses its virtual MAC address. */
X(PROBLEM_ADDRESS_CONFLICT, "address-conflict", "foreign",
  NAMED(SEVERITY_CRITICAL, "VipdAddressConflict",
  NULL, "the address conflict on VIP {subject} is over"))
/** A health check is failing on at least one node. */
X(PROBLEM_CHECK_FAILING, "check-failing", "checks", NAMED(SEVERITY_WARNING, "VipdCheckFails",
  "check {subject} fails on {node}",
  "check {subject} no longer fails on {node}"))
/** The program of a health check, or a command in it, is missing on a node or may not be executed. */
X(PROBLEM_CHECK_CANNOT_RUN, "check-cannot-run", "checks", WARNING(30))
/** A VIP depends on a health check that runs on every node and tests the VIP's own address or unit, which
 * cannot show that another node works. Or it requires a check with scope `owner`, and has no unit. */
X(PROBLEM_CHECK_CIRCULAR, "check-circular", "checks", WARNING(120))
/** A port that clients use [fails on a node](../configure/readiness.md), which is the VIP's holder or a standby. */
X(PROBLEM_PORT_FAILING, "port-failing", "readiness", WARNING(10))
/** vipd [cannot tell](../configure/readiness.md#what-vipd-misses) whether a port works on some node. This is a note. */
X(PROBLEM_PORT_UNKNOWN, "port-unknown", "readiness", SILENT)
/** No node passes a role check. */
X(PROBLEM_ROLE_MISSING, "role-missing", "checks", NAMED(SEVERITY_WARNING, "VipdRoleMissing",
  "check {subject}: no node has the role",
  "check {subject}: a node has the role again"))
/** Several nodes pass a role check. */
X(PROBLEM_ROLE_DUPLICATED, "role-duplicated", "checks", NAMED(SEVERITY_CRITICAL, "VipdRoleSplit",
  "check {subject}: several nodes have the role that only one should have",
  "check {subject}: there are no longer several nodes with the role"))
/** A node is barred from the VIPs of a role check, because it may be a [stale
 * primary](../repair/bars.md). */
X(PROBLEM_ROLE_BARRED, "role-barred", "checks", WARNING(120))
/** A node should be a replica, but its role check says that its server is down. */
X(PROBLEM_REPLICA_DOWN, "replica-down", "checks", WARNING(120))
/** At least one VIP is not held by any node. */
X(PROBLEM_VIP_UNHELD, "vip-unheld", "held",
  OUTAGE("VipdVipDown", "VIP {subject} is not held by any node"))
/** At least one VIP is [held, but not serving](../configure/health.md#held-but-not-serving). */
X(PROBLEM_VIP_NOT_SERVING, "vip-not-serving", "serving",
  OUTAGE("VipdVipNotServing", "VIP {subject} is held, but is not serving its clients"))
/** A VIP has been moving for more than 10 s, and no node answers for it meanwhile. */
X(PROBLEM_VIP_MOVE_OVERDUE, "vip-move-overdue", "serving",
  OUTAGE("VipdVipDown", "VIP {subject} is still moving, and is not held by any node"))
/** A node serves a stateless VIP [without a quorum](../configure/stateless.md#without-a-quorum). That is
 * a warning, and no outage. */
X(PROBLEM_SERVED_WITHOUT_QUORUM, "served-without-quorum", "serving", WARNING(10))
/** A stateless VIP was [made exclusive](../configure/vips.md#make-a-vip-exclusive-again), but some
 * node may not know that yet. */
X(PROBLEM_VIP_NOT_YET_EXCLUSIVE, "vip-not-yet-exclusive", "exclusive", WARNING(30))
/** A VIP has moved automatically at least six times in ten minutes. */
X(PROBLEM_VIP_FLAPPING, "vip-flapping", "moves",
  {ALERT_SOURCE_PROBLEM, SEVERITY_WARNING, ALERT_NAME_PROBLEM, 10,
  NULL, "no VIP is flapping any more"})
/** A VIP is held, but does not answer probes. */
X(PROBLEM_VIP_UNREACHABLE, "vip-unreachable", "reached",
  OUTAGE("VipdVipUnreached", "VIP {subject} is unreachable, although {node} holds it"))
/** Some nodes can reach a VIP, and others cannot. */
X(PROBLEM_VIP_PARTLY_REACHABLE, "vip-partly-reachable", "reached", WARNING(30))
/** No other host answers a node on one of its interfaces. */
X(PROBLEM_LINK_ISOLATED, "link-isolated", "reached", WARNING(30))
/** A node's interface for VIPs keeps going down. */
X(PROBLEM_LINK_FLAPPING, "link-flapping", "reached", WARNING(30))
/** The kernel or the attach program of a VIP's owner refuses the address. Only notifications have this
 * cause; `vipctl status` reports `vip-unheld`. */
X(PROBLEM_ADDRESS_REFUSED, "address-refused", UNLISTED, NAMED(SEVERITY_WARNING, "VipdAddressRefused",
  "{node} cannot take the address of VIP {subject}",
  "{node} no longer refuses the address of VIP {subject}"))
/** The kernel of a VIP's owner rejects a route or routing rule of the VIP. */
X(PROBLEM_ROUTE_REJECTED, "route-rejected", "routes", WARNING(30))
/** A rolling maintenance has stopped or is waiting. */
X(PROBLEM_MAINTENANCE_INTERRUPTED, "maintenance-interrupted", "maintenance", WARNING(900))
/** The nodes run different versions of vipd. */
X(PROBLEM_MIXED_VERSIONS, "mixed-versions", "versions", WARNING(3600))
/** A VIP has never answered a probe, although its owner's own address does. This is a problem for an
 * IPv6 VIP with `--vmac`, and otherwise a note. */
X(PROBLEM_VIP_NEVER_ANSWERED, "vip-never-answered", "reached", WARNING(120))
/** No node can hold all the VIPs of a group. */
X(PROBLEM_GROUP_SPLIT, "group-split", "groups", WARNING(120))
/** The cluster has only two voters, and loses its quorum if either fails. It cannot work as a pair,
 * because it has further nodes or has not finished an [upgrade](../operate/upgrading.md). */
X(PROBLEM_TWO_VOTERS, "two-voters", "redundancy", WARNING(120))
/** A pair has no arbiter, so its exclusive VIPs do not fail over automatically. With
 * `arbiter=none`, this is only a note. */
X(PROBLEM_NO_ARBITER, "no-arbiter", "redundancy",
  {ALERT_SOURCE_PROBLEM, SEVERITY_WARNING, ALERT_NAME_PROBLEM, 30,
  "the pair has no arbiter, so its exclusive VIPs do not fail over: add a witness, or run "
  "vipctl settings set arbiter=none, gateway or a program",
  "the pair has chosen how its exclusive VIPs fail over"})
/** The arbiter program does not support [trials](arbiters.md#trials-of-the-arbiter). This is
 * a note. */
X(PROBLEM_ARBITER_UNTRIED, "arbiter-untried", "arbiter", SILENT)
/** The heartbeats use an interface that carries no VIP, which is one more point of failure. This is a
 * note. */
X(PROBLEM_HEARTBEAT_NETWORK, "heartbeat-network", "heartbeats", SILENT)
/** The failure of one node would take VIPs down, or leave a service without a working backend. This is
 * a note. */
X(PROBLEM_NO_REDUNDANCY, "no-redundancy", "redundancy", SILENT)
/** A node is repeatedly delayed for longer than the timing allows. */
X(PROBLEM_TIMING_TOO_FAST, "timing-too-fast", "timing", WARNING(30))
/** A node has no default gateway and no configured BGP router. */
X(PROBLEM_BGP_NO_ROUTER, "bgp-no-router", "bgp", WARNING(120))
/** BIRD is not running on a node. */
X(PROBLEM_BIRD_NOT_RUNNING, "bird-not-running", "bgp", WARNING(120))
/** BIRD rejects the configuration that vipd wrote. */
X(PROBLEM_BIRD_CONFIG_REJECTED, "bird-config-rejected", "bgp", WARNING(120))
/** BIRD announces fewer routes than it should. */
X(PROBLEM_BIRD_ROUTES_MISSING, "bird-routes-missing", "bgp", WARNING(120))
/** BFD is off because another daemon uses its UDP port. */
X(PROBLEM_BFD_PORT_IN_USE, "bfd-port-in-use", "bgp", WARNING(120))
/** The BGP session is up, but BFD is down. */
X(PROBLEM_BFD_DOWN, "bfd-down", "bgp", WARNING(120))
/** The router expects a different AS number from the node. */
X(PROBLEM_BGP_LOCAL_AS_REJECTED, "bgp-local-as-rejected", "bgp", WARNING(120))
/** The router has a different AS number than the node expects. */
X(PROBLEM_BGP_ROUTER_AS_MISMATCH, "bgp-router-as-mismatch", "bgp", WARNING(120))
/** The router refuses the node's TCP connection. */
X(PROBLEM_BGP_CONNECTION_REFUSED, "bgp-connection-refused", "bgp", WARNING(120))
/** The router does not respond. */
X(PROBLEM_BGP_NO_RESPONSE, "bgp-no-response", "bgp", WARNING(120))
/** The BGP session is down for another reason. */
X(PROBLEM_BGP_SESSION_DOWN, "bgp-session-down", "bgp", WARNING(120))
/** The BGP session is up, but has another fault. */
X(PROBLEM_BGP_SESSION_FAULT, "bgp-session-fault", "bgp", WARNING(120))
/** The router does not accept routes of an address family that VIPs need. */
X(PROBLEM_BGP_FAMILY_REFUSED, "bgp-family-refused", "bgp", WARNING(120))
/** The router refused the route to a VIP, or a firewall dropped the VIP's packets. */
X(PROBLEM_BGP_ROUTE_REFUSED, "bgp-route-refused", "bgp", WARNING(120))
/** A routed VIP is inside a node's subnet, where hosts ignore its route. */
X(PROBLEM_BGP_VIP_IN_SUBNET, "bgp-vip-in-subnet", "bgp", WARNING(120))
/** A VIP's systemd unit is not running on the VIP's owner, or fails a check with scope `owner`. */
X(PROBLEM_UNIT_DOWN, "unit-down", "units", SILENT)
/** A VIP's systemd unit failed on a node that no longer holds the VIP. */
X(PROBLEM_UNIT_FAILED_ELSEWHERE, "unit-failed-elsewhere", "units", WARNING(120))
/** The program that moves a VIP through a cloud provider's API failed. */
X(PROBLEM_PROVIDER_FAILED, "provider-failed", "provider", WARNING(30))
/** A backend fails its health check. Only notifications have this cause. */
X(PROBLEM_BACKEND_FAILING, "backend-failing", UNLISTED, NAMED(SEVERITY_WARNING, "VipdBackendDown",
  "service {subject}: backend {backend} fails its check",
  "service {subject}: backend {backend} no longer fails its check"))
/** All backends of a service are drained. */
X(PROBLEM_BACKENDS_DRAINED, "backends-drained", "services", SILENT)
/** All backends of a service are failing their health check. */
X(PROBLEM_BACKENDS_FAILING, "backends-failing", "services", NAMED(SEVERITY_CRITICAL, "VipdServiceDown",
  "service {subject} is down: no backend passes its check",
  "service {subject} is no longer down"))
/** Several backends of a service pass its role check. */
X(PROBLEM_BACKEND_ROLE_DUPLICATED, "backend-role-duplicated", "services",
  NAMED(SEVERITY_CRITICAL, "VipdRoleSplit",
  "service {subject}: several backends have the role that only one should have",
  "service {subject}: there are no longer several backends with the role"))
/** A backend gets no clients, because it may be a stale primary. */
X(PROBLEM_BACKEND_ROLE_BARRED, "backend-role-barred", "services", WARNING(120))
/** A backend should be a replica, but its role check says that it is down. */
X(PROBLEM_BACKEND_REPLICA_DOWN, "backend-replica-down", "services", WARNING(120))
/** A backend leaves connections unanswered. */
X(PROBLEM_BACKEND_UNRESPONSIVE, "backend-unresponsive", "services", WARNING(30))
/** The replies of a backend in mode `dnat` do not come back through the VIP's owner. */
X(PROBLEM_BACKEND_ROUTE_MISSING, "backend-route-missing", "services", WARNING(30))
/** The connection table of the services is more than 90% full. Its size is fixed, so close idle
   connections sooner, or put services on different VIPs and nodes. */
X(PROBLEM_FLOW_TABLE_FULL, "flow-table-full", "services", WARNING(10))
/** A notification cannot be delivered. */
X(PROBLEM_NOTIFICATION_FAILING, "notification-failing", "notifications", SILENT)
/** A notification was lost in the last day. */
X(PROBLEM_NOTIFICATION_LOST, "notification-lost", "notifications", SILENT)
/** The key file begins with a different key than the node uses. Only `vipctl doctor` reports this. */
X(PROBLEM_KEY_FILE_STALE, "key-file-stale", "key", SILENT)
/** A node's listen address is missing, is used by another host, or differs from the cluster's record. The
   usual causes are a new DHCP lease and a cloned machine. */
X(PROBLEM_LISTEN_ADDRESS, "listen-address", "address", WARNING(30))
/** A configured interface is down or missing, or the node has too many interfaces. */
X(PROBLEM_INTERFACE_UNUSABLE, "interface-unusable", "interfaces", WARNING(30))
/** Another program added a VIP's address to an interface, and vipd removed it. The node reports this
 * for an hour, or until its vipd restarts. */
X(PROBLEM_ADDRESS_ADDED_EXTERNALLY, "address-added-externally", "intruder", WARNING(30))
/** For 20 s or more, the node has received packets for a VIP that it does not hold, and its packet fence
 * [has dropped them](../configure/firewalls.md#port-forwards). The report ends 15 s after the last one.
 */
X(PROBLEM_VIP_PACKETS_DROPPED, "vip-packets-dropped", "fence", WARNING(30))
/** A node with `fence: addresses` may hold a VIP that has `--ports`, and cannot close its other ports. */
X(PROBLEM_PORTS_NOT_CLOSED, "ports-not-closed", "ports", WARNING(30))
/** The host has a routing rule for its own address, and vipd could not add [the same rule for a
 * VIP](configuration.md#routes-and-rules-that-vipd-adds). */
X(PROBLEM_RULE_MISSING, "rule-missing", "rules", WARNING(30))
/** The load balancer cannot run on a node, because its kernel rejects the eBPF program or its packet
   fence is not `kernel`. */
X(PROBLEM_SERVICES_UNAVAILABLE, "services-unavailable", "services",
  NAMED(SEVERITY_WARNING, "VipdServicesRefused",
  "node {node} cannot forward services",
  "node {node} no longer reports an error in forwarding services"))
/** A node has more routes than the replies of services can follow. This is a note. */
X(PROBLEM_TOO_MANY_ROUTES, "too-many-routes", "services", SILENT)
/** A policy routing table leads through the interface of a VIP with services, but no rule selects it by
   the VIP's address. This is a note. */
X(PROBLEM_ROUTING_TABLE_UNSELECTED, "routing-table-unselected", "services", SILENT)
/** A node has a layer 3 tunnel, through which services reach neither clients nor backends. This is a
   note. */
X(PROBLEM_TUNNEL_NOT_BALANCED, "tunnel-not-balanced", "services", SILENT)
/** A service's only backend is a port that this node publishes for a container, so clients on the node
   cannot use it. This is a note. */
X(PROBLEM_PUBLISHED_PORT_ALONE, "published-port-alone", "services", SILENT)
/** A backend is a port that this node publishes for a container, and a proxy such as Docker's listens
   there too. Clients on the node cannot use it. This is a note. */
X(PROBLEM_PUBLISHED_PORT_PROXIED, "published-port-proxied", "services", SILENT)
/** The packet fence is missing or not working on a node. */
X(PROBLEM_PACKET_FENCE, "packet-fence", "fence", NAMED(SEVERITY_WARNING, "VipdFenceRefused",
  "node {node} cannot load the packet fence: it votes, but holds no VIP",
  "node {node} no longer reports a packet fence error"))
/** A node's disk is almost full. */
X(PROBLEM_DISK_FULL, "disk-full", "room", WARNING(10))
/** A rotation of the cluster key has not been finished on a node. */
X(PROBLEM_KEY_ROTATION_UNFINISHED, "key-rotation-unfinished", "key", WARNING(3600))
/** A node's kernel cannot reset connections. */
X(PROBLEM_RESET_UNSUPPORTED, "reset-unsupported", "connections", WARNING(120))
/** A node [cannot keep the connections](../configure/connections.md#connections-that-are-not-kept) of some
   stateless VIPs at a move. The message names them, and the reason. This is a note. */
X(PROBLEM_KEEPING_UNSUPPORTED, "keeping-unsupported", "connections", SILENT)
/** In the last hour, the node's ARP requests for VIPs have got lost, as behind [a switch that
 * limits ARP](../design/reachability.md#a-switch-that-limits-arp). This is a note. */
X(PROBLEM_ARP_LIMITED, "arp-limited", "reach", SILENT)
/** A hook cannot be run, has failed, or was skipped on a node. */
X(PROBLEM_HOOK_FAILING, "hook-failing", "hooks", WARNING(30))
/** A program in `hooks-dir` or `checks-dir` has different contents on different nodes. Only its size and its first
 * MiB are compared. This is a note. */
X(PROBLEM_PROGRAM_DIFFERS, "program-differs", "programs", SILENT)
/** A file with a secret is readable by too many users. */
X(PROBLEM_SECRET_EXPOSED, "secret-exposed", "secrets", WARNING(120))
/** A VIP's systemd unit cannot be started on a node, or is enabled at boot. */
X(PROBLEM_UNIT_MISCONFIGURED, "unit-misconfigured", "units", WARNING(120))
/** A node of a pair cannot use the arbiter. */
X(PROBLEM_ARBITER_UNUSABLE, "arbiter-unusable", "arbiter", WARNING(10))
/** A pair's heartbeats share a link with VIPs, but not with the gateway that is its arbiter. The VIPs of
 * a node that loses this link do not fail over. */
X(PROBLEM_HEARTBEATS_OFF_GATEWAY_LINK, "heartbeats-off-gateway-link", "arbiter", WARNING(120))
/** The arbiter program has not yet recorded a [manual
 * takeover](../repair/quorum.md#what-to-do). */
X(PROBLEM_TAKEOVER_UNRECORDED, "takeover-unrecorded", "takeover", WARNING(10))
/** Another node reported a problem that this version does not know. */
X(PROBLEM_OTHER, "other", NULL, WARNING(120))
