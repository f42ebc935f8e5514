# Alerts of cluster-examples/monitoring/vipd.rules.yml on figures that were made up: promtool test rules
rule_files: [../../../cluster-examples/monitoring/vipd.rules.yml]
evaluation_interval: 15s
tests:
  - name: a cluster that is well, of which c is cut off and has its own view
    interval: 15s
    input_series:
      - {series: 'vipd_up{cluster="p", instance="a"}', values: '1x400'}
      - {series: 'vipd_up{cluster="p", instance="c"}', values: '1x400'}
      - {series: 'vipd_quorum{cluster="p", instance="a"}', values: '1x400'}
      - {series: 'vipd_quorum{cluster="p", instance="c"}', values: '0x400'}
      - {series: 'vipd_leader{cluster="p", instance="a"}', values: '1x400'}
      - {series: 'vipd_leader{cluster="p", instance="c"}', values: '0x400'}
      - {series: 'vipd_survives{cluster="p", instance="a"}', values: '1x400'}
      - {series: 'vipd_survives{cluster="p", instance="c"}', values: '0x400'}
      - {series: 'vipd_vips{cluster="p", instance="a", state="unheld"}', values: '0x400'}
      - {series: 'vipd_vips{cluster="p", instance="c", state="unheld"}', values: '9x400'}
      - {series: 'vipd_node_up{cluster="p", instance="a", node="b"}', values: '1x400'}
      - {series: 'vipd_node_up{cluster="p", instance="c", node="b"}', values: '0x400'}
      - {series: 'vipd_vip_held{cluster="p", instance="a", vip="web"}', values: '1x400'}
      - {series: 'vipd_vip_reached{cluster="p", instance="a", vip="web"}', values: '1x400'}
      - {series: 'vipd_vip_reached{cluster="p", instance="c", vip="web"}', values: '0x400'}
      - {series: 'vipd_vip_held{cluster="p", instance="c", vip="web"}', values: '0x400'}
      - {series: 'vipd_fences_total{cluster="p", instance="a", node="c"}', values: '0x40 1x360'}
      - {series: 'vipd_elections_total{cluster="p", instance="a"}', values: '0x40 1x360'}
      - {series: 'vipd_moves_total{cluster="p", instance="a", reason="drain"}', values: '0x40 1x360'}
      - {series: 'vipd_service_dropped_packets_total{cluster="p", instance="a", reason="not_allowed"}', values: '0+5x400'}
      - {series: 'vipd_service_dropped_packets_total{cluster="p", instance="a", reason="no_backend"}', values: '0x110 5x290'}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 30m, exp_samples: []}
      - {expr: 'ALERTS', eval_time: 90m, exp_samples: []}

  - name: the server of a paused VIP is down for ten minutes, and still is when the pause ends
    interval: 15s
    input_series:
      - {series: 'vipd_vip_paused{cluster="p", instance="a", vip="db"}', values: '1x40 0x40'}
      - {series: 'vipd_vip_held{cluster="p", instance="a", vip="db"}', values: '1x80'}
      - {series: 'vipd_vip_serving{cluster="p", instance="a", vip="db"}', values: '0x80'}
      - {series: 'vipd_vip_port_ready{cluster="p", instance="a", vip="db", protocol="tcp", port="5432"}', values: '0x80'}
      - {series: 'vipd_check_up{cluster="p", instance="a", check="server"}', values: '0x80'}
      - {series: 'vipd_check_role_holders{cluster="p", instance="a", check="primary"}', values: '0x80'}
      - {series: 'vipd_backend_up{cluster="p", instance="a", service="sql", backend="x"}', values: '0x80'}
      - {series: 'vipd_service_up{cluster="p", instance="a", service="sql"}', values: '0x80'}
      - {series: 'vipd_service_dropped_packets_total{cluster="p", instance="a", reason="no_backend"}', values: '0+5x80'}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 18m, exp_samples: [{labels: '{}', value: 7}]}

  - name: a paused VIP is released until its database is back, and the pause ends first
    interval: 15s
    input_series:
      - {series: 'vipd_vip_paused{cluster="p", instance="a", vip="db"}', values: '1x20 0x20'}
      - {series: 'vipd_vips{cluster="p", instance="a", state="unheld"}', values: '1x40'}
      - {series: 'vipd_quorum{cluster="p", instance="a"}', values: '1x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="VipUnheld"}', eval_time: 4m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="VipUnheld", alertstate="firing"})', eval_time: 8m, exp_samples: [{labels: '{}', value: 1}]}

  - name: another database loses its primary while a VIP is paused
    interval: 15s
    input_series:
      - {series: 'vipd_vip_paused{cluster="p", instance="a", vip="web"}', values: '1x20'}
      - {series: 'vipd_check_role_holders{cluster="p", instance="a", check="primary"}', values: '0x20'}
      - {series: 'vipd_problems{cluster="p", instance="a", cause="role-missing", severity="warning"}', values: '1x20'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 2m
        exp_samples: [{labels: '{alertname="VipdRoleMissing"}', value: 1}]

  - name: a standby fails a port of two VIPs
    interval: 15s
    input_series:
      - {series: 'vipd_vip_port_ready{cluster="p", instance="a", vip="web", protocol="tcp", port="80"}', values: '1x20'}
      - {series: 'vipd_vip_port_ready{cluster="p", instance="b", vip="web", protocol="tcp", port="80"}', values: '0x20'}
      - {series: 'vipd_vip_port_ready{cluster="p", instance="b", vip="shop", protocol="tcp", port="80"}', values: '0x20'}
    promql_expr_test:
      - expr: 'count by (alertname, instance, port, severity) (ALERTS{alertstate="firing"})'
        eval_time: 2m
        exp_samples: [{labels: '{alertname="VipdPortFails", instance="b", port="80", severity="ticket"}', value: 1}]

  - name: a node dies for good, and what remains would not survive another one
    interval: 15s
    input_series:
      - {series: 'vipd_quorum{cluster="p", instance="a"}', values: '1x100'}
      - {series: 'vipd_up{cluster="p", instance="a"}', values: '1x100'}
      - {series: 'vipd_survives{cluster="p", instance="a"}', values: '1x8 0x92'}
      - {series: 'vipd_node_up{cluster="p", instance="a", node="b"}', values: '1x8 0x92'}
      - {series: 'vipd_moves_total{cluster="p", instance="a", reason="crash"}', values: '0x8 4x92'}
      - {series: 'vipd_vips{cluster="p", instance="a", state="unheld"}', values: '0x8 1x92'}
      - {series: 'up{job="vipd", cluster="p", instance="b"}', values: '1x8 0x92'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{alertname="VipMovedUnplanned"}', value: 1}, {labels: '{alertname="VipUnheld"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="VipUnheld"}', value: 1}
          - {labels: '{alertname="VipdNodeDown"}', value: 1}
          - {labels: '{alertname="VipdNotRedundant"}', value: 1}
          - {labels: '{alertname="VipdFiguresMissing"}', value: 1}
    alert_rule_test:
      - alertname: VipdNodeDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: {cluster: p, node: b, severity: ticket}
            exp_annotations:
              summary: Node b is down or unreachable
              action: systemctl status vipd and vipctl doctor on that node; vipctl node remove if it is gone for good

  - name: the application of web is dead on every node, mail works, and old is disabled
    interval: 15s
    input_series:
      - {series: 'vipd_vip_held{cluster="p", instance="a", vip="web"}', values: '1x20'}
      - {series: 'vipd_vip_serving{cluster="p", instance="a", vip="web"}', values: '1x4 0x16'}
      - {series: 'vipd_vip_held{cluster="p", instance="a", vip="mail"}', values: '1x20'}
      - {series: 'vipd_vip_serving{cluster="p", instance="a", vip="mail"}', values: '1x20'}
      - {series: 'vipd_vip_held{cluster="p", instance="a", vip="old"}', values: '0x20'}
      - {series: 'vipd_vip_serving{cluster="p", instance="a", vip="old"}', values: '0x20'}
    promql_expr_test:
      - expr: count by (alertname, vip, severity) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{alertname="VipNotServing", vip="web", severity="page"}', value: 1}]

  - name: the majority is lost
    interval: 15s
    input_series:
      - {series: 'vipd_quorum{cluster="p", instance="a"}', values: '1x4 0x40'}
      - {series: 'vipd_leader{cluster="p", instance="a"}', values: '1x4 0x40'}
      - {series: 'vipd_vips{cluster="p", instance="a", state="unheld"}', values: '0x4 3x40'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{alertname="VipdNoMajority"}', value: 1}, {labels: '{alertname="VipdNoLeader"}', value: 1}]

  - name: the majority is lost; db is down, web is stateless and held, and old is disabled
    interval: 15s
    input_series:
      - {series: 'vipd_quorum{cluster="p", instance="a"}', values: '1x4 0x8'}
      - {series: 'vipd_vip_held{cluster="p", instance="a", vip="db"}', values: '1x4 0x8'}
      - {series: 'vipd_vip_outage{cluster="p", instance="a", vip="db"}', values: '0x4 stale'}
      - {series: 'vipd_vip_held{cluster="p", instance="a", vip="web"}', values: '1x13'}
      - {series: 'vipd_vip_outage{cluster="p", instance="a", vip="web"}', values: '0x13'}
      - {series: 'vipd_vip_held{cluster="p", instance="a", vip="old"}', values: '0x13'}
      - {series: 'vipd_vip_outage{cluster="p", instance="a", vip="old"}', values: '0x13'}
    promql_expr_test:
      - expr: count by (alertname, vip) (ALERTS{alertstate="firing", vip!=""})
        eval_time: 2m
        exp_samples: [{labels: '{alertname="VipDownWithoutQuorum", vip="db"}', value: 1}]

  - name: the majority is lost, but all VIPs are stateless and served
    interval: 15s
    input_series:
      - {series: 'vipd_quorum{cluster="p", instance="a"}', values: '1x4 0x40'}
      - {series: 'vipd_leader{cluster="p", instance="a"}', values: '1x4 0x40'}
      - {series: 'vipd_served_without_quorum{cluster="p", instance="a"}', values: '0x4 1x40'}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{alertname="VipdServedWithoutQuorum", severity="ticket"}', value: 1}]

  - name: the majority is lost; a keeps db for ten minutes, and old is disabled
    interval: 15s
    input_series:
      - {series: 'vipd_quorum{cluster="p", instance="a"}', values: '1x4 0x60'}
      - {series: 'vipd_leader{cluster="p", instance="a"}', values: '1x4 0x60'}
      - {series: 'vipd_vip_held{cluster="p", instance="a", vip="db"}', values: '1x44 0x20'}
      - {series: 'vipd_vip_outage{cluster="p", instance="a", vip="db"}', values: '0x44 stale'}
      - {series: 'vipd_vip_held{cluster="p", instance="a", vip="old"}', values: '0x65'}
      - {series: 'vipd_vip_outage{cluster="p", instance="a", vip="old"}', values: '0x65'}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{alertname="VipdServedWithoutQuorum", severity="ticket"}', value: 1}]
      - expr: count by (severity) (ALERTS{alertstate="firing", alertname=~"VipdNoMajority|VipdServedWithoutQuorum"})
        eval_time: 14m
        exp_samples: [{labels: '{severity="page"}', value: 1}]

  - name: db is down, and then all hosts lose power; some page is open all the time
    interval: 15s
    input_series:
      - {series: 'vipd_up{cluster="p", instance="a"}', values: '1x8 stale'}
      - {series: 'vipd_quorum{cluster="p", instance="a"}', values: '1x8 stale'}
      - {series: 'vipd_vip_outage{cluster="p", instance="a", vip="db"}', values: '1x8 stale'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m15s
        exp_samples: [{labels: '{alertname="VipOutage"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{alertname="VipdClusterSilent"}', value: 1}]

  - name: the quorum returns, and the leader needs a moment to call db an outage; some page is open all the time
    interval: 15s
    input_series:
      - {series: 'vipd_quorum{cluster="p", instance="a"}', values: '1x3 0x3 1x8'}
      - {series: 'vipd_vip_held{cluster="p", instance="a", vip="db"}', values: '1x3 0x12'}
      - {series: 'vipd_vip_outage{cluster="p", instance="a", vip="db"}', values: '0x3 stale _ _ _ 0 1x7'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{alertname="VipDownWithoutQuorum"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{alertname="VipOutage"}', value: 1}]

  - name: a new leader needs a moment to find that db is still down
    interval: 5s
    input_series:
      - {series: 'vipd_quorum{cluster="p", instance="a"}', values: '1x20'}
      - {series: 'vipd_vip_serving{cluster="p", instance="a", vip="db"}', values: '0x20'}
      - {series: 'vipd_vip_outage{cluster="p", instance="a", vip="db"}', values: '1x11 0 1x7'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{alertname="VipOutage"}', value: 1}]

  - name: the move of web does not end
    interval: 15s
    input_series:
      - {series: 'vipd_vip_outage{cluster="p", instance="a", vip="web"}', values: '0x3 1x4'}
      - {series: 'vipd_vip_outage{cluster="p", instance="b", vip="web"}', values: '0x3 1x4'}
      - {series: 'vipd_vip_outage{cluster="p", instance="a", vip="mail"}', values: '0x8'}
    promql_expr_test:
      - expr: count by (alertname, vip, severity) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{alertname="VipOutage", vip="web", severity="page"}', value: 1}]

  - name: a role moves, is missing for long, and is held twice; a service has no backend
    interval: 15s
    input_series:
      - {series: 'vipd_check_role_holders{cluster="p", instance="a", check="primary"}', values: '1x4 2 1 0 0 1x7 0x11 2x11'}
      - {series: 'vipd_service_role_holders{cluster="p", instance="a", service="db"}', values: '1x4 2 1 0 0 1x7 0x11 2x11'}
      - {series: 'vipd_service_up{cluster="p", instance="a", service="db"}', values: '1x6 0 0 1x7 0x11 1x11'}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[4m])
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="page"})
        eval_time: 7m
        exp_samples: [{labels: '{alertname="VipdRoleMissing"}', value: 1}, {labels: '{alertname="VipdServiceDown"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="page"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="VipdRoleSplit"}', value: 2}]

  - name: a disk is full while the leader changes, and an address conflict is short
    interval: 15s
    input_series:
      - {series: 'vipd_problems{cluster="p", instance="a", cause="disk-full", severity="warning"}', values: '1x15 stale'}
      - {series: 'vipd_problems{cluster="p", instance="b", cause="disk-full", severity="warning"}', values: '_x17 1x10 0x10'}
      - {series: 'vipd_problems{cluster="p", instance="a", cause="address-conflict", severity="warning"}', values: '1x4 stale'}
    promql_expr_test:
      - expr: count by (alertname, cause, severity) (count_over_time(ALERTS{alertstate="firing"}[5m]))
        eval_time: 5m
        exp_samples: [{labels: '{alertname="VipdProblem", cause="disk-full", severity="ticket"}', value: 1}]
      - {expr: 'ALERTS{alertstate="pending"}', eval_time: 5m, exp_samples: []}
      - {expr: 'ALERTS', eval_time: 9m, exp_samples: []}

  - name: no node reports in the clusters web, file, stopped and new; one does in half, and restart is silent only briefly
    interval: 15s
    input_series:
      - {series: 'vipd_up{job="vipd", cluster="web", instance="a"}', values: '1x3 stale'}
      - {series: 'up{job="vipd", cluster="web", instance="a"}', values: '1x3 0x40'}
      - {series: 'vipd_up{job="node", cluster="file", instance="a"}', values: '1x3 stale'}
      - {series: 'vipd_up{job="node", cluster="stopped", instance="a"}', values: '1x3 0x40'}
      - {series: 'up{job="vipd", cluster="new", instance="a"}', values: '0x44'}
      - {series: 'vipd_up{job="node", cluster="half", instance="a"}', values: '1x3 stale'}
      - {series: 'vipd_up{job="node", cluster="half", instance="b"}', values: '1x44'}
      - {series: 'vipd_up{job="node", cluster="restart", instance="a"}', values: '1x4 0 1x39'}
      - {series: 'up{job="node", cluster="without-vipd", instance="a"}', values: '0x44'}
    promql_expr_test:
      - expr: count by (alertname, cluster) (ALERTS{alertstate="firing", severity="page"})
        eval_time: 75s
        exp_samples: &silent
          - {labels: '{alertname="VipdClusterSilent", cluster="web"}', value: 1}
          - {labels: '{alertname="VipdClusterSilent", cluster="file"}', value: 1}
          - {labels: '{alertname="VipdClusterSilent", cluster="stopped"}', value: 1}
          - {labels: '{alertname="VipdClusterSilent", cluster="new"}', value: 1}
      - expr: count by (alertname, cluster) (ALERTS{alertstate="firing", severity="page"})
        eval_time: 10m
        exp_samples: *silent

  - name: a page stays open while the quorum is lost, the last node fails, and one node returns alone
    interval: 15s
    input_series:
      - {series: 'vipd_up{cluster="p", instance="a"}', values: '1x7 stale _x7 1x8'}
      - {series: 'vipd_quorum{cluster="p", instance="a"}', values: '1 0x6 stale _x7 0x4 1x3'}
    promql_expr_test:
      - expr: count_over_time(count(ALERTS{alertstate="firing", severity="page"})[4m:15s])
        eval_time: 290s
        exp_samples: [{labels: '{}', value: 16}]
      - {expr: 'ALERTS{severity="page"}', eval_time: 6m, exp_samples: []}

  - name: during an update of the chart, two pods have the address of one node and report its figures
    interval: 15s
    input_series:
      - {series: 'vipd_vip_held{cluster="p", instance="a", pod="old", vip="web"}', values: '1x40'}
      - {series: 'vipd_vip_held{cluster="p", instance="a", pod="new", vip="web"}', values: '1x40'}
      - {series: 'vipd_fences_total{cluster="p", instance="a", pod="old", node="b"}', values: '0x10 2x30'}
      - {series: 'vipd_fences_total{cluster="p", instance="a", pod="new", node="b"}', values: '0x10 2x30'}
      - {series: 'vipd_elections_total{cluster="p", instance="a", pod="old"}', values: '0x10 3x30'}
      - {series: 'vipd_elections_total{cluster="p", instance="a", pod="new"}', values: '0x10 3x30'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname=~"VipHeldTwice|Vipd.*Flaps"}', eval_time: 10m, exp_samples: []}

  - name: everything else that may be wrong
    interval: 15s
    input_series:
      - {series: 'vipd_vip_held{cluster="p", instance="a", vip="web"}', values: '1x200'}
      - {series: 'vipd_vip_held{cluster="p", instance="b", vip="web"}', values: '1x200'}
      - {series: 'vipd_vip_reached{cluster="p", instance="a", vip="web"}', values: '0x200'}
      - {series: 'vipd_vip_unit_failed{cluster="p", instance="a", vip="web"}', values: '1x200'}
      - {series: 'node_textfile_mtime_seconds{cluster="p", instance="a", file="/var/lib/prometheus/node-exporter/vipd.prom"}', values: '0x200'}
      - {series: 'vipd_fences_total{cluster="p", instance="a", node="b"}', values: '0+0.1x200'}
      - {series: 'vipd_elections_total{cluster="p", instance="a"}', values: '0+0.1x200'}
      - {series: 'vipd_loop_delay_seconds_bucket{cluster="p", instance="a", le="0.1"}', values: '0+1x200'}
      - {series: 'vipd_loop_delay_seconds_bucket{cluster="p", instance="a", le="0.25"}', values: '0+9x200'}
      - {series: 'vipd_loop_delay_seconds_bucket{cluster="p", instance="a", le="+Inf"}', values: '0+9x200'}
      - {series: 'vipd_check_up{cluster="p", instance="a", check="gw"}', values: '0x200'}
      - {series: 'vipd_bgp_session_up{cluster="p", instance="a", neighbor="10.0.0.1", dev="eth0"}', values: '0x200'}
      - {series: 'vipd_hooks_failed_total{cluster="p", instance="a"}', values: '0+1x200'}
      - {series: 'vipd_hooks_dropped_total{cluster="p", instance="a"}', values: '0x200'}
      - {series: 'vipd_backend_up{cluster="p", instance="a", service="shop", backend="10.0.0.9:80"}', values: '0x200'}
      - {series: 'vipd_service_dropped_packets_total{cluster="p", instance="a", reason="no_backend"}', values: '0+1x200'}
      - {series: 'vipd_connections_unproven_total{cluster="p", instance="a"}', values: '0+1x200'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - {labels: '{alertname="VipHeldTwice"}', value: 1}
          - {labels: '{alertname="VipUnreached"}', value: 1}
          - {labels: '{alertname="VipUnitFails"}', value: 1}
          - {labels: '{alertname="VipdFiguresOld"}', value: 1}
          - {labels: '{alertname="VipdNodeFlaps"}', value: 1}
          - {labels: '{alertname="VipdLeaderFlaps"}', value: 1}
          - {labels: '{alertname="VipdLoopLate"}', value: 1}
          - {labels: '{alertname="VipdCheckFails"}', value: 1}
          - {labels: '{alertname="VipdBgpSessionDown"}', value: 1}
          - {labels: '{alertname="VipdBgpNoSession"}', value: 1}
          - {labels: '{alertname="VipdHookFails"}', value: 1}
          - {labels: '{alertname="VipdBackendDown"}', value: 1}
          - {labels: '{alertname="VipdServiceRefuses"}', value: 1}
          - {labels: '{alertname="VipdWrongKey"}', value: 1}
