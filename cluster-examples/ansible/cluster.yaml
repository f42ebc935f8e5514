vips:
  web: {address: 10.1.0.50/24}   # For a proxy or a router, add `stateless: true`.
