# A pair accepts an exclusive VIP only after this choice. The tour begins without an arbiter, and then sets one.
settings: {arbiter: none}
vips:
  web: {address: 10.0.0.50/24}
