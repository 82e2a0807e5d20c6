# Reaches the container host while its disk fails.
kind: Ruleset
name: blog-backup
scope: compose/project=blog compose/service=db
rules:
  - peers: [192.0.2.200/32]
    ports: [5433]
---
kind: Ruleset
name: docker-metrics
scope: role=docker
rules:
  - peers: [192.0.2.200/32]
    ports: [9323]
