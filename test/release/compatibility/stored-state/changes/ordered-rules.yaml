# Gives every fixture a policy with tiers, outbound rules and a protocol number.
kind: Ruleset
name: guardrail
description: Stored with its description
tier: admin
priority: 10
scope: role=db
rules:
  - action: deny
    peers: [{ cidr: 198.51.100.0/24, except: [198.51.100.7] }]
    entries: [{ protocol: any }]
outbound:
  - action: deny
    peers: [{ workloads: "app=shop role!=db" }]
    entries: [{ protocol: 89 }, { protocol: icmp, types: [echo-request] }]
