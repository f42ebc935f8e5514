# cluster stored, revision 4289
settings:
  announce: {count: 7, interval: 150ms, refresh: 30s, rate: 5000}
  arbiter: deny
  bgp: {as: 65100, hold: 30s, bfd: on, communities: ["65000:100", "4200000000:1:2"]}
  drain-timeout: 7s
  failback: after 20m
  hold-down: {after: 6, window: 50s, first: 2s, max: 9s}
  min-lease: timing
  pair-voters: one
  timing: wan
  unit-failure-expiry: 20m
  unit-kill-after: 9s
voters: {count: 3, replace: 90s}
nodes:
  a: {capacity: 200}
checks:
  alive: {tcp: "localhost:5432", every: 2s, timeout: 1s, fall: 3, rise: 2, scope: owner}
  exec: {exec: fine, every: 3s, timeout: 3s, fall: 9, rise: 1}
  file: {file: /proc/version, every: 2s, timeout: 1s, fall: 9, rise: 1, scope: node, all-failed: release}
  flag: {file: /srv/flag, every: 1s, timeout: 1s, fall: 1, rise: 2}
  http: {http: "http://10.77.0.250:8080/", every: 1s, timeout: 900ms, fall: 9, rise: 1}
  lax: {http: "https://10.77.0.250:8443/", every: 3s, timeout: 3s, fall: 9, rise: 1, insecure: true}
  listens: {tcp: "{address}:7400", every: 3s, timeout: 1s, fall: 9, rise: 1}
  logged: {file: /proc/version, every: 2s, timeout: 1s, fall: 7, rise: 2}
  named: {http: "http://10.77.0.250:8080/", every: 3s, timeout: 3s, fall: 9, rise: 1, host: shop.example.com, expect: "Directory listing"}
  ping: {ping: 10.77.0.250, every: 1s, timeout: 1s, fall: 9, rise: 1}
  primary: {exec: only-on-a, every: 2s, timeout: 2s, fall: 2, rise: 1, all-failed: keep, role: true}
  process: {process: vipd, every: 2s, timeout: 1s, fall: 9, rise: 1}
  resolves: {dns: "example.com@10.77.0.250:53", every: 3s, timeout: 3s, fall: 9, rise: 1}
  running: {unit: app.service, every: 2s, timeout: 1s, fall: 3, rise: 2}
  tcp: {tcp: "10.77.0.250:8080", every: 1s, timeout: 1s, fall: 9, rise: 1, weight: 20}
  tls: {http: "https://10.77.0.250:8443/", every: 3s, timeout: 3s, fall: 9, rise: 1, ca: ca.pem}
groups:
  mail: {prefer: {b: 50, c: 40}}
  web: {prefer: {a: 100}, require: [http], hooks: {after-take: {run: note, timeout: 3s}}, failback: never}
vips:
  announced: {address: 10.9.0.50/32, prefer: {b: 10}, bgp: true, community: ["65000:7", no-export]}
  apart: {address: 10.77.1.52/16, nodes: [a, b, c], prefer: {b: 10}, apart-from: [web4], require: [flag]}
  app: {address: 10.77.1.59/16, enabled: false, require: [alive], unit: [data.mount, app.service]}
  cloud: {address: 203.0.113.5/32, prefer: {b: 10}, attach: note}
  db: {address: 10.77.1.58/16, nodes: [a, b], require: [lax, listens, named, primary, tls]}
  everywhere: {address: 10.9.0.51/32, prefer: {a: 10}, bgp: true, every-node: true}
  gateway6: {address: "fe80::1/64", dev: eth0, nodes: [b]}
  logged: {address: 10.77.9.1/16, prefer: {b: 9}, require: [logged], failback: after 25m}
  mail: {address: 10.77.1.51/16, group: mail, require: [exec, process, tcp], failback: auto}
  masked: {address: 10.77.1.57/16}
  "off": {address: 10.77.1.53/16, enabled: false}
  proxy: {address: 10.77.1.48/16, nodes: [a, b], prefer: {a: 10, c: 5}, require: [resolves], stateless: true, ports: ["8080", "53/udp", "10000-20000/udp"]}
  routed: {address: 10.77.1.55/16, track: [eth0], route: ["192.0.2.0/24 via 10.77.0.250 table 100 metric 7", "blackhole 198.18.0.0/15 table 100"], rule: ["from 10.77.1.55 table 100"], source: true}
  sender: {address: 10.77.1.49/16, prefer: {a: 100, b: 100, c: 100}, enabled: false, source-subnet: true}
  six: {address: "fd77::51/64", require: [ping], hooks: {before-take: {run: note, timeout: 1s}, after-release: note}}
  virtual: {address: 10.77.1.56/16, vmac: 51}
  web4: {address: 10.77.1.50/16, dev: eth0, group: web}
  web6: {address: "fd77::50/64", group: web, hooks: {before-release: note}}
  yields: {address: 10.77.1.54/16, probe: false, conflict: yield, reset-connections: false, failback: after 15m}
services:
  dns: {vips: [mail], ports: [53/udp], to: {10.77.0.250: {}}, mode: direct, allow: all, check: {exec: fine, every: 3s, timeout: 3s, fall: 9, rise: 1}}
  ftp: {vips: [mail], ports: [21, 50000-60000], to: {10.77.0.250: {}}, mode: dnat, allow: all, check: {http: /, port: 8080, every: 3s, timeout: 3s, fall: 9, rise: 1, host: ftp.example.com, expect: listing}}
  names: {vips: [masked], ports: [53/udp], to: {10.77.0.250: {}}, allow: all, check: {dns: example.com, every: 3s, timeout: 3s, fall: 9, rise: 1}}
  rest: {vips: [yields], ports: [all/udp], to: {c: {}, 10.77.0.250: {}}, allow: all}
  shop: {vips: [web4], ports: [443, 8000, 8001, 8002, 8003], to: {"10.77.0.250:8080": {weight: 50}, "10.77.0.251:8080": {}}, sticky: client, on-fail: keep, allow: [10.0.0.0/8], check: {http: /, port: 8080, timeout: 900ms, fall: 9, rise: 1}}
  six: {vips: [web6], ports: [443], to: {"[fd77::250]:8080": {}}, allow: all, check: {tcp: "true", fall: 9}}
  spread: {vips: [everywhere], ports: [80], to: {10.77.0.250: {}}, mode: direct, allow: all, check: {exec: fine, every: 3s, timeout: 3s, fall: 9, rise: 1}}
  writers: {vips: [db], ports: [5432], to: {"10.77.0.250:8443": {}}, backup: {"10.77.0.248:8444": {}}, all-failed: refuse, allow: all, check: {https: /, every: 3s, timeout: 3s, fall: 9, rise: 1, ca: ca.pem, role: true}}
notifications:
  chat: {webhook: "http://10.77.0.250:8080/***", severity: critical, groups: [web], nodes: [a, b]}
  ops: {mail: ["ops@example.com", "dev@example.com"], severity: critical, vips: [web4, "db-*"]}
  pager: {exec: note, severity: info}
