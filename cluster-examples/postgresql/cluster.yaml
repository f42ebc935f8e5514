# The health check keeps the VIP on the node that runs the PostgreSQL primary.
checks:
  primary: {exec: postgresql, role: true, every: 1s, timeout: 900ms, fall: 3, rise: 1}
vips:
  db: {address: 10.0.0.50/24, nodes: [a, b], require: [primary]}
