kind: Service
name: postgres
ports: [5432]
---
kind: Ruleset
name: to-db
scope: role=db
rules:
  - name: api-queries
    peers: [role=api]
    services: [postgres]
---
kind: Ruleset
name: to-api
scope: role=api
rules:
  - peers: [role=web]
    ports: [8080]
---
kind: Ruleset
name: ssh
scope: app=shop
rules:
  - name: from-bastion
    peers: [role=bastion]
    ports: [22]
---
kind: Ruleset
name: to-bastion
scope: role=bastion
rules:
  - name: from-the-office
    peers: [203.0.113.0/24]
    ports: [22]
---
kind: Inventory
name: everything
selector: app=shop
mode: enforced
