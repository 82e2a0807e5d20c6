# Gives a pod a route for a ClusterIP.
kind: TrafficRoute
namespace: shop
name: search
clusterIP: true
sources: [{ kubernetes.io/namespace: shop, app: queue }]
destinations: [{ service: shop/search }]
split:
  - { weight: 90, tags: { service: shop/search, version: v1 } }
  - { weight: 10, tags: { service: shop/search, version: v2 } }
