#ifndef VIPD_CORE_FORMAT_H
#define VIPD_CORE_FORMAT_H

/* Formats: one number for all that nodes of different versions have to understand of each other (docs/design/formats.md). The log
 * and its snapshots are written in the cluster's format, which the table has; what goes from one node to another, in
 * the highest that both read. A version that adds a command, or a field to one of these, takes the next number.
 * Format N came with vipd 0.N. */

/* A build that pretends to be of the next version; tests put it beside this one. */
#ifndef VIPD_PRETEND_FORMAT
#define VIPD_PRETEND_FORMAT 0
#endif

#define FORMAT_FIRST 1u       /* The oldest format of stored data that this version opens. */
#define FORMAT_FIRST_PEER 10u /* The oldest format that a running cluster, or another running node, may use. */
#define FORMAT_LAST (11u + VIPD_PRETEND_FORMAT)

/* Each of the following constants is the first format with some behaviour. Its comment says what holds in
 * the formats before it. The pages that the lists name are in docs/design. */

/* ------------------------------------------------------------------ format 11 */

/* This format adds:
 * - A snapshot has no fields for long leases, the history from before the first alerts, or `unheld_since_ms`.
 * - The answers `replica` and `unknown` of role checks (health-checks.md), in heartbeats, `COMMAND_HEALTH`, checks and
 *   `service.report`. Checks, backends and `COMMAND_ALARM` have the primary, and the servers that have been replicas.
 * - `COMMAND_UNBAR`, the event `role-unbarred`, and the cause of a move whose owner has become a replica.
 * - The pauses of VIPs (pause.md) with their clock, `COMMAND_PAUSE`, and the events `vip-pause` and `vip-resume`.
 * - A check says whether it has passed since its last change, and so does `never_passed` of `service.report` (changes.md).
 * - A watched `COMMAND_APPLY` without a source, which is a guarded command, and its mark in the record (changes.md).
 * - The keys `source` and `pending` of `notify.report`, with which nodes take turns (notifications.md).
 * - An alert has the receivers that have missed it, and those to which it is being resent (notifications.md).
 * - The requests `ports.doubt`, `ports.probe`, `ports.probed` and `ports.report` (readiness.md).
 * - The learnt ports with the nodes' verdicts (readiness.md), `COMMAND_PORTS`, and `ignore-ports` for VIPs. Drains, pins and
 *   moves record whether they were forced, and a VIP has the origin of its planned move.
 * - The members of an outage, ordinary outages, and the gap of a failover (serving.md).
 * - The checks that fail only because of their hold-down, in heartbeats, `COMMAND_HEALTH` and checks.
 * - The echoes that watch an owner (stateless.md), and the slow lease. Heartbeats and acks report both.
 * - Nothing is stored or reported for dead ports (table/stored/dead_ports.h).
 */

#define OUTAGE_MEMBERS_FORMAT 11 /* An outage only counts its VIPs, and an ordinary one is not recorded. */
#define GUARDED_CHANGES_FORMAT 11 /* Only a document with --undo is watched. */
#define MISSED_ALERTS_FORMAT 11 /* The alerts of a discarded message count as delivered. */
#define RECOVERED_CHECKS_FORMAT 11 /* The hold-down of a check counts as a fault of its VIPs. */
#define PAUSE_FORMAT 11 /* No VIP is paused. */
#define READINESS_FORMAT 11 /* The table has no learnt ports. */
#define ROLE_ANSWERS_FORMAT 11 /* A role check only passes or fails, and no former primary is barred. */
#define SENDER_TURNS_FORMAT 11 /* A node does not report that it is delivering a message. */
#define UNPROVEN_CHECKS_FORMAT 11 /* Every check counts as having passed before. */
#define WATCH_FORMAT 11 /* No node watches an owner's kernel, and owners repeat their relaxed heartbeats. */

/* ------------------------------------------------------------------ format 10 */

/* This format adds:
 * - Nothing is stored for the retired settings (retired_values.h), or for long leases.
 * - The value `auto` of the setting `arbiter` becomes `unset` (pairs.md).
 * - Beacons, and the page of a report about stateless VIPs (stateless.md).
 * - The bars on stale primaries (health-checks.md), in checks, backends, `COMMAND_ALARM` and `COMMAND_SERVICE_DRAIN`.
 *   Stored role checks get `all-failed: release`, and their services `all-failed: refuse`.
 * - A backend can follow a node, and its drain can have a deadline (services.md). `COMMAND_SERVICE_DRAIN` can name a host.
 * - A node reports the digests of its programs, and stores the key from `key rotate --new` (transport.md).
 * - A node reports its flapping interfaces (placement.md), and a move can have the cause `link-flapping`.
 * - A node reports the dead ports of VIPs (serving.md) and a lost gateway (stateless.md), and a VIP can move for either.
 * - The request `clients.report`, the trial of a move in heartbeats, and the refusal for unanswered clients (serving.md).
 * - The record of the last applied document (changes.md), `COMMAND_UNDO`, and the events `undo` and `undo-failed`.
 * - The request `uptime.report` has a node's whole log of service (serving.md).
 * - The table has twice as many slots for groups, and `COMMAND_APPLY` can change as many (documents.md).
 */

#define DEAD_PORTS_FORMAT 10 /* A move cannot be undone for unanswered clients. */
#define HOST_BACKENDS_FORMAT 10 /* No backend follows a node, and a drain has neither a deadline nor a whole host. */
#define REPEATED_DRAIN_FORMAT 10 /* The drain of a drained node does not repeat the moves that have failed. */
#define RESULT_LIMITS_FORMAT 10 /* The limits of checks, groups and tracked interfaces count what a change removes. */
#define RETIRED_SETTINGS_FORMAT 10 /* The retired settings and the state of long leases are stored. */
#define ROLE_BAR_FORMAT 10 /* No server is barred as a stale primary. */
#define UNDO_FORMAT 10 /* The table has no record of the last applied document. */

/* ------------------------------------------------------------------ format 9 */

/* This format adds:
 * - The changes of the VIPs' kinds (stateless.md) in the table, and `COMMAND_KINDS`, which confirms them.
 *   The commands for VIPs say whether they had --force, and the deletion of a node whether that node knew of
 *   it. A heartbeat says whether the node has an address that its lease does not cover.
 * - The time of an administrator's takeover (takeover.md), in the table and in hellos. Branches are ordered
 *   by their last decision, and every requested change counts as one. After a pair's takeover, heartbeats
 *   have the time of the last change.
 * - The setting `move-on-refusal` (early-moves.md), and the cause `clients-refused` of a move. Heartbeats
 *   name the servers that have stopped listening.
 * - The setting `input-filter` (ports.md).
 * - A heartbeat says which stateless VIPs (stateless.md) the node holds and cannot serve, and from which
 *   owners it could take over early. An answer says whether the receiver's VIPs all have such a successor.
 * - The datagrams of flows have a flag for a flow that began in a drain (services.md).
 * - A node's report says whether it lacks the eBPF packet fence.
 * - `COMMAND_DELIVERY` names the receivers that a node has paged without a quorum (notifications.md).
 * - The message that resolves the page for a past outage takes no alerts (notifications.md).
 * - A heartbeat says when the sender's lease last ended (serving.md).
 * - The request `uptime.report` (serving.md). `COMMAND_OUTAGE` says whether its VIPs were held, and whether
 *   an absent node may have served them.
 * - An address conflict says whether the other host keeps announcing the address (serving.md).
 * - `COMMAND_SERVING` has the time at which an outage ended (serving.md). It also stores since when a VIP has
 *   had no holder.
 */

#define DATED_BRANCH_FORMAT 9 /* The table lacks the time of a takeover, and branches are not ordered by time. */
#define EARLY_MOVE_FORMAT 9 /* A move cannot have the cause `clients-refused`. */
#define KIND_CHANGES_FORMAT 9 /* A VIP counts as exclusive as soon as the change is committed. */
#define LONE_RESOLUTION_FORMAT 9 /* The resolution of a past outage may share a message with other news. */
#define PERSISTENT_CONFLICT_FORMAT 9 /* A defended VIP always counts as served. */

/* ------------------------------------------------------------------ format 8 */

/* This format adds:
 * - The time of the last change of the configuration, and the description of a branch (returning-nodes.md)
 *   in hellos.
 * - Heartbeats and their replies say whether the sender is returning. Heartbeats also say whether it waits
 *   for absent members, and whether it has changes since its takeover.
 * - An address conflict can be one with a rival.
 * - A node reports when it last yielded, which adds the event `changes-saved`.
 * - The flag with which a pair from format 7 keeps an unsuitable gateway (pairs.md). A node's trial reports
 *   the gateway's MAC address, and whether it isolates the nodes.
 * - The settings `alarms`, `backend-redundancy`, `pair-drain`, `drain-timeout`, `restore-votes`,
 *   `unit-failure-expiry` and `unit-kill-after`, and the value `patient` of `min-lease`.
 * - `stateless` for VIPs. A heartbeat says which of them the node holds without a quorum, and how many
 *   connections it keeps or has reset in a drain. The datagrams of the socket table have a flag for a kept
 *   connection.
 * - The user behind `sudo` as a separate field of commands, events, a maintenance and a drained node.
 * - Probes of the DSCP mark (transport.md), and their replies.
 * - Standbys ack heartbeats (membership.md) while a promotion is in prospect, and heartbeats list them.
 * - A reply to a heartbeat can report a resignation (pairs.md).
 * - A node that has announced a restart does not extend its lease by the gateway.
 * - The change of a VIP's serving state that lets the failures of its units expire.
 * - The table stores the announced alerts (notifications.md), which `COMMAND_DELIVERY` carries with a
 *   message's number. Unreachable VIPs are recorded as outages.
 * - A node's report lists its permitted units, its programs and its interfaces. An export keeps idle
 *   preferences.
 * - The kind of check `dns`, and the key `standby` in `service.report`.
 * - `managed-by` for VIPs, services and checks, and the index of the last change of a managed object
 *   (changes.md).
 * - `ports` for VIPs.
 * - A heartbeat says which of its VIPs the node leaves to a fitter one, and to which.
 * - One list of items for all kinds of object in `COMMAND_APPLY`.
 * - A code for BIRD's error in the report of a BGP session.
 * A node's own store also has the keys `abandoned-epoch`, `inherited-lease`, `lost-alerts`,
 * `quorum-alerts` and `yielded-ms`.
 */

#define ALERTS_FORMAT 8 /* Open problems are found in the history. */
#define BRANCH_FORMAT 8 /* Nodes do not describe their branches. */
#define DNS_CHECKS_FORMAT 8 /* There is no kind of check `dns`. */
#define MANAGED_FORMAT 8 /* There are no managed objects. */
#define NEIGHBOR_ERROR_FORMAT 8 /* BIRD's error is reported only as a sentence. */
#define OBJECT_ITEMS_FORMAT 8 /* COMMAND_APPLY has a list for each kind of object. */
#define PATIENT_LEASE_FORMAT 8 /* The setting `min-lease` is a boolean, without `patient`. */
#define SUDO_USER_FORMAT 8 /* The user behind sudo has no field of its own. */

/* ------------------------------------------------------------------ format 7 */

/* This format adds:
 * - `host` and `expect` for health checks, checks of a `unit`, and `localhost` in a target.
 * - The places of removed nodes in the lists `nodes` and `prefer`.
 * - The epoch (takeover.md), in the table, in heartbeats and in their answers.
 * - The report that a node has alerted a receiver (notifications.md) to a lost quorum.
 * - The request to deliver a message (notifications.md) for the leader, and its result.
 * - The settings for changed defaults.
 * - A pair's terms (pairs.md) outlast a drain, a third member and a change of the timing. A node that is
 *   alone regains its lease after a pause.
 * - A VIP's address conflict, refusal and provider state are separate. Older formats have one slot for the
 *   most important of them (`src/wire/obstacle_fields.c`).
 * - Moves and refusals store their cause (conditions.md).
 * - Ranges of ports and mode `dnat` for services (services.md). A synchronised flow has a flag for it.
 * - `--reboot` and the evidence from checks in a maintenance (maintenance.md). Heartbeats carry the boot id
 *   and the unconfirmed checks.
 * - The command and the events for VIPs that are held, but not serving (serving.md).
 * - The node to which a failed move (serving.md) returns, and the VIPs that are blocked on a node. A
 *   maintenance stays open until its last returning VIP has been tried.
 * - Resting backends (maintenance.md), and the awaited service in heartbeats.
 * - Heartbeats and their replies report releases with exceptions (release.md).
 * - The value `auto` of the setting `arbiter` (pairs.md), which new clusters get.
 * - `source-subnet` for VIPs.
 * - Requests for leases (auto-timing.md) in heartbeats, reported pauses in replies, the earlier ceiling of a
 *   timing change, and the setting `min-lease`.
 * - The scope `owner` of checks (units.md). The scope is a number instead of a boolean.
 * - The author of a change can end with the name of the user behind `sudo`.
 * - The VIPs whose units are starting (units.md) in heartbeats.
 * - The doubted checks (serving.md) in heartbeats.
 * - Nodes with tcx keep no tc filters, which only a downgrade would need (fence (fence.md)).
 * A node's own store also has the keys `owed-claim` and `excluded-by`. They are written in any format,
 * because they are not replicated, and older versions ignore them.
 */

#define CHECK_SCOPE_OWNER_FORMAT 7 /* The scope of a check is a boolean, without `owner`. */
#define DNAT_FORMAT 7 /* A service has no mode `dnat`. */
#define EPOCH_FORMAT 7 /* There are no epochs. */
#define FORMER_FORMAT 7 /* A removed node loses its place in `nodes` and `prefer`. */
#define LEASE_REQUEST_FORMAT 7 /* With `timing: auto`, the leader chooses one timing for all nodes. */
#define MAINTENANCE_EVIDENCE_FORMAT 7 /* A maintenance knows only the verdicts of checks, and its resumption keeps the failures of units. */
#define OBSTACLES_FORMAT 7 /* A VIP has one slot for its most important obstacle. */
#define PORT_RANGES_FORMAT 7 /* A service lists single ports. */
#define RESTING_FORMAT 7 /* Backends do not rest during a maintenance. */
#define SERVING_FORMAT 7 /* The table does not record that a held VIP is not serving. */
#define STORED_CAUSE_FORMAT 7 /* The cause of a move is inferred when it is shown. */
#define UNIT_CHECKS_FORMAT 7 /* A check has neither the kind `unit` nor the target `localhost`. */

/* ------------------------------------------------------------------ format 6 */

/* This format adds:
 * - A node report can list 512 interface names instead of 16, which allows for 256 interfaces and their
 *   alternative names. The flag `links_full` lets an error message name that limit. A node reports at most
 *   16 names until it has applied the entry that raises the format.
 * - HTTPS checks, role checks, and `{address}` in the target of a check.
 * - `backup` and `all-failed` for services, and events for backends.
 * - The node to which a cloud provider sends a VIP (provider-addresses.md), dry runs (provider-addresses.md)
 *   of attach programs, and the event `repaired`.
 * - `unit` for VIPs.
 * - The owner's list of sockets, for tickle ACKs (tickles.md).
 * - BGP communities, the details of a node's BGP sessions, and the fenced nodes that may still announce a
 *   VIP.
 */

#define BACKUPS_FORMAT 6 /* A service has neither `backup` nor `all-failed`. */
#define FIRST_PROBE_FORMAT 6 /* A new VIP is taken once another host stops replying. */
#define HTTPS_FORMAT 6 /* A check has neither HTTPS nor {address}. */
#define MORE_LINKS_FORMAT 6 /* A node reports at most LINKS_MAX_FORMAT_5 interfaces, and not whether it has more. */
#define PAIR_FORMAT 6 /* A pair has no terms, and so no takeover. */
#define PROVIDER_FORMAT 6 /* A VIP has no `provider_node`, and no state after PROVIDER_ATTACHING. */
#define STALE_ROUTES_FORMAT 6 /* The table does not record which fenced nodes may still announce a VIP. */
#define ZONE_FORMAT 6 /* There are no link-local VIPs. */

/* ------------------------------------------------------------------ format 4 */

#define CHANGED_ATTRIBUTES_FORMAT 4 /* An event lists all attributes that were given, whether or not they have changed. */
#define LOST_ROUTERS_FORMAT 4 /* A node's loss of its BGP routers is no event. */

/* ------------------------------------------------------------------ format 3 */

#define HISTORY_DETAILS_FORMAT 3 /* The history lacks the nodes of a pin and the name of a timing, and a drain has no time or user. */
#define UNHELD_COUNT_FORMAT 3 /* The table does not record how many VIPs a message has reported as down. */

/* ------------------------------------------------------------------ format 2 */

#define BULK_CHANGES_FORMAT 2 /* A client sends a request for each VIP, and every COMMAND_APPLY is an event. */
#define COMPACT_HISTORY_FORMAT 2 /* Every event has its own entry in the history. */
#define GROUP_RETRY_FORMAT 2 /* A pin does not let the other VIPs of the group try the node again. */
#define HOMES_FORMAT 2 /* A VIP does not return to its node after a maintenance. */
#define LARGE_COMMANDS_FORMAT 2 /* Commands and forwarded requests are smaller, and kept documents are not compressed. */
#define NODE_RENAMING_FORMAT 2 /* A node cannot be renamed, and a change of a node that changes nothing is an event. */
#define SERVICES_FORMAT 2 /* There are no services. */
#define SESSIONS_FORMAT 2 /* The results of requests are kept in a small ring, without their replies. */
#define TIMING_CHANGE_FORMAT 2 /* The timing of a running cluster cannot be changed. */
#define UTF8_TARGETS_FORMAT 2 /* The target of a check is ASCII. */

#endif
