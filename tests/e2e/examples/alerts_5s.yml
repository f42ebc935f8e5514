# These cases of alerts.yml need the evaluation interval of cluster-examples/monitoring/prometheus.yml.
rule_files: [../../../cluster-examples/monitoring/vipd.rules.yml]
evaluation_interval: 5s
tests:
  - name: an ordinary failover follows soon after the outage of db has ended
    interval: 5s
    input_series:
      - {series: 'vipd_quorum{cluster="p", instance="a"}', values: '1x20'}
      - {series: 'vipd_vip_serving{cluster="p", instance="a", vip="db"}', values: '0x10 1 0 1x7'}
      - {series: 'vipd_vip_outage{cluster="p", instance="a", vip="db"}', values: '1x10 0x9'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
