/*
 * This is the table of the kinds of condition: their effects, codes, messages and advice. condition.h
 * explains the columns. Scripts rely on the codes, so a released code never changes
 * (docs/reference/causes.md). The comments with two stars are the text of that page. If several kinds have
 * the same code in a view, only one of them has the comment.
 */

#include "table/condition.h"

/* clang-format off */
/* This macro makes the columns of a condition that the leader derives from a running node's heartbeats. */
#define IMPAIRMENT(predicate) \
    .requirement = REQUIREMENT_UNIMPAIRED, \
    .in[VIEW_SUMMARY] = {predicate}, \
    .in[VIEW_REQUIREMENT] = {"it " predicate}, \
    .in[VIEW_MAINTENANCE] = {"the node " predicate}

#define CONFLICT_PROBLEM(predicate) \
    .in[VIEW_PROBLEM] = {"VIP {vip} has an address conflict{since}: host {detail} " predicate}, \
    .problem = {PROBLEM_ADDRESS_CONFLICT, .command = "vipctl explain vip {vip}"}

#define VMAC_CONFLICT \
    .in[VIEW_ADDRESS] = {"Address conflict: a VRRP or CARP router uses the virtual MAC address {detail}, " \
                         "so switches send the VIP's traffic to that router. To choose another number: " \
                         "vipctl vip set {vip} --vmac NUMBER"}, \
    CONFLICT_PROBLEM("uses the same virtual MAC address (choose another number with --vmac)")

const struct condition_type CONDITION_TYPES[] = {
    [CONDITION_NONE] = {
        .code = "chosen",
        /** VIEW_PLACEMENT: The node is the best choice. */
        .in[VIEW_PLACEMENT] = {"chosen"},
    },
    [CONDITION_HOLD_DOWN] = {
        .code = "hold-down",
        .requirement = REQUIREMENT_IN_SERVICE,
        /** VIEW_NODE: The node failed repeatedly, and may hold VIPs again when a waiting time (the hold-down)
         * ends. */
        .in[VIEW_NODE] = {"failed repeatedly; its hold-down ends in {detail} s"},
        /** VIEW_REQUIREMENT: The node is in hold-down after repeated failures. */
        .in[VIEW_REQUIREMENT] = {"it failed repeatedly; its hold-down ends in {detail} s"},
        .in[VIEW_PROBLEM] = {"node {node} is {state}{since} (failed repeatedly; its hold-down ends in "
                             "{detail} s)"},
        .problem = {PROBLEM_NODE_HOLD_DOWN, .command = "journalctl -u vipd  # on {node}"},
    },
    [CONDITION_CONNECTION_REJECTED] = {
        .code = "connection-rejected",
        /** VIEW_NODE: The listed node and the node that answered reject each other's connections. */
        .in[VIEW_NODE] = {"{detail}"},
        .in[VIEW_PROBLEM] = {"node {node} is {state}{since}: {detail}"},
        .problem = {PROBLEM_NODE_REJECTED, .command = "journalctl -u vipd  # on {node}"},
    },
    [CONDITION_SHUT_DOWN] = {
        .code = "shut-down",
        /** VIEW_NODE: The node was shut down cleanly. */
        .in[VIEW_NODE] = {"shut down cleanly"},
        .in[VIEW_PROBLEM] = {"node {node} is {state}{since} (shut down cleanly)"},
        .problem = {PROBLEM_NODE_STOPPED, .command = "systemctl start vipd  # on {node}"},
    },
    [CONDITION_UDP_BLOCKED] = {
        .code = "udp-blocked",
        .in[VIEW_PROBLEM] = {"node {node} is {state}{since}: it is connected by TCP, but its UDP "
                             "heartbeats do not arrive"},
        .problem = {PROBLEM_UDP_BLOCKED,
                    .advice = "allow UDP to and from {endpoint} in the firewalls, and check that the node "
                              "listens at that address"},
    },
    [CONDITION_HEARTBEAT_TIMEOUT] = {
        .code = "heartbeat-timeout",
        /** VIEW_NODE: The node's heartbeats have stopped. */
        .in[VIEW_NODE] = {"no heartbeats{for}"},
        /** VIEW_MAINTENANCE: No heartbeats are received from the node. */
        .in[VIEW_MAINTENANCE] = {"the node is unreachable"},
        .in[VIEW_PROBLEM] = {"node {node} is {state}{since} (no heartbeats{for})"},
        .problem = {PROBLEM_NODE_DOWN, .command = "journalctl -u vipd  # on {node}"},
    },
    [CONDITION_WITNESS] = {
        .code = "witness",
        .requirement = REQUIREMENT_NO_WITNESS,
        /** VIEW_REQUIREMENT: The node is a witness. */
        .in[VIEW_REQUIREMENT] = {"it is a witness: it votes and never holds a VIP"},
        /** VIEW_PLACEMENT: The node is a witness. */
        .in[VIEW_PLACEMENT] = {"a witness never holds VIPs"},
    },
    [CONDITION_FENCED] = {
        .code = "fenced",
        .requirement = REQUIREMENT_IN_SERVICE,
        /** VIEW_REQUIREMENT: The node is a fenced node. */
        .in[VIEW_REQUIREMENT] = {"it is fenced: its heartbeats stopped, or it did not take or release a "
                                 "VIP in time"},
        /** VIEW_MAINTENANCE: The node is fenced, so its lease is not renewed. */
        .in[VIEW_MAINTENANCE] = {"the node is fenced"},
        /** VIEW_VIP: The owner is a fenced node, and no other node can hold the VIP. */
        .in[VIEW_VIP] = {"its owner {node} is fenced and no other node can hold it",
                         .code = "owner-fenced"},
    },
    [CONDITION_NOT_ADMITTED] = {
        .code = "not-admitted",
        .requirement = REQUIREMENT_IN_SERVICE,
        /** VIEW_REQUIREMENT: The node is out of service until it is reachable and up to date. */
        .in[VIEW_REQUIREMENT] = {"it is out of service until it is reachable and up to date"},
        /** VIEW_MAINTENANCE: The node sends heartbeats again, but the leader has not put it back in service
         * yet. */
        .in[VIEW_MAINTENANCE] = {"the leader has not readmitted the node yet"},
        /** VIEW_PLACEMENT: The node is down, or not in service yet. */
        .in[VIEW_PLACEMENT] = {"down, or not in service yet", .code = "not-in-service"},
    },
    [CONDITION_REMOVING] = {
        .code = "removing",
        .requirement = REQUIREMENT_MEMBER,
        /** VIEW_REQUIREMENT: The node is being removed from the cluster. */
        .in[VIEW_REQUIREMENT] = {"it is being removed from the cluster"},
    },
    [CONDITION_MAINTENANCE] = {
        .code = "maintenance",
        .requirement = REQUIREMENT_NO_DRAIN,
        /** VIEW_NODE: The node is drained for rolling maintenance. */
        .in[VIEW_NODE] = {"under maintenance"},
        /** VIEW_REQUIREMENT: The node is part of a rolling maintenance. */
        .in[VIEW_REQUIREMENT] = {"it is under maintenance; see vipctl maintenance status"},
    },
    [CONDITION_DRAINED] = {
        .code = "drained",
        .requirement = REQUIREMENT_NO_DRAIN,
        /** VIEW_NODE: The node was drained with `vipctl drain`. */
        .in[VIEW_NODE] = {"drained{detail}"},
        /** VIEW_REQUIREMENT: The node is drained. */
        .in[VIEW_REQUIREMENT] = {"it is drained; to use it again: vipctl undrain {node}"},
        /** VIEW_PLACEMENT: The node is drained or shutting down. */
        .in[VIEW_PLACEMENT] = {"drained or shutting down"},
        .in[VIEW_PROBLEM] = {"node {node} is drained{since}{detail}"},
        .problem = {PROBLEM_NODE_DRAINED, .command = "vipctl undrain {node}"},
    },
    [CONDITION_SHUTTING_DOWN] = {
        .code = "shutting-down",
        .requirement = REQUIREMENT_NO_SHUTDOWN,
        /** VIEW_NODE: The node is shutting down. */
        .in[VIEW_NODE] = {"shutting down"},
        /** VIEW_REQUIREMENT: The node is shutting down. */
        .in[VIEW_REQUIREMENT] = {"it is shutting down"},
        /** VIEW_MAINTENANCE: vipd is shutting down on the node. */
        .in[VIEW_MAINTENANCE] = {"vipd is shutting down on the node"},
    },
    [CONDITION_NO_REPLIES] = {
        .code = "no-lease",
        /** VIEW_NODE: The node's heartbeats arrive, but it receives no replies from a majority. */
        .in[VIEW_NODE] = {"sends heartbeats, but receives no replies from a majority"},
        .in[VIEW_PROBLEM] = {"node {node} can send heartbeats, but receives no replies from a quorum, so "
                             "it cannot hold VIPs"},
        .problem = {PROBLEM_NODE_CANNOT_RECEIVE, .command = "vipctl doctor  # on {node}",
                    .advice = "check that the node listens at {endpoint}, and that UDP to it is not blocked"},
    },
    [CONDITION_ABSENT] = {
        .code = "impaired",
        .effects = EFFECT_BARS_VOTING | EFFECT_BARS_HOLDING,
        .in[VIEW_SUMMARY] = {"is unreachable or shutting down"},
        /** VIEW_MAINTENANCE: The node's clock, disk or connections to other nodes have a fault. */
        .in[VIEW_MAINTENANCE] = {"the node is unreachable or shutting down"},
    },
    [CONDITION_NO_MAJORITY] = {
        .code = "impaired",
        /** VIEW_REQUIREMENT: The node has a lease, but a fault of its clock, disk or connections keeps new
         * VIPs away. */
        .effects = EFFECT_BARS_VOTING | EFFECT_BARS_HOLDING,
        IMPAIRMENT("cannot exchange messages with a majority of the voters"),
    },
    [CONDITION_CLOCK_SLEWED] = {
        .code = "impaired",
        .effects = EFFECT_BARS_VOTING | EFFECT_BARS_HOLDING,
        IMPAIRMENT("has a clock that is being slewed too fast for a safe lease"),
        /** VIEW_VIP: The owner's clock is being [sped up or slowed down](timing.md#clock-slewing) too much
         * for a safe lease. */
        .in[VIEW_VIP] = {"the clock of its owner {node} is being slewed too fast for a safe lease",
                         .code = "clock-slewed"},
    },
    [CONDITION_DISK_UNWRITABLE] = {
        .code = "impaired",
        .effects = EFFECT_BARS_VOTING | EFFECT_BARS_HOLDING,
        IMPAIRMENT("cannot write to its disk"),
    },
    [CONDITION_LEADER_UNREACHABLE] = {
        .code = "impaired",
        .effects = EFFECT_BARS_HOLDING,
        IMPAIRMENT("cannot exchange messages with the leader"),
    },
    [CONDITION_NO_PACKET_FENCE] = {
        .code = "no-packet-fence",
        .effects = EFFECT_BARS_HOLDING,
        .requirement = REQUIREMENT_HOST,
        /** VIEW_NODE: The node cannot load the packet fence. */
        .in[VIEW_NODE] = {"cannot load the packet fence"},
        /** VIEW_REQUIREMENT: The node cannot load the packet fence. */
        .in[VIEW_REQUIREMENT] = {"{detail}"},
        /** VIEW_MAINTENANCE: The node cannot load the packet fence, although it could before the
         * maintenance. */
        .in[VIEW_MAINTENANCE] = {"{detail}"},
        /** VIEW_PLACEMENT: The node cannot load the packet fence. */
        .in[VIEW_PLACEMENT] = {"it cannot load the packet fence"},
        /** VIEW_VIP: The owner cannot load the packet fence, and no other node can hold the VIP. */
        .in[VIEW_VIP] = {"its owner {node} cannot load the packet fence, and no other node can hold it"},
        /** VIEW_MOVE: The VIP moved because its node cannot load the packet fence. */
        .in[VIEW_MOVE] = {"{node} cannot load the packet fence"},
    },
    [CONDITION_CANNOT_FORWARD_SERVICES] = {
        .code = "cannot-forward-services",
        .effects = EFFECT_LAST_CHOICE_FOR_SERVICES,
        .requirement = REQUIREMENT_HOST,
        /** VIEW_REQUIREMENT: The node cannot forward services. */
        .in[VIEW_REQUIREMENT] = {"it is the last choice for VIPs with services: {detail}"},
        /** VIEW_MAINTENANCE: The node cannot forward services, although it could before the maintenance. */
        .in[VIEW_MAINTENANCE] = {"{detail}"},
        /** VIEW_PLACEMENT: The node cannot forward the VIP's services. */
        .in[VIEW_PLACEMENT] = {"it cannot forward the VIP's services"},
        /** VIEW_MOVE: The VIP moved because its node cannot forward its services. */
        .in[VIEW_MOVE] = {"{node} cannot forward the VIP's services"},
        .in[VIEW_SERVING] = {"its owner {node} cannot forward service {detail}"},
        .problem = {.command = "vipctl explain node {node}"},
    },
    [CONDITION_INTERFACES_DOWN] = {
        .code = "interfaces-down",
        /** VIEW_NODE: All of the node's interfaces for VIPs are down. */
        .in[VIEW_NODE] = {"all of its interfaces for VIPs are down"},
        /** VIEW_PLACEMENT: The node's interface for the address is down. */
        .in[VIEW_PLACEMENT] = {"no interface is up", .code = "interface-down"},
        .in[VIEW_PROBLEM] = {"node {node} cannot hold VIPs: all of its interfaces for VIPs are down"},
        .problem = {PROBLEM_NODE_LINKS_DOWN, .command = "vipctl node show {node}"},
    },
    [CONDITION_STUCK] = {
        .code = "stuck",
        .requirement = REQUIREMENT_LEASE,
        /** VIEW_REQUIREMENT: The node has not taken the VIPs that were assigned to it. */
        .in[VIEW_REQUIREMENT] = {"it has not taken the VIPs that were assigned to it"},
    },
    [CONDITION_DISK_STALLED] = {
        .code = "disk-stalled",
        .requirement = REQUIREMENT_LEASE,
        /** VIEW_NODE: The node's disk does not respond. */
        .in[VIEW_NODE] = {"its disk does not respond"},
        /** VIEW_REQUIREMENT: The node's disk does not respond. */
        .in[VIEW_REQUIREMENT] = {"its disk does not respond"},
    },
    [CONDITION_DOWN] = {
        .code = "heartbeat-timeout",
        .requirement = REQUIREMENT_LEASE,
        /** VIEW_REQUIREMENT: The node's heartbeats have stopped. */
        .in[VIEW_REQUIREMENT] = {"its heartbeats have stopped"},
        /** VIEW_VIP: No heartbeats arrive from the VIP's owner. */
        .in[VIEW_VIP] = {"its owner {node} is unreachable", .code = "owner-unreachable"},
    },
    [CONDITION_LEASE_EXPIRED] = {
        .code = "no-lease",
        .requirement = REQUIREMENT_LEASE,
        /** VIEW_REQUIREMENT: The node has no valid lease. */
        .in[VIEW_REQUIREMENT] = {"it has no lease, because no majority of the voters renews it"},
    },
    [CONDITION_LEASE_NOT_RENEWED] = {
        .code = "fenced",
        .requirement = REQUIREMENT_LEASE,
        .in[VIEW_REQUIREMENT] = {"its lease is not renewed, because it is fenced"},
    },
    [CONDITION_NO_LEASE] = {
        .code = "no-lease",
        .in[VIEW_REQUIREMENT] = {"it has no lease that the leader accepts"},
        /** VIEW_MAINTENANCE: The node has no lease yet. */
        .in[VIEW_MAINTENANCE] = {"the node has no lease yet"},
        /** VIEW_PLACEMENT: The leader cannot reach the node, or the node has no lease. */
        .in[VIEW_PLACEMENT] = {"unreachable from the leader, or without a lease"},
    },
    [CONDITION_INTERFACES_UNKNOWN] = {
        .code = "interfaces-unknown",
        /** VIEW_REQUIREMENT: The state of the interfaces is unknown, because the node is unreachable. */
        .in[VIEW_REQUIREMENT] = {"the state of its interfaces is unknown, because it is unreachable"},
    },
    [CONDITION_SLOWS_TIMING] = {
        .code = "slows-timing",
        /** VIEW_REQUIREMENT: The node's delays have lengthened its own lease. This is only a warning, and
         * does not affect `can_hold`. */
    },
    [CONDITION_NOT_RESTARTED] = {
        .code = "not-restarted",
        /** VIEW_MAINTENANCE: The maintenance expects a restart, but vipd has not been restarted on the node
         * yet. */
        .in[VIEW_MAINTENANCE] = {"vipd has not been restarted on the node yet"},
    },
    [CONDITION_NOT_REBOOTED] = {
        .code = "not-rebooted",
        /** VIEW_MAINTENANCE: The maintenance expects a reboot, but the node's host still has the same boot
         * id. */
        .in[VIEW_MAINTENANCE] = {"the node's host has not been rebooted yet"},
    },
    [CONDITION_BACKEND_PENDING] = {
        .code = "backend-pending",
        /** VIEW_MAINTENANCE: A backend on the node has not had enough successful checks since the command
         * ended. */
        .in[VIEW_MAINTENANCE] = {"the node's backend of service {detail} has not passed its check since the command"},
    },
    [CONDITION_CATCHING_UP] = {
        .code = "catching-up",
        /** VIEW_MAINTENANCE: The node has not applied the latest changes of the cluster yet. */
        .in[VIEW_MAINTENANCE] = {"the node has not caught up with the leader yet"},
    },
    [CONDITION_REPORT_PENDING] = {
        .code = "report-pending",
        /** VIEW_MAINTENANCE: The node has not reported the state of its kernel yet. */
        .in[VIEW_MAINTENANCE] = {"the node has not reported the state of its kernel yet"},
    },
    [CONDITION_ROLE_NOT_UNIQUE] = {
        .code = "role-not-unique",
        /** VIEW_MAINTENANCE: The node passed a role check before the maintenance. Now no node passes that
         * check, or several do. */
    },
    [CONDITION_NO_INTERFACE] = {
        .code = "no-interface",
        /** VIEW_REQUIREMENT: The node has no interface that may carry VIPs. */
        .in[VIEW_REQUIREMENT] = {"it has no interface that may carry VIPs"},
        /** VIEW_MAINTENANCE: An interface for VIPs that was up before the maintenance is missing. */
        .in[VIEW_MAINTENANCE] = {"interface {detail} is missing on the node", .code = "interface-missing"},
        /** VIEW_PLACEMENT: The node has no interface for the address. */
        .in[VIEW_PLACEMENT] = {"no interface for the address"},
        /** VIEW_VIP: The owner has no suitable interface that is up. */
        .in[VIEW_VIP] = {"its owner {node} has no suitable interface that is up"},
        /** VIEW_MOVE: The VIP moved because an interface of its node failed. */
        .in[VIEW_MOVE] = {"an interface of {node} failed", .code = "interface-failed"},
    },
    [CONDITION_IPV6_DISABLED] = {
        .code = "no-interface",
        .in[VIEW_VIP] = {"its owner {node} has no suitable interface that is up: IPv6 is off on {detail} "
                         "(disable_ipv6, or an MTU below 1280)"},
    },
    [CONDITION_INTERFACE_DOWN] = {
        .code = "interface-down",
        /** VIEW_REQUIREMENT: An interface for VIPs is down. */
        /** VIEW_MAINTENANCE: An interface for VIPs that was up before the maintenance is down. */
        .in[VIEW_MAINTENANCE] = {"interface {detail} is down on the node"},
        .in[VIEW_PLACEMENT] = {"its interface is down"},
        .in[VIEW_MOVE] = {"an interface of {node} failed", .code = "interface-failed"},
        .in[VIEW_SERVING] = {"interface {detail} of its owner {node} is down"},
        .problem = {.command = "ip link show {detail}  # on {node}"},
    },
    [CONDITION_NO_BGP_ROUTER] = {
        .code = "no-bgp-router",
        /** VIEW_REQUIREMENT: A BGP session of the node is not established. */
        /** VIEW_PLACEMENT: No BGP router accepts the route from the node. */
        .in[VIEW_PLACEMENT] = {"no BGP router accepts the route (see vipctl bgp)"},
        /** VIEW_VIP: No BGP router accepts the VIP's route from the owner. */
        .in[VIEW_VIP] = {"no router accepts the route from its owner {node} (vipctl bgp)"},
        /** VIEW_MOVE: The node lost its BGP session. */
        .in[VIEW_MOVE] = {"the BGP session of {node} failed", .code = "bgp-session-lost"},
        .in[VIEW_SERVING] = {"its owner {node} has no BGP session that carries its route"},
        .problem = {.command = "vipctl bgp"},
    },
    [CONDITION_TRACKED_INTERFACE_DOWN] = {
        .code = "tracked-interface-down",
        /** VIEW_REQUIREMENT: An interface that VIPs track is down or missing. */
        /** VIEW_PLACEMENT: A tracked interface is down or missing on the node. */
        .in[VIEW_PLACEMENT] = {"a tracked interface is down or missing"},
        /** VIEW_VIP: An interface that the VIP tracks is down or missing on every node. */
        .in[VIEW_VIP] = {"no node can hold it now: the tracked interface {detail} is down or missing on "
                         "every node (vipctl explain vip {vip})"},
        .in[VIEW_MOVE] = {"an interface of {node} failed", .code = "interface-failed"},
        .in[VIEW_SERVING] = {"the tracked interface {detail} is down or missing on its owner {node}"},
        .problem = {.command = "ip link show {detail}  # on {node}"},
    },
    [CONDITION_TRACKED_INTERFACE_UNKNOWN] = {
        .code = "tracked-interface-unknown",
        /** VIEW_PLACEMENT: The state of a tracked interface is not known yet on the node. */
        .in[VIEW_PLACEMENT] = {"the state of a tracked interface is not known yet"},
    },
    [CONDITION_CHECK_FAILS] = {
        .code = "check-fails",
        /** VIEW_REQUIREMENT: A health check fails on the node. */
        /** VIEW_MAINTENANCE: A health check is failing on the node, and was not failing before its turn. */
        .in[VIEW_MAINTENANCE] = {"check {detail} is failing on the node", .code = "check-failing"},
        /** VIEW_PLACEMENT: A required check fails on the node. */
        .in[VIEW_PLACEMENT] = {"a required check fails"},
        /** VIEW_MOVE: A health check failed on the node. In a `move` event, the VIP moved for that reason. */
        .in[VIEW_MOVE] = {"check {detail} failed on {node}", .code = "check-failed"},
        .in[VIEW_SERVING] = {"its owner {node} fails the check {detail}"},
        .problem = {.command = "vipctl check show {detail}"},
    },
    [CONDITION_CHECK_UNKNOWN] = {
        .code = "check-unknown",
        /** VIEW_REQUIREMENT: The result of a health check is unknown. */
        /** VIEW_MAINTENANCE: A health check has not had enough successful runs since the command ended. */
        .in[VIEW_MAINTENANCE] = {"check {detail} has not yet passed on the node", .code = "check-pending"},
        /** VIEW_PLACEMENT: A required check has not passed yet on the node. */
        .in[VIEW_PLACEMENT] = {"a required check has not passed yet"},
    },
    [CONDITION_ROLE_LOST] = {
        .code = "role-lost",
        /** VIEW_MOVE: The VIP moved because its node stopped passing a [role
         * check](../recipes/databases.md), for example because its database is no longer the primary. */
        .in[VIEW_MOVE] = {"{node} stopped passing role check {detail}"},
    },
    [CONDITION_ROLE_GIVEN_UP] = {
        .code = "role-lost",
        .in[VIEW_MOVE] = {"{node} became a replica, as role check {detail} says"},
    },
    [CONDITION_DEAD_LINK] = {
        .code = "dead-link",
        /** VIEW_REQUIREMENT: No host replies to the node on an interface. */
        /** VIEW_PLACEMENT: No host in the VIP's subnet replies to this node. */
        .in[VIEW_PLACEMENT] = {"no host in the VIP's subnet replies to this node"},
    },
    [CONDITION_LINK_UNTESTED] = {
        .code = "link-untested",
        /** VIEW_PLACEMENT: No host in the VIP's subnet has replied to this node yet. */
        .in[VIEW_PLACEMENT] = {"no host in the VIP's subnet has replied to this node yet"},
    },
    [CONDITION_UNHEALTHY] = {
        .code = "unhealthy",
        /** VIEW_MOVE: An interface or a health check failed, and the history no longer records which. */
        .in[VIEW_MOVE] = {"an interface or a health check failed on {node}"},
    },
    [CONDITION_ADDRESS_REFUSED] = {
        .code = "address-refused",
        .effects = EFFECT_LAST_CHOICE,
        /** VIEW_PLACEMENT: The node's kernel refused the address. */
        .in[VIEW_PLACEMENT] = {"its kernel refused the address"},
        /** VIEW_VIP: The owner's kernel refused to add the address. */
        .in[VIEW_VIP] = {"refused by the kernel of {detail}"},
        .in[VIEW_ADDRESS] = {"refused by the kernel of {detail}; {node} retries at least every 10 s"},
        /** VIEW_MOVE: The node could not add the VIP's address. */
        .in[VIEW_MOVE] = {"{node} could not take the VIP"},
    },
    [CONDITION_ATTACHED_ADDRESS_REFUSED] = {
        .code = "attach-failed",
        .effects = EFFECT_LAST_CHOICE,
        /** VIEW_PLACEMENT: The VIP's attach program failed on the node. */
        .in[VIEW_PLACEMENT] = {"the --attach program failed, or its kernel refused the address"},
        /** VIEW_VIP: The VIP's [attach program](../configure/clouds.md#addresses-that-a-providers-api-moves)
         * failed on the owner. */
        .in[VIEW_VIP] = {"refused by the kernel of {detail}"},
        .in[VIEW_ADDRESS] = {"refused by the kernel of {detail}; {node} retries at least every 10 s"},
        .in[VIEW_MOVE] = {"{node} could not take the VIP", .code = "address-refused"},
    },
    [CONDITION_ATTACH_FAILED] = {
        .code = "attach-failed",
        /** HISTORY_REFUSED: The VIP's attach program failed. */
        .effects = EFFECT_LAST_CHOICE,
        .in[VIEW_PLACEMENT] = {"the --attach program failed"},
        .in[VIEW_VIP] = {"program {program} fails on {detail}"},
        .in[VIEW_ADDRESS] = {"program {program} fails on {detail}; {node} retries at least every 30 s"},
        .in[VIEW_MOVE] = {"{node} could not take the VIP", .code = "address-refused"},
    },
    [CONDITION_UNIT_FAILED] = {
        .code = "unit-failed",
        .effects = EFFECT_LAST_CHOICE,
        /** VIEW_PLACEMENT: A systemd unit of the VIP failed on the node. */
        .in[VIEW_PLACEMENT] = {"a systemd unit of the VIP failed"},
        .in[VIEW_WAIT] = {"{vip} is held by {node}, but {units} fails there"},
        /** VIEW_MOVE: The VIP moved because one of its systemd units failed. */
        .in[VIEW_MOVE] = {"a systemd unit of the VIP failed on {node}"},
        .in[VIEW_SERVING] = {"{units} fails on {node}"},
        .problem = {.command = "journalctl -u vipd{unit_options}  # on {node}"},
    },
    [CONDITION_VIP_UNREACHABLE] = {
        .code = "vip-unreachable",
        .effects = EFFECT_LAST_CHOICE,
        /** VIEW_PLACEMENT: The VIP was recently unreachable on this node. */
        .in[VIEW_PLACEMENT] = {"the VIP was recently unreachable on this node"},
        /** VIEW_MOVE: The VIP was unreachable on its node. In a `move` event, it moved for that reason. */
        .in[VIEW_MOVE] = {"the VIP was unreachable on {node}"},
    },
    [CONDITION_VMAC_TAKEN] = {
        .code = "vmac-conflict",
        /** VIEW_VIP: A VRRP or CARP router uses the VIP's virtual MAC address. */
        .in[VIEW_VIP] = {"a VRRP or CARP router uses its virtual MAC address {detail}, so {node} does not "
                         "hold it (choose another number with --vmac)"},
        VMAC_CONFLICT,
    },
    [CONDITION_VMAC_DEFENDED] = {
        .code = "vmac-conflict",
        VMAC_CONFLICT,
    },
    [CONDITION_ADDRESS_TAKEN] = {
        .code = "address-conflict",
        /** VIEW_VIP: A host outside the cluster has the VIP's address. */
        .in[VIEW_VIP] = {"address conflict: host {detail} has it, so {node} does not take it"},
        .in[VIEW_ADDRESS] = {"Address conflict: host {detail} has the address, or is about to take it. "
                             "{node} does not take it, and probes again every 5 s."},
        CONFLICT_PROBLEM("has the address (vipd waits until it is free)"),
    },
    [CONDITION_RIVAL_ANSWERS] = {
        .code = "address-conflict",
        .in[VIEW_VIP] = {"address conflict: host {detail} answers for it, and may have taken over while "
                         "{node} was off"},
        .in[VIEW_ADDRESS] = {"Address conflict: host {detail} answers for the address. It may be a node that "
                             "took over while {node} was off, so {node} does not take the address, and "
                             "probes again every 5 s. Repair the network between the nodes. If one side has "
                             "removed the other's nodes, reset the outdated side. If that host "
                             "is no node, take the VIP anyway with: vipctl vip set {vip} --probe no"},
        CONFLICT_PROBLEM("answers for it, and may be a node that has taken over (vipd waits until it is gone)"),
    },
    [CONDITION_ADDRESS_TAKEN_FIRST] = {
        .code = "address-conflict",
        .in[VIEW_VIP] = {"address conflict: {detail} had it first; to let {node} take it: vipctl vip set "
                         "{vip} --when-free"},
        .in[VIEW_ADDRESS] = {"Address conflict: host {detail} had the address when the VIP was added. "
                             "{node} does not take it, even if that host stops replying. Once that host "
                             "has given up the address, run: vipctl vip set {vip} --when-free"},
        CONFLICT_PROBLEM("had the address first (vipd takes it only after vipctl vip set --when-free)"),
    },
    [CONDITION_EVERY_ADDRESS_TAKEN] = {
        .code = "address-conflict",
        .in[VIEW_VIP] = {"address conflict: host {detail} has it, so {node} does not take it (that host "
                         "answers for every address: --probe no skips the probe)"},
        .in[VIEW_ADDRESS] = {"Address conflict: host {detail} has the address, or is about to take it. "
                             "{node} does not take it, and probes again every 5 s. That host replies for "
                             "every address. To take the VIP anyway: vipctl vip set {vip} --probe no"},
        CONFLICT_PROBLEM("replies for every address (vipctl vip set --probe no takes it anyway)"),
    },
    [CONDITION_ADDRESS_YIELDED] = {
        .code = "address-conflict",
        .in[VIEW_VIP] = {"address conflict: host {detail} announces it, so {node} released it"},
        .in[VIEW_ADDRESS] = {"Address conflict: host {detail} announces the address. {node} has released "
                             "it until that host has been silent for 30 s. To take it back now: vipctl vip"
                             " set {vip} --conflict defend"},
        CONFLICT_PROBLEM("announces the address (vipd has released it)"),
    },
    [CONDITION_ADDRESS_DEFENDED] = {
        .code = "address-conflict",
        .in[VIEW_ADDRESS] = {"Address conflict: host {detail} also announces the address. {node} defends "
                             "it by announcing it again."},
        .in[VIEW_SERVING] = {"another host keeps announcing its address, so clients do not reach {node}"},
        CONFLICT_PROBLEM("announces the address (vipd defends it)"),
    },
    [CONDITION_NO_QUORUM] = {
        .code = "no-quorum",
        .effects = EFFECT_HIDES_STATE,
        /** VIEW_NODE: The node that answered has no quorum and receives no heartbeats from the listed
         * node. */
        .in[VIEW_NODE] = {"unreachable from this node"},
        /** VIEW_VIP: The node that answered has no quorum, so it does not know the state of the VIP. */
        .in[VIEW_VIP] = {"unknown: this node has no quorum"},
    },
    [CONDITION_OWNER_UNHEARD] = {
        .code = "owner-unreachable",
        .effects = EFFECT_HIDES_STATE,
        .in[VIEW_VIP] = {"unknown: its owner {node} is unreachable"},
    },
    [CONDITION_OWNER_UNHEARD_WITHOUT_QUORUM] = {
        .code = "no-quorum",
        .effects = EFFECT_HIDES_STATE,
        .in[VIEW_VIP] = {"unknown: its owner {node} is unreachable, and this node has no quorum"},
    },
    [CONDITION_NO_NODE_PASSES_CHECKS] = {
        .code = "no-node-passes-checks",
        /** VIEW_VIP: No node can hold the VIP. At least one node does not pass a required health check, and
         * any nodes that pass are ruled out for other reasons. */
        .in[VIEW_VIP] = {"no node that passes its checks can hold it now (vipctl explain vip {vip})"},
    },
    [CONDITION_NO_ELIGIBLE_NODE] = {
        .code = "no-eligible-node",
        /** VIEW_VIP: No node can hold the VIP. `vipctl explain vip` gives the reason for each node. */
        .in[VIEW_VIP] = {"no node can hold it now (vipctl explain vip {vip})"},
    },
    [CONDITION_CHOOSING_NODE] = {
        .code = "choosing-node",
        .effects = EFFECT_DELAYS_MOVE,
        /** VIEW_VIP: The change is committed, and the leader has not chosen an owner yet. */
        .in[VIEW_VIP] = {"the leader is choosing a node"},
    },
    [CONDITION_AWAITING_CLIENTS] = {
        .code = "moving",
        .in[VIEW_WAIT] = {"{vip} is held by {node}, but it is not known yet whether its ports work there"},
    },
    [CONDITION_AWAITING_UNIT_STOP] = {
        .code = "moving",
        .effects = EFFECT_DELAYS_MOVE,
        /** VIEW_VIP: The old owner has yet to release the VIP, or the new owner has yet to take it. */
        .in[VIEW_VIP] = {"waiting for {detail} to stop {units} and release it"},
    },
    [CONDITION_AWAITING_RELEASE] = {
        .code = "moving",
        .effects = EFFECT_DELAYS_MOVE,
        .in[VIEW_VIP] = {"waiting for {detail} to release it, or for its lease to expire"},
    },
    [CONDITION_AWAITING_HOOK] = {
        .code = "moving",
        .effects = EFFECT_DELAYS_MOVE,
        .in[VIEW_VIP] = {"{node} is waiting for the before-take hook {detail}"},
    },
    [CONDITION_ATTACHING] = {
        .code = "attaching",
        .effects = EFFECT_DELAYS_MOVE,
        /** VIEW_VIP: The owner is running the VIP's attach program. */
        .in[VIEW_VIP] = {"{node} is running {program} to make the provider route the VIP to it"},
    },
    [CONDITION_TAKING] = {
        .code = "moving",
        .effects = EFFECT_DELAYS_MOVE,
        .in[VIEW_VIP] = {"{node} is taking it"},
    },
    [CONDITION_UNITS_STARTING] = {
        .code = "moving",
        .in[VIEW_WAIT] = {"{vip} is held by {node}, but {units} is not active yet there"},
        .in[VIEW_SERVING] = {"{units} is starting on {node}, and does not work yet"},
        .problem = {.command = "journalctl -u vipd{unit_options}  # on {node}"},
    },
    [CONDITION_AWAITING_PROVIDER] = {
        .code = "attaching",
        .in[VIEW_WAIT] = {"{vip} is held, but program {program} has not exited yet"},
    },
    [CONDITION_AWAITING_DRY_RUN] = {
        .code = "moving",
        .in[VIEW_WAIT] = {"{vip} is about to move to {detail}, after a dry run of program {program} there"},
    },
    [CONDITION_NOT_IN_NODES] = {
        .code = "not-in-nodes",
        /** VIEW_PLACEMENT: The node is not in the VIP's list of nodes. */
        .in[VIEW_PLACEMENT] = {"not in the VIP's list of nodes"},
    },
    [CONDITION_APART] = {
        .code = "apart-from",
        /** VIEW_PLACEMENT: The node has a VIP that this VIP must be kept apart from. */
        .in[VIEW_PLACEMENT] = {"has a VIP that this VIP must be kept apart from"},
    },
    [CONDITION_PINNED_ELSEWHERE] = {
        .code = "pinned-elsewhere",
        /** VIEW_PLACEMENT: The VIP is pinned to another node. */
        .in[VIEW_PLACEMENT] = {"the VIP is pinned to another node"},
    },
    [CONDITION_RETURNING_ELSEWHERE] = {
        .code = "returning-elsewhere",
        /** VIEW_PLACEMENT: The VIP returns to the node it had before the cluster restart or maintenance. */
        .in[VIEW_PLACEMENT] = {"the VIP returns to the node it had before the cluster restart or "
                               "maintenance"},
    },
    [CONDITION_GROUP_ELSEWHERE] = {
        .code = "group-elsewhere",
        /** VIEW_PLACEMENT: The VIP's group is on another node. */
        .in[VIEW_PLACEMENT] = {"the VIP's group is on another node"},
    },
    [CONDITION_GROUP_INELIGIBLE] = {
        .code = "group-ineligible",
        /** VIEW_PLACEMENT: One of the other VIPs in the group cannot be on this node, and a group stays
         * together. */
        .in[VIEW_PLACEMENT] = {"cannot hold another VIP of the same group"},
    },
    [CONDITION_LESS_PREFERRED] = {
        .code = "less-preferred",
        /** VIEW_PLACEMENT: Another node is preferred. */
        .in[VIEW_PLACEMENT] = {"another node is preferred"},
    },
    [CONDITION_NO_REASON_TO_MOVE] = {
        .code = "no-reason-to-move",
        /** VIEW_PLACEMENT: The node is eligible, but the VIP has no reason to move. */
        .in[VIEW_PLACEMENT] = {"eligible, but the VIP has no reason to move"},
    },
    [CONDITION_MORE_VIPS] = {
        .code = "more-vips",
        /** VIEW_PLACEMENT: Another node has fewer VIPs. */
        .in[VIEW_PLACEMENT] = {"another node has fewer VIPs"},
    },
    [CONDITION_TIE] = {
        .code = "tie",
        /** VIEW_PLACEMENT: The node is as suitable as the chosen node, which won the tie. */
        .in[VIEW_PLACEMENT] = {"equally suitable, but another node comes first"},
    },
    [CONDITION_LAST_RESORT] = {
        .code = "last-resort",
        /** VIEW_PLACEMENT: The owner keeps the VIP although a required check fails, because no other node can
         * hold the VIP. */
        .in[VIEW_PLACEMENT] = {"a required check fails, but no other node can hold the VIP"},
    },
    [CONDITION_BACKENDS_FAIL] = {
        .code = "all-failed",
        .in[VIEW_SERVING] = {"all backends of service {detail} fail"},
        .problem = {.command = "vipctl service show {detail}"},
    },
    [CONDITION_BACKENDS_DRAINED] = {
        .code = "all-drained",
        .in[VIEW_SERVING] = {"all backends of service {detail} are drained"},
        .problem = {.command = "vipctl service show {detail}"},
    },
    [CONDITION_BACKENDS_SILENT] = {
        .code = "backend-route-missing",
        .in[VIEW_SERVING] = {"no backend of service {detail} answers the clients that {node} forwards"},
        .problem = {.command = "vipctl service show {detail}"},
    },
    [CONDITION_CLIENTS_REFUSED] = {
        .code = "clients-refused",
        /** VIEW_MOVE: The VIP moved because its server [had stopped listening](../configure/health.md#restart-a-server). */
        .in[VIEW_MOVE] = {"the server on {node} stopped listening, as check {detail} confirmed"},
    },
    [CONDITION_ROLE_BARRED] = {
        .code = "role-barred",
        /** VIEW_REQUIREMENT: The node is barred from the VIPs of a role check. */
        /** VIEW_PLACEMENT: The node is a former primary, or passes a role check beside the primary, so it may be a
         * [stale primary](../repair/bars.md). */
        .in[VIEW_PLACEMENT] = {"barred, because it may be a stale primary"},
    },
    [CONDITION_LINK_FLAPPING] = {
        .code = "link-flapping",
        /** VIEW_PLACEMENT: The node's interface for the address [keeps going down](../configure/vips.md#an-interface-keeps-going-down). */
        .in[VIEW_PLACEMENT] = {"its interface keeps going down"},
        /** VIEW_MOVE: The VIP moved because its interface kept going down. */
        .in[VIEW_MOVE] = {"the interface on {node} kept going down"},
    },
    [CONDITION_PORT_DEAD] = {
        .code = "clients-refused",
        /** VIEW_PLACEMENT: A port that the VIP's clients use fails on the node. */
        .in[VIEW_PLACEMENT] = {"a port that clients use fails there", .code = "port-failing"},
        .in[VIEW_MOVE] = {"a port that clients use failed on {node}"},
        .in[VIEW_SERVING] = {"its clients get no answer on {node} at {detail}",
                             .code = "vip-not-serving"},
        .problem = {.command = "ss -tulnp  # on {node}"},
    },
    [CONDITION_GATEWAY_LOST] = {
        .code = "gateway-lost",
        /** VIEW_PLACEMENT: The VIP is stateless, and the node's gateway has stopped answering its pings. */
        .in[VIEW_PLACEMENT] = {"its gateway has stopped answering its pings"},
        /** VIEW_MOVE: The VIP moved because the gateway had stopped answering the pings of its node, but not those of another. */
        .in[VIEW_MOVE] = {"the gateway stopped answering {node}"},
    },
    [CONDITION_CLIENTS_UNANSWERED] = {
        .code = "clients-unanswered",
        .effects = EFFECT_LAST_CHOICE,
        /** VIEW_PLACEMENT: After a planned move to the node, the VIP's clients got no answer. This occurs only during an upgrade. */
        .in[VIEW_PLACEMENT] = {"its clients got no answer there"},
        .in[VIEW_WAIT] = {"{vip} is held by {node}, but its clients get no answer there"},
        /** VIEW_MOVE: A planned move of the VIP was undone, because one of its ports failed on the new node. */
        .in[VIEW_MOVE] = {"a port failed on {node} right after the move there"},
        .in[VIEW_SERVING] = {"its clients have had no answer since it moved to {node}; check the server and the firewall there",
                             .code = "vip-not-serving"},
        .problem = {.command = "ss -tulnp  # on {node}"},
    },
};
/* clang-format on */
static_assert(countof(CONDITION_TYPES) == CONDITION_KINDS_N, "each kind of condition has a row");
