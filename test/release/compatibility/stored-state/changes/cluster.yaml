kind: KubernetesPolicies
name: cluster
scope: kubernetes.io/namespace=shop
---
kind: Inventory
name: pods
selector: kubernetes.io/namespace=shop
mode: enforced
