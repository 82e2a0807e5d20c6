# Makes Grafana load dashboard.json, which Compose mounts into this folder.
apiVersion: 1
providers:
  - name: Ringwall
    type: file
    options: { path: /etc/ringwall/dashboards }
