# Gives a host and a guest the rules of schema level 3.
kind: Ruleset
name: by-interface
scope: role=db
rules:
  - peers: [{ cidr: 100.64.0.0/10 }]
    interfaces: [wg0, "tailscale*"]
    entries: [{ protocol: tcp, ports: [9100] }]
---
kind: Ruleset
name: by-name
scope: { role: [db, vm] }
outbound:
  - peers: [{ domain: api.example.com }, { domain: "*.example.net" }]
    entries: [{ protocol: tcp, ports: [443] }]
