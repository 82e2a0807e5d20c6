kind: Service
name: ssh
ports: [22]
