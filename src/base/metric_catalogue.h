/* X(NAME, name, type, labels, help) lists the metrics, as values of struct metric. In the manual, the comment
 * with two stars above a row follows the row's help. */
/* clang-format off */

/* Table: This node */
/** Otherwise it is 0, and no other metric is reported. */
X(METRIC_UP, "up", "gauge", "",
  "1 if vipd on this node responds and belongs to a cluster.")
/** Join other metrics with it `on (instance)` to add the node's name. */
X(METRIC_INFO, "info", "gauge", "node,version",
  "Always 1, with the node's name and vipd's version as labels.")
X(METRIC_QUORUM, "quorum", "gauge", "",
  "1 if this node has a quorum.")
X(METRIC_LEADER, "leader", "gauge", "",
  "1 if this node is the leader.")
X(METRIC_START_TIME_SECONDS, "start_time_seconds", "gauge", "",
  "The Unix time at which vipd started on this node.")

/* Table: The cluster */
/** The [states](status.md#states-of-a-vip) are `held`, `moving`, `unheld`, `disabled` and `unknown`. An
 * `unreachable` VIP counts as `held`, and an `attaching` VIP counts as `moving`. */
X(METRIC_VIPS, "vips", "gauge", "state",
  "The number of VIPs in each state.")
/** A drained node is up. */
X(METRIC_NODE_UP, "node_up", "gauge", "node",
  "1 if the node that the label names is reachable and not fenced.")
X(METRIC_KEPT_CONNECTIONS, "kept_connections", "gauge", "node",
  "The number of open connections that the node still serves for stateless VIPs that it does not hold.")
/** It is 0 while there is no leader. */
X(METRIC_SURVIVES, "survives", "gauge", "",
  "1 if any one node can lose power without the loss of a VIP or of a service's last backend.")
X(METRIC_WARNINGS, "warnings", "gauge", "",
  "The number of problems that `vipctl status` reports.")
/** Only a leader with a quorum has it. See [Problems](../operate/monitoring.md#problems). */
X(METRIC_PROBLEMS, "problems", "gauge", "cause,severity",
  "The number of objects that have each problem which notifications report.")
X(METRIC_SERVED_WITHOUT_QUORUM, "served_without_quorum", "gauge", "",
  "1 if every enabled VIP is stateless, and is being served without a quorum.")

/* Table: VIPs */
/** See [Outages](../operate/monitoring.md#outages). It is absent if the node cannot know. */
X(METRIC_VIP_OUTAGE, "vip_outage", "gauge", "vip",
  "1 while the VIP's clients have not been served for longer than a failover or move takes.")
X(METRIC_VIP_HELD, "vip_held", "gauge", "vip",
  "1 on the node that holds the VIP, and 0 on the other nodes.")
/** See [Held, but not serving](../configure/health.md#held-but-not-serving). */
X(METRIC_VIP_SERVING, "vip_serving", "gauge", "vip",
  "0 while the VIP is not held, or is held but not serving, and otherwise 1.")
/** See [Work on a server](../operate/pause.md). */
X(METRIC_VIP_PAUSED, "vip_paused", "gauge", "vip",
  "1 while the VIP is paused, and otherwise 0.")
/** Only [stateless VIPs](../configure/stateless.md#without-a-quorum) have it. */
X(METRIC_VIP_WITHOUT_QUORUM, "vip_without_quorum", "gauge", "vip",
  "1 on the node that serves the VIP without a quorum, and otherwise 0.")
/** It exists only for held VIPs with units. See [Run a systemd unit on the node that holds a
 * VIP](../configure/units.md). */
X(METRIC_VIP_UNIT_FAILED, "vip_unit_failed", "gauge", "vip",
  "1 if the VIP's systemd unit fails on the VIP's node.")
/** It is absent if no node can probe the VIP. See [A VIP is held but
 * unreachable](../configure/vips.md#a-vip-is-held-but-unreachable). */
X(METRIC_VIP_REACHED, "vip_reached", "gauge", "vip",
  "1 if the VIP is reachable from other nodes.")
/** Each node has it for itself. It is absent while [the state](../configure/readiness.md) is unknown, and without a quorum. */
X(METRIC_VIP_PORT_READY, "vip_port_ready", "gauge", "vip,protocol,port",
  "1 if this port of the VIP works on this node, and 0 if it fails.")
/** Only the VIP's holder has it, for the [ports that clients use](../configure/readiness.md). */
X(METRIC_VIP_ATTEMPTS_TOTAL, "vip_attempts_total", "counter", "vip,protocol,port",
  "The SYNs and UDP datagrams that clients have sent since the VIP came to its node.")
X(METRIC_VIP_ANSWERS_TOTAL, "vip_answers_total", "counter", "vip,protocol,port",
  "The SYN-ACKs and UDP datagrams that the VIP has sent to them.")
X(METRIC_VIP_REFUSALS_TOTAL, "vip_refusals_total", "counter", "vip,protocol,port",
  "The attempts that were refused, as by a closed port.")
/** The new owner counts a move, or the old owner if there is no new one. See [Reasons for a VIP's last
 * move](status.md#reasons-for-a-vips-last-move). */
X(METRIC_MOVES_TOTAL, "moves_total", "counter", "reason",
  "Moves by reason.")
/** The new owner records it, or the leader if the new owner is no voter. New and disabled VIPs are not
 * counted. */
X(METRIC_OUTAGE_SECONDS, "outage_seconds", "histogram", "",
  "How long a VIP was not held by any node, from the old owner's last heartbeat or its release of the "
  "VIP.")
/** The leader records it at its end. See [Held, but not
 * serving](../configure/health.md#held-but-not-serving). */
X(METRIC_NOT_SERVING_SECONDS, "not_serving_seconds", "histogram", "",
  "The length of each outage in which VIPs were held, but not serving.")
X(METRIC_ANNOUNCEMENTS_TOTAL, "announcements_total", "counter", "",
  "Gratuitous ARP packets and unsolicited neighbour advertisements sent for VIPs.")
X(METRIC_ANNOUNCEMENTS_FAILED_TOTAL, "announcements_failed_total", "counter", "",
  "Gratuitous ARP packets and unsolicited neighbour advertisements that could not be sent.")

/* Table: Leadership, delays and the disk */
X(METRIC_ELECTIONS_TOTAL, "elections_total", "counter", "",
  "The leader elections that this node won.")
/** The leader counts this. */
X(METRIC_FENCES_TOTAL, "fences_total", "counter", "node",
  "How often the node that the label names was fenced, because its heartbeats stopped or it was shut "
  "down.")
X(METRIC_LEASES_LOST_TOTAL, "leases_lost_total", "counter", "",
  "How often this node lost its lease.")
/** If the delay approaches the heartbeat interval, the node may lose its VIPs. */
X(METRIC_LOOP_DELAY_SECONDS, "loop_delay_seconds", "histogram", "",
  "How late vipd's event loop ran.")
/** This includes pauses of a virtual machine that the hypervisor does not report. */
X(METRIC_LOOP_WORK_SECONDS, "loop_work_seconds", "histogram", "",
  "The CPU time of each iteration of the event loop.")
X(METRIC_LOOP_WORK_LONGEST_SECONDS, "loop_work_longest_seconds", "gauge", "",
  "The CPU time of the longest iteration since vipd started.")
/** An idle node makes a test write every 10 to 45 s. */
X(METRIC_DISK_SYNC_SECONDS, "disk_sync_seconds", "histogram", "",
  "How long writes to the data directory took.")
X(METRIC_DISK_WRITABLE, "disk_writable", "gauge", "",
  "1 if the last write to the data directory succeeded.")

/* Table: Health checks */
/** For a [role check](../recipes/databases.md), it is also 1 while another node passes the check. */
X(METRIC_CHECK_UP, "check_up", "gauge", "check",
  "1 if the last run on this node passed.")
/** Every node with a quorum reports it. */
X(METRIC_CHECK_ROLE_HOLDERS, "check_role_holders", "gauge", "check",
  "The number of nodes that pass the role check, which should be 1.")
X(METRIC_CHECK_RUNS_TOTAL, "check_runs_total", "counter", "check",
  "Runs of the check on this node.")
X(METRIC_CHECK_FAILURES_TOTAL, "check_failures_total", "counter", "check",
  "Runs of the check on this node that failed.")
/** The thresholds `fall` and `rise` are applied first. */
X(METRIC_CHECK_CHANGES_TOTAL, "check_changes_total", "counter", "check",
  "Changes of the check between passing and failing on this node.")

/* Table: BGP and hooks */
/** It is absent while the session is down and no VIP needs it. See [Announce VIPs with
 * BGP](../configure/bgp.md). */
X(METRIC_BGP_SESSION_UP, "bgp_session_up", "gauge", "neighbor,dev",
  "1 if this node's BGP session is established.")
X(METRIC_BGP_SESSION_FAULTY, "bgp_session_faulty", "gauge", "neighbor,dev",
  "1 if the session is established, but routes are missing, BFD is down, or BIRD has rejected the "
  "configuration that vipd wrote for it.")
X(METRIC_BGP_BFD_UP, "bgp_bfd_up", "gauge", "neighbor,dev",
  "1 if the BFD session with the router is up.")
X(METRIC_BGP_ROUTES, "bgp_routes", "gauge", "neighbor,dev",
  "The number of routes that BIRD announces to the router.")
X(METRIC_HOOKS_RUN_TOTAL, "hooks_run_total", "counter", "",
  "Hooks that this node ran.")
X(METRIC_HOOKS_FAILED_TOTAL, "hooks_failed_total", "counter", "",
  "Hooks that failed on this node.")
X(METRIC_HOOKS_DROPPED_TOTAL, "hooks_dropped_total", "counter", "",
  "Hooks that this node skipped because too many were queued.")

/* Table: Services */
/** With a [role check](../recipes/databases.md), it is also 1 for a backend that fails the check
 * while another backend passes it, such as a database replica. */
X(METRIC_BACKEND_UP, "backend_up", "gauge", "service,backend",
  "1 if the backend passes its health check.")
X(METRIC_SERVICE_UP, "service_up", "gauge", "service",
  "0 if all backends, or all backends of one address family, fail their health check.")
X(METRIC_SERVICE_ROLE_HOLDERS, "service_role_holders", "gauge", "service",
  "The number of backends that pass the service's role check, which should be 1.")
X(METRIC_BACKEND_CONNECTIONS, "backend_connections", "gauge", "service,backend",
  "The number of open connections to the backend.")
X(METRIC_BACKEND_FLOWS_TOTAL, "backend_flows_total", "counter", "service,backend",
  "New TCP connections or UDP flows to the backend.")
X(METRIC_BACKEND_PACKETS_TOTAL, "backend_packets_total", "counter", "service,backend",
  "Packets of clients that this node sent to the backend of a service.")
X(METRIC_BACKEND_BYTES_TOTAL, "backend_bytes_total", "counter", "service,backend",
  "Bytes that this node sent to the backend of a service, Ethernet headers included.")
X(METRIC_BACKEND_CHECK_RUNS_TOTAL, "backend_check_runs_total", "counter", "service,backend",
  "Runs of the check of the backend of a service on this node.")
X(METRIC_BACKEND_CHECK_FAILURES_TOTAL, "backend_check_failures_total", "counter", "service,backend",
  "Runs of the check of the backend of a service on this node that failed.")
/** The thresholds `fall` and `rise` are applied first. */
X(METRIC_BACKEND_CHECK_CHANGES_TOTAL, "backend_check_changes_total", "counter", "service,backend",
  "Changes of the backend between passing and failing on this node.")
X(METRIC_SERVICE_FLOWS_TOTAL, "service_flows_total", "counter", "",
  "New connections to all services.")
/** An open TCP connection cannot move, so vipd resets it and the client must reconnect. A UDP flow, or a
 * new TCP connection from the same client port, is sent to another backend. */
X(METRIC_SERVICE_FLOWS_MOVED_TOTAL, "service_flows_moved_total", "counter", "",
  "Connections that could not stay on their backend, for example because the backend failed.")
/** A full table evicts the entry that has been idle longest. See [Services in the
 * kernel](limits.md#services-in-the-kernel). */
X(METRIC_SERVICE_FLOWS_KNOWN, "service_flows_known", "gauge", "",
  "The number of entries in the connection table.")
/** Most of these connections [stay on their backend](../design/services.md). */
X(METRIC_SERVICE_FLOWS_FORGOTTEN_TOTAL, "service_flows_forgotten_total", "counter", "",
  "Entries that were evicted from the full connection table, approximately.")
X(METRIC_SERVICE_PACKETS_TOTAL, "service_packets_total", "counter", "",
  "Forwarded packets in both directions.")
/** The reasons are `no_backend` (all backends are drained or have failed), `no_port` (no SNAT port is
 * free), `not_allowed` (`--allow` excludes the client), `unknown` (no such connection) and `unreadable`
 * (malformed packet). */
X(METRIC_SERVICE_DROPPED_PACKETS_TOTAL, "service_dropped_packets_total", "counter", "reason",
  "Dropped packets of services, by reason.")

/* Table: Cluster traffic and client connections */
X(METRIC_DATAGRAMS_RECEIVED_TOTAL, "datagrams_received_total", "counter", "",
  "Received UDP datagrams.")
X(METRIC_DATAGRAMS_DROPPED_TOTAL, "datagrams_dropped_total", "counter", "",
  "Datagrams that the kernel dropped, because they came from outside the cluster or vipd did not read "
  "them in time.")
/** They come from outside the cluster, or follow the restart of a node
 * ([authentication](../design/transport.md#authentication)). */
X(METRIC_DATAGRAMS_UNSEALED_TOTAL, "datagrams_unsealed_total", "counter", "",
  "Datagrams that belonged to no current encrypted session between nodes.")
X(METRIC_DATAGRAMS_FORGED_TOTAL, "datagrams_forged_total", "counter", "",
  "Datagrams that failed authentication.")
X(METRIC_DATAGRAMS_REPLAYED_TOTAL, "datagrams_replayed_total", "counter", "",
  "Replayed datagrams.")
X(METRIC_DATAGRAMS_MALFORMED_TOTAL, "datagrams_malformed_total", "counter", "",
  "Authenticated datagrams that vipd discarded because they were malformed.")
X(METRIC_DATAGRAMS_STRANGERS_TOTAL, "datagrams_strangers_total", "counter", "",
  "Authenticated datagrams that vipd discarded because they came from one node, but named another as "
  "their sender.")
X(METRIC_DATAGRAMS_OTHER_CLUSTER_TOTAL, "datagrams_other_cluster_total", "counter", "",
  "Authenticated datagrams that vipd discarded because they belonged to another cluster.")
X(METRIC_DATAGRAMS_OTHER_VERSION_TOTAL, "datagrams_other_version_total", "counter", "",
  "Authenticated datagrams that vipd discarded because they used another protocol version.")
X(METRIC_CONNECTIONS_REFUSED_TOTAL, "connections_refused_total", "counter", "",
  "TCP connections that were closed because of a wrong cluster or version.")
X(METRIC_CONNECTIONS_UNPROVEN_TOTAL, "connections_unproven_total", "counter", "",
  "TCP connections that were closed for lack of a proof of the cluster's key.")
X(METRIC_CONNECTIONS_LATE_TOTAL, "connections_late_total", "counter", "",
  "Connections that were closed because the handshake timed out.")
X(METRIC_CONNECTIONS_CROWD_TOTAL, "connections_crowd_total", "counter", "",
  "Connections that were closed because there were too many.")
X(METRIC_CONNECTIONS_MALFORMED_TOTAL, "connections_malformed_total", "counter", "",
  "Connections that were closed because of malformed data.")
X(METRIC_CONNECTIONS_LOST_TOTAL, "connections_lost_total", "counter", "",
  "Lost connections to other nodes.")
X(METRIC_CONNECTIONS_RESET_TOTAL, "connections_reset_total", "counter", "",
  "Client connections that were reset because their VIP moved.")
/** A VIP's owner reports the connections between clients and its local servers, so that the next owner
 * can [reset them after a failover](../configure/connections.md). */
X(METRIC_CONNECTIONS_LEARNED_TOTAL, "connections_learned_total", "counter", "",
  "The TCP connections that other nodes have reported to this node.")
/** See [Open connections when a VIP moves](../configure/connections.md). */
X(METRIC_CONNECTIONS_TICKLED_TOTAL, "connections_tickled_total", "counter", "",
  "The reported connections for which this node, after it took over their VIP, sent the client a TCP "
  "acknowledgement (a tickle ACK) to trigger that reset.")
