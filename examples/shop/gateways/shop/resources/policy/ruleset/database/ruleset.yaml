kind: Ruleset
name: database
scope: role=db-primary|db-replica env=prod
rules:
  - name: from-services
    peers: [role=api|cart|payments env=prod]
    services: [postgres]
  - name: replication
    peers: [role=db-primary|db-replica env=prod]
    services: [postgres]
