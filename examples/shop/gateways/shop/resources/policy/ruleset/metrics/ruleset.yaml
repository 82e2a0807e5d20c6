kind: Ruleset
name: metrics
scope: role=metrics
rules:
  - name: statsd-from-the-shop
    peers: [app=shop]
    services: [statsd]
  - name: dashboards
    peers: [{ addressGroup: corporate }]
    ports: [9090]
