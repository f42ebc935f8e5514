vips:
  web: {address: 10.0.0.50/24, unit: [shop.service]}
