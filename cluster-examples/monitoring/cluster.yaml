checks:
  gateway: {ping: 10.0.0.4, every: 500ms}   # This is the monitoring host.
vips:
  web: {address: 10.0.0.50/24, require: [gateway]}
  db: {address: 10.0.0.51/24, require: [gateway]}
  mail: {address: 10.0.0.52/24, require: [gateway]}
services:
  metrics:                                  # The backends are the nodes' web servers.
    vips: [web]
    ports: [7481]
    allow: [10.0.0.0/24]
    to: {"10.0.0.1:7480": {}, "10.0.0.2:7480": {}, "10.0.0.3:7480": {}}
