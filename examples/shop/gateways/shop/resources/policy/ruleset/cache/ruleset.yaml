kind: Ruleset
name: cache
scope: role=cache env=prod
rules:
  - name: from-api-and-cart
    peers: [role=api|cart env=prod]
    services: [redis]
