kind: Ruleset
name: database
scope:
  role: [db]
rules:
  - name: from-api
    peers:
      - workloads:
          role: [api]
    services: [postgres]
