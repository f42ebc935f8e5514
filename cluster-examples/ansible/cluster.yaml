vips:
  web: {address: 10.1.0.50/24}
