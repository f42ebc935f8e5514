# This file shows two ways to reach Patroni's primary. You need only one of them.
checks:
  primary: {http: "http://{address}:8008/primary", role: true, every: 500ms, timeout: 500ms}
vips:
  primary: {address: 10.0.0.50/24, require: [primary]}   # This VIP is on the primary's node.
  pool: {address: 10.0.0.51/24}                          # Any node can hold it and forward.
services:
  writers:
    vips: [pool]
    ports: [5432]
    allow: [10.0.0.0/24]
    to: [10.0.0.1, 10.0.0.2, 10.0.0.3]
    check: {http: /primary, port: 8008, role: true, every: 500ms, timeout: 500ms}
  readers:
    vips: [pool]
    ports: [5433]
    allow: [10.0.0.0/24]
    to: ["10.0.0.1:5432", "10.0.0.2:5432", "10.0.0.3:5432"]
    check: {http: /read-only, port: 8008}
