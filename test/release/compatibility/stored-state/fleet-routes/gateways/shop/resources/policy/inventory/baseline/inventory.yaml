kind: Inventory
name: baseline
selector:
  app: [shop]
mode: visibility
