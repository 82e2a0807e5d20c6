kind: Ruleset
name: reporting
# Nightly reports read from replicas, never from the primary.
scope: role=db-replica env=prod
rules:
  - name: from-batch
    peers: [role=batch env=prod]
    services: [postgres]
