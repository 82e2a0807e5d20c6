kind: Inventory
name: trial
selector: role=batch|cache
mode: simulation
