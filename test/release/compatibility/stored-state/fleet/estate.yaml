# The fleet of the fixtures without guests. Changing this file would change the
# policies of the existing fixtures.
workloads:
  - id: api-1
    namespace: shop
    labels: { app: shop, role: api }
    addresses: [192.0.2.11/24, "2001:db8::11/64"]
    outbounds: [shop/database]
  - id: db-1
    namespace: shop
    labels: { app: shop, role: db }
    addresses: [192.0.2.21/24]
    services: [shop/database]
    annotations:
      endpoint.aether.io/port: "5432"
      endpoint.aether.io/protocol: tcp
  - id: web-1
    namespace: shop
    labels: { app: shop, role: web }
    addresses: [192.0.2.31/24]
