{{- include "vipd.validate" . -}}
{{- $runsDaemon := eq .Values.daemon "pod" -}}
{{- $metrics := include "vipd.metrics" . | fromYaml -}}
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
    metadata:
      labels:
        {{- include "vipd.labels" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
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
        {{- toYaml . | nindent 8 }}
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
            # A declared port would be a host port, and would keep a new pod from starting beside the old one.
            - {name: VIPD_METRICS_PORT, value: {{ int $metrics.port | quote }}}
            {{- end }}
          # There is no liveness probe, because the supervisor restarts a daemon that hangs.
          readinessProbe:
            exec: {command: [vipd-kubernetes, ready]}
            periodSeconds: 3
            timeoutSeconds: 10
          {{- with .Values.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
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
