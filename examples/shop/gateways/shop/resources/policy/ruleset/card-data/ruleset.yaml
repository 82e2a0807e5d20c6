kind: Ruleset
name: card-data
# A guardrail: the admin tier comes before every ordinary ruleset, so no team's rule can let
# staging in. Changing it needs the operator role.
tier: admin
priority: 100
scope: role=payments env=prod
rules:
  - name: only-production
    action: deny
    peers: [app=shop env!=prod]
    entries: [any]
