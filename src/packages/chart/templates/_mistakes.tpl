{{/* Returns a key without its case, its separators and its plural. */}}
{{- define "vipd.stem" -}}
{{- lower . | replace "-" "" | replace "_" "" | trimSuffix "s" }}
{{- end }}

{{/* Returns a line for each key of the map `given` that is only another spelling of one in the list `known`. */}}
{{- define "vipd.misspellings" -}}
{{- range $key, $_ := kindIs "map" .given | ternary .given dict }}
{{- range $known := $.known }}
{{- if and (ne $key $known) (eq (include "vipd.stem" $key) (include "vipd.stem" $known)) }}
The value {{ $.prefix }}{{ $key }} is unknown. It is spelled {{ $known }}.
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Returns a line for each key of the map `given` that is not in the list `known`. */}}
{{- define "vipd.unknownKeys" -}}
{{- range $key, $_ := kindIs "map" .given | ternary .given dict }}
{{- if not (has $key $.known) }}
The value {{ $.prefix }}{{ $key }} is unknown. The keys there are: {{ join ", " $.known }}.
{{- end }}
{{- end }}
{{- end }}

{{/* Returns a line if the value nodeSelector would end all pods that run now. */}}
{{- define "vipd.emptySelection" -}}
{{- $daemons := lookup "apps/v1" "DaemonSet" .Release.Namespace "vipd" }}
{{- if and (kindIs "map" .Values.nodeSelector) .Values.nodeSelector (dig "status" "desiredNumberScheduled" 0 $daemons) }}
{{- $isEmpty := true }}
{{- range $node := (lookup "v1" "Node" "" "").items }}
{{- $labels := $node.metadata.labels | default dict }}
{{- if deepEqual (mergeOverwrite (deepCopy $labels) $.Values.nodeSelector) $labels }}
{{- $isEmpty = false }}
{{- end }}
{{- end }}
{{- if $isEmpty }}
No Node has the labels of the value nodeSelector, so all addresses go down.
{{- end }}
{{- end }}
{{- end }}

{{- define "vipd.valueNames" -}}
pools image imagePullSecrets classOnly kubeProxy raiseLimits daemon cluster prune node metrics nodeSelector affinity tolerations podAnnotations resources global
{{- end }}

{{/* Returns a line for each value that cannot be meant as it is. Other unknown values may serve a parent chart, or be anchors. */}}
{{- define "vipd.mistakes" -}}
{{- include "vipd.misspellings" (dict "prefix" "" "given" .Values "known" (include "vipd.valueNames" . | splitList " ")) }}
{{- include "vipd.misspellings" (dict "prefix" "image." "given" .Values.image "known" (list "repository" "tag" "pullPolicy")) }}
{{- include "vipd.emptySelection" . }}
{{- $metricsKeys := list "enabled" "port" "podMonitor" "rules" "labels" "cluster" }}
{{- include "vipd.unknownKeys" (dict "prefix" "metrics." "given" .Values.metrics "known" $metricsKeys) }}
{{- $poolKeys := list "addresses" "auto" "balance" "namespaces" "nodeSelector" "prefix-length" "vip" }}
{{- if kindIs "map" .Values.pools }}
{{- range $name, $pool := .Values.pools }}
{{- include "vipd.unknownKeys" (dict "prefix" (printf "pools.%s." $name) "given" $pool "known" $poolKeys) }}
{{- if and $pool (not (and (kindIs "map" $pool) $pool.addresses)) }}
The pool {{ $name }} must be a map with the key addresses.
{{- end }}
{{- end }}
{{- else if .Values.pools }}
The value pools must be a map from names to pools.
{{- end }}
{{- end }}
