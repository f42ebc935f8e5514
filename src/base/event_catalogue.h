/* X(NAME, word, phrase, further members) lists the kinds of event, as values of struct event_kind. The number
 * of a row is stored in the history, so a new row must be appended. */
/* clang-format off */
X(HISTORY_FOUND, "found", "cluster created", .message = "cluster $ was created", .flags = EVENT_NOTIFIED)
X(HISTORY_VIP_ADD, "vip-add", "VIP added",
  .message = "VIP $ was added", .flags = EVENT_NOTIFIED | EVENT_OF_VIP)
/** The VIP was changed. */
X(HISTORY_VIP_SET, "vip-set", "VIP changed", .flags = EVENT_NOTIFIED | EVENT_OF_VIP)
X(HISTORY_VIP_DELETE, "vip-delete", "VIP deleted",
  .message = "VIP $ was deleted", .flags = EVENT_NOTIFIED | EVENT_OF_VIP)
/** The VIP got a new owner, or lost its owner. That is a warning if a fault caused it. */
X(HISTORY_MOVE, "move", "move", .flags = EVENT_NOTIFIED | EVENT_OF_VIP, .alert = "VipdMoved", .label = "vip")
/** The node's lease is no longer renewed, because its heartbeats stopped or it was shut down. The host
 * is not powered off. After a shutdown, the severity is info. */
X(HISTORY_FENCE, "fence", "lease withdrawn",
  .message = "node $ failed (heartbeat timeout)",
  .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdNodeDown")
X(HISTORY_CLEAR, "clear", "lease expired",
  .message = "node $ can no longer hold VIPs, so they are safe to take over")
/** The node is in service, for the first time or after it was fenced. Unless it had failed, the severity
 * is info. */
X(HISTORY_ADMIT, "admit", "node in service",
  .message = "node $ is back",
  .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdNodeDown")
X(HISTORY_DRAIN, "drain", "node drained", .message = "node $ is drained", .flags = EVENT_NOTIFIED)
X(HISTORY_UNDRAIN, "undrain", "node undrained",
  .message = "node $ is no longer drained", .flags = EVENT_NOTIFIED)
X(HISTORY_LEAVE, "leave", "node stopping", .message = "node $ is shutting down", .flags = EVENT_NOTIFIED)
X(HISTORY_RETURN, "return", "node restarted", .message = "node $ was restarted", .flags = EVENT_NOTIFIED)
/* With REASON_HEALTH, the node has lost its BGP sessions of an address family. */
/** The node's interfaces changed, or it lost its BGP session. */
X(HISTORY_LINKS, "links", "links changed", .message = "the interfaces of node $ changed")
/** The cluster's settings were changed. */
X(HISTORY_SETTINGS, "settings", "settings changed", .message = "the $ were changed", .flags = EVENT_NOTIFIED)
/* Another host has answered a probe of the owner. */
X(HISTORY_TAKEN, "conflict-taken", "address in use",
  .message = "address conflict on VIP $: host # has the address, so @ does not take it",
  .flags = VIP_ON_NODE | EVENT_BEGINS_PROBLEM,
  .severity = SEVERITY_CRITICAL,
  .alert = "VipdAddressConflict",
  .label = "vip")
X(HISTORY_DEFENDED, "conflict-defended", "address defended",
  .message = "address conflict on VIP $: host # announces the address; @ defends it, but clients may reach the wrong host",
  .flags = VIP_ON_NODE | EVENT_BEGINS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdAddressConflict",
  .label = "vip")
X(HISTORY_YIELDED, "conflict-yielded", "address yielded",
  .message = "address conflict on VIP $: host # announces the address, so @ released it",
  .flags = VIP_ON_NODE | EVENT_BEGINS_PROBLEM,
  .severity = SEVERITY_CRITICAL,
  .alert = "VipdAddressConflict",
  .label = "vip")
X(HISTORY_CONFLICT_END, "conflict-end", "conflict resolved",
  .message = "the address conflict on VIP $ with host # is over; @ holds the VIP",
  .flags = VIP_ON_NODE | EVENT_ENDS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdAddressConflict",
  .label = "vip")
X(HISTORY_APPLY, "apply", "document applied", .message = "document $ was applied", .flags = EVENT_NOTIFIED)
X(HISTORY_NODE_ADD, "node-add", "node added", .message = "node $ was added", .flags = EVENT_NOTIFIED)
X(HISTORY_NODE_SET, "node-set", "node changed", .message = "the name, address or role of node $ was changed")
X(HISTORY_NODE_REMOVE, "node-remove", "removal started",
  .message = "node $ is being removed", .flags = EVENT_NOTIFIED)
X(HISTORY_NODE_GONE, "node-gone", "node removed", .message = "node $ was removed", .flags = EVENT_NOTIFIED)
X(HISTORY_VOTER, "voter", "became voter", .message = "node $ is now a voter")
X(HISTORY_NO_VOTER, "no-voter", "no longer voter", .message = "node $ is no longer a voter")
X(HISTORY_RECOVER, "recover", "cluster recovered",
  .message = "the cluster was recovered with $ as its only node",
  .flags = EVENT_NOTIFIED,
  .severity = SEVERITY_WARNING)
X(HISTORY_CHECK_SET, "check-set", "check saved", .message = "the definition of check $ was saved")
X(HISTORY_CHECK_DELETE, "check-delete", "check deleted", .message = "check $ was deleted")
X(HISTORY_CHECK_FAILS, "check-fails", "check failed",
  .message = "check $ fails on @",
  .flags = EVENT_NOTIFIED | EVENT_ON_NODE | EVENT_BEGINS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdCheckFails",
  .label = "check")
X(HISTORY_CHECK_PASSES, "check-passes", "check passed",
  .message = "check $ passes again on @",
  .flags = EVENT_NOTIFIED | EVENT_ON_NODE | EVENT_ENDS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdCheckFails",
  .label = "check")
/* The subject is the command's first word, as in the events from the pause to the end. */
X(HISTORY_MAINTENANCE, "maintenance", "maintenance started",
  .message = "rolling maintenance started with the command $", .flags = EVENT_NOTIFIED)
X(HISTORY_MAINTENANCE_DRAINED, "maintenance-drained", "node drained",
  .message = "node $ is drained for maintenance",
  .flags = EVENT_ON_NODE)
X(HISTORY_MAINTENANCE_COMMAND, "maintenance-command", "command finished",
  .message = "node $ finished the maintenance command", .flags = EVENT_ON_NODE)
/* The node is healthy, and undrained unless it was drained before. */
X(HISTORY_MAINTENANCE_NODE, "maintenance-node", "node in service",
  .message = "node $ is in service again", .flags = EVENT_ON_NODE)
X(HISTORY_MAINTENANCE_FAILED, "maintenance-failed", "maintenance failed",
  .message = "the maintenance of node $ failed; the node stays drained",
  .flags = EVENT_NOTIFIED | EVENT_ON_NODE,
  .severity = SEVERITY_WARNING)
X(HISTORY_MAINTENANCE_PAUSE, "maintenance-pause", "maintenance paused",
  .message = "rolling maintenance ($) was paused")
X(HISTORY_MAINTENANCE_RESUME, "maintenance-resume", "maintenance resumed",
  .message = "rolling maintenance ($) was resumed")
X(HISTORY_MAINTENANCE_ABORT, "maintenance-abort", "maintenance aborted",
  .message = "rolling maintenance ($) was aborted", .flags = EVENT_NOTIFIED)
X(HISTORY_MAINTENANCE_END, "maintenance-end", "maintenance finished",
  .message = "rolling maintenance ($) finished", .flags = EVENT_NOTIFIED)
X(HISTORY_FORMAT, "format", "new data format", .message = "the cluster now uses data format $")
/** The owner's kernel refused the address, or the VIP's attach program failed. After a failed dry run,
 * the event names the target of the move. */
X(HISTORY_REFUSED, "refused", "address refused",
  .message = "the kernel of @ refuses the address of VIP $",
  .flags = VIP_ON_NODE | EVENT_BEGINS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdAddressRefused",
  .label = "vip")
/** The owner's kernel accepts the address, or the attach program works again. */
X(HISTORY_ACCEPTED, "accepted", "address accepted",
  .message = "the kernel of @ now accepts the address of VIP $",
  .flags = VIP_ON_NODE | EVENT_ENDS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdAddressRefused",
  .label = "vip")
X(HISTORY_REBALANCE, "rebalance", "rebalance", .message = "rebalancing of the VIPs was requested")
X(HISTORY_LEADER, "leader", "became leader", .message = "node $ became the leader")
X(HISTORY_SERVICE_ADD, "service-add", "service added", .message = "service $ was added")
/* The detail has the keys that were changed, as in "ports,to". */
/** The service was changed. */
X(HISTORY_SERVICE_SET, "service-set", "service changed", .message = "service $: ^ changed")
X(HISTORY_SERVICE_DELETE, "service-delete", "service deleted", .message = "service $ was deleted")
X(HISTORY_SERVICE_DRAIN, "service-drain", "backend drained", .message = "service $: backend ^ is drained")
X(HISTORY_SERVICE_UNDRAIN, "service-undrain", "backend undrained",
  .message = "service $: backend ^ is no longer drained")
X(HISTORY_UNREACHED, "unreached", "VIP unreachable",
  .message = "VIP $ is unreachable, although @ holds it",
  .flags = VIP_ON_NODE | EVENT_BEGINS_PROBLEM,
  .severity = SEVERITY_CRITICAL,
  .alert = "VipdVipUnreached",
  .label = "vip")
X(HISTORY_REACHED, "reached", "VIP reachable",
  .message = "VIP $ is reachable again on @",
  .flags = VIP_ON_NODE | EVENT_ENDS_PROBLEM,
  .severity = SEVERITY_CRITICAL,
  .alert = "VipdVipUnreached",
  .label = "vip")
X(HISTORY_TIMING, "timing", "timing changed",
  .message = "the timing was slowed to $ because node @ stalled or its messages were delayed")
X(HISTORY_NOTIFY_ADD, "notify-add", "notification added", .message = "notification $ was added")
X(HISTORY_NOTIFY_SET, "notify-set", "notification changed", .message = "notification $ was changed")
X(HISTORY_NOTIFY_DELETE, "notify-delete", "notification deleted", .message = "notification $ was deleted")
X(HISTORY_NOTIFY_TEST, "notify-test", "test message",
  .message = "this is a test of notification $",
  .flags = EVENT_NOTIFIED,
  .alert = "VipdTest",
  .label = "subject")
X(HISTORY_NOTIFY_LOST, "notify-lost", "message lost",
  .message = "a message of notification $ could not be delivered and was dropped",
  .flags = EVENT_NOTIFIED,
  .severity = SEVERITY_WARNING)
/* The outage lasted `took_ms`, until `at_ms`. The subject is the VIP, if it was only one. */
/** For a time, at least one VIP was not held by any node, or was not serving. A notification sends this
 * as a warning, because it is over. If it was no longer than a failover or a move may take, its severity is
 * info, and it is not sent. */
X(HISTORY_OUTAGE, "outage", "outage",
  .flags = EVENT_NOTIFIED, .severity = SEVERITY_CRITICAL, .alert = "VipdOutage")

/* The following kinds exist since format 6. */
X(HISTORY_FENCE_REFUSED, "fence-refused", "no packet fence",
  .message = "node $ cannot load the packet fence: it votes, but holds no VIP",
  .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdFenceRefused")
X(HISTORY_FENCE_LOADED, "fence-loaded", "packet fence OK",
  .message = "node $ no longer reports a packet fence error",
  .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdFenceRefused")
X(HISTORY_SERVICES_REFUSED, "services-refused", "no load balancer",
  .message = "node $ cannot forward services",
  .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdServicesRefused")
X(HISTORY_SERVICES_ACCEPTED, "services-accepted", "load balancer OK",
  .message = "node $ no longer reports an error in forwarding services",
  .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdServicesRefused")
X(HISTORY_TAKEOVER, "takeover", "takeover",
  .message = "node $ took over: it is the only voter until other nodes return",
  .flags = EVENT_NOTIFIED,
  .severity = SEVERITY_WARNING)
X(HISTORY_SPLIT_BRAIN, "split-brain", "split brain",
  .message = "split brain: both nodes took over, and may have held the same VIPs; the changes of $ are kept, and the other "
             "node saves its own changes in its data directory",
  .flags = EVENT_NOTIFIED,
  .severity = SEVERITY_CRITICAL,
  .alert = "VipdSplitBrain")
X(HISTORY_BACKEND_FAILS, "backend-fails", "backend down",
  .message = "service $: backend ^ fails its check",
  .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM | EVENT_OF_SERVICE,
  .severity = SEVERITY_WARNING,
  .alert = "VipdBackendDown",
  .label = "service")
X(HISTORY_BACKEND_PASSES, "backend-passes", "backend up",
  .message = "service $: backend ^ passes its check again",
  .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM | EVENT_OF_SERVICE,
  .severity = SEVERITY_WARNING,
  .alert = "VipdBackendDown",
  .label = "service")
X(HISTORY_BACKEND_ROLE, "backend-role", "backend has role",
  .message = "service $: backend ^ now has the role",
  .flags = EVENT_NOTIFIED | EVENT_OF_SERVICE)
/* No backend of one address family passes. */
X(HISTORY_SERVICE_DOWN, "service-down", "service down",
  .message = "service $ is down: no backend passes its check",
  .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM | EVENT_OF_SERVICE,
  .severity = SEVERITY_CRITICAL,
  .alert = "VipdServiceDown",
  .label = "service")
X(HISTORY_SERVICE_UP, "service-up", "service up",
  .message = "service $ has a backend that passes its check again",
  .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM | EVENT_OF_SERVICE,
  .severity = SEVERITY_CRITICAL,
  .alert = "VipdServiceDown",
  .label = "service")
X(HISTORY_SERVICE_SPLIT, "service-split", "role duplicated",
  .message = "service $: several backends have the role that only one should have",
  .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM | EVENT_OF_SERVICE,
  .severity = SEVERITY_CRITICAL,
  .alert = "VipdRoleSplit",
  .label = "service")
X(HISTORY_SERVICE_SPLIT_END, "service-split-end", "duplicate resolved",
  .message = "service $: there are no longer several backends with the role",
  .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM | EVENT_OF_SERVICE,
  .severity = SEVERITY_CRITICAL,
  .alert = "VipdRoleSplit",
  .label = "service")
X(HISTORY_ROLE_GAINED, "role-gained", "role gained",
  .message = "check $: node @ now has the role",
  .flags = EVENT_NOTIFIED | EVENT_ON_NODE)
X(HISTORY_ROLE_LOST, "role-lost", "role lost",
  .message = "check $: node @ no longer has the role",
  .flags = EVENT_NOTIFIED | EVENT_ON_NODE)
X(HISTORY_ROLE_MISSING, "role-missing", "role missing",
  .message = "check $: no node has the role",
  .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdRoleMissing",
  .label = "check")
X(HISTORY_ROLE_MISSING_END, "role-missing-end", "role restored",
  .message = "check $: a node has the role again",
  .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM,
  .severity = SEVERITY_WARNING,
  .alert = "VipdRoleMissing",
  .label = "check")
X(HISTORY_ROLE_SPLIT, "role-split", "role duplicated",
  .message = "check $: several nodes have the role that only one should have",
  .flags = EVENT_NOTIFIED | EVENT_BEGINS_PROBLEM,
  .severity = SEVERITY_CRITICAL,
  .alert = "VipdRoleSplit",
  .label = "check")
X(HISTORY_ROLE_SPLIT_END, "role-split-end", "duplicate resolved",
  .message = "check $: there are no longer several nodes with the role",
  .flags = EVENT_NOTIFIED | EVENT_ENDS_PROBLEM,
  .severity = SEVERITY_CRITICAL,
  .alert = "VipdRoleSplit",
  .label = "check")
X(HISTORY_REPAIRED, "repaired", "routing repaired",
  .message = "the provider was not routing VIP $ to its owner @; the owner has repaired the routing",
  .flags = VIP_ON_NODE,
  .severity = SEVERITY_WARNING)
X(HISTORY_UNIT_FAILS, "unit-fails", "unit failed",
  .message = "a systemd unit of VIP $ failed on @",
  .flags = VIP_ON_NODE,
  .severity = SEVERITY_WARNING)
X(HISTORY_UNIT_RUNS, "unit-runs", "unit recovered",
  .message = "the systemd units of VIP $ no longer fail on @",
  .flags = VIP_ON_NODE,
  .severity = SEVERITY_WARNING)

/* The following kinds exist since format 7. The VIP is held by node `from` (table/vip/serving.h). */
X(HISTORY_NOT_SERVING, "not-serving", "not serving",
  .message = "VIP $ is held, but is not serving its clients",
  .flags = EVENT_NOTIFIED | EVENT_OF_VIP | EVENT_BEGINS_PROBLEM,
  .severity = SEVERITY_CRITICAL,
  .alert = "VipdVipNotServing",
  .label = "vip")
X(HISTORY_NOT_SERVING_END, "not-serving-end", "outage ended",
  .message = "the outage of VIP $ has ended",
  .flags = EVENT_NOTIFIED | EVENT_OF_VIP | EVENT_ENDS_PROBLEM,
  .severity = SEVERITY_CRITICAL,
  .alert = "VipdVipNotServing",
  .label = "vip")

/* The following kind exists since format 8. */
X(HISTORY_YIELDED_BRANCH, "changes-saved", "changes saved in a file",
  .message = "node $ has returned from the losing side of a takeover; any changes that only that side had are in "
             "split-brain-TIME.yaml in the node's data directory",
  .flags = EVENT_NOTIFIED,
  .severity = SEVERITY_WARNING,
  .alert = "VipdChangesSaved")

/* The following kinds exist since format 10. */
/** A watched change, such as a document with `--undo`, has harmed a VIP or a service, so the cluster rolls it back. */
X(HISTORY_UNDO, "undo", "undo started",
  .message = "the last change is being undone, because $ has not proved to work with it",
  .flags = EVENT_NOTIFIED,
  .severity = SEVERITY_WARNING)
X(HISTORY_UNDO_FAILED, "undo-failed", "undo failed",
  .message = "the last change could not be undone; vipctl rollback $ shows why",
  .flags = EVENT_NOTIFIED,
  .severity = SEVERITY_CRITICAL)

/* The following kinds exist since format 11. */
X(HISTORY_ROLE_UNBARRED, "role-unbarred", "bar ended",
  .message = "check $: the bar of node @ was ended",
  .flags = EVENT_NOTIFIED | EVENT_ON_NODE)
/** The VIP was [paused](../operate/pause.md). */
X(HISTORY_VIP_PAUSE, "vip-pause", "VIP paused",
  .message = "VIP $ is paused for ^", .flags = EVENT_NOTIFIED | EVENT_OF_VIP)
X(HISTORY_VIP_RESUME, "vip-resume", "VIP resumed",
  .message = "VIP $ is no longer paused", .flags = EVENT_NOTIFIED | EVENT_OF_VIP)
