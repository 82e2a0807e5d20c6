kind: Service
name: ping
ports: [icmp]
