apiVersion: v1
kind: ServiceAccount
metadata:
  name: vipd
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "vipd.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: vipd
  labels:
    {{- include "vipd.labels" . | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [services, nodes], verbs: [list, watch]}
  - {apiGroups: [""], resources: [services/status], verbs: [patch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
  - {apiGroups: [""], resources: [events], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: vipd
  labels:
    {{- include "vipd.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: vipd}
subjects:
  - {kind: ServiceAccount, name: vipd, namespace: {{ .Release.Namespace | quote }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: vipd
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "vipd.labels" . | nindent 4 }}
rules:
  # Kubernetes cannot restrict the verb create to a name.
  - {apiGroups: [""], resources: [pods], verbs: [list, watch, patch]}
  {{- if (include "vipd.metrics" . | fromYaml).enabled }}
  # The controller deletes an old pod whose port keeps the new one from starting.
  - {apiGroups: [""], resources: [pods], verbs: [delete]}
  {{- end }}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [vipd], verbs: [list, watch]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [vipd], verbs: [get, update]}
  {{- if eq .Values.daemon "pod" }}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [vipd], verbs: [get, update]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: vipd
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "vipd.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: vipd}
subjects:
  - {kind: ServiceAccount, name: vipd, namespace: {{ .Release.Namespace | quote }}}
