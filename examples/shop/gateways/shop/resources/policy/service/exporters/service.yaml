kind: Service
name: exporters
# node, postgres and redis exporters live here on every host
ports: [9100-9199]
