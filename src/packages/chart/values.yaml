# docs/recipes/kubernetes-services.md describes these values.

# The addresses for Services. A change restarts nothing.
#   lan: {addresses: [10.0.0.200-10.0.0.250, "2001:db8::200/120"]}
#   public: {addresses: [192.0.2.0/28], auto: false, namespaces: [ingress], vip: {bgp: true}}
#   edge: {addresses: [10.0.1.0/28], nodeSelector: {role: edge}}
pools: {}

# src/packages/image builds the image. The default tag is the chart's version.
image:
  repository: localhost/vipd
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# With true, Services without a loadBalancerClass are left to another controller.
classOnly: false

# With false, a node may hold addresses although kube-proxy does not answer there.
kubeProxy: true

# With true, the daemon may raise its own limits (CAP_SYS_RESOURCE). Nodes before Linux 5.11 need that for eBPF.
raiseLimits: false

# With host, the pods run only the controller, and use the vipd that their hosts run.
daemon: pod

# A cluster document, which is applied when it changes (docs/reference/cluster-document.md).
cluster: {}

# With true, that document deletes the objects and resets the settings that it omits, as vipctl apply --prune does.
prune: false

# Further keys of the node configuration file, such as bgp (docs/reference/configuration.md).
node: {}

metrics:
  # With true, each pod serves Prometheus metrics at its node's address, without TLS or a password.
  enabled: false
  port: 7401
  # These add a PodMonitor and a PrometheusRule, which need the Prometheus Operator. Both get the labels.
  podMonitor: false
  rules: false
  labels: {}
  # The PodMonitor gives the metrics this value of the label cluster.
  cluster: kubernetes

nodeSelector: {}
affinity: {}
tolerations:
  - operator: Exists
podAnnotations: {}

# Set no CPU limit, because a throttled daemon loses its addresses.
resources:
  requests: {cpu: 50m, memory: 64Mi}
