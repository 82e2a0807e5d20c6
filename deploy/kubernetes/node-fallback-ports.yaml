# Closes the API server, the kubelet and etcd to all but these peers. Before you apply it, add
# whoever else calls them:
#
#   6443       your workstations, CI and load balancers, and the network of nodes that have yet to join
#   10250      a managed control plane
#   2379-2380  the network of control plane nodes that have yet to join
#
#   ringwall apply -f node-fallback-ports.yaml --confirm-within 5m
kind: Ruleset
name: kubernetes-fallback-ports
description: The API server and the kubelet
scope:
  kubernetes.io/role/node: ["true"]
rules:
  - name: api-server
    peers:
      - workloads:
          kubernetes.io/role/node: ["true"]
      - workloads: kubernetes.io/namespace=*
    entries:
      - protocol: tcp
        ports: ["6443"]
  - name: kubelet
    description: For the API server and metrics-server
    peers:
      - workloads:
          kubernetes.io/role/node: ["true"]
      - workloads:
          kubernetes.io/namespace: [kube-system]
    entries:
      - protocol: tcp
        ports: ["10250"]
---
kind: Ruleset
name: kubernetes-etcd-ports
description: etcd, between control plane nodes
scope:
  kubernetes.io/node/node-role.kubernetes.io/control-plane: ["true"]
rules:
  - name: etcd
    peers:
      - workloads:
          kubernetes.io/node/node-role.kubernetes.io/control-plane: ["true"]
    entries:
      - protocol: tcp
        ports: ["2379-2380"]
