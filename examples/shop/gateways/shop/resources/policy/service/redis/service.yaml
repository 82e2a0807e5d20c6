kind: Service
name: redis
# the server, and its cluster bus
ports: [6379, 16379]
