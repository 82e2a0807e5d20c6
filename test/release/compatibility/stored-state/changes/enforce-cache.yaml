kind: Inventory
name: cache
selector: role=cache
mode: enforced
