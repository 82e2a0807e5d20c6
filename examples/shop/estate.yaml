# yaml-language-server: $schema=../../docs/reference/estate.schema.json
# The live side of the shop: what an adapter reports about hosts, pods and their endpoints.
# `ringwall dev` registers these workloads and runs one agent for each of them.
workloads:
  # --- production: the edge
  - id: web-1
    namespace: shop
    labels: { app: shop, env: prod, role: web }
    addresses: [10.20.1.11/24, "fd00:20:1::11/64"]
    services: [shop/web]
    annotations:
      endpoint.aether.io/port: "443"
      endpoint.aether.io/protocol: http
      endpoint.aether.io/ports: "443=h2, 9100=tcp"
    outbounds: [shop/api]
    attributes: { host: vm-shop-web-1, site: north }
  - id: web-2
    namespace: shop
    labels: { app: shop, env: prod, role: web }
    addresses: [10.20.1.12/24, "fd00:20:1::12/64"]
    services: [shop/web]
    annotations:
      endpoint.aether.io/port: "443"
      endpoint.aether.io/protocol: http
      endpoint.aether.io/ports: "443=h2, 9100=tcp"
    outbounds: [shop/api]
    attributes: { host: vm-shop-web-2, site: south }

  # --- production: services
  - id: api-1
    namespace: shop
    labels: { app: shop, env: prod, role: api }
    addresses: [10.20.2.11/24, "fd00:20:2::11/64"]
    services: [shop/api]
    annotations:
      endpoint.aether.io/ports: "8080=h2"
    outbounds: [shop/cache, shop/cart, shop/database, shop/payments]
    attributes: { pod: api-6d5f9c7b4-2xk8q, node: kube-n1 }
  - id: api-2
    namespace: shop
    labels: { app: shop, env: prod, role: api }
    addresses: [10.20.2.12/24, "fd00:20:2::12/64"]
    services: [shop/api]
    annotations:
      endpoint.aether.io/ports: "8080=h2"
    outbounds: [shop/cache, shop/cart, shop/database, shop/payments]
    attributes: { pod: api-6d5f9c7b4-9vw4m, node: kube-n2 }
  # Its outbound services are declared in the inventory.
  - id: cart-1
    namespace: shop
    labels: { app: shop, env: prod, role: cart }
    addresses: [10.20.3.11/24]
    services: [shop/cart]
    annotations: {}
    attributes: { pod: cart-7c9d8f6b5-hq2zt, node: kube-n1 }
  - id: payments-1
    namespace: shop
    labels: { app: shop, env: prod, role: payments, version: v1 }
    addresses: [10.20.4.11/24]
    services: [shop/payments]
    annotations:
      endpoint.aether.io/port: "8444"
      endpoint.aether.io/protocol: http
      endpoint.aether.io/ports: "8444=http/1.1"
      metadata.endpoint.aether.io/pci: in-scope
    outbounds: [shop/database]
    attributes: { host: vm-payments-1 }
  - id: payments-2
    namespace: shop
    labels: { app: shop, env: prod, role: payments, version: v2 }
    addresses: [10.20.4.12/24]
    services: [shop/payments]
    annotations:
      endpoint.aether.io/port: "8444"
      endpoint.aether.io/protocol: http
      endpoint.aether.io/ports: "8444=h2"
      metadata.endpoint.aether.io/pci: in-scope
    outbounds: [shop/database]
    attributes: { host: vm-payments-2 }

  # --- production: data
  - id: db-1
    namespace: shop
    labels: { app: shop, env: prod, role: db-primary }
    addresses: [10.20.5.11/24, "fd00:20:5::11/64"]
    services: [shop/database]
    annotations:
      endpoint.aether.io/port: "5432"
      endpoint.aether.io/protocol: tcp
      endpoint.aether.io/ports: "9187=http1"
      metadata.endpoint.aether.io/engine: postgresql
    attributes: { host: metal-db-1 }
  - id: db-2
    namespace: shop
    labels: { app: shop, env: prod, role: db-replica }
    addresses: [10.20.5.12/24, "fd00:20:5::12/64"]
    services: [shop/database]
    annotations:
      endpoint.aether.io/port: "5432"
      endpoint.aether.io/protocol: tcp
      endpoint.aether.io/weight: "512"
      metadata.endpoint.aether.io/engine: postgresql
    attributes: { host: metal-db-2 }
  # The newest replica lives on IPv6 alone.
  - id: db-3
    namespace: shop
    labels: { app: shop, env: prod, role: db-replica }
    addresses: ["fd00:20:5::13/64"]
    services: [shop/database]
    annotations:
      endpoint.aether.io/port: "5432"
      endpoint.aether.io/protocol: tcp
      endpoint.aether.io/weight: "512"
      metadata.endpoint.aether.io/engine: postgresql
    attributes: { host: metal-db-3 }
  - id: cache-1
    namespace: shop
    labels: { app: shop, env: prod, role: cache }
    addresses: [10.20.6.11/24]
    services: [shop/cache]
    annotations:
      endpoint.aether.io/port: "6379"
      endpoint.aether.io/protocol: tcp
      endpoint.aether.io/ports: "16379"
    attributes: { host: vm-cache-1 }

  # --- production: operations
  - id: metrics-1
    namespace: ops
    labels: { app: shop, env: prod, role: metrics }
    addresses: [10.20.7.11/24, "fd00:20:7::11/64"]
    services: [ops/metrics]
    annotations:
      endpoint.aether.io/port: "9090"
      endpoint.aether.io/ports: "8125=udp, 9100=tcp"
    attributes: { host: vm-metrics-1 }
  - id: bastion-1
    namespace: ops
    labels: { app: shop, env: prod, role: bastion }
    addresses: [10.20.0.10/24, "fd00:20::10/64"]
    attributes: { host: vm-bastion-1 }
  - id: batch-1
    namespace: shop
    labels: { app: shop, env: prod, role: batch }
    addresses: [10.20.8.11/24]
    services: [shop/reports]
    annotations:
      endpoint.aether.io/port: "8080"
    outbounds: [shop/database]
    attributes: { host: vm-batch-1 }
  # Ordered, not delivered yet: no address, so nobody's peer, and it has a policy already.
  - id: batch-2
    namespace: shop
    labels: { app: shop, env: prod, role: batch }
    addresses: []
    attributes: { host: vm-batch-2 }

  # --- staging
  - id: stg-web-1
    namespace: shop
    labels: { app: shop, env: staging, role: web }
    addresses: [10.21.1.11/24, "fd00:21:1::11/64"]
    services: [shop/web-staging]
    annotations:
      endpoint.aether.io/port: "443"
      endpoint.aether.io/ports: "443=h2"
    outbounds: [shop/api-staging]
    attributes: { host: vm-stg-web-1 }
  - id: stg-api-1
    namespace: shop
    labels: { app: shop, env: staging, role: api }
    addresses: [10.21.2.11/24]
    services: [shop/api-staging]
    annotations: {}
    attributes: { pod: stg-api-5b7c9d-k4x2p, node: kube-stg-1 }
  - id: stg-db-1
    namespace: shop
    labels: { app: shop, env: staging, role: db-primary }
    addresses: [10.21.5.11/24]
    services: [shop/database-staging]
    annotations:
      endpoint.aether.io/port: "5432"
      endpoint.aether.io/protocol: tcp
    attributes: { host: vm-stg-db-1 }
