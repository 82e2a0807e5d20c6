kind: Ruleset
name: by-scope
scope: team=search
rules:
  - peers: [10.0.0.0/8]
    ports: [9201]
