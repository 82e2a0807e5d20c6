kind: Service
name: postgres
ports: [5432]
