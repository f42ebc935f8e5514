# Two VIPs move together. Each has a service, and both services use the same backends.
vips:
  shop: {address: 10.0.0.50/24, group: front}
  films: {address: 10.0.0.51/24, group: front}
services:
  shop:                            # SNAT: the backends need no configuration.
    vips: [shop]
    ports: [80]
    to: {"10.0.0.4:8080": {}, "10.0.0.5:8080": {}, "10.0.0.6:8080": {}}
    allow: all                     # The service is public.
    check: {http: /, every: 500ms, fall: 2}
  films:                           # DSR: the backends reply directly to clients.
    vips: [films]
    ports: [8000]
    mode: direct
    to: [10.0.0.4, 10.0.0.5, 10.0.0.6]
    allow: all
    on-fail: keep                  # Keep connections if a busy backend fails its check.
