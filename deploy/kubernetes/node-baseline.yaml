# The traffic that Kubernetes nodes need. Apply it before you enforce a node:
#
#   ringwall apply -f deploy/kubernetes/node-baseline.yaml
#
# Remove the entries that your cluster does not use. These are inbound rules. If you give
# nodes outbound rules, allow the same traffic there.
#
# The API server, the kubelet and etcd are fallback ports, which stay open until a rule lists
# them. node-fallback-ports.yaml has rules for those.
#
# A new node matches these peers only once it has joined. If it reaches NATS through a tunnel or a
# BGP route, it also needs the ruleset `kubernetes-new-nodes` of docs/kubernetes/overview.md.
kind: Ruleset
name: kubernetes-nodes
description: What Kubernetes nodes need from each other and from pods
scope:
  kubernetes.io/role/node: ["true"]
rules:
  - name: tunnels
    description: VXLAN, Geneve, WireGuard, IP-in-IP and IPsec
    peers:
      - workloads:
          kubernetes.io/role/node: ["true"]
    entries:
      - protocol: udp
        ports: ["4789", "8472", "6081", "51820-51821", "51871", "500", "4500"]
      - protocol: ip-4
      - protocol: esp
  - name: routing
    description: BGP and Calico's Typha
    peers:
      - workloads:
          kubernetes.io/role/node: ["true"]
    entries:
      - protocol: tcp
        ports: ["179", "5473"]
  - name: health
    description: Health checks of kube-proxy and Cilium. Add your load balancers as peers.
    peers:
      - workloads:
          kubernetes.io/role/node: ["true"]
    entries:
      - protocol: tcp
        ports: ["10256", "4240"]
      - protocol: icmp
  - name: rke2-supervisor
    description: RKE2's supervisor API. A node calls it before it joins, so add your nodes' network as a peer.
    peers:
      - workloads:
          kubernetes.io/role/node: ["true"]
    entries:
      - protocol: tcp
        ports: ["9345"]
  - name: node-local-dns
    description: NodeLocal DNSCache
    peers:
      - workloads: kubernetes.io/namespace=*
    entries:
      - protocol: udp
        ports: ["53"]
      - protocol: tcp
        ports: ["53"]
