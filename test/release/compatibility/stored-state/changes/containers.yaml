kind: Containers
name: blog
project: blog
hosts: role=docker
labels: { app: blog }
mode: enforced
namespace: blog
---
kind: Ruleset
name: blog-db
scope: compose/project=blog compose/service=db
rules:
  - peers: [{ workloads: compose/service=web }]
    entries: [tcp/5432]
