kind: Ruleset
name: operations
# What every host of the shop accepts from the people and tools that keep it running.
scope: app=shop
rules:
  - name: ssh-from-bastion
    peers: [role=bastion]
    services: [ssh]
  - name: scrape
    peers: [role=metrics]
    services: [exporters]
  - name: ping-from-the-office
    peers: [{ addressGroup: corporate }]
    services: [ping]
