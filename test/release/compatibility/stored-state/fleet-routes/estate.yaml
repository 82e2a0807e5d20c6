# The fleet of the fixtures with routes. Changing this file would change their policies.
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
  - { id: batch-1, namespace: shop, labels: { role: batch }, addresses: [192.0.2.41/24] }
  - { id: batch-2, namespace: shop, labels: { role: batch }, addresses: [192.0.2.42/24] }
  - { id: cache-1, namespace: shop, labels: { role: cache }, addresses: [192.0.2.51/24] }
  - { id: node-1, namespace: shop, labels: { role: node }, addresses: [192.0.2.61/24] }
  - id: vm-1
    namespace: shop
    labels: { role: vm }
    addresses: [10.88.0.2/24]
    host: node-1
    outbounds: [shop/database]
