# The example's rules as releases up to 0.7.0 stored them. Those cannot read the short forms.
kind: Service
name: postgres
entries:
  - protocol: tcp
    ports: ["5432"]
---
kind: Ruleset
name: to-db
scope: role=db
rules:
  - name: api-queries
    peers: [{ workloads: role=api }]
    services: [postgres]
---
kind: Ruleset
name: to-api
scope: role=api
rules:
  - name: web-calls
    peers: [{ workloads: role=web }]
    entries: [{ protocol: tcp, ports: ["8080"] }]
---
kind: Ruleset
name: ssh
scope: app=shop
rules:
  - name: from-bastion
    peers: [{ workloads: role=bastion }]
    entries: [{ protocol: tcp, ports: ["22"] }]
---
kind: Ruleset
name: to-bastion
scope: role=bastion
rules:
  - name: from-the-office
    peers: [{ cidr: 203.0.113.0/24 }]
    entries: [{ protocol: tcp, ports: ["22"] }]
---
kind: Inventory
name: everything
selector: app=shop
mode: enforced
