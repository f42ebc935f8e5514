# Use this file as /etc/prometheus/alertmanager.yml, or copy its route and its inhibit rules into your own file.
route:
  receiver: tickets
  group_by: [cluster, alertname]
  routes:
    # Several rules describe one outage. They share a group, so that it opens one incident.
    - matchers: [severity = page]
      receiver: pager
      group_by: [cluster]
      group_wait: 1s
      group_interval: 5s

# These alerts add nothing to a page that has been sent.
inhibit_rules:
  - source_matchers: [alertname = VipOutage]
    target_matchers:
      - alertname =~ "VipUnheld|VipNotServing|VipUnreached|VipUnitFails|VipdServiceDown|VipdServiceRefuses|VipdRoleMissing|VipdBgpNoSession"
    equal: [cluster]
  - source_matchers: [alertname = VipOutage]
    target_matchers: [alertname = VipdProblem, cause = address-conflict, severity = page]
    equal: [cluster]
  - source_matchers: [alertname = VipdNoMajority]
    target_matchers: [alertname = VipdNoLeader]
    equal: [cluster]

receivers:
  - name: tickets
  - name: pager
    webhook_configs:
      - url: http://127.0.0.1:5001/
