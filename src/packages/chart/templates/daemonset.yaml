{{- include "vipd.validate" . -}}
{{- $pod := dict "Values" .Values "Release" .Release "Chart" .Chart "hostIP" "" -}}
{{- $_ := set $pod "hostIP" (include "vipd.hostIP" $pod) -}}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: vipd
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "vipd.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "vipd.selector" . | nindent 6 }}
  # The new pod starts beside the old one, and takes its daemon's place without a move.
  # With minReadySeconds, Kubernetes may forget to delete an old pod, so the readiness probe does the waiting.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    {{- include "vipd.pod" $pod | nindent 4 }}
