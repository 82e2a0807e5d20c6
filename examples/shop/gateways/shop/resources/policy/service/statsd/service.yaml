kind: Service
name: statsd
ports: [8125/udp]
