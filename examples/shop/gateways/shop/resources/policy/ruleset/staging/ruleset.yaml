kind: Ruleset
name: staging
# Staging talks to staging; the office may look at everything in it.
scope: env=staging
rules:
  - name: among-staging
    peers: [env=staging]
    entries: [{ protocol: tcp }]
  - name: from-the-office
    peers: [{ addressGroup: corporate }]
    ports: [443, 5432, 8000-8999]
