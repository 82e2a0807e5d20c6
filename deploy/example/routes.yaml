kind: TrafficRoute
namespace: shop
name: any-version
sources: [{ service: "*" }]
destinations: [{ service: shop/api }]
split: [{ weight: 1, tags: { service: shop/api } }]
---
# Names its source, so it is more specific. The tag `version` comes from api-1.annotations.
kind: TrafficRoute
namespace: shop
name: web-to-v2
sources: [{ service: shop/web }]
destinations: [{ service: shop/api }]
split: [{ weight: 1, tags: { service: shop/api, version: v2 } }]
