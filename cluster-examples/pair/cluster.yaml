# This pair has no arbiter. The tour sets one later, which adds `settings: {arbiter: gateway}` to the document.
vips:
  web: {address: 10.0.0.50/24}
