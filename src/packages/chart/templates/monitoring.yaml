{{- $metrics := include "vipd.metrics" . | fromYaml }}
{{- if and $metrics.enabled $metrics.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: vipd
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- merge (include "vipd.labels" . | fromYaml) $metrics.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "vipd.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      interval: 10s
      relabelings:
        # The alert rules need these two labels.
        - {action: replace, targetLabel: job, replacement: vipd}
        - {action: replace, targetLabel: cluster, replacement: {{ $metrics.cluster | quote }}}
{{- end }}
{{- if and $metrics.enabled $metrics.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: vipd
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- merge (include "vipd.labels" . | fromYaml) $metrics.labels | toYaml | nindent 4 }}
spec:
  groups:
    {{- range $file := list "rules/vipd.yml" "rules/pools.yml" }}
    {{- ($.Files.Get $file | fromYaml).groups | toYaml | nindent 4 }}
    {{- end }}
{{- end }}
