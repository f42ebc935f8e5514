# A new pair would choose its gateway as the arbiter. The tour begins without one, to show the difference.
settings: {arbiter: none}
vips:
  web: {address: 10.0.0.50/24}
