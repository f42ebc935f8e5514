# tests/layers/reference_tables.py copies this file from cluster-examples/monitoring/vipd.rules.yml.
# Prometheus alerts for vipd. docs/repair/alerts.md explains what each one means, and what to do about it.
#
# The severity "page" wakes the person on call, "ticket" can wait until the next working day, and "info" needs no action.
# The rules take the cluster's state only from nodes that have a quorum, because a node that is cut off has an outdated view.
# A paused VIP (vipctl vip pause) raises no alert for its server. The metrics of checks and services do not name their VIPs, so while
# any VIP is paused, those rules fire only if vipd itself reports their problem.
groups:
  - name: vipd
    rules:
      # The metric waits for an ordinary failover itself, so this rule needs no "for".
      # If the quorum or all nodes are lost next, the second part keeps the page open until the rules for that have fired.
      # The third part does so while a new leader finds out that the VIP is still down.
      - alert: VipOutage
        expr: |
          max by (cluster, vip) (vipd_vip_outage) == 1
          or (
            max by (cluster, vip) (ALERTS{alertname="VipOutage", alertstate="firing"})
            and on (cluster, vip) last_over_time(vipd_vip_outage[1m])
            unless on (cluster, vip) vipd_vip_outage
            unless on (cluster) vipd_quorum == 1
          )
          or (
            max by (cluster, vip) (ALERTS{alertname="VipOutage", alertstate="firing"})
            and max by (cluster, vip) (max_over_time(vipd_vip_outage[15s])) == 1
            and max by (cluster, vip) (vipd_vip_serving) == 0
          )
        labels: {severity: page}
        annotations:
          summary: "The clients of VIP {{ $labels.vip }} are not served"
          action: "vipctl status"

      - alert: VipUnheld
        expr: |
          max by (cluster) (vipd_vips{state="unheld"} and ignoring (state) vipd_quorum == 1) > 0
          unless on (cluster) (vipd_vip_paused == 1 unless on (cluster) vipd_vip_outage == 1)
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} VIPs of cluster {{ $labels.cluster }} are not held by any node"
          action: "vipctl status lists the VIPs; vipctl explain vip NAME shows the reason"

      - alert: VipNotServing
        expr: max by (cluster, vip) (vipd_vip_serving == 0 and vipd_vip_held == 1 unless vipd_vip_paused == 1)
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "VIP {{ $labels.vip }} is held, but is not serving its clients"
          action: "vipctl status names the check, unit or service that fails"

      - alert: VipUnreached
        expr: max by (cluster, vip) (vipd_vip_reached) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "VIP {{ $labels.vip }} is held, but other nodes cannot reach it"
          action: "vipctl explain vip {{ $labels.vip }}; vipctl vip move {{ $labels.vip }}"

      - alert: VipUnitFails
        expr: max by (cluster, vip) (vipd_vip_unit_failed unless vipd_vip_paused == 1) == 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "VIP {{ $labels.vip }} is held, but its systemd unit is not running"
          action: "vipctl doctor; journalctl -u vipd on the VIP's node"

      # Nobody is paged while every enabled VIP is held, which stateless VIPs and pairs allow.
      # The last part keeps the alert firing if the last node fails too, so that the page stays open.
      - alert: VipdNoMajority
        expr: |
          (
            max by (cluster) (vipd_quorum) == 0
            unless max by (cluster) (vipd_served_without_quorum) == 1
            unless (
              count by (cluster) (vipd_vip_held == 1)
              unless count by (cluster) (max by (cluster, vip) (vipd_vip_held) == 0 unless max by (cluster, vip) (vipd_vip_outage))
            )
          )
          or (count by (cluster) (ALERTS{alertname="VipdNoMajority", alertstate="firing"}) unless on (cluster) vipd_quorum)
        for: 6s
        labels: {severity: page}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no quorum: all VIPs may be down"
          action: "vipctl doctor on any node; start the nodes that are down, or repair the network between them"

      # Every other page needs a running vipd. A cluster is known from its targets, or from its metrics of the last day.
      # The second part keeps the alert firing until the other rules can take over, so that one outage is one page.
      - alert: VipdClusterSilent
        expr: |
          (count by (cluster) (up{job="vipd"} or last_over_time(vipd_up[1d])) unless on (cluster) vipd_up == 1)
          or (
            count by (cluster) (ALERTS{alertname="VipdClusterSilent", alertstate="firing"})
            unless count_over_time((max by (cluster) (vipd_up) == 1)[20s:5s]) >= 4
          )
        for: 6s
        labels: {severity: page}
        annotations:
          summary: "No node of cluster {{ $labels.cluster }} reports: all VIPs may be down"
          action: "check the hosts' power and network; systemctl status vipd vipd-web on each node"

      # A node without a quorum has no vipd_vip_outage for the VIPs that it does not hold, unless they are disabled.
      # The second part keeps the alert firing until the VIP is held without a quorum, or VipOutage can take over.
      - alert: VipDownWithoutQuorum
        expr: |
          (
            (max by (cluster, vip) (vipd_vip_held) == 0 unless max by (cluster, vip) (vipd_vip_outage))
            and on (cluster) max by (cluster) (vipd_quorum) == 0
          )
          or (
            max by (cluster, vip) (ALERTS{alertname="VipDownWithoutQuorum", alertstate="firing"})
            and on (cluster, vip) last_over_time(vipd_vip_held[1m])
            unless on (cluster, vip) (vipd_vip_held == 1 and on (cluster) max by (cluster) (vipd_quorum) == 0)
            unless on (cluster) count_over_time((max by (cluster) (vipd_quorum) == 1)[20s:5s]) >= 4
          )
        for: 6s
        labels: {severity: page}
        annotations:
          summary: "No node reports that it holds VIP {{ $labels.vip }}, and the cluster has no quorum"
          action: "vipctl status on any node"

      - alert: VipdServedWithoutQuorum
        expr: max by (cluster) (vipd_quorum) == 0 unless on (cluster) ALERTS{alertname="VipdNoMajority"}
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no quorum, but its VIPs are still held"
          action: "vipctl status on any node; start the nodes that are down, or repair the network between them"

      - alert: VipdNoLeader
        expr: max by (cluster) (vipd_leader) == 0 unless on (cluster) ALERTS{alertname="VipdServedWithoutQuorum"}
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no leader: no VIP can move"
          action: "vipctl doctor on any node"

      # During an update of the Helm chart, two pods report one node's figures. So the rules that add figures take each instance once.
      - alert: VipHeldTwice
        expr: sum by (cluster, vip) (max by (cluster, vip, instance) (vipd_vip_held)) > 1
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Two nodes report that they hold VIP {{ $labels.vip }}"
          action: "check whether the metrics are stale (VipdFiguresMissing); if not, this is a split brain: run vipctl doctor on both nodes, and stop vipd on one"

      - alert: VipdNodeDown
        expr: min by (cluster, node) (vipd_node_up and ignoring (node) vipd_quorum == 1) == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Node {{ $labels.node }} is down or unreachable"
          action: "systemctl status vipd and vipctl doctor on that node; vipctl node remove if it is gone for good"

      - alert: VipdNotRedundant
        expr: max by (cluster) (vipd_survives) == 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The loss of one more node would leave VIPs of cluster {{ $labels.cluster }} without a holder"
          action: "vipctl status shows which node and which VIPs"

      - alert: VipdFiguresMissing
        expr: vipd_up == 0 or up{job="vipd"} == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} provides no vipd metrics"
          action: "systemctl status vipd vipd-web on that node"

      - alert: VipdFiguresOld
        expr: time() - node_textfile_mtime_seconds{file=~".*vipd.prom"} > 120
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The vipd metrics file on {{ $labels.instance }} is no longer updated"
          action: "systemctl status vipd-metrics.timer vipd-metrics.service on that node"

      # This rule reports every cause that has no rule of its own. Only the leader has the metric, so the first
      # part bridges a change of the leader. The other two parts wait longer, because planned work has those causes.
      - alert: VipdProblem
        expr: |
          max_over_time(max by (cluster, cause, severity) (vipd_problems{
            cause!~"vip-unheld|vip-move-overdue|vip-not-serving|vip-unreachable|node-down|node-stopped",
            cause!~"check-failing|port-failing|role-missing|role-duplicated|backend-failing|backends-failing|backend-role-duplicated",
            cause!~"node-drained|maintenance-interrupted|mixed-versions|key-rotation-unfinished"
          } > 0)[30s:5s])
          or count_over_time(max by (cluster, cause, severity) (vipd_problems{cause=~"node-drained|maintenance-interrupted"} > 0)[16m:1m]) >= 15
          or count_over_time(max by (cluster, cause, severity) (vipd_problems{cause=~"mixed-versions|key-rotation-unfinished"} > 0)[62m:1m]) >= 60
        for: 2m30s
        labels:
          severity: '{{ if eq $labels.severity "critical" }}page{{ else }}ticket{{ end }}'
        annotations:
          summary: "Cluster {{ $labels.cluster }} has the problem {{ $labels.cause }}"
          action: "vipctl status names what is affected; docs/reference/causes.md explains the cause"

      - alert: VipMovedUnplanned
        expr: sum by (cluster, reason) (increase(vipd_moves_total{reason=~"crash|health"}[5m])) > 0
        labels: {severity: info}
        annotations:
          summary: "VIPs of cluster {{ $labels.cluster }} have moved: {{ $labels.reason }}"
          action: "vipctl history --since 10m"

      - alert: VipdNodeFlaps
        expr: sum by (cluster, node) (max by (cluster, node, instance) (increase(vipd_fences_total[1h]))) > 3
        labels: {severity: ticket}
        annotations:
          summary: "Node {{ $labels.node }} was fenced repeatedly within an hour"
          action: "vipctl history --node {{ $labels.node }}; check the node's network, load and disk; vipctl drain {{ $labels.node }} until the fault is fixed"

      - alert: VipdLeaderFlaps
        expr: sum by (cluster) (max by (cluster, instance) (increase(vipd_elections_total[1h]))) > 5
        labels: {severity: ticket}
        annotations:
          summary: "Cluster {{ $labels.cluster }} changes its leader repeatedly"
          action: "vipctl doctor on each voter; look for a slow disk or packet loss; see docs/reference/timing.md"

      - alert: VipdLoopLate
        expr: histogram_quantile(0.99, sum by (cluster, instance, le) (rate(vipd_loop_delay_seconds_bucket[10m]))) > 0.05
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "vipd on {{ $labels.instance }} is waiting too long for a CPU: {{ $value }} s"
          action: "check that host for other real-time processes and for overcommitted CPUs; see docs/reference/timing.md"

      - alert: VipdCheckFails
        expr: |
          vipd_check_up == 0
          unless on (cluster) (vipd_vip_paused == 1 unless on (cluster) vipd_problems{cause="check-failing"} > 0)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Check {{ $labels.check }} fails on {{ $labels.instance }}"
          action: "vipctl check show {{ $labels.check }}"

      # One fault of a node is one alert, however many VIPs have the port. If it takes a VIP down, VipOutage pages.
      - alert: VipdPortFails
        expr: count by (cluster, instance, protocol, port) (vipd_vip_port_ready == 0 unless ignoring (protocol, port) vipd_vip_paused == 1)
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "Port {{ $labels.port }}/{{ $labels.protocol }} of {{ $value }} VIPs fails on {{ $labels.instance }}"
          action: "vipctl status names the VIPs and the sign; start the server on that node, or open its firewall"

      - alert: VipdRoleMissing
        expr: |
          max by (cluster, check) (vipd_check_role_holders) == 0
          unless on (cluster) (vipd_vip_paused == 1 unless on (cluster) vipd_problems{cause="role-missing"} > 0)
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "No node has the role of check {{ $labels.check }}"
          action: "vipctl check show {{ $labels.check }}"

      - alert: VipdRoleSplit
        expr: max by (cluster, check) (vipd_check_role_holders) > 1 or max by (cluster, service) (vipd_service_role_holders) > 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} servers have the role of {{ $labels.check }}{{ $labels.service }}, which only one should have"
          action: "vipctl status"

      - alert: VipdBgpSessionDown
        expr: vipd_bgp_session_up == 0 or vipd_bgp_session_faulty == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "The BGP session of {{ $labels.instance }} with {{ $labels.neighbor }} is down or faulty"
          action: "vipctl bgp"

      - alert: VipdBgpNoSession
        expr: max by (cluster) (vipd_bgp_session_up) == 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "No node has a BGP session, so routers may have no route to the VIPs"
          action: "vipctl bgp"

      - alert: VipdHookFails
        expr: increase(vipd_hooks_failed_total[15m]) + increase(vipd_hooks_dropped_total[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Hooks are failing on {{ $labels.instance }}"
          action: "vipctl hook list and journalctl -u vipd on that node"

      - alert: VipdBackendDown
        expr: |
          vipd_backend_up == 0
          unless on (cluster) (vipd_vip_paused == 1 unless on (cluster) vipd_problems{cause="backend-failing"} > 0)
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Backend {{ $labels.backend }} of service {{ $labels.service }} is failing its health check"
          action: "vipctl service show {{ $labels.service }}"

      - alert: VipdServiceDown
        expr: |
          min by (cluster, service) (vipd_service_up) == 0
          unless on (cluster) (vipd_vip_paused == 1 unless on (cluster) vipd_problems{cause="backends-failing"} > 0)
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "No backend of service {{ $labels.service }} passes its check"
          action: "vipctl service show {{ $labels.service }}"

      # irate() reads only the last two samples, so drops that have ended page nobody.
      - alert: VipdServiceRefuses
        expr: |
          sum by (cluster, reason) (
            irate(vipd_service_dropped_packets_total{reason="no_port"}[5m])
            or irate(vipd_service_dropped_packets_total{reason="no_backend"}[5m])
            unless on (cluster) (vipd_vip_paused == 1 unless on (cluster) vipd_problems{cause="vip-not-serving"} > 0)
          ) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Clients of a service are not served: {{ $labels.reason }}"
          action: "vipctl service list"

      - alert: VipdWrongKey
        expr: increase(vipd_connections_unproven_total[15m]) > 10
        labels: {severity: ticket}
        annotations:
          summary: "A host connects to vipd on {{ $labels.instance }} without the cluster key"
          action: "journalctl -u vipd on that node shows the address; it belongs to a node with an old key (vipctl key list), or to an unknown host"
