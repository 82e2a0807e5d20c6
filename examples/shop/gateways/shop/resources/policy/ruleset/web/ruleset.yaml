kind: Ruleset
name: web
# Customers reach the shop through the load balancers only.
scope: role=web env=prod
rules:
  - name: from-load-balancers
    peers: [{ addressGroup: load-balancers }]
    services: [https]
  - name: from-the-office
    peers: [{ addressGroup: corporate }]
    services: [https]
