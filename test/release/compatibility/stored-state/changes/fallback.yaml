kind: TrafficRoute
namespace: shop
name: ledger
sources: [{ role: ledger }]
destinations: [{ service: shop/ledger }]
refuseFailing: true
resetConnections: true
split:
  - { weight: 100, tags: { service: shop/ledger } }
  - { fallback: true, tags: { service: shop/database } }
