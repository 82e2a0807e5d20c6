schema_version: 1
types:
  - policy/inventory
  - policy/ruleset
  - policy/service
