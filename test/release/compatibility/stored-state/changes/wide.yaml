# The pods of `bulk` share a wide set. The cluster's rules by domain name start to apply.
kind: Ruleset
name: bulk
scope: kubernetes.io/namespace=bulk
rules:
  - peers: [role=db]
    ports: [9100]
---
kind: Inventory
name: bulk
selector: kubernetes.io/namespace=bulk
mode: enforced
---
kind: KubernetesPolicies
name: cluster
scope: kubernetes.io/namespace=shop
domainNames: true
