# All VIPs are in one group, so the same router holds the LAN and the WAN addresses.
# They are stateless, so a router serves them even without a quorum.
groups:
  router: {}
vips:
  lan: {address: 10.0.0.254/24, dev: lan0, group: router, stateless: true}
  lan6: {address: "fe80::1/64", dev: lan0, group: router, stateless: true}
  wan:
    address: 203.0.113.10/24
    dev: wan0
    group: router
    stateless: true
    route: default via 203.0.113.1
  wan6:
    address: "2001:db8:f::10/64"
    dev: wan0
    group: router
    stateless: true
    route: default via 2001:db8:f::1
