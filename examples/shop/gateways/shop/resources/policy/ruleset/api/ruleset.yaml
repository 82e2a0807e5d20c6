kind: Ruleset
name: api
scope: role=api env=prod
rules:
  - name: from-web
    peers: [role=web env=prod]
    services: [shop-http]
