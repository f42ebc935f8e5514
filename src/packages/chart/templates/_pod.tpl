{{/* Returns the DaemonSet's pod template. It takes Values, Release, Chart and hostIP. */}}
{{- define "vipd.pod" -}}
{{- $runsDaemon := eq .Values.daemon "pod" -}}
{{- $metrics := include "vipd.metrics" . | fromYaml -}}
metadata:
  labels:
    {{- include "vipd.labels" . | nindent 4 }}
  {{- with .Values.podAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  serviceAccountName: vipd
  hostNetwork: true
  enableServiceLinks: false
  priorityClassName: system-node-critical
  # A daemon that stops waits up to 30 s for the connections that it keeps.
  terminationGracePeriodSeconds: 60
  {{- range $key := list "nodeSelector" "affinity" "tolerations" "imagePullSecrets" }}
  {{- with index $.Values $key }}
  {{ $key }}:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  containers:
    - name: vipd
      image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion | toString) | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy | quote }}
      command: [vipd-kubernetes]
      env:
        - {name: VIPD_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: VIPD_NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: VIPD_NODE_ADDRESS, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
        - {name: VIPD_DAEMON, value: {{ .Values.daemon | quote }}}
        {{- with include "vipd.yaml" .Values.node }}
        - {name: VIPD_NODE_KEYS, value: {{ replace "$" "$$" . | toJson }}}
        {{- end }}
        {{- if $metrics.enabled }}
        - {name: VIPD_METRICS_PORT, value: {{ int $metrics.port | quote }}}
        {{- end }}
      {{- if $metrics.enabled }}
      # The pod listens at its node's address. hostIP only lets a new pod start beside the old one.
      ports:
        - {name: metrics, containerPort: {{ int $metrics.port }}, protocol: TCP, hostIP: {{ .hostIP | quote }}}
      {{- end }}
      # There is no liveness probe, because the supervisor restarts a daemon that hangs.
      readinessProbe:
        exec: {command: [vipd-kubernetes, ready]}
        periodSeconds: 3
        timeoutSeconds: 10
      {{- with .Values.resources }}
      resources:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        runAsUser: 0
        runAsGroup: 0
        readOnlyRootFilesystem: true
        allowPrivilegeEscalation: false
        seccompProfile: {type: RuntimeDefault}
        capabilities:
          drop: [ALL]
          {{- if $runsDaemon }}
          add: [NET_ADMIN, NET_RAW, BPF, SYS_NICE, IPC_LOCK{{ if .Values.raiseLimits }}, SYS_RESOURCE{{ end }}]
          {{- else }}
          # The host's control socket belongs to the user vipd.
          add: [DAC_OVERRIDE]
          {{- end }}
      volumeMounts:
        - {name: pod, mountPath: /run/vipd-pod}
        - {name: sockets, mountPath: /run/vipd}
        {{- if $runsDaemon }}
        - {name: data, mountPath: /var/lib/vipd-kubernetes}
        {{- end }}
  volumes:
    - {name: pod, emptyDir: {}}
    - {name: sockets, hostPath: {path: /run/vipd, type: DirectoryOrCreate}}
    {{- if $runsDaemon }}
    - {name: data, hostPath: {path: /var/lib/vipd-kubernetes, type: DirectoryOrCreate}}
    {{- end }}
{{- end }}

{{/*
Returns an address in 127.0.0.0/8 that depends on the rest of the pod template. In the host's network, a declared port
is a host port, and the scheduler lets two pods of a node have the same one only with different values of hostIP.
*/}}
{{- define "vipd.hostIP" -}}
{{- $digest := include "vipd.pod" . | sha256sum | adler32sum | int64 -}}
{{- printf "127.%d.%d.%d" (div $digest 16777216) (mod (div $digest 65536) 256) (mod $digest 256) -}}
{{- end }}
