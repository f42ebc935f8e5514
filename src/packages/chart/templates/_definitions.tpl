{{/* The controller finds its pods by this label. */}}
{{- define "vipd.selector" -}}
app.kubernetes.io/name: vipd
{{- end }}

{{- define "vipd.labels" -}}
{{ include "vipd.selector" . }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service | quote }}
{{- end }}

{{/* Returns a value as YAML. It may be a map, or the text that --set-file has read. */}}
{{- define "vipd.yaml" -}}
{{- if kindIs "string" . }}{{ . }}{{ else if . }}{{ toYaml . }}{{ end }}
{{- end }}

{{- define "vipd.validate" -}}
{{- $node := include "vipd.yaml" .Values.node | fromYaml }}
{{- range $key := list "cluster" "node" "listen" "data" "key-file" "peers" "join" "control" "control-group" }}
{{- if hasKey $node $key }}
{{- fail (printf "node cannot have the key %s, which the pod sets itself" $key) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Returns the value metrics with its defaults, which `helm upgrade --reuse-values` leaves out. */}}
{{- define "vipd.metrics" -}}
{{- $given := kindIs "map" .Values.metrics | ternary .Values.metrics dict }}
{{- merge (deepCopy $given) (dict "port" 7401 "cluster" "kubernetes" "labels" dict) | toYaml }}
{{- end }}
