kind: Service
name: payments-api
ports: [8444]
