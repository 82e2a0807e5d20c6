kind: Service
name: postgres
entries:
  - protocol: tcp
    ports: ["5432"]
