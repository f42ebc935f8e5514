{{- with include "vipd.mistakes" . }}{{ fail . }}{{ end -}}
{{- $cluster := include "vipd.yaml" .Values.cluster -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: vipd
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "vipd.labels" . | nindent 4 }}
data:
  pools: {{ .Values.pools | default dict | toJson | quote }}
  cluster: {{ $cluster | toJson }}
  clusterSetsVoters: {{ hasKey (fromYaml $cluster) "voters" | quote }}
  prune: {{ .Values.prune | default false | quote }}
  classOnly: {{ .Values.classOnly | quote }}
  kubeProxy: {{ .Values.kubeProxy | quote }}
