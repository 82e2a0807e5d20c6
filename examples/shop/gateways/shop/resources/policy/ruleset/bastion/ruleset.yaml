kind: Ruleset
name: bastion
scope: role=bastion
rules:
  - name: from-the-office
    peers: [{ addressGroup: corporate }]
    services: [ssh]
