# The health check keeps the VIP on a node where HAProxy works.
checks:
  haproxy: {http: "http://127.0.0.1:8404/healthz", every: 500ms, timeout: 300ms, fall: 2, rise: 2}
vips:
  web: {address: 10.0.0.50/24, require: [haproxy], stateless: true}   # HAProxy runs on both nodes.
