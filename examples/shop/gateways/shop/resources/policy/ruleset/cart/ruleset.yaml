kind: Ruleset
name: cart
scope: role=cart env=prod
rules:
  - name: from-api
    peers: [role=api env=prod]
    services: [shop-http]
