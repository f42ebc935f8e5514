# Alerts for the chart's controller. Only the pod that runs it has these metrics.
groups:
  - name: vipd-pools
    rules:
      - alert: VipdServicePending
        expr: max by (cluster) (vipd_pending_services) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} Services of type LoadBalancer have no address"
          action: "kubectl get service -A shows them as <pending>; kubectl describe service shows the reason"

      - alert: VipdPoolInvalid
        expr: max by (cluster) (vipd_pool_errors) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "A pool in the values of vipd's chart is invalid"
          action: "kubectl describe configmap vipd, in vipd's namespace, shows the error"

      - alert: VipdPoolNearlyFull
        expr: max by (cluster, pool, family) (vipd_pool_addresses_used / vipd_pool_addresses) >= 0.9
        for: 5m
        labels: {severity: info}
        annotations:
          summary: "Pool {{ $labels.pool }} has few free {{ $labels.family }} addresses"
          action: "add addresses to the pool, or delete unused Services"
