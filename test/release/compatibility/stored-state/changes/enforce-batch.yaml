kind: Inventory
name: batch
selector: role=batch
mode: enforced
